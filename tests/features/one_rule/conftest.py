"""A site whose visitors have a country, a plan, an address and a list of tags."""

import pytest

from raft_config import Setting
from raft_config.history.states import current_state


@pytest.fixture(autouse=True)
def _site(transactional_db, set_raft_config, tmp_path):
    set_raft_config(
        SETTINGS={
            "LIMIT": Setting(9),
            "FLAG": Setting(False),
            "APPROVED": Setting(9, approval=True),
            "BLOCKED": Setting(["eve"], type=list[str], segment=True),
        },
        CONTEXT=lambda _request: {"country": None, "plan": None, "ip": None, "tags": []},
        VERSION_FILE=str(tmp_path / "version"),
    )


def parsed(text):
    """The rules in "staff: 1; 10 %: 2"."""
    rules = (rule.rpartition(": ") for rule in text.split("; ") if rule)
    return [(condition, int(value)) for condition, _colon, value in rules]


def written(state=None):
    """The opposite of `parsed`, by default for the present value of LIMIT."""
    cases = (state or current_state("LIMIT")).cases
    return "; ".join(f"{condition}: {value:d}" for condition, value in cases)
