"""Random histories keep the rules, and break them without a safeguard: see histories/README.md."""

import subprocess
import sys

import pytest

from tests.support.releases import ROOT

from .server import needs_etcd

pytestmark = needs_etcd

SHORT_RUN = 20
LONG_RUN = 200
SEEDS_PER_TEST = 20


def search(first, seeds, *options):
    command = [sys.executable, "-m", "tests.system.etcd.histories"]
    command += [f"--first={first}", f"--seeds={seeds}", *options]
    ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)  # noqa: S603
    return ended.stdout + ended.stderr


def test_first_histories_keep_the_rules():
    report = search(0, SHORT_RUN)
    assert f"{SHORT_RUN} histories have kept the rules" in report, report


@pytest.mark.long
@pytest.mark.parametrize("first", range(SHORT_RUN, LONG_RUN, SEEDS_PER_TEST))
def test_further_histories_keep_the_rules(first):
    report = search(first, SEEDS_PER_TEST)
    assert f"{SEEDS_PER_TEST} histories have kept the rules" in report, report


@pytest.mark.long
@pytest.mark.parametrize("first", range(0, 22, 2))
def test_histories_keep_the_rules_with_a_login(first):
    """Only two at a time: after a restore, a node with an old token waits for a whole timeout."""
    report = search(first, 2, "--login")
    assert "2 histories have kept the rules" in report, report


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug", "seed", "finding"),
    [
        ("last_entry_is_compared_once", 11, "Ready nodes differ"),
        ("new_node_replaces_a_lost_log", 12, "A ready node lacks changes"),
        ("move_follows_a_log_that_lacks_changes", 4, "A node discards changes"),
        ("restored_database_stays_out", 15, "A node does not come back"),
        ("ended_log_counts_as_contact", 8, "Ready nodes differ"),
        ("loss_is_not_reported", 6, "A ready node lacks changes"),
        ("snapshot_is_not_compared", 1, "A node discards changes"),
    ],
)
def test_planted_bug_is_found(bug, seed, finding):
    """Without the bug, each of these seeds passes in the short run."""
    report = search(seed, 1, f"--plant={bug}")
    assert f"Seed {seed}: {finding}" in report, report
