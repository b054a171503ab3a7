"""The team's shop, with a dict whose keys are not sorted, an Enum, and a price for sales."""

from enum import Enum

from raft_config.schema import Setting

try:
    from .team_site import *  # noqa: F403 - it is that site
except ImportError:  # beside the code of an earlier release, this folder is not a package
    from team_site import *  # noqa: F403


class Mode(str, Enum):
    SAFE = "safe"
    FAST = "fast"


RAFT_CONFIG["SETTINGS"] |= {  # noqa: F405
    "TIERS": Setting({"5": 1, "20": 2, "100": 3}),
    "MODE": Setting(Mode.SAFE),
    "OTHER_MODE": Setting(Mode.SAFE),
    "POSTAGE": Setting(5),
}
