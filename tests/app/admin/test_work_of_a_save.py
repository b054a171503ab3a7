"""A save leaves out the work that is slow for large values, unless somebody sees its result."""

import datetime as dt
from unittest import mock

import pytest
from django.utils import timezone

from raft_config import Conditional, config
from raft_config.history.states import current_state
from raft_config.schema import shorten
from raft_config.writing.forecasting import change_effects, consequences

from .conftest import LIST, changed

pytestmark = pytest.mark.usefixtures("configured")


def test_save_tries_the_change_and_its_undo_once_and_words_no_timeline(editor):
    config.set("LIMIT", 5, apply_at=timezone.now() + dt.timedelta(days=1))
    form = changed(editor.form(LIST), LIMIT="30")
    with (
        mock.patch.object(change_effects, "run_trial", wraps=change_effects.run_trial) as trial,
        mock.patch.object(consequences, "timeline_in_words", return_value="") as wording,
    ):
        editor.post(LIST, form)
    assert config.LIMIT == 30
    assert (trial.call_count, wording.call_count) == (2, 0)


def test_first_rules_are_worded_as_the_beginning_of_all_rules():
    config.LIMIT = Conditional(10, {f"user is u{number}": 1 for number in range(12)})
    state = current_state("LIMIT")
    for length in range(30, len(state.in_words) + 2):
        assert state.in_few_words(length) == shorten(state.in_words, length)
