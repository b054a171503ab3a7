"""The list of settings: what it tells, what it finds, and what it costs."""

from __future__ import annotations

import datetime as dt
import re
from dataclasses import replace

import pytest
import time_machine
from django.core.validators import MaxValueValidator, MinValueValidator
from django.db import connection
from django.test.utils import CaptureQueriesContext

from raft_config import config, health, history
from raft_config.cluster.report import findings, overview
from raft_config.exceptions import NotLeaderError
from raft_config.schema import Setting

from ...support.html_forms import read_form
from .conftest import EDIT, HISTORY, LIST, SCHEDULES, SETTINGS, changed, markup_of, text_of


def rows(page):
    """Name -> the text of each row of the list."""
    found = {}
    for row in page.content.decode().split("data-raft-row")[1:]:
        name = row.split("</a>")[0].rsplit(">", 1)[1]
        found[name] = " ".join(row.split("</tr>")[0].split())
    return found


def names(browser, query=""):
    return list(rows(browser.get(f"{LIST}{query}")))


def test_admin_index_offers_every_page(editor):
    page = markup_of(editor.get("/admin/"))
    for model in ("storedvalue", "change", "scheduledchange", "node"):
        assert f'href="/admin/raft_config/{model}/"' in page


def test_tables_of_raft_are_a_click_further(editor, staff):
    tables = [f"/admin/raft_config/{model}/" for model in ("logentry", "member", "snapshot")]
    index, cluster = (markup_of(editor.get(url)) for url in ("/admin/", "/admin/raft_config/node/"))
    for table in tables:
        assert (f'href="{table}"' in index, f'href="{table}"' in cluster) == (False, True)
        editor.get(table)
    viewer = staff("view_node")
    assert tables[0] not in markup_of(viewer.get("/admin/raft_config/node/"))


def test_navigation_leads_to_what_one_may_see(editor, staff):
    def tabs(browser, url):
        nav = markup_of(browser.get(url)).partition('class="raft-tabs"')[2].partition("</nav>")[0]
        return re.findall(r">([A-Z]\w+)</a>", nav)

    assert tabs(editor, HISTORY) == ["Settings", "History", "Scheduled", "Status"]
    assert tabs(staff("view_group_look"), LIST) == ["Settings", "History", "Scheduled"]


def test_trouble_in_the_cluster_is_reported_on_every_page(editor, monkeypatch):
    assert "See the status" not in editor.text(LIST)
    monkeypatch.setattr(health, "check_state", lambda: health.Readiness(("no leader",)))
    trouble = findings.NO_QUORUM("leader", up=1, voters=3, down="b, c", survivor="a")
    found = replace(overview.read(), summary=trouble)
    monkeypatch.setattr(overview, "read", lambda **_: found)
    for url in (LIST, f"{EDIT}?name=LIMIT", HISTORY, SCHEDULES):
        expected = "1 of 3 voters up: no change can be made until more are back. See the status"
        assert expected in editor.text(url)


def test_page_that_knows_what_is_wrong_does_not_guess(editor, monkeypatch, failing):
    failing(NotLeaderError(None, 3))
    assert "No leader is known" in text_of(editor.send(LIST, status=503, LIMIT="30"))
    monkeypatch.setattr(health, "check_state", lambda: health.Readiness(("no leader",)))
    found = overview.read()
    removed = findings.REMOVED("node", leader="b", node="a", url="http://b.test/raft")
    monkeypatch.setattr(overview, "read", lambda **_: replace(found, summary=removed))
    page = text_of(editor.send(LIST, status=503, LIMIT="30"))
    assert removed.text in page
    assert "No leader is known" not in page


def test_settings_stand_in_their_groups_in_order_of_declaration(editor):
    assert names(editor) == list(SETTINGS)
    page = editor.get(LIST)
    text = text_of(page)
    assert text.index("Look") < text.index("Orders") < text.index("Settings without a group")
    headings = [heading for heading, _rows in page.context["groups"]]
    assert headings == ["Look", "Orders", "Settings without a group"]


def test_group_that_is_declared_in_parts_comes_together(editor, update_raft_config):
    parts = {
        "A": Setting(1, group="One"),
        "B": Setting(1, group="Two"),
        "C": Setting(1, group="One"),
    }
    update_raft_config(SETTINGS=parts)
    assert names(editor) == ["A", "C", "B"]


