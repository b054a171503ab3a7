"""What happens to containers. Each event is a fault for a run of tests/system/faults."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_address

from tests.system.faults.registry import Fault, Proof
from tests.system.faults.sessions import direct_session
from tests.system.installed.site import answers, blocks, eventually

from .project import PAGE
from .services import Services

(REJOIN,) = blocks(PAGE, "A container has lost its volume", "console")

PROGRESS_ENTRIES = 10
EXIT_CODE_OF_SIGKILL = 137


@contextmanager
def leader_stopped(services: Services) -> Iterator[Proof]:
    leader = services.wait_for_leader()
    services.compose("stop", leader)
    state = services.inspect(leader)["State"]
    assert state["Status"] == "exited"
    _require_progress(services)
    yield lambda: f"{leader} exited with {state['ExitCode']}"
    services.start(leader)
    services.wait_until_healthy()


@contextmanager
def leader_killed(services: Services) -> Iterator[Proof]:
    leader = services.wait_for_leader()
    services.docker("kill", services.container(leader))
    _require_progress(services)
    assert services.inspect(leader)["State"]["ExitCode"] == EXIT_CODE_OF_SIGKILL
    yield lambda: f"{leader} was killed"
    services.start(leader)
    services.wait_until_healthy()


@contextmanager
def leader_paused(services: Services) -> Iterator[Proof]:
    leader = services.wait_for_leader()
    services.docker("pause", services.container(leader))
    _require_progress(services)
    assert services.inspect(leader)["State"]["Paused"]
    yield lambda: f"{leader} is paused"
    services.docker("unpause", services.container(leader))
    services.wait_until_healthy()


@contextmanager
def one_off_containers(services: Services) -> Iterator[Proof]:
    """Each shares a node's volume, but has its own address, host name and process ids."""
    for node_id in services.node_ids:
        value = f"from-{node_id}"
        command = ("python", "manage.py", "raft_config", "set", f"BANNER={value}")
        services.compose("run", "--rm", "--pull", "never", node_id, *command)
        assert services.manage(node_id, "raft_config", "get", "BANNER") == f"{value}\n"
    yield lambda: "three more containers have changed a setting"
    services.wait_until_healthy()


@contextmanager
def new_containers(services: Services) -> Iterator[Proof]:
    def container_ids() -> set[str]:
        return {services.inspect(node_id)["Id"] for node_id in services.node_ids}

    before = container_ids()
    services.remove(*services.node_ids)
    services.start()
    assert before.isdisjoint(container_ids())
    yield lambda: "all containers are new"
    services.wait_until_healthy()


@contextmanager
def swapped_addresses(services: Services) -> Iterator[Proof]:
    """Docker gives the lowest free address to the container that starts first."""
    before = {node_id: services.address(node_id) for node_id in services.followers()}
    lower, higher = sorted(before, key=lambda node_id: ip_address(before[node_id]))
    services.compose("stop", lower, higher)
    services.start(higher)
    services.start(lower)
    assert services.address(higher) == before[lower]
    assert services.address(lower) == before[higher]
    yield lambda: f"{lower} and {higher} have swapped their addresses"
    services.wait_until_healthy()


@contextmanager
def lost_volume(services: Services) -> Iterator[Proof]:
    """Node c loses it, as in the manual."""
    services.remove("c")
    services.docker("volume", "rm", services.volume("c"))
    services.lives["c"] += 1
    services.start("c")
    health_url = f"{services.site_url('c')}raft/health/values"
    eventually(lambda: answers(health_url), "The new container did not start.")
    _require_progress(services)
    with direct_session(None) as session:
        assert session.get(health_url, timeout=30).status_code == 503
    yield lambda: "c has no values"
    services.follow(REJOIN)
    services.wait_until_healthy()


def _require_progress(services: Services) -> None:
    """Wait until the remaining nodes have committed entries that no node has yet."""
    target = max(state.last_log_index for state in services.states().values()) + PROGRESS_ENTRIES

    def is_committed() -> bool:
        return any(state.commit_index >= target for state in services.states().values())

    eventually(is_committed, "The other two nodes commit no changes.")


EVENTS = [
    Fault("compose stop", leader_stopped),
    Fault("docker kill", leader_killed),
    # After a long pause, gunicorn concludes that a worker hangs, and replaces it.
    Fault("docker pause", leader_paused, excused=r"\ACRITICAL\] WORKER TIMEOUT"),
    Fault("compose run", one_off_containers),
    Fault("new containers", new_containers),
    Fault("swapped addresses", swapped_addresses),
    Fault("lost volume", lost_volume, empties_a_node=True),
]
