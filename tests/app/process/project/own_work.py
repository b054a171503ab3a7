"""What the site does by itself, with the app or without it."""

import subprocess
import threading
import time
import uuid

from django.conf import settings  # noqa: TID251 - this is the site
from django.contrib.auth.models import Group
from django.db import close_old_connections, connection, transaction

LOCKS = """
    SELECT DISTINCT relname FROM pg_locks JOIN pg_class ON relation = pg_class.oid
    WHERE pid = pg_backend_pid() AND relkind = 'r' AND relname NOT LIKE 'pg%' ORDER BY 1
"""


def read(name):
    if not settings.HAS_APP:
        return True
    from raft_config import config  # noqa: PLC0415 - the site without the app does not import it

    return config[name]


def save():
    """Read and then write in one transaction, as the admin does; then run a program."""
    locks, error = [], ""
    try:
        with transaction.atomic():
            Group.objects.exists()
            read("CART")
            time.sleep(0.02)
            Group.objects.create(name=uuid.uuid4().hex)
            if connection.vendor == "postgresql":
                with connection.cursor() as cursor:
                    cursor.execute(LOCKS)
                    locks = [name for (name,) in cursor.fetchall()]
    except Exception as raised:  # noqa: BLE001 - the test compares it
        error = repr(raised)
    close_old_connections()
    threading.Thread(target=time.sleep, args=[0.01]).start()
    program = subprocess.run(["true"], check=False).returncode  # noqa: S607 - wherever it is
    return {"error": error, "locks": locks, "program": program, "sale": read("SALE")}
