"""In the admin, a long list reads as its size, and as its difference from the other version."""

import html
import re

import pytest
from django.contrib.auth.models import User

from raft_config import Conditional, Setting, approvals, config
from raft_config.history.change_summary import summarize
from raft_config.history.comparison import shown_items
from raft_config.live.setting_state import state_in
from raft_config.schema import brief, declared
from raft_config.writing.planning.plan import ChangePlan
from tests.app.admin.conftest import HISTORY, LIST, SCHEDULES, changed, moment, text_of
from tests.app.approvals.conftest import filed

from .conftest import FOR_BETA, UNLESS_BLOCKED, colleague, in_days, on_for, page, segment

NAMES = [f"c{number:02}@example.org" for number in range(40)]
NEW = "new@example.org"
SWAPPED = [*NAMES[:-1], NEW]
BOTH = 'value="both"'


def review(editor, items, name="BETA", **fields):
    fields[f"value__{name}"] = "\n".join(map(str, items))
    return editor.send(page(name), 200, _preview="1", **fields)


def names_in(text):
    return re.findall(r"\w+@example\.org", text)


def struck_out(response):
    return names_in(" ".join(re.findall(r"<del>.*?</del>", response.text, re.DOTALL)))


def status_lines(response):
    return re.findall(r'<span class="raft-now">(.*)</span>', response.text)


# -- size


@pytest.mark.parametrize(
    ("items", "summary"),
    [
        (NAMES, "40 items"),
        (NAMES[:6], "6 items"),
        (NAMES[:5], ", ".join(f'"{name}"' for name in NAMES[:5])),
        (list("abcdef"), '"a", "b", "c", "d", "e", "f"'),
    ],
)
def test_list_is_counted_above_five_items_if_it_would_be_cut(editor, items, summary):
    config.BETA = items
    folded = re.findall(r'<summary[^>]*><span class="raft-value">(.*?)<', editor.get(LIST).text)
    assert summary in map(html.unescape, folded)


def test_page_of_a_list_has_its_size_and_a_viewer_gets_all_of_it(editor):
    config.BETA = NAMES
    assert "40 items · Changed from the default" in editor.text(page("BETA"))
    text = colleague("view_group_lists").text(page("BETA"))
    assert names_in(text.partition("40 items:")[2])[:40] == NAMES


@pytest.mark.parametrize("is_still_secret", [True, False])
def test_secret_list_shows_neither_size_nor_names(deploy, editor, is_still_secret):
    deploy(KEYS=Setting([], type=list[str], secret=True))
    first = config.set("KEYS", NAMES)
    config.KEYS = SWAPPED
    config.set("KEYS", NAMES, apply_at=in_days(1))
    urls = [HISTORY, SCHEDULES, f"{HISTORY}diff/?from={first}"]
    if is_still_secret:
        urls += [LIST, page("KEYS")]
    else:
        deploy(KEYS=Setting([], type=list[str]))
    for url in urls:
        text = editor.text(url)
        assert "KEYS" in text
        assert not re.search(r"\d items|@example", text), url


def test_items_of_another_type_are_named_not_counted(deploy, editor):
    deploy(IDS=Setting([1]))
    assert "but these are not: [" in text_of(review(editor, [str(NAMES).replace("'", '"')], "IDS"))


# -- a review, and a request


def test_review_names_every_changed_item_and_nobody_who_stays(editor):
    config.BETA = NAMES
    joining = [f"new{number}@example.org" for number in range(500)]
    text = text_of(review(editor, [*NAMES[:10], *joining]))
    assert "40 items Removed: 30 items" in text
    assert "510 items Added: 500 items" in text
    assert names_in(text) == [*NAMES[10:], *joining]


def test_short_side_of_a_review_is_shown_whole(editor):
    config.BETA = ["ada", "bob"]
    text = html.unescape(text_of(review(editor, ["ada", "bob", *NAMES])))
    assert '"ada", "bob" 42 items Added: 40 items' in text


def test_default_of_a_secret_list_is_not_compared(deploy):
    deploy(KEYS=Setting(NAMES, type=list[str], secret=True))
    assert shown_items(state_in("KEYS", None)) is None


def test_list_that_is_sorted_anew_strikes_out_only_who_leaves(editor):
    config.BETA = NAMES
    reordered = text_of(review(editor, NAMES[::-1]))
    assert "Only the order changes. 40 items 40 items" in reordered
    assert names_in(reordered) == []
    shorter = review(editor, NAMES[:0:-1])
    assert "The order changes too." in text_of(shorter)
    assert struck_out(shorter) == names_in(text_of(shorter)) == NAMES[:1]