def test_row_tells_the_value_and_who_changed_it_last(editor, elsewhere):
    elsewhere(LIMIT=20)
    row = rows(editor.get(LIST))["LIMIT"]
    assert 'value="20"' in row
    assert "bob" in row
    assert "<time datetime=" in row


def test_reset_and_undo_are_on_the_settings_page_and_not_in_its_row(editor, elsewhere):
    elsewhere(LIMIT=20)
    row = rows(editor.get(LIST))["LIMIT"]
    assert re.findall(r'<(a|button|input) (?!type="hidden")', row) == ["a", "input"]
    page = editor.text(f"{EDIT}?name=LIMIT")
    assert "Default: 10 Back to the default" in page
    assert "Undo" in page


def test_label_replaces_the_name_in_code_which_the_search_still_finds(editor, update_raft_config):
    declared = {
        "MAX_QTY": Setting(1, label="Basket size"),
        "CHAT": Setting(default=True, label="Enabled"),
        "MAIL": Setting(default=True, label="Enabled"),
    }
    update_raft_config(SETTINGS=declared)
    assert names(editor) == ["Basket size", "Enabled (CHAT)", "Enabled (MAIL)"]
    assert "MAX_QTY" not in editor.text(LIST)
    assert names(editor, "?q=max_qty") == ["Basket size"]
    assert "config.MAX_QTY" in editor.text(f"{EDIT}?name=MAX_QTY")


def test_reset_setting_still_tells_who_reset_it(editor, elsewhere):
    elsewhere(LIMIT=20)
    elsewhere(reset=["LIMIT"], user="carol")
    row = rows(editor.get(LIST))["LIMIT"]
    assert 'value="10"' in row
    assert "carol" in row


def test_value_from_the_environment_is_shown_with_its_source(
    editor, update_raft_config, monkeypatch
):
    pinned = {"PINNED": Setting(1, env="TEST_PINNED")}
    update_raft_config(SETTINGS=pinned)
    monkeypatch.setenv("TEST_PINNED", "77")
    row = rows(editor.get(LIST))["PINNED"]
    assert ">77<" in row
    assert "set by TEST_PINNED" in row


def test_row_tells_the_limits_of_a_number(editor, update_raft_config):
    least, most = MinValueValidator(0), MaxValueValidator(100)
    declared = {
        "PERCENT": Setting(15, validators=[least, most]),
        "COUNT": Setting(1, validators=[least]),
    }
    update_raft_config(SETTINGS=declared)
    found = rows(editor.get(LIST))
    assert "0 to 100" in found["PERCENT"]
    assert "at least 0" in found["COUNT"]


# -- edited in the list


def test_changes_of_several_groups_are_saved_as_one(editor):
    shown = f"{LIST}?q=s"
    page = editor.send(shown, OPEN=None, LIMIT="30", LOOSE="2", comment="Quiet day")
    assert (config.OPEN, config.LIMIT, config.LOOSE) == (False, 30, 2)
    assert len({change.index for change in history.changes()}) == 1
    assert "Saved: LIMIT 10 → 30; LOOSE 1 → 2; OPEN on → off. Undo" in text_of(page)
    assert page.redirect_chain == [(f"{shown}#row-OPEN", 302)]


@pytest.mark.slow
def test_review_and_errors_are_about_the_changed_settings_alone(editor):
    sent = {"LIMIT": "30", "OPEN": None}
    review = editor.send(LIST, status=200, **sent, _preview="x")
    assert "10 (default) 30 OPEN on (default) off" in text_of(review)
    assert "SITE_NAME" not in text_of(review)
    back = read_form(editor.send_again(review, status=200, _edit="x").content.decode())
    assert [name for name in back if name.startswith("value-")] == ["value-LIMIT"]
    wrong = editor.send(LIST, status=200, **{**sent, "LIMIT": "many"})
    assert "Enter a whole number." in text_of(wrong)
    editor.send_again(wrong, LIMIT="40")
    assert (config.OPEN, config.LIMIT) == (False, 40)


def test_mistake_in_the_list_leads_to_a_form_of_that_setting_alone(editor):
    page = editor.send(LIST, status=200, LIMIT="many")
    assert page.context["title"] == "Change LIMIT"
    assert [name for name in read_form(page.text) if name.startswith("value-")] == ["value-LIMIT"]


