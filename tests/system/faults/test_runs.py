"""Each fault once, on real nodes. `make faults` repeats them for as long as you like."""

from __future__ import annotations

from contextlib import ExitStack
from functools import cache

import pytest

from tests.support import servers
from tests.system.power.recording import COMPILER, WHY_NOT

from .catalogue import FAULTS
from .cluster import running
from .proxied import POSTGRES, SQLITE
from .run import make_run

pytestmark = [pytest.mark.e2e, pytest.mark.long]


@pytest.fixture(scope="module")
def cluster_with():
    """Faults that need the same kind of cluster share one."""
    settings_module = POSTGRES if servers.HAS_POSTGRES else SQLITE
    with ExitStack() as stack:
        yield cache(
            lambda nodes, **needs: stack.enter_context(
                running(nodes, settings_module=settings_module, **needs)
            )
        )


def case(fault):
    """Its id begins with the module that has the fault, such as `networks`."""
    subject = fault.hold.__module__.rpartition(".")[2]
    skipped = {
        "needs tests/postgres.sh": fault.postgres and not servers.HAS_POSTGRES,
        "only SQLite is flushed by the node": fault.flushes and servers.HAS_POSTGRES,
        WHY_NOT: fault.flushes and COMPILER is None,
    }
    marks = [pytest.mark.skip(reason=reason) for reason, applies in skipped.items() if applies]
    return pytest.param(fault, id=f"{subject}: {fault.name}", marks=marks)


@pytest.mark.parametrize("fault", [case(fault) for fault in FAULTS.values()])
def test_nothing_is_lost_and_all_agree_after(cluster_with, fault):
    run = make_run(cluster_with(fault.nodes, **fault.needs), fault)
    assert not run.violations, str(run)  # pytest shortens any message that is not a string
