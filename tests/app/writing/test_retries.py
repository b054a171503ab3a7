"""Each verb, through each interface, twice with the same request id, gives the same answer."""

from __future__ import annotations

import json
from datetime import datetime, timedelta, timezone
from functools import partial
from types import SimpleNamespace
from unittest import mock

import pytest
import time_machine
from django.contrib.auth.models import User
from django.contrib.messages import get_messages
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import (
    Conditional,
    approvals,
    config,
    exchange,
    history,
    permissions,
    proposals,
    rollouts,
)
from raft_config.exceptions import (
    AwaitingApprovalError,
    ConflictError,
    InvalidCommandError,
    StaleRequestError,
)
from raft_config.models import LogEntry
from raft_config.node.node import get_node
from raft_config.schema import Setting, declared
from raft_config.writing.answering import outcomes
from raft_config.writing.building.command_builder import Author
from raft_config.writing.planning import schedule_changes
from raft_config.writing.planning.plan import ChangePlan
from raft_config.writing.planning.schedule_changes import plan_edit, plan_end
from raft_config.writing.sending import delivery

from ...support.html_forms import read_form
from ..admin.conftest import EDIT, HISTORY, LIST, SCHEDULES, Browser
from ..cli.conftest import run

NOW = datetime(2030, 1, 7, 9, tzinfo=timezone.utc)
SOON = NOW + timedelta(days=1)
FILE = {"PRICE": 13, "GONE": 1}
STEPS = [("staff", "1h"), ("10 %", "1h")]
WHO = {"user": "ada", "comment": "Why", "request_id": "same"}


@pytest.fixture
def deploy(settings, set_raft_config, tmp_path, transactional_db, monkeypatch):
    def deploy(**options):
        declared = {"PRICE": Setting(10, **options), "OPEN": Setting(default=True, **options)}
        declared["IDS"] = Setting([1], **options)
        set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))

    deploy()
    settings.TIME_ZONE = "UTC"
    monkeypatch.chdir(tmp_path)
    (tmp_path / "file.json").write_text(json.dumps(FILE))
    with time_machine.travel(NOW, tick=False):
        yield deploy


@pytest.fixture
def ada(deploy):
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


# -- what is there before; each returns the number that the verb is about


def changed(_deploy):
    return config.set("PRICE", 12)


def scheduled(_deploy):
    return config.set("PRICE", 12, apply_at=SOON)


def temporary(_deploy):
    return config.set("PRICE", 12, expires_at=SOON)


def switched_off(_deploy):
    return config.switch_off("OPEN")


def rolling(_deploy):
    return rollouts.start("PRICE", 12, STEPS)


def paused(deploy):
    rolling(deploy)
    return rollouts.pause("PRICE")


def requested(deploy, author="bob"):
    deploy(approval=True)
    User.objects.get_or_create(username=author)
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("PRICE", 12, user=author, comment="Please", request_id="same")
    return waiting.value.number


def verb(before, python, cli, api, admin):
    """`{n}` is the number, and None a way that does not exist."""
    return SimpleNamespace(before=before, python=python, cli=cli, api=api, admin=admin)


def setting(before, **times):
    (name, at), *_ = (*times.items(), ("", None))
    when = {"apply_at": "later", "expires_at": "temporarily"}.get(name, "now")
    sent = {name: f"{at:%Y-%m-%dT%H:%M:%S}"} if at else {}
    return verb(
        before,
        lambda _n, **who: config.set("PRICE", 13, **times, **who),
        "set PRICE=13" + (f" --{name.replace('_', '-')} +1d" if at else ""),
        ("PUT", "PRICE/", {"value": 13, **{name: at.isoformat() for name in times}}),
        (f"{EDIT}?name=PRICE", {"value-PRICE": "13", "when": when, **sent}),
    )


def moving(before, action, function):
    return verb(
        before,
        lambda _n, **who: function("PRICE", **who),
        f"rollout PRICE --{action}",
        ("PATCH", "PRICE/rollout/", {"action": action}),
        (f"{LIST}rollout/?name=PRICE", {"action": action}),
    )