def test_conflict_in_the_list_asks_about_that_setting(editor, elsewhere):
    data = editor.form(LIST)
    elsewhere(LIMIT=20)
    page = editor.post(LIST, changed(data, LIMIT="30", NOTE="Hello"), status=409)
    assert "Your other changes are saved with it: NOTE." in text_of(page)
    editor.send_again(page, **{"choice-LIMIT": "mine"})
    assert (config.LIMIT, config.NOTE) == (30, "Hello")


def test_undo_beside_a_setting_leaves_the_others_of_its_entry(editor, elsewhere):
    index = elsewhere(LIMIT=20, OPEN=False)
    undo = f"{HISTORY}{index}/revert/?name=LIMIT"
    assert f'href="{undo}"' in markup_of(editor.get(f"{EDIT}?name=LIMIT"))
    editor.send(undo)
    assert (config.LIMIT, config.OPEN) == (10, False)


def test_long_value_is_edited_on_its_own_page(editor, elsewhere):
    elsewhere(NOTE="x" * 5000)
    assert "value-NOTE" not in editor.form(LIST)
    assert editor.form(f"{EDIT}?name=NOTE")["value-NOTE"] == "x" * 5000


def test_filters_find(editor, elsewhere):
    elsewhere(LIMIT=20)
    for query, found in [
        ("?q=limit", ["LIMIT"]),
        ("?q=orders", ["OPEN", "LIMIT"]),
        ("?q=ORDERS+hour", ["LIMIT"]),
        ("?q=%23000000", ["COLOUR"]),
        ("?q=nothing+like+it", []),
        ("?group=Look", ["SITE_NAME", "COLOUR", "NOTE"]),
        ("?group=-", ["LOOSE"]),
        ("?q=&group=", list(SETTINGS)),
        ("?group=Look&q=name", ["SITE_NAME"]),
        ("?state=changed", ["LIMIT"]),
        ("?state=changed&group=Look", []),
        ("?page=x", list(SETTINGS)),
    ]:
        assert names(editor, query) == found, query


def test_unknown_group_is_refused_and_not_taken_for_an_empty_one(editor):
    page = text_of(editor.get(f"{LIST}?group=No+such+group", status=400))
    assert "Please correct the filter." in page
    assert "No such group is not one of the available choices" in page


def test_search_without_a_find_in_the_group_offers_the_others(editor):
    page = editor.get(f"{LIST}?group=Look&q=orders")
    assert "No setting here matches, but 2 of all settings do." in text_of(page)
    assert 'href="?q=orders"' in markup_of(page)


@pytest.mark.long
def test_every_page_takes_as_many_queries_for_100_settings_as_for_5(
    editor, update_raft_config, elsewhere
):
    def queries(count):
        declared = {f"S{number}": Setting(number, group="Big") for number in range(count)}
        update_raft_config(SETTINGS=declared)
        index = elsewhere(**dict.fromkeys(declared, 1000 + count))
        revert = f"{HISTORY}{index}/revert/"
        urls = (LIST, f"{EDIT}?group=Big", HISTORY, revert, SCHEDULES)
        return [min(queries_of(url) for _ in range(3)) for url in urls]  # some come once a second

    def queries_of(url):
        with CaptureQueriesContext(connection) as captured:
            editor.get(url)
        return len(captured)

    queries(101)  # to undo a first value takes a query less
    assert queries(100) == queries(5)


@pytest.mark.long
def test_long_list_comes_in_pages_that_keep_the_filters(editor, update_raft_config):
    declared = {f"S{number:04}": Setting(number, "A number", group="Big") for number in range(5000)}
    update_raft_config(SETTINGS=declared)
    page = editor.get(f"{LIST}?q=number&page=50")
    assert list(rows(page)) == [f"S{number}" for number in range(4900, 5000)]
    assert len(page.content) < 180_000
    assert "5000 of 5000" in text_of(page)
    assert 'href="?q=number&amp;page=49"' in markup_of(page)


def test_outside_text_is_escaped(editor, elsewhere):
    elsewhere(SITE_NAME="<script>x</script>", user="<b>bob</b>")
    page = markup_of(editor.get(LIST))
    assert "<script>x" not in page
    assert "<b>bob" not in page


PAGES = (LIST, f"{EDIT}?name=LIMIT", HISTORY, SCHEDULES, "/admin/raft_config/node/")


def with_a_nonce(request):
    """The context processor of a project whose Content-Security-Policy has nonces."""
    return {"csp_nonce": "n0nce"}


