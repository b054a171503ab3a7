"""This release beside a later one, or after a rollback.

Later releases rely on all of this: see "Beside a later release" in docs/design/architecture.md.
"""

import io
import json
import time
from contextlib import suppress
from datetime import timedelta

import pytest
from django.core import checks
from django.core.exceptions import ValidationError
from django.core.management import call_command
from django.utils import timezone

from raft_config import Conditional, Setting, approvals, config, history, rollouts
from raft_config.background.rollout_supervisor import supervise_once
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.conf import get_config
from raft_config.exceptions import AwaitingApprovalError, InvalidCommandError, StaleRequestError
from raft_config.flags import add_to_flag, remove_from_flag
from raft_config.live.cache import latest
from raft_config.live.flags import evaluate
from raft_config.live.visitor.visitors import Visitor
from raft_config.models import Change, PlanRecord, ScheduledChange
from raft_config.node.node import get_node
from raft_config.notify.messages import waiting_messages
from raft_config.rollouts.counting import Counted
from raft_config.state_machine import (
    REQUEST,
    ROLLOUTS,
    Command,
    FileRequest,
    FireSchedule,
    decode_command,
    encode_command,
)
from raft_config.writing.planning.schedule_changes import edit_schedule
from raft_config.writing.sending import delivery
from tests.app.admin.conftest import DIFF, EDIT, HISTORY, LIST, SCHEDULES, Browser, text_of

from .later_release import (
    BOB,
    EVERYTHING,
    NEW_COMPARISON,
    PARTLY_KNOWN,
    PAYMENTS,
    ROLLOUTS_THAT_WAIT,
    RULES,
    STEPS_WITH_FIELDS,
    UNKNOWN,
    Payments,
    encoded,
    note,
    rollout,
    store,
    stored,
    value,
)

API = "/api/settings/"
KEPT = RULES | {"FIELD_BESIDE_VALUE": EVERYTHING["FIELD_BESIDE_VALUE"]}
SKIPPED = "The rule “staff” is skipped, because its value"
KEY = "for the tests only, and long enough for that"


@pytest.fixture(autouse=True)
def declare(set_raft_config, tmp_path, transactional_db, caplog):
    def declare(names=(), options=(), **others):
        set_raft_config(
            {
                "SETTINGS": {**dict.fromkeys(names, PAYMENTS), "LIMIT": Setting(10), **others},
                "VERSION_FILE": str(tmp_path / "version"),
                **dict(options),
            }
        )

    declare(EVERYTHING)
    yield declare
    # Several readers catch every error, so a failure may show only in the log.
    for record in caplog.get_records("call"):
        assert not record.exc_info
        assert "Cannot compute" not in record.getMessage()


@pytest.fixture
def editor(admin_user):
    return Browser(admin_user)


def run(*words, command="raft_config"):
    output = io.StringIO()
    with suppress(SystemExit):  # how a command says that it has found something
        call_command(command, *map(str, words), stdout=output, stderr=output)
    return output.getvalue()


def tomorrow():
    return timezone.now() + timedelta(days=1)


def read(name, **visitor):
    return config.context(**visitor)[name].value


def all_stored(contents):
    return {name: stored(name) for name in contents}


def with_base(contents, base):
    return {name: content | {"value": base} for name, content in contents.items()}


def request_approval(contents):
    texts = {name: encoded(content) for name, content in contents.items()}
    command = encode_command(Command("requested", note=note())).decode()
    return delivery.send(
        FileRequest(str(time.time()), texts, command, {}, tomorrow().timestamp(), note())
    ).index


# -- reading


def test_other_visitors_and_tasks_keep_their_values():
    store(EVERYTHING)
    values = {name: (config[name].value, read(name), read(name, user="bob")) for name in EVERYTHING}
    assert values == {
        **dict.fromkeys(PARTLY_KNOWN, ("bank", "bank", "card")),
        **dict.fromkeys(UNKNOWN, ("sandbox", "sandbox", "sandbox")),
        "NEW_MEMBER_AS_BASE": ("sandbox", "sandbox", "card"),
        "FIELD_BESIDE_VALUE": ("bank", "bank", "bank"),
    }


