"""What Chromium and Firefox do to a form: Back, Forward, reload, and a half-typed date."""

from __future__ import annotations

import datetime as dt

import pytest
from django.utils import timezone

from raft_config import Conditional, config, history
from raft_config.history.states import current_state
from raft_config.schema import Setting

from .tabs import ChromiumTab, running_firefox
from .test_admin import LIST
from .test_inputs import changed_since, declare, site  # noqa: F401 - fixtures
from .test_widgets import widgets  # noqa: F401 - a fixture

# ruff: noqa: F811 - the fixtures are arguments

YEAR = timezone.now().year + 2
SAVE = "[name=_save]"
REVIEW = "[name=_preview]"
START = "[name=apply_at]"
HOME = "#site-name a"
NOTE = ".raft-note[role=alert]"


@pytest.fixture(scope="module")
def firefox_tab(tmp_path_factory):
    with running_firefox(tmp_path_factory.mktemp("firefox")) as tab:
        yield tab


@pytest.fixture
def chromium_tab(chromium):
    with chromium.new_context() as context:
        yield ChromiumTab(context.new_page())


@pytest.fixture
def admin(site):
    return f"{site.url('a')}admin/"


@pytest.fixture(params=["chromium", "firefox"])
def tab(request, admin, declare, admin_user):
    tab = request.getfixturevalue(f"{request.param}_tab")
    tab.open(admin)
    tab.type("[name=username]", "admin")
    tab.type("[name=password]", "password")
    tab.follow("[type=submit]")
    yield tab
    tab.open("about:blank")


@pytest.fixture
def clinic(declare):
    declare(
        BOOKING=Setting(default=True),
        SLOT=Setting(dt.timedelta(minutes=20)),
        KEY=Setting("", type="text", secret=True),
    )


@pytest.mark.parametrize("path", [LIST, f"{LIST}edit/?group="], ids=["list", "group"])
def test_back_and_forward_keep_what_was_typed_and_what_a_colleague_saved(clinic, tab, admin, path):
    tab.open(admin + path)
    tab.type("[name=value-LIMIT]", "11")
    tab.follow(HOME)
    config.update({"BOOKING": False, "SLOT": dt.timedelta(hours=1)})
    before = history.changes()[0].index
    for direction in ("back", "back", "forward"):
        tab.navigate(f"history.{direction}()")
    tab.follow(SAVE)
    assert (config.LIMIT, changed_since(before)) == (11, {"LIMIT"})


@pytest.mark.parametrize("way", ["back", "reload"])
def test_input_does_not_return_to_a_setting_that_was_changed_since(clinic, tab, admin, way):
    amount = "[name=value-SLOT]"
    unit = "[name=value-SLOT-unit] :checked"
    for hours, path in enumerate((LIST, f"{LIST}edit/?name=SLOT"), 1):
        tab.open(admin + path)
        tab.type(amount, "30")
        config.SLOT = dt.timedelta(hours=hours)
        if way == "back":
            tab.follow(HOME)
        tab.navigate("history.back()" if way == "back" else "location.reload()")
        assert (tab.on(amount, "value"), tab.on(unit, "text")) == (str(hours), "hours")
        if way == "back":
            assert tab.on(NOTE, "textContent").endswith("your input was dropped: SLOT.")


def test_edits_that_were_found_by_two_searches_both_return(tab, admin):
    tab.open(admin + LIST)
    for name, value in (("LIMIT", "11"), ("BANNER", "Closed")):
        tab.type("[name=q]", name)
        tab.type(f"[name=value-{name}]", value)
    tab.follow(REVIEW)
    tab.navigate("history.back()")
    tab.wait_for("document.querySelectorAll('.raft-changed').length == 2")
    tab.follow(SAVE)
    assert (config.LIMIT, config.BANNER) == (11, "Closed")


@pytest.mark.parametrize("path", [LIST, f"{LIST}edit/?group="], ids=["list", "group"])
def test_only_the_overtaken_input_is_dropped(declare, tab, admin, path):
    declare(LIMIT=Setting(10, label="Orders"), LIMIT_NOTE=Setting(""))
    tab.open(admin + path)
    tab.type("[name=value-LIMIT]", "11")
    tab.type("[name=value-LIMIT_NOTE]", "Closed")
    tab.type("[name=comment]", "Works")
    tab.follow(REVIEW)
    config.LIMIT = 12
    tab.navigate("history.back()")
    assert tab.on(NOTE, "textContent").endswith("your input was dropped: Orders.")
    tab.follow(SAVE)
    assert (config.LIMIT, config.LIMIT_NOTE) == (12, "Closed")
    assert history.changes()[0].comment == "Works"


def test_own_save_is_not_reported_as_dropped_input(tab, admin):
    for number, path in enumerate((LIST, f"{LIST}edit/?name=LIMIT")):
        tab.open(admin + path)
        tab.type("[name=value-LIMIT]", str(number))
        tab.follow(SAVE)
        tab.navigate("history.back()")
        assert tab.evaluate(f"document.querySelectorAll('{NOTE}').length") == 0