def test_dropped_duplicate_does_not_read_as_a_customer_who_leaves(editor):
    config.BETA = [*NAMES, NAMES[3]]
    response = review(editor, NAMES)
    assert f"41 items Duplicate removed: {NAMES[3]} 40 items" in text_of(response)
    assert struck_out(response) == []
    assert f"Saved: BETA: Removed a duplicate of {NAMES[3]}." in text_of(
        editor.send_again(response)
    )
    assert struck_out(editor.get(HISTORY)) == []


def test_long_ordinary_list_gives_the_positions_of_new_and_moved_items(editor):
    ids = list(range(1000, 1040))
    config.IDS = ids
    text = text_of(review(editor, [1039, 1000, 7, 8, *ids[1:39], 9], "IDS"))
    assert "Added: 7, 8 at position 3 9 at position 43 Moved: 1039 at position 1" in text
    assert "1020" not in text
    assert "New order: 1039, 1038, 1037," in text_of(review(editor, ids[::-1], "IDS"))


def test_menu_is_shown_whole_with_a_sentence_on_its_order(deploy, editor):
    menu = [f"Department number {number}" for number in range(8)]
    deploy(MENU=Setting(menu))
    config.MENU = menu
    response = review(editor, [menu[7], *menu[:7]], "MENU")
    assert "Only the order changes." in text_of(response)
    assert text_of(response).count("Department") == 16
    editor.send_again(response)
    assert re.search(r"Changed only the order; .*number 7", editor.text(HISTORY))


def test_request_names_its_changes_even_after_it_is_approved(deploy, editor):
    config.BETA = NAMES
    deploy(BETA=segment(approval=True))
    colleague("approve_storedvalue")
    number = filed(config.set, "BETA", SWAPPED)
    assert f"ada requests 40 items (with {NEW} and without {NAMES[-1]})" in editor.text(LIST)
    url = f"{LIST}requests/{number}/"
    assert names_in(editor.text(url)) == [NAMES[-1], NEW]
    approvals.approve(number, user="eve")
    assert names_in(editor.text(url)) == [NAMES[-1], NEW]


# -- the history, and the future


def test_history_calls_no_member_of_a_scheduled_list_added(editor):
    config.set("BETA", NAMES, apply_at=in_days(1))
    text = editor.text(HISTORY)
    assert "BETA → to 40 items" in text
    assert "Added" not in text


def test_history_counts_the_names_that_do_not_fit(editor):
    config.BETA = []
    config.BETA = NAMES
    config.BETA = NAMES[::-1]
    text = html.unescape(editor.text(HISTORY))
    assert f"Added {NAMES[0]}, {NAMES[1]}, {NAMES[2]}, … (40 in all)" in text
    assert "BETA Changed only the order" in text


@pytest.mark.parametrize(
    ("present", "temporary", "remark"),
    [
        (NAMES, SWAPPED, f"40 items (with {NAMES[-1]} and without {NEW})"),
        (NAMES, NAMES[::-1], "40 items (in another order)"),
        (NAMES, [*NAMES, NAMES[0]], "40 items (only duplicates differ)"),
        (NAMES[:3], NAMES[:4], f"… (without {NAMES[3]})"),
    ],
)
def test_list_that_returns_is_told_from_the_temporary_one(editor, present, temporary, remark):
    config.BETA = present
    typed = "\n".join(temporary)
    saved = text_of(editor.send(page("BETA"), value__BETA=typed, expires_at=moment(days=1)))
    assert re.search(rf"Then back to [^(]*{re.escape(remark)}\.", saved)
    assert re.search(rf"{re.escape(remark)} from tomorrow", editor.text(page("BETA")))


def test_keep_for_good_says_who_stays_and_who_does_not_return(editor):
    config.BETA = NAMES
    end = config.set("BETA", SWAPPED, expires_at=in_days(1))
    fact = rf"40 items \(with {NEW} and without {NAMES[-1]}\) until .* Keep this list for good"
    assert re.search(fact, editor.text(page("BETA")))
    question = editor.text(f"{SCHEDULES}{end}/cancel/")
    assert f"BETA 40 items Added: {NEW} Removed: {NAMES[-1]}" in question


