"""The shop in which the transcripts play, and their steps.

    set NAME=VALUE             on the setting's page in the admin
    click PLACE LABEL [N]      the Nth such link in: message, row, page, history, scheduled
    approve                    the open request, as a second person
    wait WHEN                  until then
    show PLACE                 only read it
    cli WORDS                  manage.py raft_config WORDS
    api METHOD PATH [JSON]

`set` and `click` fill in NAME=VALUE, --from WHEN, --until WHEN and --why TEXT, and press the page's
default button until it is saved. --review presses Review first, and --press LABEL another button.

WHEN is a day of the week that begins on Monday, 7 January 2030, like Fri or Fri-18:00; or +88s.
In the words of `cli` and `api` it is written @Fri, and so is each ISO time in the output.
"""

from __future__ import annotations

import json
import re
import shlex
from argparse import ArgumentParser
from datetime import datetime, timedelta, timezone
from urllib.parse import urljoin

from django.contrib.auth.models import User
from django.test import Client

from raft_config import approvals, history
from raft_config.conf.notify_target import Target
from raft_config.history.states import current_states
from raft_config.node.node import get_node
from raft_config.notify.messages import waiting_messages
from raft_config.schema import Setting

from ...app.cli.conftest import run
from ...support.html_forms import read_form
from ...support.rollouts import Supervisor
from .pages import read_page

MONDAY = datetime(2030, 1, 7, tzinfo=timezone.utc)
START = MONDAY + timedelta(hours=9)
DAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")

SETTINGS = {
    "PRICE": Setting(30),
    "FEE": Setting(5, approval=True),
    "CHECKOUT": Setting(default=False),
}

LIST = "/admin/raft_config/storedvalue/"
HISTORY = "/admin/raft_config/change/"
SCHEDULED = "/admin/raft_config/scheduledchange/"


def moment(text):
    if text.startswith("+"):
        return datetime.now(timezone.utc) + timedelta(seconds=int(text[1:-1]))
    day, _dash, time = text.partition("-")
    hours, minutes = map(int, (time or "0:0").split(":"))
    return MONDAY + timedelta(days=DAYS.index(day), hours=hours, minutes=minutes)


def _typed(words):
    parser = ArgumentParser(exit_on_error=False)
    parser.add_argument("words", nargs="*")
    parser.add_argument("--from", dest="apply_at", type=moment)
    parser.add_argument("--until", dest="expires_at", type=moment)
    parser.add_argument("--why")
    parser.add_argument("--press")
    parser.add_argument("--review", action="store_true")
    return parser.parse_args(words)


def _fields(typed):
    fields = {"value-" + w.split("=")[0]: w.split("=", 1)[1] for w in typed.words if "=" in w}
    for name, when in (("apply_at", "later"), ("expires_at", "temporarily")):
        if at := getattr(typed, name):
            fields |= {name: f"{at:%Y-%m-%dT%H:%M:%S}", "when": when}
    return fields | ({"comment": typed.why} if typed.why else {})