def answering(before, word, status):
    return verb(
        before,
        getattr(approvals, word),
        word + " {n}",
        ("POST", "change-requests/{n}/", {"answer": word}),
        (LIST + "requests/{n}/", {"_answer": status}),
    )


def going_back(before, word, index):
    def python(number, **who):
        return getattr(config, word)(number if index == "{n}" else index, **who)

    api = ("POST", f"{word}/", {"index": index})
    return verb(before, python, f"{word} {index}", api, (f"{HISTORY}{index}/{word}/", {}))


VERBS = {
    "set": setting(changed),
    "set during a sale": setting(temporary),
    "set during a roll-out": setting(rolling),
    "schedule": setting(changed, apply_at=SOON),
    "set temporarily": setting(changed, expires_at=SOON),
    "set with conditions": setting(lambda _: config.set("PRICE", Conditional(9, [("staff", 1)]))),
    "set if unchanged": verb(
        changed,
        lambda _n, **who: config.compare_and_set("PRICE", 12, 13, **who),
        "set PRICE=13 --expected-index {n}",
        ("PATCH", "", {"values": {"PRICE": 13}, "expected": {"PRICE": "{n}"}}),
        None,
    ),
    "reset": verb(
        changed,
        lambda _n, **who: config.reset("PRICE", **who),
        "reset PRICE",
        ("DELETE", "PRICE/", {}),
        (f"{EDIT}?name=PRICE", {"reset-PRICE": "on"}),
    ),
    "add an item": verb(
        changed,
        lambda _n, **who: config.add_items("IDS", 2, **who),
        "add IDS 2",
        ("POST", "IDS/items/", {"items": [2]}),
        None,
    ),
    "set a rule": verb(
        changed,
        lambda _n, **who: config.set_rule("PRICE", "staff", 2, **who),
        "set-rule PRICE staff 2",
        ("POST", "PRICE/rules/", {"if": "staff", "value": 2}),
        None,
    ),
    "switch off": verb(
        changed,
        lambda _n, **who: config.switch_off("OPEN", **who),
        "switch-off OPEN",
        ("POST", "OPEN/switch-off/", {}),
        None,  # it is never taken for a retry: see below
    ),
    "resume": verb(
        switched_off,
        lambda _n, **who: config.resume("OPEN", **who),
        "resume OPEN",
        ("POST", "OPEN/resume/", {}),
        (f"{LIST}resume/?name=OPEN", {}),
    ),
    "import": verb(
        changed,
        lambda _n, **who: exchange.plan_import(FILE).propose(**who),
        "import file.json",
        ("POST", "import/", FILE),
        (f"{LIST}import/", {"file": FILE}),
    ),
    "revert": going_back(changed, "revert", "{n}"),
    "revert a plan": going_back(scheduled, "revert", "{n}"),
    "restore": going_back(changed, "restore", 0),
    "edit": verb(
        scheduled,
        lambda n, **who: proposals.edit_schedule(n, {"PRICE": 13}, **who),
        "edit {n} PRICE=13",
        ("PATCH", "schedules/{n}/", {"values": {"PRICE": 13}}),
        (SCHEDULES + "{n}/edit/", {"value-PRICE": "13"}),
    ),
    "cancel": verb(
        scheduled,
        proposals.cancel_schedule,
        "cancel {n}",
        ("DELETE", "schedules/{n}/", {}),
        (SCHEDULES + "{n}/cancel/", {}),
    ),
    "end": verb(
        temporary,
        proposals.end_now,
        "end {n}",
        ("POST", "schedules/{n}/end/", {}),
        (SCHEDULES + "{n}/end/", {}),
    ),
    "keep": verb(
        temporary,
        proposals.keep_for_good,
        "keep {n}",
        ("POST", "schedules/{n}/keep/", {}),
        (SCHEDULES + "{n}/cancel/", {}),
    ),
    "roll out": verb(
        changed,
        lambda _n, **who: rollouts.start("PRICE", 13, STEPS[:1], **who),
        "rollout PRICE 13 --step staff 1h",
        ("POST", "PRICE/rollout/", {"value": 13, "steps": [{"if": "staff", "duration": "1h"}]}),
        (f"{LIST}rollout/?name=PRICE", {"value": "13"}),
    ),
    "pause": moving(rolling, "pause", rollouts.pause),
    "continue": moving(paused, "continue", rollouts.unpause),
    "next step": moving(rolling, "next", rollouts.next_step),
    "take back": moving(rolling, "take-back", rollouts.take_back),
    "approve": answering(requested, "approve", "approved"),
    "decline": answering(requested, "decline", "declined"),
    "withdraw": answering(partial(requested, author="ada"), "withdraw", "withdrawn"),
}


