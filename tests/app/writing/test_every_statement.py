"""The database fails at each statement of a write in turn, and every answer is true.

    done                 the change is stored once
    nothing was changed  it is not stored, not even after the next write
    unknown              a retry, made as the answer asks, says done

In the end the change is stored exactly once, and `config` shows it.
"""

import json
import re
from base64 import b64encode
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum
from itertools import count
from pathlib import Path

import pytest
from django.contrib.auth.models import User
from django.contrib.messages import get_messages
from django.core.files.base import ContentFile
from django.db import Error as DatabaseFailure
from django.utils import timezone

from raft_config import Setting, approvals, config, exchange, history, proposals
from raft_config.exceptions import AwaitingApprovalError, OutcomeUnknownError, UnavailableError
from raft_config.management.cli.terminal import Exit

from ...support.html_forms import read_form
from ..admin.conftest import EDIT, HISTORY, LIST, SCHEDULES, Browser, text_of
from ..cli.conftest import run
from .failing_database import WAYS, Failure

pytestmark = pytest.mark.long

COMMENT = "Typed by Ada"


@pytest.fixture
def ada(settings, set_raft_config, tmp_path, transactional_db, monkeypatch):
    declared = {
        "PRICE": Setting(0),
        "FEE": Setting(0, approval=True),
        "OPEN": Setting(default=True),
        "TERMS": Setting(None, type="file"),
        "IDS": Setting([], type=list[int]),
        "OTHER": Setting(0),
    }
    set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))
    settings.TIME_ZONE = "UTC"
    monkeypatch.chdir(tmp_path)
    User.objects.create(username="bob", is_superuser=True)
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


# -- the changes; each function prepares one with a value that is new


@dataclass
class Change:
    """How each interface asks for it; None if it cannot."""

    name: str
    is_in_force: Callable[[], bool]
    python: Callable | None
    cli: str
    api: tuple[str, str, dict]
    admin: tuple[str, dict] | None


def set_value(value):
    return Change(
        "PRICE",
        lambda: value == config.PRICE,
        lambda **options: config.set("PRICE", value, **options),
        f"set PRICE={value}",
        ("PUT", "PRICE/", {"value": value}),
        (f"{EDIT}?name=PRICE", {"value-PRICE": value}),
    )


def upload(value):
    content = f"Terms of {value}".encode()
    Path("terms.txt").write_bytes(content)
    url = f"data:text/plain;name=terms.txt;base64,{b64encode(content).decode()}"
    return Change(
        "TERMS",
        lambda: bool(config.TERMS) and config.TERMS.read() == content,
        lambda **options: config.set("TERMS", ContentFile(content, "terms.txt"), **options),
        "set TERMS terms.txt",
        ("PUT", "TERMS/", {"value": url}),
        (f"{EDIT}?name=TERMS", {"value-TERMS": url}),
    )


def add_item(value):
    return Change(
        "IDS",
        lambda: value in config.IDS,
        lambda **options: config.add_items("IDS", value, **options),
        f"add IDS {value}",
        ("POST", "IDS/items/", {"items": [value]}),
        (f"{LIST}edit/?name=IDS", {"value-IDS": str(value)}),
    )


def switch_off(_value):
    config.resume("OPEN")
    return Change(
        "OPEN",
        lambda: not config.OPEN,
        lambda **options: config.switch_off("OPEN", **options),
        "switch-off OPEN",
        ("POST", "OPEN/switch-off/", {}),
        (f"{LIST}switch-off/?name=OPEN", {}),
    )


def schedule(value):
    for planned in history.scheduled():
        proposals.cancel_schedule(planned.schedule_id)
    start = timezone.now() + timedelta(days=1)
    typed = {"value-PRICE": value, "when": "later", "apply_at": f"{start:%Y-%m-%dT%H:%M}"}
    return Change(
        "PRICE",
        lambda: len(history.scheduled()) == 1,
        lambda **options: config.set("PRICE", value, apply_at=start, **options),
        f"set PRICE={value} --apply-at +1d",
        ("PUT", "PRICE/", {"value": value, "apply_at": start.isoformat()}),
        (f"{EDIT}?name=PRICE", typed),
    )


def cancel(value):
    number = config.set("PRICE", value, apply_at=timezone.now() + timedelta(days=1))
    return Change(
        "PRICE",
        lambda: not history.scheduled(),
        lambda **options: proposals.cancel_schedule(number, **options),
        f"cancel {number}",
        ("DELETE", f"schedules/{number}/", {}),
        (f"{SCHEDULES}{number}/cancel/", {}),
    )


def revert(value):
    before = config.PRICE
    index = config.set("PRICE", value)
    return Change(
        "PRICE",
        lambda: before == config.PRICE,
        lambda **who: config.revert(index, **who),
        f"revert {index}",
        ("POST", "revert/", {"index": index}),
        (f"{HISTORY}{index}/revert/", {}),
    )


def import_file(value):
    file = {"PRICE": value}
    Path("file.json").write_text(json.dumps(file))
    upload = {"text": json.dumps(file), "name": "file.json"}
    return Change(
        "PRICE",
        lambda: value == config.PRICE,
        lambda **options: exchange.plan_import(file).propose(**options),
        "import file.json",
        ("POST", "import/", file),
        (f"{LIST}import/", upload),
    )