def test_visitors_of_an_unreadable_rule_get_what_they_would_without_it():
    store(RULES)
    assert read("NEW_MEMBER", user="ada", staff=True) == "bank"
    assert read("NEW_MEMBER", user="bob", staff=True) == "card"


def test_an_unreadable_share_moves_nobody_into_the_next_share_or_out_of_it():
    def values_with(first):
        store({"NEW_MEMBER": value(["40 %", first], ["20 %", "card"])})
        return [read("NEW_MEMBER", user=f"user{number}") for number in range(50)]

    expected = [member.replace("cash", "bank") for member in values_with("cash")]
    assert values_with("wallet") == expected


def test_openfeature_gives_an_error_only_to_those_whose_value_is_unreadable():
    store(EVERYTHING)

    def answer(name, **visitor):
        evaluation = evaluate(config, name, Visitor(**visitor))
        return evaluation.error_code or evaluation.value.value

    assert answer("NEW_MEMBER", staff=True) == answer("NEW_MEMBER_AS_BASE") == "PARSE_ERROR"
    assert answer("NEW_MEMBER") == answer("NEW_COMPARISON") == "bank"
    assert answer("NEW_MEMBER_AS_BASE", user="bob") == "card"


def test_each_interface_names_the_rule_that_is_skipped(editor, declare, caplog):
    declare(["KEY"])
    store({"KEY": RULES["NEW_MEMBER"]})
    row = editor.get(f"{API}KEY/").json()
    assert (row["value"], row["source"]) == ("bank", "cluster")
    assert row["when"][0] == {"if": "staff", "value": "wallet"}
    texts = [
        row["problem"],
        caplog.text,
        editor.text(LIST),
        editor.text(f"{EDIT}?name=KEY"),
        run("list"),
        run("get", "KEY"),
        run("explain", "KEY", "--with", "staff=yes"),
        run("set", "KEY", "cash"),
        " ".join(finding.text for finding in examine_cluster(get_node())),
        str(checks.run_checks(tags=["raft_config"], databases=["default"])),
    ]
    assert [text for text in texts if SKIPPED not in text] == []
    assert SKIPPED not in run("explain", "KEY")
    assert "Needs attention" in editor.text(LIST)
    assert "(cannot be read)" in editor.text(HISTORY)


def test_rules_that_may_have_held_passwords_are_masked(editor):
    store({"NEW_MEMBER": value(["staff", "hunter2"], value="hunter3")})
    assert "hunter" not in editor.text(f"{API}NEW_MEMBER/")


def test_the_history_gives_programs_a_mask_for_an_unreadable_rule():
    decoded = history.decode("NEW_MEMBER", encoded(RULES["NEW_MEMBER"]))
    assert decoded.cases == (("staff", "********"), ("user is bob", Payments.card))


def read_everywhere(editor, index, names):
    """Open the pages about all settings, and those about `names`. Each must succeed."""
    urls = [
        "/admin/",
        LIST,
        HISTORY,
        SCHEDULES,
        f"{EDIT}?name=LIMIT",
        f"{LIST}requests/",
        f"{LIST}export/",
    ]
    urls += [f"{DIFF}?from=0&to={index}", f"{HISTORY}{index}/revert/", f"{HISTORY}{index}/restore/"]
    urls += ["/admin/raft_config/node/", "/raft/health/values"]
    urls += [
        API + path
        for path in ("", "public/", "history/", "schedules/", "change-requests/", "export/")
    ]
    for name in names:
        urls += [f"{EDIT}?name={name}&user=admin", f"{LIST}rollout/?name={name}"]
        urls += [f"{API}{name}/{path}" for path in ("explain/", "timeline/")]
        assert editor.client.get(f"{API}{name}/rollout/").status_code in (200, 404)
        run("timeline", name)
        config.explain(name)
    for url in urls:
        assert editor.client.get(url, follow=True).status_code == 200, url
    flags = editor.client.post("/ofrep/v1/evaluate/flags", {"context": {}}, "application/json")
    assert flags.status_code == 200
    for subcommand in ("list", "history", "schedule", "requests", "stale"):
        run(subcommand)
        run(subcommand, "--json")
    run("export")
    run("reencrypt")
    examine_cluster(get_node())


