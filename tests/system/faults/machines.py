"""Two state machines that hand out numbered tickets: one keeps attributes, the other a table.

Each takes the same commands: "ticket", or the name of a mishap.
"""

from __future__ import annotations

import secrets
from contextlib import suppress

from django.db import IntegrityError, connection, transaction

from demo_site.models import StockItem
from demo_site.stock import Stock
from raft_config import replicate
from raft_config.exceptions import RaftConfigError

from .tickets import ARTICLE


class InAttributes:
    def __init__(self) -> None:
        self.count = 0

    def apply(self, _index: int, command: str) -> int:
        self.count += 1
        _suffer(command)
        return self.count

    def snapshot(self) -> bytes:
        return b"%d" % self.count

    def restore(self, data: bytes) -> None:
        self.count = int(data or b"0")


class InTable(Stock):
    def apply(self, index: int, command: str) -> int:
        StockItem.objects.get_or_create(article=ARTICLE, defaults={"left": 0})
        count = super().apply(index, {"article": ARTICLE, "count": -1})
        _suffer(command)
        return count


def _suffer(command: str) -> None:
    """After the ticket is counted. Each mishap must undo that, and must stop nothing."""
    if command == "caught duplicate":
        with suppress(IntegrityError):
            for _ in range(2):
                StockItem.objects.create(article="twice")
    elif command == "rollback":
        transaction.set_rollback(True)
    elif command == "long text":
        with connection.cursor() as cursor:
            cursor.execute("create table links (url text primary key)")
            cursor.execute("insert into links values (%s)", [secrets.token_urlsafe(4500)])
        raise ValueError("Only SQLite has room for it.")
    elif command == "missing module":
        raise ImportError("No module named 'giftwrap'")


class Echo:
    """Has every node send one more command, once this one is committed."""

    def apply(self, index: int, command: str) -> None:
        if command == "callback":
            transaction.on_commit(lambda: _echo(index))

    def snapshot(self) -> bytes:
        return b""

    def restore(self, data: bytes) -> None:
        pass


def _echo(index: int) -> None:
    with suppress(RaftConfigError):
        replicate("echo", "echo", request_id=f"echo-{index}")