# -- the interfaces; each makes the first attempt, and then the same again


def by_python(write, number, _browser):
    def attempt():
        try:
            return write(number, **WHO)
        except (AwaitingApprovalError, ConflictError, StaleRequestError) as error:
            return str(error)

    return iter(attempt, None)


def by_cli(words, number, _browser, *more):
    options = [f"--{key.replace('_', '-')}={value}" for key, value in WHO.items()]
    while True:
        yield run(*words.format(n=number).split(), *options, *more)


def by_api(call, number, browser):
    method, path, body = call
    url, note = "/api/settings/" + path.format(n=number), {"comment": "Why", "request_id": "same"}
    if method == "DELETE" or path == "import/":
        url, note = f"{url}?comment=Why&request_id=same", {}
    text = json.dumps(body | note).replace('"{n}"', str(number))
    while True:
        response = browser.client.generic(method, url, text, content_type="application/json")
        yield response.status_code, response.json()


def by_admin(form, number, browser):
    """The last form is sent again, as by a second click."""
    client, typed = browser.client, form[1] | {"comment": "Why"}
    response = client.get(form[0].format(n=number), follow=True)
    url = response.wsgi_request.get_full_path()
    if "file" in typed:
        typed["file"] = SimpleUploadedFile("file.json", json.dumps(FILE).encode())
    for _page in ("form", "review"):
        if response.status_code == 200:
            sent = read_form(response.content.decode()) | typed
            response, typed = client.post(url, sent), {"comment": "Why"}
    while True:
        said = [(message.tags, str(message)) for message in get_messages(response.wsgi_request)]
        client.cookies.pop("messages", None)
        yield response.status_code, response.get("Location", "").partition("#")[0], said
        response = client.post(url, sent)


INTERFACES = {"python": by_python, "cli": by_cli, "api": by_api, "admin": by_admin}


def each_way(*verbs):
    ways = [(name, interface) for name in verbs for interface in INTERFACES]
    ways = [way for way in ways if getattr(VERBS[way[0]], way[1])]
    return [pytest.param(*way) for way in ways]


def attempts_at(name, interface, number, browser):
    return INTERFACES[interface](getattr(VERBS[name], interface), number, browser)


def version():
    return get_node().storage.version()


@pytest.mark.parametrize(("name", "interface"), each_way(*VERBS))
def test_a_retry_gets_the_same_answer_and_stores_nothing(name, interface, deploy, ada):
    number = VERBS[name].before(deploy)
    before, attempts = version(), attempts_at(name, interface, number, ada)

    first = next(attempts)
    assert version() == before + 1, first
    assert (next(attempts), version()) == (first, before + 1)


@pytest.mark.parametrize("name", ["schedule", "import", "revert", "edit", "keep", "take back"])
def test_a_retry_prints_the_same_json(name, deploy):
    attempts = by_cli(VERBS[name].cli, VERBS[name].before(deploy), None, "--json")

    first, second = next(attempts).json, next(attempts).json

    assert (second, second["index"]) == (first, version())


@pytest.mark.parametrize(("name", "interface"), each_way("set", "revert", "edit"))
def test_a_retry_of_a_request_gets_that_request_until_it_is_closed(name, interface, deploy, ada):
    number = VERBS[name].before(deploy)
    deploy(approval=True)
    attempts = attempts_at(name, interface, number, ada)

    first, second = next(attempts), next(attempts)
    (request,) = approvals.open_requests()
    approvals.approve(request.number, user=User.objects.create_superuser("bob"))
    third = next(attempts)

    assert (second, version()) == (first, request.number + 1)
    assert f"was request {request.number}, which has already been approved" in str(third)


