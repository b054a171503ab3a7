"""A change is told in the same sentence by the history, a notification and the command line."""

from decimal import Decimal

import pytest
from django.conf.global_settings import LANGUAGES
from django.utils.html import strip_tags

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.admin.review.differences import HtmlStyle
from raft_config.history.change_summary import PLAIN, Style, summarize
from raft_config.notify.messages import Message
from raft_config.schema.showing.masking import revealing_unknown
from raft_config.state_machine import Note
from raft_config.state_machine.switching import off_text
from raft_config.writing.building.command_builder import encoded
from tests.app.cli.conftest import run

WHOLESALE, TESTERS = "group is Wholesale", "group is Beta testers"
USERS = ", ".join(f"customer{number}" for number in range(30))


@pytest.fixture(autouse=True)
def site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS={
            "FLAG": Setting(default=False),
            "FEE": Setting(Decimal("4.90")),
            "SIZE": Setting(20),
            "NOTE": Setting(""),
            "KEY": Setting("the default secret", secret=True),
        },
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        VERSION_FILE=str(tmp_path / "version"),
    )


def stored(name, value):
    if isinstance(value, tuple):
        value = Conditional(*value)
    return None if value is None else encoded({name: value})[name]


def last(name):
    change = history.latest([name])[name]
    return summarize(name, change.old, change.new)


@pytest.mark.parametrize(
    ("name", "old", "new", "sentence"),
    [
        ("FEE", None, Decimal("0.00"), "4.90 (default) → 0.00"),
        ("FEE", Decimal("0.00"), None, "0.00 → 4.90 (default)"),
        ("SIZE", None, 20, "20 (default) → 20"),
        ("SIZE", 5, 5, "5, as before"),
        ("NOTE", "small", "letters", "small → letters"),
        ("KEY", None, "hunter2", "default → ********"),
        ("KEY", "hunter2", "hunter3", "******** → ********"),
        ("FLAG", None, (False, {TESTERS: True}), "Added Beta testers: on"),
        (
            "FLAG",
            (False, {WHOLESALE: True, "25 %": True}),
            (False, {"50 %": True}),
            "Share 25 % → 50 %; removed Wholesale",
        ),
        (
            "FLAG",
            (False, {"staff and 5 %": True}),
            (False, {"staff and 9 %": True}),
            "Share 5 % → 9 % for staff",
        ),
        ("FLAG", (False, {"staff": True}), True, "Removed staff; off → on"),
        ("FLAG", (False, {"staff": True}), None, "Removed staff; back to the default"),
        (
            "SIZE",
            (20, {WHOLESALE: 40}),
            (25, {WHOLESALE: 45}),
            "For Wholesale: 40 → 45; for everybody else: 20 → 25",
        ),
        (
            "SIZE",
            (20, {WHOLESALE: 40, "staff": 1}),
            (20, {"staff": 1, WHOLESALE: 40}),
            "Rules reordered",
        ),
        ("SIZE", (20, {"staff": 1}), (20, {"staff": 1}), "The same rules as before"),
        (
            "SIZE",
            (20, {"user is ada": 1}),
            (20, {"user is one of ada, bob": 1}),
            "For ada, bob: added “bob” (rule value: 1)",
        ),
        (
            "SIZE",
            (20, {"user is ada": 1}),
            (20, {"user is bob": 1}),
            "Rule user is ada → user is bob",
        ),
        (
            "SIZE",
            (20, {f"user is one of {USERS}": 1}),
            (20, {f"user is one of {USERS}, eve": 1}),
            "For customer0, customer1, customer2, … (31 in all): added “eve” (rule value: 1)",
        ),
        (
            "FLAG",
            (False, {"5 %": True}, "one salt"),
            (False, {"5 %": True}, "another"),
            "Visitors reassigned to the shares",
        ),
    ],
)
def test_sentence_says_what_happened(name, old, new, sentence):
    assert summarize(name, stored(name, old), stored(name, new)) == sentence