def write_notifications(declare, names):
    declare(names, {"NOTIFY": [{"MAIL": ["team@example.com"]}]})
    messages = list(waiting_messages(get_config().notify[0], 0))
    assert messages
    for message in messages:
        assert message.text
        assert message.as_data()


def test_an_unknown_comparison_in_a_rollout_makes_no_page_fail(editor, declare):
    declare(["KEY"])
    store({"KEY": EVERYTHING["NEW_COMPARISON_IN_STEP"]})
    assert "takes no further step" in editor.text(f"{EDIT}?name=KEY")
    for url in (LIST, HISTORY, f"{EDIT}?name=LIMIT", f"{API}KEY/rollout/"):
        editor.get(url)


@pytest.mark.long
def test_no_page_or_command_fails(editor, declare):
    index = store(EVERYTHING)
    schedule_id = store(EVERYTHING, apply_at=tomorrow().timestamp())
    number = request_approval(EVERYTHING)
    read_everywhere(editor, index, EVERYTHING)
    editor.get(f"{SCHEDULES}{schedule_id}/cancel/")
    editor.get(f"{LIST}requests/{number}/")
    editor.send(LIST, LIMIT="20")
    assert config.LIMIT == 20
    assert all_stored(EVERYTHING) == EVERYTHING
    write_notifications(declare, EVERYTHING)


@pytest.mark.long
@pytest.mark.parametrize("state", ["switched off", "interrupted", "reset", "undeclared"])
def test_no_page_or_command_fails_after_a_further_change(editor, declare, state):
    index = store(EVERYTHING)
    names = list(EVERYTHING)
    if state == "switched off":
        delivery.send(Command("off", switch=dict.fromkeys(names, True), note=note()))
    elif state == "interrupted":
        store(dict.fromkeys(names, value()), expires_at=tomorrow().timestamp())
    elif state == "reset":
        config.reset(*names)
    else:
        names = []
        declare()
    read_everywhere(editor, index, names)
    supervise_once(get_node(), time.time(), {})
    write_notifications(declare, names)


@pytest.mark.long
def test_each_type_of_setting_shows_and_keeps_an_unreadable_rule(editor, declare):
    defaults = [False, 1, 1.5, "a", ["a"], {"a": 1}, timedelta(1), tomorrow(), tomorrow().date()]
    declared = {type(default).__name__.upper(): Setting(default) for default in defaults}
    declared["FILE"] = Setting(None, type="file")
    declare(**declared)
    contents = {}
    for name, setting in declared.items():
        rules = [["staff", 5 if name == "LIST" else [5]], {"segment": 7}]
        base = json.loads(setting.encode(setting.default))
        contents[name] = base | {"if": [*rules, ["superuser", base["value"]]]}
    read_everywhere(editor, store(contents), contents)
    editor.get(f"{LIST}?q=staff")
    for name, content in contents.items():
        assert config.context(staff=True)[name] == declared[name].default
        editor.send(f"{EDIT}?name={name}", if__2="")
        assert stored(name)["if"] == content["if"][:2]


# -- saving


def test_a_new_base_value_and_its_undo_keep_the_rest():
    store(KEPT)
    index = config.update(dict.fromkeys(KEPT, "cash"))
    assert all_stored(KEPT) == with_base(KEPT, "cash")
    run("revert", index)
    assert all_stored(KEPT) == KEPT


def test_the_api_and_the_page_of_a_group_keep_the_rest(editor, declare):
    contents = KEPT | {"NEW_MEMBER_AS_BASE": EVERYTHING["NEW_MEMBER_AS_BASE"]}
    declare(contents)
    store(contents)
    editor.send(f"{EDIT}?group=Shop", **{f"value__{name}": "sandbox" for name in contents})
    assert all_stored(contents) == with_base(contents, "sandbox")
    editor.client.patch(API, {"values": dict.fromkeys(contents, "cash")}, "application/json")
    assert all_stored(contents) == with_base(contents, "cash")


