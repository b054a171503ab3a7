"""The shop of `lists_site`, with typed lists, more attributes, and settings for temporary values.

SNAPSHOT_BYTES is so small that the stored snapshots are abridged.
"""

import datetime as dt
from decimal import Decimal
from uuid import UUID

from raft_config.schema import Setting

try:
    from .lists_site import *  # noqa: F403 - it is that site
except ImportError:  # beside the code of an earlier release, this folder is not a package
    from lists_site import *  # noqa: F403

ATTRIBUTES = ("customer", "email", "orders", "plan", "ip", "time", "company", "age")

RAFT_CONFIG["SNAPSHOT_BYTES"] = 64 * 1024  # noqa: F405
RAFT_CONFIG["CONTEXT"] = lambda _: dict.fromkeys(ATTRIBUTES)  # noqa: F405
RAFT_CONFIG["SETTINGS"] |= {  # noqa: F405
    "FEES": Setting([], type=list[Decimal]),
    "OPENING_TIMES": Setting([], type=list[dt.time]),
    "REMINDERS": Setting([], type=list[dt.timedelta]),
    "DEVICES": Setting([], type=list[UUID]),
    "MODES": Setting([], type=list[Mode]),  # noqa: F405
    "MANAGERS": Setting([], type="list[email]"),
    "TERMS": Setting(""),
    "SEGMENT": Setting(0),
    "NESTED": Setting(0),
    "UNDONE": Setting(0),
    "RESUMED": Setting(0),
    "BEGUN": Setting(0),
}
