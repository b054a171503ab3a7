"""A page shows what its reader needs, in the order in which it applies, and folds the rest."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import Conditional, config

from .conftest import EDIT, HISTORY, LIMIT, LIST, markup_of, text_of

OPEN = f"{EDIT}?name=OPEN"
WARNING = "OPEN: the rule for staff makes no difference, because it is on for everybody else too."


def test_base_value_comes_after_the_rules_for_editors_and_viewers(editor, staff):
    config.set("LIMIT", Conditional(10, {"staff": 50}))
    page = markup_of(editor.get(LIMIT))
    places = [
        page.index(part) for part in ('name="then-0"', "Everybody else", 'name="value-LIMIT"')
    ]
    assert places == sorted(places)
    assert "Staff 50 Everybody else 10" in staff("view_storedvalue").text(LIMIT)


@pytest.mark.slow
def test_rule_without_effect_is_named_before_at_and_after_the_save(editor):
    assert WARNING in text_of(editor.send(OPEN, 200, if__0="staff", then__0="on", _effect="1"))
    assert WARNING in text_of(editor.send(OPEN, if__0="staff", then__0="on"))
    assert WARNING in editor.text(OPEN)


def test_plain_value_has_no_box_no_tabs_and_nothing_unfolded(editor):
    page = markup_of(editor.get(LIMIT))
    assert not re.search(r"raft-overview|raft-tabs|<details[^>]* open", page)
    config.set("LIMIT", Conditional(10, {"staff": 50}))
    page = markup_of(editor.get(LIMIT))
    assert "raft-overview" in page
    assert 'raft-rule-list" open' in page


@pytest.mark.slow
def test_trying_says_that_nothing_is_saved(editor):
    tried = editor.send(LIMIT, 200, if__0="staff", then__0="50", _edit="try")
    assert "Nothing is saved yet." in text_of(tried)
    assert "Nothing is saved yet." not in editor.text(LIMIT)


def test_text_with_conditions_shows_its_text_and_leads_to_its_page(editor):
    config.set("NOTE", Conditional("We open at eight on weekdays", {"staff": "Come at seven"}))
    row = "“We open at eight on weekdays”, and another value for staff Change"
    assert row in editor.text(LIST)


def test_history_folds_the_filters_that_are_not_in_use(editor):
    assert 'raft-more-filters">' in markup_of(editor.get(f"{HISTORY}?q=x&name=LIMIT"))
    assert 'raft-more-filters" open>' in markup_of(editor.get(f"{HISTORY}?user=bob"))


def test_row_of_the_history_has_undo_and_one_link_to_the_rest(editor, elsewhere):
    index = elsewhere(LIMIT=20)
    elsewhere(LIMIT=30)
    row = markup_of(editor.get(HISTORY)).partition(f'id="index-{index}"')[2].partition("</tr>")[0]
    compare, undo = re.findall(rf'href="({HISTORY}[^"]*)"', row)
    assert undo == f"{HISTORY}{index}/revert/"
    assert f'href="{HISTORY}{index}/restore/"' in markup_of(editor.get(compare))


def test_page_of_a_setting_has_a_history_only_after_a_change(editor):
    config.set("LIMIT", 20, apply_at=timezone.now() + timedelta(days=1))
    assert 'id="history"' not in markup_of(editor.get(LIMIT))
    config.LIMIT = 30
    assert 'id="history"' in markup_of(editor.get(LIMIT))