@pytest.mark.slow
def test_styles_and_scripts_carry_the_nonce_of_the_policy(editor, settings):
    [engine] = settings.TEMPLATES
    processors = [*engine["OPTIONS"]["context_processors"], f"{__name__}.with_a_nonce"]
    settings.TEMPLATES = [{**engine, "OPTIONS": {"context_processors": processors}}]
    for url in PAGES:
        tags = re.findall(r"<(?:link|script)[^>]*/raft_config/[^>]*>", markup_of(editor.get(url)))
        assert len(tags) >= 2, url
        assert [tag for tag in tags if 'nonce="n0nce"' not in tag] == [], url


def test_breadcrumbs_have_the_markup_of_the_admin(editor):
    found = r'<(\w+) class="breadcrumbs"'
    [theirs] = re.findall(found, markup_of(editor.get("/admin/auth/group/")))
    for url in PAGES:
        assert re.findall(found, markup_of(editor.get(url))) == [theirs], url


def test_no_page_has_inline_script_or_style(editor):
    page = markup_of(editor.get(LIST))
    main = page[page.index('id="content-main"') :]
    assert "<script" not in main
    assert "style=" not in main
    assert "<style" not in page


def test_project_without_settings_sees_how_to_declare_them(editor, update_raft_config):
    update_raft_config(SETTINGS={})
    assert "No settings are declared" in editor.text(LIST)


def test_default_keeps_its_lines(editor, elsewhere):
    elsewhere(LIMIT=20)
    assert '<span class="raft-value">10</span>' in markup_of(editor.get(f"{EDIT}?name=LIMIT"))


def test_each_page_leads_to_the_next(editor, update_raft_config, monkeypatch):
    monkeypatch.setattr("raft_config.admin.settings.page.PAGE_SIZE", 1)
    declared = {f"S{number}": Setting(number) for number in range(20)}
    update_raft_config(SETTINGS=declared)
    for url in (f"{LIST}?page=9", f"{LIST}edit/?group=&page=9"):
        assert 'page=10"' in editor.get(url).content.decode()


def test_line_ends_that_a_browser_rewrites_are_no_change(editor, elsewhere):
    elsewhere(NOTE="one\rtwo")
    assert "Saved: LIMIT 10 → 11." in text_of(editor.send(LIST, LIMIT="11", NOTE="one\r\ntwo"))


def test_fieldsets_decide_the_order_in_the_list_and_in_a_group(editor, update_raft_config):
    declared = {name: Setting(1) for name in "ABCD"}
    fieldsets = {"Late": ("D", "C"), "Early": ("A",)}
    update_raft_config(SETTINGS=declared, FIELDSETS=fieldsets)
    for url, names in ((LIST, "DCAB"), (f"{EDIT}?group=Late", "DC")):
        assert re.findall(r'name="value-(\w)"', markup_of(editor.get(url))) == list(names)


@pytest.mark.parametrize("language", ["en", "de"])
def test_dates_and_times_have_one_format_and_no_day_is_a_bare_weekday(
    editor, settings, update_raft_config, language
):
    declared = {
        "DAY": Setting(dt.date(2030, 12, 24), remove_after=dt.date(2020, 9, 30)),
        "OPENS": Setting(dt.time(19, 30)),
        "LIMIT": Setting(10),
    }
    update_raft_config(SETTINGS=declared)
    settings.TIME_ZONE = "UTC"
    settings.LANGUAGE_CODE = language
    friday = dt.datetime(2024, 1, 5, 18, tzinfo=dt.timezone.utc)
    with time_machine.travel(friday, tick=False) as clock:
        config.set("LIMIT", 20, expires_at=friday + dt.timedelta(weeks=1))
        clock.shift(dt.timedelta(days=3))
        page = editor.get(LIST)
    printed = re.findall(r"\d{4}-\d\d-\d\d(?: \d\d:\d\d)?|\d\d:\d\d", text_of(page))
    assert printed == ["2020-09-30", "2030-12-24", "19:30", "2024-01-12 18:00", "2024-01-05 18:00"]


def test_heading_of_a_group_links_to_its_editor(editor, update_raft_config):
    update_raft_config(SETTINGS={"A": Setting(1, group="R&D"), "B": Setting(2)})
    (url,) = re.findall(r'href="([^"]*edit/\?group=[^"]*)"', editor.get(LIST).content.decode())
    assert "value-A" in editor.form(url)
