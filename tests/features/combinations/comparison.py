"""What must hold after each step: every node and every interface agrees with the model."""

from __future__ import annotations

import html
import json
import math
from datetime import datetime
from hashlib import sha256

from ...support.html_forms import read_form
from .model import MASK
from .nodes import START, eventually

SIGNAL_SECONDS = 10


def seconds(minute):
    return minute and START + 60 * minute


def _minute(text):
    return text and (datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() - START) / 60


def _read(plain):
    """A picture is compared by its digest."""
    if isinstance(plain, dict):
        return plain.get("digest")
    return sha256(plain).hexdigest() if isinstance(plain, bytes) else plain


def _same(what, found, expected):
    assert found == expected, f"{what}: found {found!r}, expected {expected!r}"


class Comparison:
    """Remembers what was seen after earlier steps."""

    def __init__(self, model):
        self.model = model
        self.shares = {}
        """Who was in a share, by roll-out and percentage."""
        self.history = []
        self.before = {}

    def check(self, nodes):
        for node in nodes:
            eventually(lambda node=node: self._nothing_is_due(node))
            eventually(lambda node=node: self.check_timed_work(node))
        for node in nodes:
            node.catch_up()
            self._check_python(node.read_in_python())
            self._check_history(node.read_history(), is_first=node is nodes[0])
            self.check_other_interfaces(node)
        self.forget_signals(nodes)

    def check_restored(self, node):
        self._check_python(node.read_in_python())
        self._check_history(node.read_history(), is_first=False)
        self.check_restored_plans(node)

    def check_other_interfaces(self, node):
        self._check_api(node.read_in_api())
        self._check_cli(node.read_in_cli())
        self._check_admin(node.read_in_admin())
        eventually(lambda: self._check_signals(node), SIGNAL_SECONDS)

    def check_restored_plans(self, node):
        self._check_api(node.read_in_api())
        self.check_timed_work(node)

    def check_timed_work(self, node):
        """Each roll-out is at the model's step and says when that ends; no expiry is left to do."""
        model, (rollouts, deadlines) = self.model, node.read_timed_work()
        _same(
            "the roll-outs",
            {
                rollout["name"]: (
                    len(rollout["steps"]) - rollout["step"],
                    rollout["due_at"] and math.ceil(_minute(rollout["due_at"]) / 10) * 10,
                )
                for rollout in rollouts
            },
            {
                model.settings[setting].name: (len(rollout.ahead), model.end_of_step(setting))
                for setting, rollout in model.rollouts().items()
            },
        )
        assert all(deadline > seconds(model.now or 1) for deadline in deadlines), (
            "a request is overdue"
        )

    def forget_signals(self, nodes):
        for node in nodes:
            node.forget_what_was_heard()
        self.before = {setting: self.model.in_force(setting) for setting in self.model.declared}

    def forget_history(self):
        self.history = []

    def announced(self):
        """The plans that will set a declared setting, as far as is known now."""
        plans = sorted(self.model.data.plans, key=lambda plan: plan.at)
        return [
            plan for plan in plans if self.model.still_wanted(plan).keys() & self.model.declared
        ]

    def _nothing_is_due(self, node):
        node.catch_up()
        assert min(node.due_times(), default=float("inf")) > seconds(self.model.now or 1)

    def _in_force(self):
        return [
            (declared, self.model.in_force(key)) for key, declared in self.model.declared.items()
        ]

    def _shown(self, declared, value):
        return MASK if declared.is_secret else _read(value.plain)

    # -- values

    def _check_python(self, found):
        expected = {declared.name: _read(value.plain) for declared, value in self._in_force()}
        _same("config", found["everybody"], expected)
        _same("the stock", found["stock"], self.model.data.stock)
        for declared, value in self._in_force():
            name, cases = declared.name, dict(value.when)
            share = next((condition for condition in cases if "%" in condition), None)
            for_staff = [cases[condition] for condition in cases if condition == "staff"] or [
                value.plain
            ]
            if share is None or next(iter(cases)) == "staff":
                _same(f"{name} for staff", found["staff"][name], _read(for_staff[0]))
            read = [visitor[name] for visitor in found["visitors"]]
            if share is None:
                _same(f"{name} for visitors", set(read), {_read(value.plain)})
            else:
                assert set(read) <= {value.plain, cases[share]}, f"{name} for visitors: {read}"
                chosen = {number for number, value in enumerate(read) if value == cases[share]}
                if cases[share] != value.plain:
                    self._check_share(name, value.rollout, int(share.rstrip("% ")), chosen)

    def _check_share(self, name, rollout, percent, chosen):
        """The same visitors as before; a larger share has all those of a smaller one."""
        assert chosen, f"the share of {name} has nobody"
        known = self.shares.setdefault(rollout, {})
        _same(f"the share of {name}", chosen, known.setdefault(percent, chosen))
        assert known[min(known)] <= known[max(known)], f"the share of {name} lost visitors"

    def _check_api(self, found):
        assert "raft_config:" not in json.dumps(found), f"the API shows a record of ours: {found}"
        _same(
            "the API",
            {
                row["name"]: (
                    _read(row["value"]),
                    [tuple(c.values()) for c in row.get("when", ())],
                )
                for row in found["settings"]
            },
            {
                declared.name: (self._shown(declared, value), list(value.when))
                for declared, value in self._in_force()
            },
        )
        requests = self.model.open_requests()
        _same("the requests", [*found["requests"]], [request.number for request in requests])
        for request in (request for request in requests if not request.is_lost):
            is_outdated = bool(found["requests"][request.number])
            _same(f"whether {request} is out of date", is_outdated, self.model.is_stale(request))
        self._check_schedules(
            "the API",
            [
                (
                    schedule,
                    {name: value and value["value"] for name, value in schedule["values"].items()},
                )
                for schedule in found["schedules"]
            ],
        )

    def _check_cli(self, found):
        assert "raft_config:" not in json.dumps(found), f"a command shows a record of ours: {found}"
        _same(
            "`list`",
            {row["name"]: _for_everybody(row["value"]) for row in found["settings"]},
            {declared.name: self._shown(declared, value) for declared, value in self._in_force()},
        )
        self._check_schedules(
            "`schedule`",
            [
                (schedule, dict.fromkeys(schedule["reset"]) | schedule["values"])
                for schedule in found["schedules"]
            ],
        )

    def _check_admin(self, page):
        assert "raft_config:machines" not in page, "the admin shows a record of ours"
        fields = read_form(page)
        off = {self.model.settings[setting].name for setting in self.model.data.off}
        for setting, declared in self.model.declared.items():
            value = self.model.in_force(setting)
            stored = self.model.data.values.get(setting)
            name, field = declared.name, fields.get(f"value-{declared.name}")
            _same(f"whether the admin resumes {name}", f'resume/?name={name}"' in page, name in off)
            if name in off and not declared.is_secret:
                continue
            if declared.is_secret:
                is_set = value.type != ""
                assert not (is_set and value.plain in html.unescape(page)), (
                    f"the admin shows {name}"
                )
            elif not self.model.can_read(setting, stored):
                # The input offers what is stored for correction, although the default is in force.
                shown = float(field) if stored.type in ("int", "float") else field
                _same(f"the unreadable {name} in the admin", shown, stored.plain)
            elif declared.type == "image":
                assert (_read(value.plain) or "") in page, f"the admin does not show {name}"
            elif declared.type == "bool":
                _same(f"{name} in the admin", field is not None, value.plain)
            elif declared.type in ("int", "float"):
                _same(f"{name} in the admin", float(field), value.plain)
            else:
                _same(f"{name} in the admin", "".join(field.split()), "".join(value.plain.split()))

    # -- the future, and the past

    def _check_schedules(self, interface, found):
        """Left out: settings that are not declared, and values that they cannot have."""
        model = self.model
        settings = {declared.name: setting for setting, declared in model.declared.items()}
        plans = {plan.at: plan for plan in self.announced()}
        announced = {}
        for schedule, values in found:
            at = _minute(schedule["apply_at"])
            if known := {settings[name]: values[name] for name in values if name in settings}:
                announced[at] = (_minute(schedule.get("expires_at")), known)
        _same(f"the times in {interface}", list(announced), list(plans))
        for at, plan in plans.items():
            until, values = announced[at]
            wanted = {
                setting: value
                for setting, value in model.still_wanted(plan).items()
                if setting in model.declared
            }
            _same(f"the end of minute {at} in {interface}", until, plan.until)
            _same(f"the settings of minute {at} in {interface}", values.keys(), wanted.keys())
            for setting, value in wanted.items():
                if model.can_read(setting, value):
                    expected = value and self._shown(model.settings[setting], value)
                    _same(f"minute {at} in {interface}", _for_everybody(values[setting]), expected)

    def _check_history(self, found, *, is_first):
        """It only grows, and is the same everywhere. The model learns the number of a change."""
        lines = [(change["index"], change["user"], change["origin"]) for change in reversed(found)]
        if not is_first:
            _same("the history", lines, self.history)
            return
        _same("the earlier history", lines[: len(self.history)], self.history)
        is_longer, self.history = len(lines) > len(self.history), lines
        changes = self.model.data.history
        if changes and changes[-1].index is None:
            shown = (changes[-1].old | changes[-1].was_off).keys() & self.model.declared
            assert is_longer or not shown, "a change is not in the history"
            changes[-1].index = lines[-1][0] if shown else 0

    def _check_signals(self, node):
        heard = dict(node.what_was_heard())
        for setting, declared in self.model.declared.items():
            value, name = self.model.in_force(setting), declared.name
            if value != self.before[setting]:
                assert name in heard, f"no signal for {name}"
            if name in heard:
                _same(f"the signal for {name}", heard[name], _read(value.plain))


