"""The list of a shop whose settings are in every state: lines, actions, order and filters."""

from __future__ import annotations

import html
import re
from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import approvals, config
from raft_config.schema import Setting

from ...system.browser import every_state
from .conftest import HISTORY, LIST, TIME, markup_of


def rows(editor, query=""):
    """The cell of each setting's value, as markup."""
    page = markup_of(editor.get(LIST + query))
    return dict(re.findall(r'data-raft-row="(\w+)".*?<td class="raft-cell">(.*?)</td>', page))


def words(cell):
    cell = re.sub(r'<span class="visually-hidden">.*?</span>', "", cell)
    cell = re.sub(r'<span class="raft-date">(.*?)</span>', r"\1", cell)
    text = " ".join(html.unescape(re.sub("<[^>]*>", " ", cell)).split())
    return re.sub(rf"(tomorrow|\w+day [\d-]{{10}}) {TIME}", "THEN", text)


@pytest.mark.slow
def test_each_state_is_one_line_with_one_action_and_has_its_filter(
    editor, settings, update_raft_config
):
    update_raft_config(SETTINGS=every_state.SETTINGS)
    every_state.fill(visitors=50)
    found = rows(editor)
    busy = {name: cell for name, cell in found.items() if "raft-state" in cell}
    assert {name: words(cell) for name, cell in busy.items()} == {
        "RECOMMENDATIONS": "Taken back by the guard · Off for everybody See why",
        "VAT": "19 · ada requests 21 Approve or decline",
        "NEW_CHECKOUT": "On for Beta testers and for 25 % Switch off",
        "NEW_SEARCH": "Rolling out: 10 %, step 2 of 3 Switch off",
        "LIVE_CHAT": "Switched off for everybody Resume",
        "DISCOUNT": "40 for Wholesale, else 30 Give everybody 30",
        "SHIPPING_FEE": "0 · until THEN, then 4.90 End now",
        "LOYALTY_POINTS": "1 for everybody · its conditions are switched off Resume",
        "GREETING": "“Fresh bread every morning.”, and another value for “language is de” Change",
        "PAGE_SIZE": "Roll-out paused: 10 %, step 1 of 2 Give everybody 20",
    }
    assert words(found["OPENS_AT"]) == "08:00 Scheduled: 07:00 from THEN"
    controls = {name: len(re.findall("<(a|button|input) ", cell)) for name, cell in busy.items()}
    assert controls == dict.fromkeys(busy, 1)
    assert list(found)[:3] == ["RECOMMENDATIONS", "VAT", "GIFT_CARDS"]
    assert editor.text(LIST).count("Needs approval") == 2

    filters = {
        "rolling-out": ["NEW_SEARCH", "PAGE_SIZE"],
        "taken-back": ["RECOMMENDATIONS"],
        "off": ["LIVE_CHAT", "LOYALTY_POINTS"],
        "requested": ["VAT"],
        "scheduled": ["SHIPPING_FEE", "OPENS_AT"],
        "to-remove": ["OLD_BASKET"],
    }
    assert {key: list(rows(editor, f"?state={key}")) for key in filters} == filters

    assert markup_of(editor.get(HISTORY)).count('class="raft-urgent"') == 1
    assert 'href="/admin/raft_config/request/"' in markup_of(editor.get("/admin/"))
    assert "The new rate" in editor.text("/admin/raft_config/request/")
    request = editor.text(f"{LIST}requests/{approvals.open_requests()[0].number}/")
    assert re.search(rf" from [^(]*\({settings.TIME_ZONE}\)", request)


def test_filter_for_scheduled_changes_finds_a_running_temporary_value_too(editor):
    tomorrow = timezone.now() + timedelta(days=1)
    config.set("LIMIT", 20, expires_at=tomorrow)
    config.set("LOOSE", 2, apply_at=tomorrow)
    config.set("OPEN", False)
    assert list(rows(editor, "?state=scheduled")) == ["LIMIT", "LOOSE"]


def test_value_that_the_code_can_no_longer_read_needs_attention(editor, update_raft_config):
    config.LIMIT = 20
    declared = {"LOOSE": Setting(1), "LIMIT": Setting("#ffffff", type="colour")}
    update_raft_config(SETTINGS=declared)
    assert re.search("Needs attention LIMIT .* LOOSE", editor.text(LIST))
