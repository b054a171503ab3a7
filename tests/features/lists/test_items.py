"""One item is added or removed, and all others stay."""

import datetime as dt
import enum
from decimal import Decimal

import pytest
from django.core.exceptions import ValidationError
from django.core.validators import MaxLengthValidator, MinLengthValidator

from raft_config import Conditional, Setting, approvals, config, history
from raft_config.exceptions import ConflictError, InvalidCommandError
from raft_config.flags import add_to_flag, remove_from_flag
from raft_config.writing.planning import backoff, list_edits
from raft_config.writing.planning.plan import ChangePlan
from tests.app.api.conftest import Api
from tests.app.approvals.conftest import filed
from tests.app.cli.conftest import Stdin, run

from .conftest import FOR_BETA, colleague, in_days, on_for, segment, who_has


class Plan(enum.Enum):
    FREE = "free"
    PRO = "pro"


@pytest.fixture
def first(monkeypatch):
    """Let each of these writes overtake one attempt, just before that is sent."""
    make = ChangePlan.make
    rivals = []
    is_rival = False

    def overtaken(plan, author):
        nonlocal is_rival
        if rivals and not is_rival:
            is_rival = True
            rivals.pop(0)()
            is_rival = False
        return make(plan, author)

    monkeypatch.setattr(ChangePlan, "make", overtaken)
    monkeypatch.setattr(backoff, "MAX_PAUSE_SECONDS", 0)
    return lambda *writes: rivals.extend(writes)


def test_items_are_appended_once_and_removed_everywhere():
    config.IDS = [3, 1, 3]
    assert config.add_items("IDS", 2, 1, 2, user="ada", comment="Why") is True
    assert config.IDS == [3, 1, 3, 2]
    assert history.latest()["IDS"].note.comment == "Why"
    assert config.remove_items("IDS", 3, 9) is True
    assert config.IDS == [1, 2]


def test_nothing_to_do_stores_nothing():
    index = config.set("IDS", [1])
    assert config.add_items("IDS", 1) is config.add_items("IDS") is False
    assert config.remove_items("IDS", 2) is False
    assert history.latest()["IDS"].index == index


@pytest.mark.parametrize(
    ("setting", "given", "stored"),
    [
        (Setting([], type=list[int]), "7", 7),
        (Setting([], type=list[Decimal]), "2.50", Decimal("2.5")),
        (Setting([], type=list[dt.date]), "2030-01-31", dt.date(2030, 1, 31)),
        (Setting([], type=list[Plan]), "pro", Plan.PRO),
        (Setting(None, type=list[str]), "a", "a"),
        (Setting([1]), "7", 7),
        (Setting([1, "a"]), True, True),
        (Setting([]), {"a": 1, "b": 2}, {"b": 2, "a": 1}),
        (Setting([], type="choices", choices=[(1, "One"), (2, "Two")]), "2", 2),
        (Setting(["a", "b"], validators=[MinLengthValidator(2)]), "c", "c"),
    ],
)
def test_item_is_cleaned_before_it_is_compared(deploy, setting, given, stored):
    deploy(IDS=setting)
    default = setting.default or []
    assert config.add_items("IDS", given)
    assert config["IDS"] == [*default, stored]
    assert not config.add_items("IDS", given, stored)
    assert config.remove_items("IDS", given)
    assert config["IDS"] == default


def test_text_can_be_removed_from_a_list_whose_default_has_numbers(deploy):
    deploy(IDS=Setting([1]))
    config.IDS = [1, "7"]
    config.remove_items("IDS", "7")
    assert config.IDS == [1]


def test_item_and_whole_list_are_validated(deploy):
    deploy(IDS=Setting([1], type=list[int], validators=[MaxLengthValidator(1)]))
    for item in ("seven", 7):
        with pytest.raises(ValidationError) as caught:
            config.add_items("IDS", item)
        assert list(caught.value.message_dict) == ["IDS"]


def test_wrong_arguments_are_refused():
    with pytest.raises(TypeError, match=r"\*ids"):
        config.add_items("IDS", [1, 2])
    with pytest.raises(TypeError, match="apply_at"):
        config.remove_items("IDS", 1, apply_at=in_days(1))
    for empty in ("", " ", None):
        with pytest.raises(InvalidCommandError, match="empty"):
            config.add_items("BETA", empty)


@pytest.mark.parametrize(
    ("setting", "problem"),
    [
        (Setting([], type=list[str], secret=True), "is secret"),
        (Setting(False), "add_to_flag"),
        (Setting(""), "not a list"),
        (segment(int), "cannot be read"),
        (None, "no setting"),
    ],
)
def test_unfit_setting_is_refused(deploy, setting, problem):
    config.BETA = ["ann"]
    deploy(BETA=setting)
    with pytest.raises(InvalidCommandError, match=problem):
        config.remove_items("BETA", "7")