def test_each_scheduled_list_is_compared_with_the_one_before_it(editor):
    config.BETA = NAMES
    config.set("BETA", [*NAMES, NEW], apply_at=in_days(1))
    config.set("BETA", [*NAMES[1:], NEW], apply_at=in_days(2))
    text = editor.text(page("BETA"))
    assert text.count(f"41 items (with {NEW}) from") == 2  # in the bar, and beside its buttons
    assert text.count(f"40 items (without {NAMES[0]}) from") == 2


def menus(deploy, default=()):
    deploy(MENU=Setting(list(default), type=list[str]))


@pytest.mark.parametrize(
    ("rules", "line"),
    [
        ({"staff": SWAPPED}, "40 items, and another value for staff"),
        ({"staff": NAMES[1:], "10 %": SWAPPED[1:]}, "40 items, and other values for staff and"),
        ({"staff": NAMES[1:]}, "39 items for staff, else 40 items"),
        ({"staff": NAMES[1:], "10 %": NAMES[1:]}, "39 items for staff, 39 items for 10"),
    ],
)
def test_different_lists_of_one_size_do_not_stand_side_by_side(deploy, editor, rules, line):
    menus(deploy)
    config.MENU = Conditional(NAMES, rules)
    assert line in editor.text(LIST)
    assert line in editor.text(page("MENU"))


def test_summary_does_not_reveal_whether_two_secrets_are_equal():
    secret = Setting("", secret=True)
    equal, different = (brief(secret, Conditional("a", {"staff": value})) for value in "ab")
    assert equal == different


@pytest.mark.parametrize(
    ("name", "value_with"),
    [
        ("MENU", lambda names: Conditional([], {"staff": names})),
        ("CHAT", lambda names: on_for(f"user is one of {', '.join(names)}")),
    ],
    ids=["value", "condition"],
)
def test_scheduled_rule_is_told_from_the_present_one(deploy, editor, name, value_with):
    menus(deploy)
    config.set(name, value_with(NAMES))
    config.set(name, value_with(SWAPPED), apply_at=in_days(1))
    for url in (LIST, page(name), HISTORY):
        assert NEW in editor.text(url).partition("Value and conditions")[0], url


def test_history_tells_scheduled_and_requested_lists_from_the_list_of_that_time(deploy, editor):
    config.BETA = NAMES
    config.set("BETA", SWAPPED, apply_at=in_days(1))
    config.set("BETA", ["first@example.org", *NAMES[1:]], apply_at=in_days(2))
    config.BETA = []
    history = editor.text(HISTORY)
    assert f"40 items (with {NEW} and without {NAMES[-1]})" in history
    assert f"40 items (with first@example.org and without {NAMES[0]})" in history


def test_history_does_not_compare_a_scheduled_list_with_the_default_of_today(deploy, editor):
    menus(deploy, default=NAMES)
    config.set("MENU", SWAPPED, apply_at=in_days(1))
    text = editor.text(HISTORY)
    assert "MENU → to 40 items" in text
    assert f"(with {NEW}" not in text


def test_default_is_told_from_a_list_of_its_size(deploy, editor):
    menus(deploy, default=NAMES)
    config.MENU = SWAPPED
    assert f"Default: 40 items (with {NAMES[-1]} and without {NEW})" in editor.text(page("MENU"))
    config.MENU = NAMES
    assert "Default: 40 items (" not in editor.text(page("MENU"))


def test_changes_that_a_switch_off_hides_are_told_from_each_other(deploy, editor):
    menus(deploy)
    config.MENU = Conditional([], {"staff": ["a"]})
    config.set("MENU", NAMES, apply_at=in_days(1), expires_at=in_days(2))
    config.set("MENU", SWAPPED, apply_at=in_days(3), expires_at=in_days(4))
    config.switch_off("MENU")
    assert NEW in editor.text(LIST)


def test_programs_get_the_items_as_before():
    config.BETA = NAMES
    config.set("BETA", SWAPPED, apply_at=in_days(1))
    texts = [effect.text for effect in ChangePlan({"BETA": NAMES[1:]}).effects().consequences]
    assert any(f'sets BETA to "{NAMES[0]}", "{NAMES[1]}"' in text for text in texts)
    assert not any("items" in text for text in texts)
    old, new = (declared()["BETA"].encode(items) for items in ([*NAMES, NAMES[0]], NAMES))
    assert summarize("BETA", old, new) == f"Removed a duplicate of {NAMES[0]}"


# -- a conflict, and an undo


def conflict(editor, their_change, mine=(*NAMES, NEW), **fields):
    config.BETA = NAMES
    form = changed(editor.form(page("BETA")), value__BETA="\n".join(mine), **fields)
    their_change()
    return editor.post(page("BETA"), form, 409)