class Shop:
    """Each step yields pairs of a heading and its lines."""

    def __init__(self, clock):
        self.clock, self.notified = clock, 0
        self.name = "PRICE"
        """The setting that was named last."""
        self.ada, self.bob = Client(), Client()
        for client, name in ((self.ada, "ada"), (self.bob, "bob")):
            client.force_login(User.objects.create(username=name, is_staff=True, is_superuser=True))
        self.last = None
        """The response that ada has before her."""

    def take(self, step, *, is_quiet=False):
        """Take a step, and return what everybody is told; a quiet one skips the views."""
        verb, *words = shlex.split(step)
        self.name = next((name for name in SETTINGS if name in step), self.name)
        self.clock.shift(timedelta(minutes=verb not in ("wait", "show")))
        said = list(getattr(self, f"_{verb}")(*words))
        messages = list(waiting_messages(Target("chat", "callable", None), self.notified))
        self.notified = messages[-1].index if messages else self.notified
        if is_quiet or not (messages or verb == "wait"):
            return said
        return [*said, *self._views(messages)]

    def _views(self, messages):
        answer = self.ada.get(f"/api/settings/{self.name}/timeline/").json()
        yield "timeline", [answer["text"]]
        yield "row", [" ".join(self._place("row").first(".raft-cell").lines)]
        for entry in self._place("history").all("tr")[: len(messages)][::-1]:
            yield "history", [" | ".join(line for cell in entry.all("td") for line in cell.lines)]
        for message in messages:
            lines = message.text.splitlines()
            yield "notified", [line for line in lines if not line.startswith(("When:", "From:"))]
        for message in messages:
            data = message.as_data()["data"]
            keys = ("changes", "apply_at", "expires_at")
            yield "webhook", [message.type, _json({key: data[key] for key in keys if data[key]})]
        yield "json", [*map(_json, answer["timeline"])]

    def _place(self, place):
        if place == "message":
            return read_page(self.last).first(".messagelist")
        if place == "row":
            return read_page(self.ada.get(LIST)).first(f"#row-{self.name}")
        url, part = {
            "page": (f"{LIST}edit/?name={self.name}", ".raft-overview"),
            "rollout": (f"{LIST}rollout/?name={self.name}", "#content"),
            "history": (HISTORY, "tbody"),
            "scheduled": (SCHEDULED, "tbody"),
        }[place]
        return read_page(self.ada.get(url)).first(part)

    # -- the steps

    def _set(self, *words):
        return self._fill_in(self.ada, f"{LIST}edit/?name={self.name}", _typed(words))

    def _click(self, place, label, *words):
        typed = _typed(words)
        number = int(next(filter(str.isdigit, typed.words), 1))
        links = [link for link in self._place(place).all("a") if link.label.startswith(label)]
        if len(links) < number:
            return [("no link", self._place(place).lines)]
        return self._fill_in(self.ada, urljoin(LIST, links[number - 1].attributes["href"]), typed)

    def _approve(self):
        if not (waiting := approvals.open_requests()):
            return [("no request", [])]
        return self._fill_in(self.bob, f"{LIST}requests/{waiting[0].number}/", _typed(()))

    def _fill_in(self, client, url, typed):
        response, fields = client.get(url, follow=True), _fields(typed)
        url = response.wsgi_request.get_full_path()
        for _page in range(3):
            page = read_page(response).first("#content")
            form = read_form(response.content.decode())
            if is_editor := any(element.tag == "input" for element in page.all("#id_expires_at")):
                kept = [f"{name}={form[name]}" for name in SHOWN if form.get(name)]
                errors = [line for error in page.all(".errorlist") for line in error.lines]
                if errors or (kept and SCHEDULED in url):
                    yield "form", errors or [", ".join(kept)]
            else:
                yield "review", [line for line in page.lines if not line.startswith(PREAMBLES)]
            buttons = [one for one in page.controls if one.tag != "a"]
            wanted = "Review" if is_editor and typed.review else typed.press
            chosen = [one for one in buttons if wanted and one.label.startswith(wanted)]
            chosen += [one for one in buttons if one.has(".default")]
            if not chosen or response.status_code != 200 or page.all(".errorlist"):
                return
            button = {chosen[0].attributes.get("name", ""): chosen[0].attributes.get("value", "")}
            response = client.post(url, form | fields | button, follow=True)
            fields = {"comment": typed.why} if typed.why else {}
            if response.redirect_chain:
                self.last = response
                yield "message", self._place("message").lines
                return
        raise AssertionError("It was not saved after three pages.")

    def _wait(self, until):
        """The driver makes each scheduled change at its time."""
        end = moment(until).timestamp()
        while due := [row.apply_at for row in history.scheduled() if row.apply_at <= end]:
            self._drive(min(due))
        self._drive(end)
        return ()

    def _drive(self, at):
        self.clock.move_to(at)
        get_node().tick()
        if any(state.rollout for state in current_states().values()):
            Supervisor().poll(0)

    def _show(self, place):
        yield place, self._place(place).lines

    def _cli(self, *words):
        ended = run(*map(_with_times, words), *["--user=ada"] * (words[0] not in READING))
        yield "printed", [*ended.lines, *filter(None, [ended.error])]

    def _api(self, method, path, body=""):
        url, body = f"/api/settings/{path}", _with_times(body)
        response = self.ada.generic(method, url, body, content_type="application/json")
        data = response.json()
        consequences = [f"{one['kind']}: {one['text']}" for one in data.pop("consequences", ())]
        yield "answer", [f"{response.status_code} {_json(data)}", *consequences]


SHOWN = (*(f"value-{name}" for name in SETTINGS), "apply_at", "expires_at", "comment")
PREAMBLES = ("Nothing is stored yet.",)
READING = ("schedule", "timeline", "history", "requests", "list", "get")


def _with_times(text):
    return re.sub(r"@(\w{3}(-\d+:\d+)?)", lambda match: moment(match[1]).isoformat(), text)


def with_days(text):
    def day(match):
        at = datetime.fromisoformat(match[0])
        return f"@{DAYS[at.weekday()]}-{at:%H:%M}".removesuffix("-00:00")

    return re.sub(r"2030-01-(0[7-9]|1[0-3])T\d\d:\d\d:00\+00:00", day, text)


def _json(data):
    return json.dumps(data, ensure_ascii=False)