def test_note_asks_for_the_file_and_the_secret_again(declare, tab, admin):
    declare(TERMS=Setting(None, type="file"), KEY=Setting("", secret=True))
    tab.open(f"{admin}{LIST}edit/?group=")
    tab.evaluate("void (window.chosen = new DataTransfer()).items.add(new File(['a'], 'a.txt'))")
    tab.on("[type=file]", "files = window.chosen.files, null")
    tab.type("[name=value-KEY]", "hidden")
    tab.follow(REVIEW)
    tab.navigate("history.back()")
    assert tab.on(NOTE, "textContent") == (
        "Choose the file again for: TERMS. Your input could not be kept. Enter it again for: KEY."
    )


def test_rules_and_times_return_after_a_review_also_of_a_corrected_form(tab, admin):
    config.LIMIT = Conditional(10, {"staff": 20})
    tab.open(f"{admin}{LIST}edit/?name=LIMIT")
    tab.click(".raft-builder-foot button")
    tab.pick("[data-raft-rules] tr:last-child select", "user")
    tab.type(".raft-operand input", "admin")
    tab.pick("[name=when]", "later")
    tab.pick(START, f"{YEAR}-03-01T08:00")
    for number in ("5e-", "5"):
        tab.type("[name=value-LIMIT]", number)
        tab.follow(REVIEW)
    tab.navigate("history.back()")
    tab.follow(SAVE)
    tab.follow(SAVE)  # the admin has asked, because the new rule outranks the one for staff
    (scheduled,) = current_state("LIMIT").planned
    assert scheduled.sets.given == Conditional(5, {"user is admin": 10, "staff": 20})


def test_scheduled_value_returns_after_a_review_but_not_after_a_save(tab, admin):
    tab.open(admin + LIST)
    tab.type("[name=value-LIMIT]", "11")
    tab.pick("[name=when]", "later")
    tab.pick(START, f"{YEAR}-03-01T08:00")
    tab.follow(REVIEW)
    tab.navigate("history.back()")
    assert tab.on("[name=value-LIMIT]", "value") == "11"
    tab.follow(SAVE)
    tab.navigate("history.back()")
    assert (tab.on("[name=value-LIMIT]", "value"), len(history.scheduled())) == ("10", 1)


def test_secret_is_not_kept_in_the_history_of_the_browser(clinic, tab, admin):
    tab.open(f"{admin}{LIST}edit/?group=")
    tab.type("[name=value-KEY]", "hidden")
    tab.type("[name=value-BANNER]", "welcome")
    tab.wait_for("JSON.stringify(history.state).includes('welcome')")
    assert "hidden" not in tab.evaluate("JSON.stringify(history.state)")


def assert_start_is_refused(tab, keys):
    tab.keys(START, keys)
    tab.on(START, "addEventListener('invalid', () => { window.isRefused = true; })")
    tab.click(SAVE)
    assert tab.evaluate("window.isRefused")


def test_value_does_not_return_without_its_half_typed_start(tab, admin):
    tab.open(f"{admin}{LIST}edit/?name=LIMIT")
    tab.type("[name=value-LIMIT]", "0")
    tab.pick("[name=when]", "temporarily")
    tab.pick("[name=expires_at]", f"{YEAR}-12-29T08:00")
    tab.keys(START, f"1224{YEAR}")
    tab.follow(HOME)
    tab.navigate("history.back()")
    assert tab.on("[name=value-LIMIT]", "value") == "10"
    assert tab.on(NOTE, "textContent").endswith("Enter it again for: LIMIT.")


def test_scheduled_change_cannot_be_moved_to_the_31st_of_november(tab, admin):
    start = dt.datetime(YEAR, 10, 31, 12, tzinfo=dt.timezone.utc)
    config.set("LIMIT", 0, apply_at=start, expires_at=start + dt.timedelta(days=60))
    tab.open(f"{admin}raft_config/scheduledchange/{history.scheduled()[0].schedule_id}/edit/")
    assert_start_is_refused(tab, "11")


def test_rich_text_needs_a_whole_start_and_returns_after_a_review(widgets, tab, admin):
    tab.open(f"{admin}{LIST}edit/?name=TERMS")
    tab.wait_for("window.tinymce.activeEditor?.initialized")
    # An editor fills in its hidden field only on submit. Until then, it may be invalid.
    tab.on("[name=value-TERMS]", "required = true")
    tab.on("[name=value-TERMS]", "value = ''")
    tab.evaluate("window.tinymce.activeEditor.setContent('Closed')")
    tab.pick("[name=when]", "temporarily")
    tab.pick("[name=expires_at]", f"{YEAR}-12-29T08:00")
    assert_start_is_refused(tab, f"1224{YEAR}")

    tab.pick(START, f"{YEAR}-12-24T08:00")
    tab.follow(REVIEW)
    tab.navigate("history.back()")
    tab.wait_for("window.tinymce.activeEditor?.initialized")
    tab.follow(SAVE)
    (scheduled,) = current_state("TERMS").planned
    assert (config.TERMS, scheduled.sets.value) == ("Be kind", "<p>Closed</p>")