@pytest.mark.parametrize(
    ("value", "time", "problem"),
    [
        (Conditional([1], {"staff": [1, 2]}), None, "has rules"),
        ([1, 3], "expires_at", "temporary"),
        ([2], "expires_at", "temporary"),
        ([1, 3], "apply_at", "would undo"),
        (Conditional([2], {"staff": [1]}), "apply_at", "would undo"),
    ],
)
def test_edit_that_would_not_last_is_refused(value, time, problem):
    config.IDS = [1]
    config.set("IDS", value, **({time: in_days(1)} if time else {}))
    with pytest.raises(InvalidCommandError, match=problem):
        config.add_items("IDS", 2)
    with pytest.raises(InvalidCommandError, match=problem):
        config.remove_items("IDS", 1)


def test_edit_that_the_schedule_has_too_is_made():
    config.IDS = [1]
    config.set("IDS", [2], apply_at=in_days(1))
    config.add_items("IDS", 2)
    config.remove_items("IDS", 1)
    assert config.IDS == [2]


def test_removal_that_leaves_a_match_is_refused():
    config.update({"BETA": ["ACME", "Ann"], "CHAT": FOR_BETA})
    assert not config.remove_items("BETA", "ann")
    config.CART = on_for("org listed in BETA")
    with pytest.raises(InvalidCommandError, match="would still match acme"):
        config.remove_items("BETA", "acme")
    assert config.remove_items("BETA", "ACME")


def test_overtaken_edit_keeps_what_the_others_did_and_is_retried_once(first):
    config.IDS = [1]
    first(lambda: config.add_items("IDS", 2), lambda: config.remove_items("IDS", 1))
    assert config.add_items("IDS", 3, request_id="mine")
    assert config.IDS == [2, 3]
    config.remove_items("IDS", 3)
    assert config.add_items("IDS", 3, request_id="mine")
    assert config.IDS == [2]
    with pytest.raises(InvalidCommandError, match="another change"):
        config.add_items("IDS", 4, request_id="mine")


def test_loser_of_a_race_for_the_same_item_has_nothing_to_do(first, api):
    config.CHAT = FOR_BETA
    first(lambda: config.add_items("BETA", "ann"))
    assert config.add_items("BETA", "ann") is False
    first(lambda: config.add_items("BETA", "ben"))
    assert run("add", "BETA", "ben").lines == ["Nothing to do"]
    first(lambda: config.add_items("BETA", "cyd"))
    assert api.post("BETA/items/", {"items": ["cyd"]}).data == {"index": None, "request_id": None}
    assert config.BETA == ["ann", "ben", "cyd"]


def test_temporary_value_that_overtakes_an_edit_stays_temporary(first):
    first(lambda: config.set("IDS", [1], expires_at=in_days(1)))
    with pytest.raises(InvalidCommandError, match="temporary"):
        config.add_items("IDS", 2)


def test_attempts_are_limited(first, monkeypatch):
    monkeypatch.setattr(list_edits, "MAX_ATTEMPTS", 2)
    first(lambda: config.set("IDS", [1]), lambda: config.set("IDS", [2]))
    with pytest.raises(ConflictError):
        config.add_items("IDS", 3)
    assert config.IDS == [2]


@pytest.mark.usefixtures("editor")
def test_item_waits_for_approval(deploy):
    deploy(BETA=segment(approval=True))
    colleague("approve_storedvalue")
    number = filed(config.add_items, "BETA", "ann")
    assert config.BETA == []
    approvals.approve(number, user="eve")
    assert config.BETA == ["ann"]


def test_flag_cannot_be_taken_from_somebody_whom_a_list_gives_it():
    config.update({"BETA": ["ann", "cyd"], "BLOCKED": ["cyd"]})
    rules = {"user listed in BLOCKED": False, "user is ann, ben, cyd": True}
    config.CHAT = Conditional(False, rules | {"user listed in BETA": True})
    with pytest.raises(InvalidCommandError, match="ann, which is in the list BETA"):
        remove_from_flag("CHAT", "user", "ben", "ann")
    assert remove_from_flag("CHAT", "user", "ben", "cyd")
    assert not remove_from_flag("CHAT", "org", "ann")
    assert who_has("CHAT") == ["ann"]


def test_refusal_names_the_list_that_would_keep_somebody_out(deploy):
    config.CHAT = on_for("user not listed in BLOCKED")
    deploy(BLOCKED=None, BANNED=segment(renamed_from="BLOCKED"))
    with pytest.raises(InvalidCommandError, match="not in the list BANNED"):
        remove_from_flag("CHAT", "user", "ann")
    config.add_items("BANNED", "ann")
    assert not remove_from_flag("CHAT", "user", "ann")
    deploy(BLOCKED=None)
    assert not remove_from_flag("CHAT", "user", "ben")
    assert "BLOCKED: neither declared nor stored" in run("stale").out