def test_an_edit_of_one_rule_keeps_the_others(editor):
    unknown = [content["if"][0] for name, content in RULES.items() if name.startswith("NEW")]
    store({"NEW_MEMBER": value([*BOB, {"label": "Bob"}], *unknown, author="eve")})
    editor.send(f"{EDIT}?name=NEW_MEMBER", if__0="user is rob")
    edited = ["user is rob", "card", {"label": "Bob"}]
    assert stored("NEW_MEMBER") == value(edited, *unknown, author="eve")


def test_an_editor_can_remove_an_unreadable_rule(editor):
    store(RULES)
    page = editor.send(f"{EDIT}?name=NEW_COMPARISON", if__0="")
    assert f"loses the rule “{NEW_COMPARISON}”" in text_of(page)
    assert stored("NEW_COMPARISON") == value(BOB)


def test_rules_that_a_client_reads_and_sends_back_are_kept_or_refused(editor):
    store(RULES)
    for name in RULES:
        row = editor.get(f"{API}{name}/").json()
        body = {"value": row["value"], "when": row["when"]}
        response = editor.client.put(f"{API}{name}/", body, "application/json")
        assert response.status_code == (400 if name.startswith("NEW") else 200)
    assert all_stored(RULES) == RULES


def test_unknown_part_of_a_rule_is_not_taken_from_an_outdated_page(editor):
    store(RULES)
    url = f"{EDIT}?name=FIELD_OF_RULE"
    form = editor.form(url)
    config.FIELD_OF_RULE = Conditional("bank")

    page = editor.post(url, form | {"then-0": "cash"}, 200)

    assert "Reload this page" in text_of(page)


def test_new_input_is_still_validated(editor):
    store(RULES)
    for rules in ({"staff": "wallet"}, {NEW_COMPARISON: "cash"}):
        with pytest.raises(ValidationError):
            config.FIELD_OF_RULE = Conditional("bank", rules)
    url = f"{EDIT}?name=NEW_MEMBER"
    form = {key: text.replace("wallet", "gold") for key, text in editor.form(url).items()}
    assert "Reload this page" in text_of(editor.post(url, form | {"then-1": "cash"}, 200))
    assert all_stored(RULES) == RULES


def test_the_list_of_a_flag_is_edited_beside_unknown_parts(declare):
    def flag(users):
        rules = [NEW_COMPARISON, True], [f"user is one of {users}", True, {"label": "Beta"}]
        return value(*rules, type="bool", value=False)

    declare(FLAG=Setting(default=False))
    store({"FLAG": flag("ann")})
    add_to_flag("FLAG", "user", "bob")
    remove_from_flag("FLAG", "user", "ann")
    assert stored("FLAG") == flag("bob")


def test_a_save_that_cannot_keep_the_rules_is_refused_until_they_are_removed():
    store(EVERYTHING)
    for name in ("NEW_TYPE", "NEW_FORM_OF_RULES", "NEW_FORM_OF_STEP"):
        with pytest.raises(InvalidCommandError, match="that this release cannot read"):
            config.set(name, "cash")
        run("set", name, "cash", "--for-everybody")
        assert stored(name) == value(value="cash")


def test_switching_off_and_resuming_keep_everything():
    store(PARTLY_KNOWN)
    for name in PARTLY_KNOWN:
        config.switch_off(name)
        assert read(name, user="bob") == "bank"
        config.resume(name)
    assert all_stored(PARTLY_KNOWN) == PARTLY_KNOWN


def test_an_export_can_be_imported_again(tmp_path):
    store(KEPT)
    config.LIMIT = 20
    run("export", "--output", tmp_path / "settings.json")
    config.LIMIT = 30
    run("import", tmp_path / "settings.json")
    assert (config.LIMIT, all_stored(KEPT)) == (20, KEPT)