def test_switch_is_named_and_what_it_keeps_is_not():
    rules, more = stored("SIZE", (20, {"staff": 1})), stored("SIZE", (20, {"staff": 2}))
    off = off_text(rules, rules)
    assert summarize("SIZE", rules, off) == "Switched off"
    assert summarize("SIZE", off, rules) == "Resumed"
    assert (
        summarize("SIZE", off, off_text(more, more))
        == "For staff: 1 → 2; still switched off; visitors keep 20"
    )
    during_sale = off_text(rules, stored("SIZE", 5))
    assert summarize("SIZE", during_sale, off) == "5 → 20; still switched off; visitors get 20"


def test_edit_of_a_rule_with_a_long_list_names_what_was_added_and_removed():
    ids = ", ".join(map(str, range(2, 500)))
    old = stored("FLAG", (False, {f"user is one of 1, {ids}": True}))
    new = stored("FLAG", (False, {f'user is one of {ids}, "Doe, Jo"': True}))
    assert summarize("FLAG", old, new) == (
        "For 2, 3, 4, … (499 in all): added “Doe, Jo” and removed 1"
    )


def edit_of_rule(old, new, style=PLAIN):
    before = stored("FLAG", (False, {old: True}))
    after = stored("FLAG", (False, {new: True}))
    return summarize("FLAG", before, after, style)


@pytest.mark.parametrize("count", [2, 5, 40, 5000])
@pytest.mark.parametrize("start", ["user is one of", "group is not", "site ends with"])
def test_edit_of_a_list_has_the_same_words_for_each_attribute_and_length(start, count):
    names = [f"v{number:02}" for number in range(count)]
    whole = f"{start} {', '.join(names)}"
    shorter = whole.replace(", v01", "")
    for style in (PLAIN, HtmlStyle()):
        assert strip_tags(edit_of_rule(whole, shorter, style)).endswith(": removed v01")
        assert strip_tags(edit_of_rule(shorter, whole, style)).endswith(": added v01")


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("user is a, b", "user is b, a", "For b, a: nothing added or removed"),
        ("user is a, b, a", "user is a, b", "For a, b: nothing added or removed"),
        (
            "user is a, b and 5 %",
            "user is a and 9 %",
            "For “user is a and 9 %”: removed “b”; share 5 % → 9 % for a",
        ),
        ("user is a, b and 5 %", "user is a, b and 9 %", "Share 5 % → 9 % for a, b"),
        (
            "site ends with .shop.example.com and user is not ann",
            "site ends with .shop.example.com and user is not ann, bob",
            "For “user is not ann, bob and site ends with .shop.example.com”: added “bob”",
        ),
        ("5 % of site", "9 % of site", "Share 5 % of site → 9 % of site"),
        (
            "user is a",
            f"user is a, {USERS}",
            (
                "For a, customer0, customer1, … (31 in all): "
                "added customer0, customer1, customer2, customer3, … (30 in all)"
            ),
        ),
    ],
)
def test_edit_of_a_list_claims_only_what_happened(old, new, sentence):
    assert edit_of_rule(old, new, Style(width=42)) == sentence


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("user is ann", "user is ann, gerd", "For ann, gerd: added “gerd”"),
        ("user is ann", "user is gerd", "Rule user is ann → user is gerd"),
        ("5 %", "9 %", "Share 5 % → 9 %"),
        ("user is gerd", "staff", "Added staff: off; removed gerd"),
    ],
)
def test_edit_of_a_rule_that_excludes_names_its_value(old, new, sentence):
    before = stored("FLAG", (True, {old: False}))
    after = stored("FLAG", (True, {new: False}))
    assert summarize("FLAG", before, after) == f"{sentence} (rule value: off)"


def test_value_of_an_edited_rule_is_cut_and_escaped():
    before = stored("NOTE", ("", {"user is a": "<" * 40}))
    after = stored("NOTE", ("", {"user is a, b": "<" * 40}))
    assert f">{'&lt;' * 32}…<" in summarize("NOTE", before, after, HtmlStyle())


def test_text_that_reads_like_a_flag_is_named_too():
    before = stored("NOTE", ("", {"user is a": "on"}))
    after = stored("NOTE", ("", {"user is a, b": "on"}))
    assert summarize("NOTE", before, after).endswith("(rule value: on)")