def test_list_of_a_scheduled_rule_counts():
    config.BETA = ["ann"]
    config.set("CHAT", FOR_BETA, apply_at=in_days(1))
    assert add_to_flag("CHAT", "user", "ann")
    with pytest.raises(InvalidCommandError, match="would undo"):
        add_to_flag("CHAT", "user", "ben")
    with pytest.raises(InvalidCommandError, match="in the list BETA"):
        remove_from_flag("CHAT", "user", "ann")


def test_rule_with_another_comparison_does_not_hide_the_list_after_it():
    config.BETA = ["ann"]
    rules = {"user does not start with a": False, "user listed in BETA": True}
    config.CHAT = Conditional(False, rules)
    with pytest.raises(InvalidCommandError, match="in the list BETA"):
        remove_from_flag("CHAT", "user", "ann")


@pytest.mark.parametrize("rule", ["org listed in BETA", "user listed in BETA and staff"])
def test_rule_that_need_not_hold_does_not_block_a_removal(rule):
    config.update({"BETA": ["ann"], "CHAT": on_for("user is ann", rule)})
    assert remove_from_flag("CHAT", "user", "ann")
    assert "ann" not in who_has("CHAT")


def test_scheduled_rule_does_not_reveal_who_is_in_a_hidden_list():
    config.BETA = ["ann"]
    config.set("CHAT", FOR_BETA, apply_at=in_days(1))
    api = Api(colleague("change_group_flags").client)
    listed = api.post("CHAT/items/", {"items": ["ann"], "attribute": "user"})
    other = api.post("CHAT/items/", {"items": ["ben"], "attribute": "user"})
    assert "would undo" in listed.text
    assert listed.data == other.data


def test_names_of_a_secret_flag_cannot_be_edited(deploy):
    deploy(CHAT=Setting(False, secret=True))
    assert "set as a whole" in run("add", "CHAT", "ann", "--attribute=user").error


def test_removal_of_an_unknown_user_has_nothing_to_do():
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA})
    assert config.remove_items("BETA", "nobody") is False


def test_removal_from_a_temporary_value_is_refused_although_its_end_removes_it_too():
    config.update({"BETA": ["ann"], "CHAT": on_for("user is ann")}, expires_at=in_days(1))
    with pytest.raises(InvalidCommandError, match="temporary"):
        config.remove_items("BETA", "ann")
    with pytest.raises(InvalidCommandError, match="temporary"):
        remove_from_flag("CHAT", "user", "ann")


def test_scheduled_end_of_the_beta_lets_testers_join_until_then():
    config.set("BETA", [], apply_at=in_days(30))
    assert "Another scheduled change sets BETA" in run("add", "BETA", "ann").out
    assert config.BETA == ["ann"]


def test_only_add_to_flag_accepts_a_name_that_the_schedule_will_drop():
    config.CHAT = on_for("user is ann")
    config.set("CHAT", on_for("user is ben"), apply_at=in_days(1))
    assert add_to_flag("CHAT", "user", "ann") is False
    assert "would undo" in run("add", "CHAT", "ann", "--attribute", "user").error


def test_commands_edit_a_list_and_a_flag():
    assert run("add", "IDS", "1", "2, 3", "[4]").lines[-1].startswith("Added (index ")
    assert run("remove", "IDS", "2").lines[-1].startswith("Removed (index ")
    assert "dry run" in run("remove", "IDS", "1", "--dry-run").out
    assert config.IDS == [1, 3, 4]
    run("add", "CHAT", "ann\nben", " cyd ", "--attribute", "User")
    run("remove", "CHAT", "ben", "--attribute", "user")
    assert who_has("CHAT") == ["ann", "cyd"]


@pytest.mark.parametrize("item", ["Store #12", "# 1", 'The "Mill" #2'])
def test_argument_has_no_remark(item):
    run("add", "BETA", item, "ann")
    run("add", "CHAT", item, "--attribute", "org")
    assert list(config.BETA) == [item, "ann"]
    assert config.context(org=item).CHAT is True
    run("remove", "BETA", item)
    run("remove", "CHAT", item, "--attribute", "org")
    assert list(config.BETA) == ["ann"]
    assert config.context(org=item).CHAT is False


def test_argument_of_set_has_no_remark_either(deploy):
    deploy(STORES=Setting([], type=list[str]))
    run("set", "STORES=Store #1", "--when", "staff", "Store #2")
    run("set-rule", "STORES", "org is mill", "Store #3", "--place=last")
    assert config.STORES == ["Store #1"]
    assert config.context(staff=True, org=None).STORES == ["Store #2"]
    assert config.context(org="mill").STORES == ["Store #3"]