def test_a_rename_keeps_everything(declare):
    content = value([NEW_COMPARISON, "cash"], ["10 %", "wallet", "label"], author="eve")
    store({"OLD": content})
    declare(NEW=Setting(Payments.sandbox, renamed_from=("OLD",)))
    run("stale", "--prune")
    assert stored("NEW") == content | {"hash_salt": "OLD"}


def test_a_secret_keeps_its_fields(declare):
    declare(options={"ENCRYPTION_KEYS": [KEY]}, TOKEN=Setting("", secret=True))
    store({"TOKEN": value(author="eve")})
    run("reencrypt")
    assert (config.TOKEN, stored("TOKEN")["type"]) == ("bank", "secret")
    config.TOKEN = "other"
    assert (config.TOKEN, stored("TOKEN")["author"]) == ("other", "eve")


def test_the_projects_validation_never_sees_an_unreadable_value(declare):
    seen = set()
    declare(["KEY"], {"CLEAN": lambda values: seen.add(values["KEY"])})
    store({"KEY": ROLLOUTS_THAT_WAIT["ROLLOUT_OF_NEW_MEMBER"]})
    config.LIMIT = Conditional(20, {"staff": 30})
    assert seen == {Payments.bank, Payments.card}


# -- roll-outs


def test_only_a_rollout_that_is_understood_advances_and_it_keeps_its_fields():
    store(EVERYTHING)
    supervise_once(get_node(), time.time() + 601, {})
    assert [name for name in EVERYTHING if stored(name) != EVERYTHING[name]] == ["FIELD_OF_ROLLOUT"]
    rollouts.pause("FIELD_OF_ROLLOUT")
    record = stored("FIELD_OF_ROLLOUT")["rollout"]
    assert (record["step"], record["owner"], record["steps"]) == (1, "eve", STEPS_WITH_FIELDS)


@pytest.mark.parametrize("fields", [{"owner": "eve"}, {"steps": STEPS_WITH_FIELDS}])
def test_a_field_of_the_rollout_alone_or_of_a_step_alone_is_kept(fields):
    store({"FIELD_OF_ROLLOUT": rollout(**fields)})
    rollouts.pause("FIELD_OF_ROLLOUT")
    record = stored("FIELD_OF_ROLLOUT")["rollout"]
    assert {key: record[key] for key in fields} == fields


def test_a_rollout_of_an_unknown_form_is_not_brought_back_without_its_steps():
    store({"NEW_FORM_OF_STEP": EVERYTHING["NEW_FORM_OF_STEP"]})
    index = config.reset("NEW_FORM_OF_STEP")
    with pytest.raises(InvalidCommandError, match="cannot be set again"):
        config.revert(index)


def test_nobody_is_added_to_a_flag_whose_rollout_has_an_unreadable_step(declare):
    declare(FLAG=Setting(default=False))
    rollouts.start("FLAG", value=True, steps=[("10 %", "1h"), ("50 %", "1h")])
    content = stored("FLAG")
    content["rollout"]["steps"][1]["condition"] = NEW_COMPARISON
    store({"FLAG": content})
    with pytest.raises(InvalidCommandError, match="that this release cannot read"):
        add_to_flag("FLAG", "user", "bob")
    assert stored("FLAG") == content


def test_an_unreadable_rollout_is_not_counted_but_can_be_stopped():
    store(ROLLOUTS_THAT_WAIT)
    for name in ("ROLLOUT_OF_NEW_MEMBER", "NEW_COMPARISON_IN_STEP"):
        assert not isinstance(latest().as_read(name, latest().conditional[name]), Counted)
        rollouts.pause(name)
        assert stored(name)["if"] == ROLLOUTS_THAT_WAIT[name]["if"]
        rollouts.take_back(name)
        assert stored(name) == value(BOB)


def test_a_rollout_of_an_unknown_form_is_left_for_the_later_release_to_supervise():
    store({"NEW_FORM_OF_STEP": EVERYTHING["NEW_FORM_OF_STEP"]})
    supervise_once(get_node(), time.time(), {})
    assert stored(ROLLOUTS) is True


