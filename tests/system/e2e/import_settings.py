"""The demo's settings, in a release that leaves django-constance."""

from demo_site.settings import *  # noqa: F403
from demo_site.settings import RAFT_CONFIG as DEMO

CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
RAFT_CONFIG = {**DEMO, "IMPORT_FROM": "constance"}