def test_added_and_removed_items_have_the_same_quotes(update_raft_config):
    setting = Setting(["Bern"])
    update_raft_config(SETTINGS={"STOPS": setting})
    others = USERS.split(", ")
    old = setting.encode([*others, "Bern"])
    new = setting.encode([*others, "Basel", "Gießen, Bahnhof"])
    assert summarize("STOPS", old, new) == "Added “Basel”, “Gießen, Bahnhof”; removed “Bern”"
    assert "<ins>Basel, &quot;Gießen, Bahnhof&quot;</ins>" in summarize(
        "STOPS", old, new, HtmlStyle()
    )


def test_language_is_not_read_as_a_word_of_the_sentence():
    old, new = "language is de, it", "language is de, es"
    assert edit_of_rule(old, new).endswith(": added “es” and removed “it”")
    assert "<del>it</del>" in edit_of_rule(old, new, HtmlStyle())


@pytest.mark.parametrize(
    ("name", "written"),
    [
        ("pt-br", "“pt-br”"),
        ("Team 7", "“Team 7”"),
        ('"9,5"', "“9,5”"),
        ("17", "17"),
        ("ann@example.org", "ann@example.org"),
        ("example.org", "example.org"),
    ],
)
def test_only_ids_addresses_and_domains_are_added_without_quotes(name, written):
    assert edit_of_rule("site is a", f"site is a, {name}").endswith(f": added {written}")


def test_item_of_a_list_is_not_read_as_a_word_of_the_sentence(update_raft_config):
    setting = Setting(["de"])
    update_raft_config(SETTINGS={"LANGUAGES": setting})
    others = [code for code, _name in LANGUAGES if code not in ("es", "it")]
    old = setting.encode([*others, "it"])
    new = setting.encode([*others, "es"])
    assert summarize("LANGUAGES", old, new) == "Added “es”; removed “it”"
    assert "<del>it</del>" in summarize("LANGUAGES", old, new, HtmlStyle())


def test_edited_list_is_not_taken_for_one_that_is_added_or_removed_beside_it():
    two = stored("FLAG", (False, {"user is a, b": True, "user is c, d": True}))
    one = stored("FLAG", (False, {"user is c, d, e": True}))
    assert summarize("FLAG", two, one) == "For c, d, e: added “e”; removed a, b"
    assert summarize("FLAG", one, two) == "Added a, b: on; for c, d: removed “e”"


def test_edit_of_a_long_list_writes_only_the_items_that_differ(update_raft_config):
    setting = Setting([0])
    update_raft_config(SETTINGS={"IDS": setting})
    written = []

    def write(_setting, value):
        written.append(value)
        return str(value)

    old, new = setting.encode([*range(500)]), setting.encode([*range(1, 501)])
    assert summarize("IDS", old, new, Style(write)) == "Added [500]; removed [0]"
    assert written == [[500], [0]]


def test_many_changed_rules_are_counted():
    rules = stored("SIZE", (20, {f"user is u{number}": 1 for number in range(14)}))
    assert summarize("SIZE", rules, stored("SIZE", 20)).endswith("removed u9; and 4 more")


@revealing_unknown(is_allowed=True)
def test_value_of_a_removed_setting_or_of_another_type_is_shown_as_it_is_stored():
    assert summarize("GONE", None, stored("SIZE", 5)) == "default → 5"
    assert summarize("SIZE", stored("NOTE", "many"), stored("SIZE", 5)) == '"many" → 5'
    assert summarize("NOTE", stored("KEY", "hunter2"), stored("NOTE", "open")) == "******** → open"


def test_html_escapes_values_and_conditions():
    new = stored("NOTE", ("<b>", {"group is <i>": "%(old)s <u>"}))
    html = summarize("NOTE", None, new, HtmlStyle())
    assert not any(tag in html for tag in ("<b>", "<i>", "<u>"))
    assert strip_tags(html) == (
        "Added &lt;i&gt;: %(old)s &lt;u&gt;; for everybody else: (empty) (default) →to &lt;b&gt;"
    )


