"""The large searches find seven classic bugs, and the unchanged core passes the same searches."""

from pathlib import Path

import pytest

from .bounds import LARGE
from .cluster import Cluster
from .planted import BUGS_BY_NAME, failure_with
from .search import search

pytestmark = pytest.mark.long

PAGE = Path(__file__).resolve().parents[3] / "docs/design/reliability.md"
LOST_ENTRY = "A leader lacks a committed entry"
TWO_LEADERS = "Two leaders in term"


@pytest.mark.parametrize("name", LARGE)
def test_no_order_is_unsafe_and_the_manual_has_the_count(name):
    bounds = LARGE[name]
    states = len(search(Cluster(bounds)))
    limits = [bounds.nodes, bounds.terms, bounds.entries, bounds.batch]
    cells = [name, bounds.start, *limits, f"{states:,}"]
    row = f"| {' | '.join(map(str, cells))} |"
    if row not in PAGE.read_text("utf-8"):
        pytest.fail(f"The search has passed. Update its row in {PAGE.name}: {row}")


@pytest.mark.parametrize(
    ("bug_name", "name", "harm", "steps"),
    [
        ("commit by counting an older term (figure 8)", "elections", LOST_ENTRY, 12),
        ("a second vote in one term", "elections", TWO_LEADERS, 4),
        ("up-to-date compares length before term", "elections", LOST_ENTRY, 8),
        ("membership change before the first commit", "removals", LOST_ENTRY, 9),
        ("vote not stored", "restarts", TWO_LEADERS, 9),
        ("truncation without conflict", "late message", LOST_ENTRY, 8),
        ("an acknowledgement of an earlier term counts", "late acknowledgement", LOST_ENTRY, 7),
    ],
)
def test_search_finds_the_planted_bug(bug_name, name, harm, steps):
    failure = failure_with(BUGS_BY_NAME[bug_name], LARGE[name])
    assert failure.startswith(harm), failure
    assert failure.count("> step") == steps, failure