class ComparisonOfValues(Comparison):
    """Looks past what an interface merely shows wrongly, to find what is lost."""

    def check_other_interfaces(self, node):
        pass

    def check_restored_plans(self, node):
        pass

    def check_timed_work(self, node):
        pass


class ComparisonOfStates(Comparison):
    """Quick: what visitors read, and the state of each setting. Nothing is waited for."""

    def check(self, nodes):
        (node,) = nodes
        cases = (case for _declared, value in self._in_force() for case, _value in value.when)
        self._check_python(
            node.read_in_python(12 if any("%" in condition for condition in cases) else 1)
        )
        found = node.read_states()
        for setting, declared in self.model.declared.items():
            lost = {request.number for request in self.model.data.requests if request.is_lost}
            found[declared.name]["requests"] = sorted({*found[declared.name]["requests"]} - lost)
            for key, expected in self._state_of(setting).items():
                _same(f"{declared.name}, {key}", found[declared.name][key], expected)
        changes = self.model.data.history
        if changes and changes[-1].index is None:
            shown = (changes[-1].old | changes[-1].was_off).keys() & self.model.declared
            changes[-1].index = node.last_change() if shown else 0

    def forget_signals(self, nodes):
        pass

    def _state_of(self, setting):
        model, rollout = self.model, self.model.rollouts().get(setting)
        requests = [request for request in model.open_requests() if setting in request.plan.values]
        plans = [plan for plan in self.announced() if setting in model.still_wanted(plan)]
        coming = [
            (plan, seconds(plan.at), _read(model.meaning_of(setting, plan.values[setting]).plain))
            for plan in plans
        ]
        return {
            "value": _read(model.when_on(setting).plain),
            "rules": [condition for condition, _value in model.when_on(setting).when],
            "is off": setting in model.data.off,
            "end": next(((at, value) for plan, at, value in coming if plan.ends_change), None),
            "planned": [
                (at, value, seconds(plan.until))
                for plan, at, value in coming
                if not plan.ends_change
            ],
            "steps ahead": rollout and len(rollout.ahead),
            "requests": [request.number for request in requests if not request.is_lost],
        }


