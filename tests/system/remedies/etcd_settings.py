"""Nodes with the engine and the etcd of DEMO_ENGINE and DEMO_ETCD, unless a test edits them."""

import os

from tests.system.remedies.settings import *  # noqa: F403
from tests.system.remedies.settings import RAFT_CONFIG as EDITED

RAFT_CONFIG = {
    "ENGINE": os.environ["DEMO_ENGINE"],
    "ETCD": {"ENDPOINTS": [os.environ["DEMO_ETCD"]]},
    **EDITED,
}
