"""The same with a database for each node in the server of `tests/mysql.sh`."""

from demo_site.settings import PORT

from ...support.servers import entry
from .settings import *  # noqa: F403

DATABASES = {"default": {**entry("mysql", f"raft_e2e_{PORT}"), "CONN_MAX_AGE": None}}