def test_a_retry_of_a_declined_request_is_not_told_that_it_was_approved(deploy, ada):
    deploy(approval=True)
    attempts = attempts_at("set", "api", 0, ada)
    next(attempts)
    (request,) = approvals.open_requests()
    approvals.decline(request.number, user=User.objects.create_superuser("bob"), comment="No")
    assert f"was request {request.number}, which is closed" in str(next(attempts))


@pytest.mark.parametrize("later", [changed, scheduled])
def test_a_retry_after_another_change_promises_nothing(later, deploy, ada):
    api, admin = (attempts_at("set temporarily", way, 0, ada) for way in ("api", "admin"))
    _saved, (_status, first) = next(admin), next(api)
    later(deploy)

    assert next(api) == (200, {"index": first["index"], "request_id": "same"})
    assert next(admin)[2] == [
        (
            "warning",
            "Nothing was changed now: this form was saved before, and PRICE was changed since.",
        )
    ]


def test_a_retry_is_answered_when_the_log_no_longer_has_the_change(ada):
    attempts = attempts_at("schedule", "api", 0, ada)
    _status, first = next(attempts)
    LogEntry.objects.filter(index=first["index"]).delete()

    assert next(attempts) == (202, {key: first[key] for key in first.keys() - {"consequences"}})


def test_a_retry_of_an_approval_tells_only_what_its_reader_may_see(deploy, ada):
    deploy(approval=True)
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.update({"PRICE": 12, "OPEN": False}, apply_at=SOON, **WHO)
    bob = Browser(User.objects.create(username="bob", is_superuser=True))
    attempts = attempts_at("approve", "api", waiting.value.number, bob)
    first = next(attempts)
    assert next(attempts) == first

    with mock.patch.object(permissions, "viewable", return_value={"OPEN": declared()["OPEN"]}):
        _status, partly = next(attempts)

    assert ("PRICE" in str(first), "OPEN" in str(partly), "PRICE" in str(partly)) == (1, 1, 0)


@pytest.mark.parametrize("words", ["set COST=13 --expires-at +1d", "reset COST", "stale --prune"])
def test_a_retry_after_a_rename_has_the_present_name(words, deploy, update_raft_config):
    changed(deploy)
    renamed = {"COST": Setting(10, renamed_from="PRICE")}
    update_raft_config(SETTINGS=renamed)
    attempts = by_cli(words, 0, None, "--json")

    first, second = next(attempts).json, next(attempts).json

    assert first["index"] == second["index"] == version()
    assert second == first or "stale" in words


def test_a_second_click_on_switch_off_switches_off_again_and_says_so(ada):
    attempts = by_admin((f"{LIST}switch-off/?name=OPEN", {}), 0, ada)
    first, second = next(attempts), next(attempts)
    config.resume("OPEN")

    assert "The settings already have these values." in str(second)
    for answer in (first, next(attempts)):
        assert "Saved: OPEN is switched off for everybody." in str(answer)
    assert config.OPEN is False


def test_an_emergency_goes_ahead_with_the_id_of_a_request(deploy):
    requested(deploy)

    with approvals.without_approval("It cannot wait"):
        config.set("PRICE", 12, request_id="same")

    assert config.PRICE == 12


@pytest.mark.parametrize("then", [None, ConflictError(["PRICE"])])
def test_an_attempt_that_is_applied_while_its_retry_plans_is_found(then, deploy):
    def make_plan():
        config.set("PRICE", 13, request_id="same")
        if then:
            raise then

    outcome = outcomes.write(make_plan, Author(request_id="same"))

    assert (outcome.index, outcome.names) == (version(), ["PRICE"])


@pytest.fixture
def meanwhile(monkeypatch):
    """Let another change come between the next plan and its entry."""

    def overtake(*arguments, **options):
        def send(command, *how):
            monkeypatch.setattr(delivery, "send", real)
            with approvals.without_approval("Meanwhile"):
                config.set(*arguments, **options)
            return real(command, *how)

        real = delivery.send
        monkeypatch.setattr(delivery, "send", send)

    return overtake


