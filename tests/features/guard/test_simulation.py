"""The first runs of each cell of the table in docs/design/reliability.md."""

from __future__ import annotations

from collections import Counter

import pytest

from .simulation import FINISHED, HELD, TAKEN_BACK, results
from .sites import CHANGES, DISASTERS, HARMLESS, SITES

pytestmark = pytest.mark.long


def both(site, change, runs):
    found = (results(site, change, range(runs), has_outage=outage) for outage in (False, True))
    return Counter(result.end for part in found for result in part)


@pytest.mark.parametrize("site", SITES)
@pytest.mark.parametrize("change", [change for change in CHANGES if change not in HARMLESS])
def test_harmful_value_does_not_reach_everybody(site, change):
    if (site, change) == ("small", "tenfold"):  # a few hundred requests can hide it by chance
        assert both(site, change, 100)[FINISHED] <= 4
        return
    found = both(site, change, 15 if change in DISASTERS else 3)
    assert found[FINISHED] == 0
    if change in ("404", "slow"):
        assert found[TAKEN_BACK] == 0
    if site == "shop":
        assert set(found) == {HELD if change in ("404", "slow") else TAKEN_BACK}


@pytest.mark.parametrize("site", SITES)
@pytest.mark.parametrize("change", HARMLESS)
def test_harmless_value_is_not_taken_back_and_passes_where_there_are_enough_visitors(site, change):
    found = both(site, change, 3)
    assert found[TAKEN_BACK] == 0
    if site in ("shop", "cookieless"):
        assert set(found) == {FINISHED}