class ComparisonWithMessages(Comparison):
    """Each change has given exactly one message, in order; a restored backup has sent none."""

    def check(self, nodes):
        super().check(nodes)
        done = {"targets": [{"name": "all", "waiting": 0, "problem": ""}], "findings": []}
        eventually(lambda: _same("`notify`", nodes[-1].send_notifications(), done))
        lines = (nodes[0].project.folder / "messages").read_text().splitlines()
        messages = [json.loads(line) for line in lines]
        assert len({message["id"] for message in messages}) == len(messages), "one was sent twice"
        changes = {
            (change["index"], _minute(change["changed_at"])): (change["user"], change["origin"])
            for change in reversed(nodes[0].read_history())
            if change["origin"] != "maintenance"
        }
        sent = [
            (key, (message["data"]["user"], message["data"]["origin"]))
            for message in messages
            if (key := (message["data"]["index"], _minute(message["timestamp"]))) in changes
        ]
        _same("the messages", [key for key, _ in sent], [*changes])
        _same("their authors", dict(sent), changes)
        for change in (change for message in messages for change in message["data"]["changes"]):
            assert not change["name"].startswith("raft_config:"), "a record of ours was sent"
            assert not change["name"].startswith("TOKEN") or change.get("new") in (MASK, None)

    def check_restored(self, node):
        super().check_restored(node)
        (finding,) = node.send_notifications()["findings"]
        assert "--unmute" in finding


def _for_everybody(value):
    return _read(value["value"] if isinstance(value, dict) and "when" in value else value)