def test_each_turn_of_a_rollout_is_named():
    said = []
    for action in (
        lambda name: rollouts.start(name, 30, [("10 %", "1h"), ("50 %", "1h")]),
        *(rollouts.pause, rollouts.unpause, rollouts.next_step, rollouts.take_back),
        lambda name: rollouts.start(name, 30, [("10 %", "1h")]),
        rollouts.next_step,
    ):
        action("SIZE")
        said.append(last("SIZE"))
    assert said == [
        "Roll-out started; added 10 %: 30",
        "Roll-out paused",
        "Roll-out continued",
        "Share 10 % → 50 %",
        "Roll-out taken back; removed 50 %; back to the default",
        "Roll-out started; added 10 %: 30",
        "Roll-out finished; removed 10 %; 20 → 30",
    ]


def test_admin_notification_and_command_line_use_the_same_sentence(admin_client):
    config.set("SIZE", Conditional(20, {WHOLESALE: 40, "25 %": 30}))
    config.set("SIZE", Conditional(20, {"50 %": 30}))
    change, sentence = history.changes()[0], "Share 25 % → 50 %; removed Wholesale"
    page = strip_tags(admin_client.get("/admin/raft_config/change/").content.decode())
    assert f"SIZE {sentence}" in " ".join(page.split()).replace("→to", "→")
    message = Message("setting.changed", 1, Note(0), {"SIZE": (change.old, change.new)})
    assert f"SIZE: {sentence}" in message.text.splitlines()
    assert run("history").lines[0].endswith(f"SIZE: {sentence}".replace("→", "->"))


LONG_LIST = [f"customer{number}" for number in range(12)]
LONG_LIST_IN_FULL = ", ".join(f'"{item}"' for item in LONG_LIST)


@pytest.mark.parametrize(
    ("setting", "old", "new", "sentence"),
    [
        (Setting(["a"]), ["a", "b"], ["a", "c"], '"a", "b" → "a", "c"'),
        (Setting(None, type=list), None, LONG_LIST, f"(empty) → {LONG_LIST_IN_FULL}"),
        (Setting(None, type=list), LONG_LIST, None, f"{LONG_LIST_IN_FULL} → (empty)"),
        (Setting(["a"], secret=True), LONG_LIST, ["a"], "******** → ********"),
    ],
)
def test_items_are_named_only_between_two_long_lists(
    update_raft_config, setting, old, new, sentence
):
    update_raft_config(SETTINGS={"IDS": setting})
    assert str(summarize("IDS", setting.encode(old), setting.encode(new))) == sentence


def test_rollout_that_another_value_ends_is_stopped():
    rollouts.start("SIZE", 30, [("50 %", "1d")])
    config.SIZE = Conditional(40)
    assert str(last("SIZE")) == "Roll-out stopped; removed 50 %; 20 → 40"


def test_rollout_that_comes_back_at_a_later_step_is_continued():
    rollouts.start("SIZE", 30, [("10 %", "1d"), ("50 %", "1d")])
    rollouts.next_step("SIZE")
    assert (
        str(summarize("SIZE", None, history.latest()["SIZE"].new))
        == "Roll-out continued; added 50 %: 30"
    )


def test_end_of_a_temporary_value_mentions_no_rollout_if_there_was_none():
    assert summarize("SIZE", stored("SIZE", 30), stored("SIZE", 25), is_expiry=True) == "30 → 25"


def test_rule_that_stays_is_not_taken_for_the_edit_of_a_similar_one():
    old = stored("SIZE", (20, {"5 %": 30, "10 %": 30}))
    new = stored("SIZE", (20, {"5 %": 30, "25 %": 30}))
    assert "10 % → 25 %" in summarize("SIZE", old, new)


def test_new_value_for_everybody_before_the_last_step_does_not_finish_a_rollout():
    rollouts.start("SIZE", 30, [("10 %", "1h"), ("50 %", "1h")])
    config.SIZE = Conditional(30)
    assert "roll-out stopped" in last("SIZE").lower()