def test_piped_line_still_has_a_remark(monkeypatch):
    monkeypatch.setattr("sys.stdin", Stdin("spam.example #bad\n"))
    assert "“#bad” looks like a remark" in run("add", "BETA", "-").error


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["BETA", "# Testers\nann"], "looks like a remark"),
        (["BETA", "ann,ben"], "comma"),
        (["BETA", ""], "empty"),
        (["IDS", "seven"], "whole number"),
        (["CHAT", "ann"], "--attribute user"),
        (["CHAT", "ann", "--attribute", "usr"], "no attribute usr"),
        (["CHAT", "ann", "--attribute", "a b"], "one word"),
        (["BETA", "ann", "--attribute", "user"], "leave the attribute out"),
        (["LIMIT", "ann", "--attribute", "user"], "not a list"),
    ],
)
def test_command_says_what_is_wrong(words, problem):
    assert problem in run("add", *words).error
    assert not history.latest()


def test_endpoint_edits_a_list_and_a_flag(api):
    assert api.post("IDS/items/", {"items": [1, "2"]}).data["index"]
    assert api.post("IDS/items/", {"items": [1], "remove": True}).status_code == 200
    assert api.post("IDS/items/", {"items": [3], "dry_run": True}).data["changes"]
    assert api.post("IDS/items/", {"items": [2], "dry_run": True}).data["changes"] == []
    assert config.IDS == [2]
    api.post("CHAT/items/", {"items": ["ann"], "attribute": "user"})
    for item in (["ben"], True, ""):
        assert api.post("CHAT/items/", {"items": [item], "attribute": "user"}).status_code == 400
    assert who_has("CHAT") == ["ann"]


def test_endpoint_needs_the_permission_to_change():
    api = Api(colleague("view_group_lists").client)
    assert api.post("BETA/items/", {"items": ["ann"]}).status_code == 403
    assert api.post("IDS/items/", {"items": [1]}).status_code == 404
    assert not history.latest()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_dash_reads_the_items_from_a_pipe_as_a_spreadsheet_saves_them(monkeypatch, encoding):
    def pipe(text, *words):
        monkeypatch.setattr("sys.stdin", Stdin(text.encode(encoding)))
        assert run(*words, "-").code == 0

    pipe('ann\r\n"Doe, Zoë"\r\n\r\nben\r\n\r\n', "add", "BETA")
    pipe("ann\r\n", "remove", "BETA")
    pipe("7\r\n12", "add", "IDS")
    pipe("ann\r\ncyd\r\n", "add", "--attribute=user", "CHAT")
    assert (config.BETA, config.IDS) == (["Doe, Zoë", "ben"], [7, 12])
    assert who_has("CHAT") == ["ann", "cyd"]


@pytest.mark.parametrize("words", [["BETA"], ["IDS"], ["--attribute=user", "CHAT"]])
def test_empty_cell_of_a_column_is_an_empty_row(monkeypatch, words):
    def pipe(text, action):
        monkeypatch.setattr("sys.stdin", Stdin(text))
        return run(action, *words, "-")

    def items():
        with_flag = [user for user in ("7", "12", "") if config.context(user=user).CHAT]
        return [*config.BETA, *map(str, config.IDS), *with_flag]

    assert pipe('7\n""\n12\n', "add").code == 0
    assert items() == ["7", "12"]
    assert pipe('""\n7\n', "remove").code == 0
    assert items() == ["12"]
    assert pipe('""\n', "add").code == 1  # as from a variable that is not set


def test_empty_item_of_a_list_can_be_removed_through_a_pipe(monkeypatch):
    config.set("BETA", ["ann", "", "ben"])
    monkeypatch.setattr("sys.stdin", Stdin('ann\n""\n'))
    run("remove", "BETA", "-")
    assert config.BETA == ["ben"]


@pytest.mark.parametrize("words", [["set", "IDS"], ["add", "--attribute=user", "CHAT"]])
@pytest.mark.parametrize("table", ['"1001","5"\r\n"1002","12"\r\n', "1001|5\n1002|12\n"])
def test_piped_table_changes_nothing(monkeypatch, words, table):
    monkeypatch.setattr("sys.stdin", Stdin(table))
    assert "This has several columns" in run(*words, "-").error
    assert not history.latest()


@pytest.mark.parametrize("piped", ["", "\r\n\r\n"])
def test_empty_pipe_is_refused_and_says_how_to_write_a_dash(monkeypatch, piped):
    monkeypatch.setattr("sys.stdin", Stdin(piped))
    assert run("add", "BETA", "-").error.endswith("""write '["-"]'.""")
    run("add", "BETA", '["-"]')
    run("add", "BLOCKED", "-", "_")
    assert (config.BETA, config.BLOCKED) == (["-"], ["-", "_"])
    run("remove", "BETA", '["-"]')
    assert config.BETA == []
