"""A few hundred seeds with every test run; `python -m tests.raft.simulation` tries more."""

from __future__ import annotations

import os
import subprocess
import sys
from collections import Counter

import pytest

from ...support.selection import one_now
from .run import FailedSeedError, run_seed

BATCH = 20
REGRESSIONS = [(20, 3), (104, 5), (173, 3), (300, 3), (520, 5), (827, 3), (1075, 3)]
"""Seeds and sizes that once failed, through a fault of the core or of the simulator itself."""


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [*one_now([3, 1, 2]), 5])
@pytest.mark.parametrize("first", one_now(range(0, 100, BATCH)))
def test_nothing_is_violated(first: int, nodes: int) -> None:
    counts = Counter[str]()
    for seed in range(first, first + BATCH):
        counts += run_seed(seed, nodes=nodes, steps=1000).counts
    assert counts["commits"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("rollbacks", one_now([False, True]))
@pytest.mark.parametrize("nodes", one_now([3, 2, 5]))
@pytest.mark.parametrize("first", one_now(range(0, 100, BATCH)))
def test_cluster_that_rests_is_as_safe_and_wakes_in_time(
    first: int, nodes: int, *, rollbacks: bool
) -> None:
    counts = Counter[str]()
    for seed in range(first, first + BATCH):
        counts += run_seed(seed, nodes=nodes, steps=1000, rests=True, rollbacks=rollbacks).counts
    assert counts["rests"] >= counts["wake-ups"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("nodes", one_now([3, 2, 5]))
def test_fetched_messages_violate_nothing(nodes: int) -> None:
    counts = Counter[str]()
    for seed in range(BATCH):
        options = {"rests": seed % 2 == 0, "rollbacks": seed % 3 == 0}
        counts += run_seed(seed, nodes=nodes, steps=1000, fetches=True, **options).counts
    assert counts["fetches"] > 0
    assert counts["writes failed"] > 0
    assert counts["full leaders replaced"] > 0 or nodes == 2
    assert counts["commits"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("nodes", one_now([3, 5]))
@pytest.mark.parametrize("first", one_now(range(0, 100, BATCH)))
def test_older_copy_of_a_database_loses_nothing_that_was_acknowledged(
    first: int, nodes: int
) -> None:
    counts = Counter[str]()
    for seed in range(first, first + BATCH):
        counts += run_seed(seed, nodes=nodes, steps=2000, rollbacks=True).counts
    assert counts["rollbacks"] > 0
    assert counts["older copies recognised"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("nodes", one_now([3, 5]))
@pytest.mark.parametrize("first", one_now(range(0, 100, BATCH)))
def test_cluster_with_a_past_is_as_safe(first: int, nodes: int) -> None:
    counts = Counter[str]()
    for seed in range(first, first + BATCH):
        counts += run_seed(seed, nodes=nodes, steps=2000, past=True).counts
    for name in ("restores", "added", "removed", "replaced", "wipes", "writes"):
        assert counts[name] > 0, name


@pytest.mark.long
@pytest.mark.parametrize("nodes", [3, 2, 5])
def test_cluster_with_a_past_may_rest_fetch_and_get_older_copies(nodes: int) -> None:
    counts = Counter[str]()
    for seed in range(BATCH):
        options = {"rests": seed % 2 == 0, "fetches": seed % 3 == 0, "rollbacks": seed % 5 != 0}
        counts += run_seed(seed, nodes=nodes, steps=2000, past=True, **options).counts
    for name in ("replaced", "rests", "fetches", "rollbacks"):
        assert counts[name] > 0, name


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "nodes"), REGRESSIONS)
def test_seed_that_failed_once_is_well_now(seed: int, nodes: int) -> None:
    run_seed(seed, nodes=nodes, steps=2000, schedules=False)


@pytest.mark.slow
def test_same_seed_gives_the_same_trace() -> None:
    one, other = run_seed(7, steps=800), run_seed(7, steps=800)
    assert one.trace_hash == other.trace_hash
    assert one.counts == other.counts
    assert run_seed(8, steps=800).trace_hash != one.trace_hash


@pytest.mark.slow
def test_trace_does_not_depend_on_the_order_of_sets() -> None:
    code = (
        "from tests.raft.simulation.run import run_seed\n"
        "print(run_seed(7, steps=800).trace_hash, run_seed(7, steps=800, past=True).trace_hash)"
    )
    hashes = {
        subprocess.run(  # noqa: S603 - our own interpreter and code
            [sys.executable, "-c", code],
            env={**os.environ, "PYTHONHASHSEED": seed},
            check=True,
            capture_output=True,
        ).stdout
        for seed in ("1", "2")
    }
    assert len(hashes) == 1


def test_failing_seed_says_how_to_run_it_again(monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(*_: object) -> None:
        raise AssertionError("planted")

    monkeypatch.setattr("tests.raft.simulation.run._judge", broken)
    with pytest.raises(FailedSeedError) as caught:
        run_seed(3, nodes=3, steps=50, past=True)
    assert "--first 3 --seeds 1 --nodes 3 --steps 50 --past" in str(caught.value)
    assert "planted" in str(caught.value)