def test_both_applies_my_additions_and_removals_to_their_list(editor):
    theirs = ["other@example.org", *NAMES[1:]]
    response = conflict(editor, lambda: config.set("BETA", theirs), mine=SWAPPED)
    assert "Before 40 items Saved meanwhile 40 items Added: other@example.org" in text_of(response)
    assert set(names_in(text_of(response))) == {theirs[0], NAMES[0], NAMES[-1], NEW}
    assert config["BETA"] == theirs
    editor.send_again(response, choice__BETA="both")
    assert config["BETA"] == [*theirs[:-1], NEW]


def test_both_keeps_only_my_additions_after_their_reset(editor):
    response = conflict(editor, lambda: config.reset("BETA"))
    editor.send_again(response, choice__BETA="both")
    assert config["BETA"] == [NEW]


def test_both_is_not_offered_for_my_reset(editor):
    response = conflict(editor, lambda: config.set("BETA", SWAPPED), NAMES, reset__BETA="on")
    assert BOTH not in response.text


def test_invalid_input_is_not_merged_as_an_empty_list(editor):
    response = conflict(editor, lambda: config.set("BETA", NAMES[1:]))
    assert BOTH in response.text
    assert BOTH not in editor.send_again(response, 409, value__BETA='"not closed').text


def test_undo_names_who_would_be_dropped_and_links_to_the_list(editor):
    config.BETA = NAMES
    index = config.set("BETA", [*NAMES, NEW])
    config.add_items("BETA", "later@example.org")
    response = editor.get(f"{HISTORY}{index}/revert/")
    assert struck_out(response) == [NEW, "later@example.org"]
    assert f'<a href="{page("BETA")}">BETA</a>' in response.text
    assert "whole list" not in editor.text(f"{HISTORY}{config.set('LIMIT', 5)}/revert/")


# -- fewer words


def test_message_after_saving_says_only_what_changed(editor):
    config.update({"BETA": NAMES, "CHAT": FOR_BETA})
    User.objects.create(username=NEW)
    saved = editor.send(page("BETA"), value__BETA="\n".join([*NAMES, NEW]))
    (message,) = saved.context["messages"]
    assert str(message).startswith(f"Saved: BETA: Added {NEW}. <a")


def test_message_after_saving_names_the_other_settings_too(editor):
    values = {"value__BETA": "ada", "value__IDS": "7"}
    saved = editor.send(LIST, **values)
    (message,) = saved.context["messages"]
    assert re.match(r"Saved: BETA.*; IDS", str(message))


def test_rule_names_its_list_by_its_label_with_a_link(deploy, editor):
    deploy(BETA=segment(label="Beta <testers>"), BLOCKED=segment(label="Blocked"))
    config.CHAT = Conditional(False, {"user listed in BETA": True, "staff": True})
    config.CART = UNLESS_BLOCKED
    assert status_lines(editor.get(LIST)) == [
        f'On for <a href="{page("BETA")}">Beta &lt;testers&gt;</a> and for staff',
        "On for “user not listed in BLOCKED”",  # "all but" would be unclear beside other rules
    ]


def test_rule_keeps_its_text_if_it_has_more_parts_or_the_list_is_hidden_or_gone(deploy, editor):
    deploy(BETA=segment(label="Beta testers"))
    config.update({"CHAT": FOR_BETA, "CART": on_for("staff and user listed in BETA")})
    lines = ["On for “user listed in BETA”", "On for “staff and user listed in BETA”"]
    assert status_lines(colleague("view_group_flags").get(LIST)) == lines
    assert status_lines(editor.get(LIST))[1] == lines[1]
    deploy(BETA=None)
    assert status_lines(editor.get(LIST)) == lines


@pytest.mark.parametrize(("is_single", "place"), [(True, ""), (False, " on this node")])
def test_only_a_cluster_says_on_this_node(editor, monkeypatch, is_single, place):
    monkeypatch.setattr("raft_config.admin.showing.wording.is_single_site", lambda: is_single)
    config.update({"CHAT": FOR_BETA, "BLOCKED": ["nobody"]})
    assert f"“nobody” is not a known user{place}." in text_of(review(editor, ["nobody"]))
    assert f"40 values are not a known user{place}:" in text_of(review(editor, NAMES))
    new_use = editor.send(page("CHAT"), 200, _preview="1", if__0="user listed in BLOCKED")
    assert f"Not every item of BLOCKED is a known user{place}." in text_of(new_use)
