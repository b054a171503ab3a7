"""The demo's settings, in which a change of the currency needs a second person."""

from demo_site.settings import *  # noqa: F403
from demo_site.settings import RAFT_CONFIG as DEMO
from raft_config import Setting

RAFT_CONFIG = {**DEMO, "SETTINGS": {**DEMO["SETTINGS"], "CURRENCY": Setting("€", approval=True)}}