def approve(value):
    with suppress(AwaitingApprovalError):
        config.set("FEE", value, user="bob", comment="Please")
    (request,) = approvals.open_requests()
    return Change(
        "FEE",
        lambda: value == config.FEE,
        lambda **options: approvals.approve(request.number, **options),
        f"approve {request.number}",
        ("POST", f"change-requests/{request.number}/", {"answer": "approve"}),
        (f"{LIST}requests/{request.number}/", {"_answer": "approved"}),
    )


# -- the interfaces; each attempt is made as the answer before it asks


class Told(Enum):
    DONE = "done"
    NOTHING = "nothing was changed"
    UNKNOWN = "unknown"


class Python:
    def __init__(self, change, _browser):
        self.write = change.python
        self.request_id = None

    def attempt(self):
        try:
            self.write(user="ada", comment=COMMENT, request_id=self.request_id)
        except OutcomeUnknownError as error:
            self.request_id = error.request_id
            return Told.UNKNOWN
        except (UnavailableError, DatabaseFailure):
            return Told.NOTHING
        return Told.DONE


class CommandLine:
    def __init__(self, change, _browser):
        self.words = [*change.cli.split(), "--user=ada", f"--comment={COMMENT}"]

    def attempt(self):
        ended = run(*self.words)
        if ended.code == Exit.OUTCOME_UNKNOWN:
            self.words += ["--request-id", re.search(r"request (\w+)", ended.error)[1]]
            return Told.UNKNOWN
        return {Exit.DONE: Told.DONE, Exit.TRY_AGAIN: Told.NOTHING}[ended.code]


class Api:
    def __init__(self, change, browser):
        self.method, self.path, self.body = change.api
        self.client = browser.client

    def attempt(self):
        url = f"/api/settings/{self.path}"
        response = self.client.generic(self.method, url, json.dumps(self.body), "application/json")
        if response.status_code == 504:
            self._name(response.json()["request_id"])
            return Told.UNKNOWN
        return {200: Told.DONE, 202: Told.DONE, 503: Told.NOTHING}[response.status_code]

    def _name(self, request_id):
        if self.method == "DELETE" or self.path == "import/":
            self.path += f"?request_id={request_id}"
        else:
            self.body = {**self.body, "request_id": request_id}


class Admin:
    def __init__(self, change, browser):
        self.url, typed = change.admin
        self.button = {name: value for name, value in typed.items() if name.startswith("_")}
        self.form = browser.form(self.url) | typed | {"comment": COMMENT}
        if "text" in typed:  # an import is reviewed first
            self.form = read_form(browser.post(self.url, self.form, 200).text)
        self.client = browser.client

    def attempt(self):
        response = self.client.post(self.url, self.form)
        levels = {message.level_tag for message in get_messages(response.wsgi_request)}
        self.client.cookies.pop("messages", None)
        if response.status_code == 302:
            assert levels & {"success", "info"}
            return Told.DONE
        self.form = read_form(response.content.decode()) | self.button
        assert (response.status_code, self.form.get("comment")) == (503, COMMENT)
        if "not known yet" in text_of(response):
            return Told.UNKNOWN
        assert "Nothing was stored" in text_of(response)
        return Told.NOTHING


INTERFACES = {"python": Python, "cli": CommandLine, "api": Api, "admin": Admin}


# -- the sweep


def times_stored(name, after_index):
    changes = history.changes(names=[name], after_index=after_index)
    plans = history.plans(names=[name], after_index=after_index)
    return len({entry.index for entry in (*changes, *plans)})


def sweep(prepare, interface, way, browser):
    """Return what the first attempts were told."""
    answers = set()
    for number in count(1):
        change = prepare(number)
        caller = INTERFACES[interface](change, browser)
        before = config.set("OTHER", number)
        with Failure(WAYS[way], number).installed() as failure:
            told = caller.attempt()
        if failure.statement is None:
            assert told is Told.DONE
            break
        answers.add(told)
        where = f"{told.value}, after statement {number} failed: {failure.statement}"

        config.set("OTHER", -number)  # applies what the failure has left in the log
        if told is Told.NOTHING:
            assert times_stored(change.name, before) == 0, where
        if told is not Told.DONE:
            assert caller.attempt() is Told.DONE, where
        assert times_stored(change.name, before) == 1, where
        assert change.is_in_force(), where
    return answers


def cases(changes, ways):
    return [
        pytest.param(change, interface, way, id=f"{change.__name__}-{interface}-{way}")
        for change in changes
        for interface in INTERFACES
        for way in ways
        if (change, interface) != (revert, "python")
    ]


@pytest.mark.parametrize(
    ("prepare", "interface", "way"),
    cases([set_value, upload], ["the database goes away", "one reply is lost"]),
)
def test_the_answers_to_a_plain_change_are_true(prepare, interface, way, ada):
    assert Told.UNKNOWN in sweep(prepare, interface, way, ada)


@pytest.mark.parametrize(
    ("prepare", "interface", "way"),
    cases(
        [set_value, add_item, upload, switch_off, schedule, cancel, revert, import_file, approve],
        WAYS,
    ),
)
def test_the_answers_to_every_kind_of_change_are_true(prepare, interface, way, ada):
    assert sweep(prepare, interface, way, ada)
