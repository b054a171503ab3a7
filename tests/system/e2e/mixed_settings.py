"""The same with another database for each node."""

from demo_site.settings import NODE_ID, PORT

from ...support.servers import MIXED, entry
from .settings import *  # noqa: F403

if MIXED[NODE_ID] != "sqlite":
    DATABASES = {"default": {**entry(MIXED[NODE_ID], f"raft_e2e_{PORT}"), "CONN_MAX_AGE": None}}
