"""Search a core with a planted bug. The search gets only its bounds, and no seed."""

import pytest

from ..simulation.planted import BUGS, Bug, planted
from .bounds import Bounds
from .cluster import Cluster
from .search import UnsafeOrderError, search

BUGS_BY_NAME = {bug.name: bug for bug in BUGS}


def failure_with(bug: Bug, bounds: Bounds) -> str:
    """The property that the bug breaks, followed by the path."""
    with planted(bug), pytest.raises(UnsafeOrderError) as failure:
        search(Cluster(bounds))
    return str(failure.value)