def test_a_new_rollout_keeps_unknown_fields_and_does_not_start_beside_an_unreadable_rule():
    store(KEPT)
    with pytest.raises(InvalidCommandError, match="that this release cannot read"):
        rollouts.start("NEW_COMPARISON", "cash", [("10 %", "1h")])
    for name in ("FIELD_OF_RULE", "FIELD_BESIDE_VALUE"):
        rollouts.start(name, "cash", [("10 %", "1h")])
        rollouts.next_step(name)
        assert stored(name) == KEPT[name] | {"value": "cash"}


# -- scheduled changes and requests


def test_a_scheduled_change_keeps_everything_when_it_is_edited_and_applied(editor):
    schedule_id = store(KEPT, apply_at=tomorrow().timestamp())
    schedule_id = edit_schedule(schedule_id, apply_at=tomorrow()).index
    editor.send(f"{SCHEDULES}{schedule_id}/edit/", **{f"value__{name}": "cash" for name in KEPT})
    (change,) = history.scheduled()
    delivery.send(FireSchedule.of(change.schedule_id, change.apply_at))
    assert all_stored(KEPT) == with_base(KEPT, "cash")


def test_an_unknown_key_of_a_command_is_ignored():
    command = Command("later", {"LIMIT": "1"}, apply_at=tomorrow().timestamp())
    content = json.loads(encode_command(command)) | {"ticket": 7}
    assert decode_command(encoded(content).encode()) == command


def test_an_approval_keeps_the_rest(declare, admin_user, django_user_model):
    declare(**dict.fromkeys(KEPT, Setting(Payments.sandbox, approval=True)))
    store(KEPT)
    author = django_user_model.objects.create_superuser("eve")
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.update(dict.fromkeys(KEPT, "cash"), user=author, comment="Cheaper")
    approvals.approve(waiting.value.number, user=admin_user)
    assert all_stored(KEPT) == with_base(KEPT, "cash")


def test_rows_that_a_later_release_has_written_into_this_database(editor, declare, admin_user):
    declare(["KEY"])
    index = store({"KEY": value()})
    schedule_id = store({"KEY": value(value="cash")}, apply_at=tomorrow().timestamp())
    schedule_id = edit_schedule(schedule_id, apply_at=tomorrow()).index
    closed = request_approval({"KEY": value(value="card")})
    approvals.decline(closed, user=admin_user, comment="No")
    number = request_approval({"KEY": value(value="cash")})

    # A new kind of command in a request, and a new record in a scheduled change.
    for row in ScheduledChange.objects.all():
        texts = json.loads(row.values.replace("update", "repeat"))
        row.values = json.dumps(
            texts | {"raft_config:repeat": '"weekly"'} if REQUEST not in texts else texts
        )
        row.save()
    # A new status, and new items at the end of the lists in the history.
    for row in Change.objects.filter(name=REQUEST):
        items = json.loads(row.new_text.replace("update", "repeat").replace("declined", "merged"))
        items[4].append("a new item of the note")
        row.new_text = json.dumps([*items, "new"])
        row.save()
    plan = PlanRecord.objects.get(index=schedule_id)
    plan.replaced = json.dumps([[*items, {}, "new"] for items in json.loads(plan.replaced)])
    plan.save()

    read_everywhere(editor, index, ["KEY"])
    assert "is closed" in editor.text(f"{LIST}requests/{closed}/")
    assert "made by a later release" in editor.text(f"{LIST}requests/{number}/")
    with pytest.raises(StaleRequestError, match="made by a later release"):
        approvals.approve(number, user=admin_user)
    approvals.decline(number, user=admin_user, comment="Unknown")
    editor.get(f"{SCHEDULES}{schedule_id}/cancel/")
    page = editor.send(f"{SCHEDULES}{schedule_id}/edit/", 200, KEY="card")
    assert "cannot be edited" in text_of(page)
    with pytest.raises(InvalidCommandError, match="cannot be edited"):
        edit_schedule(schedule_id, apply_at=tomorrow())
    write_notifications(declare, ["KEY"])