@pytest.mark.parametrize("needs_approval", [False, True])
def test_a_write_that_has_tried_again_by_itself_is_found_by_its_id(
    needs_approval, deploy, ada, meanwhile
):
    config.set("PRICE", Conditional(10, [("staff", 1)]))
    meanwhile("PRICE", Conditional(10, [("staff", 2)]))
    deploy(approval=needs_approval)
    author = Author("ada", "Why", request_id="same")
    first = outcomes.write(lambda: ChangePlan({"PRICE": 13}), author)

    second = outcomes.write(lambda: ChangePlan({"PRICE": 13}), author)

    assert (second.index, bool(second.waiting)) == (first.index, needs_approval)


# -- End now


@pytest.mark.parametrize("interface", INTERFACES)
@pytest.mark.parametrize("times", [{}, {"expires_at": SOON}], ids=["for good", "temporary"])
def test_end_now_does_not_overwrite_a_change_that_was_made_meanwhile(
    interface, times, deploy, ada, meanwhile
):
    number = temporary(deploy)
    meanwhile("PRICE", 99, **times)

    answer = next(attempts_at("end", interface, number, ada))

    assert (config.PRICE, history.latest()["PRICE"].index) == (99, number + 1), answer
    assert "was changed in the meantime" in str(answer) or answer[0] in (404, 409)


@pytest.mark.slow
@pytest.mark.parametrize("is_planned_before", [False, True])
@pytest.mark.parametrize("make_plan", [plan_end, partial(plan_edit, values={"PRICE": 11})])
def test_a_change_of_an_interrupted_sale_does_not_overwrite_it_either(
    make_plan, is_planned_before, ada, deploy, monkeypatch
):
    number = temporary(deploy)
    ada.send(f"{EDIT}?name=PRICE", expires_at="2030-01-07T12:00", **{"value-PRICE": "5"})
    find = schedule_changes.find_scheduled

    def overtaken(schedule_id):
        row = find(schedule_id)
        config.set("PRICE", 99)
        return row

    if not is_planned_before:
        monkeypatch.setattr(schedule_changes, "find_scheduled", overtaken)
    plan = make_plan(number)
    if is_planned_before:
        config.set("PRICE", 99)
    with pytest.raises(ConflictError):
        plan.propose()

    assert [span.state.in_force for span in history.timeline("PRICE").spans] == [99]


def test_end_now_is_not_approved_after_a_change_that_was_made_meanwhile(deploy, ada):
    number = temporary(deploy)
    deploy(approval=True)
    next(attempts_at("end", "python", number, ada))
    with approvals.without_approval("Meanwhile"):
        config.set("PRICE", 99)

    with pytest.raises(StaleRequestError, match="out of date"):
        approvals.approve(number + 1, user=User.objects.create_superuser("bob"))
    assert config.PRICE == 99


RATES = {"usd": 1.1, "gbp": 0.8}
REORDERED = {"gbp": 0.8, "usd": 1.1}
WRITES_OF_RATES = {
    "value": lambda rates: config.set("RATES", {"today": rates}, **WHO),
    "scheduled": lambda rates: config.set("RATES", rates, apply_at=SOON, **WHO),
    "rules": lambda rates: config.set("RATES", Conditional({}, {"staff": rates}), **WHO),
    "one rule": lambda rates: config.set_rule("RATES", "staff", rates, **WHO),
}


@pytest.mark.parametrize("name", WRITES_OF_RATES)
def test_a_retry_may_have_its_keys_in_another_order(name, deploy, update_raft_config):
    update_raft_config(SETTINGS={"RATES": Setting({})})
    write = WRITES_OF_RATES[name]
    assert write(RATES) == write(REORDERED)
    with pytest.raises(InvalidCommandError, match="used for another change"):
        write({**RATES, "usd": 1.2})


def test_a_retry_of_a_request_may_have_its_keys_in_another_order(ada, update_raft_config):
    update_raft_config(SETTINGS={"RATES": Setting({}, approval=True)})
    for rates in (RATES, REORDERED):
        with pytest.raises(AwaitingApprovalError):
            config.set("RATES", rates, **WHO)
    assert len(approvals.open_requests()) == 1
