"""Each state and each pair of states, times each action; then time passes until nothing is left.

A story begins with a copy of the database that its states have left, so each is made only once.
"""

from __future__ import annotations

from contextlib import contextmanager
from copy import deepcopy
from dataclasses import replace
from itertools import chain, count, cycle, permutations
from typing import NamedTuple

from . import offers
from .comparison import ComparisonOfStates
from .comparison import seconds as as_seconds
from .consequences import check_consequences, check_promise
from .interfaces import answers
from .local import LocalSteps
from .model import Model
from .stories import AT_ONCE

INTERFACE, SETTING = "<interface>", "<setting>"
"""Each story fills these in."""


def _step(name, *arguments):
    return (name, INTERFACE, 0, *arguments)


def _set(period):
    return _step("set", [SETTING], period)


BEGINNINGS = {
    "limit": [_step("set_conditions", SETTING, ["staff"], AT_ONCE)],
    "flag": [],
    "note": [_set(AT_ONCE)],
}
"""A number with a condition, a flag that is not set, and a plain text."""

ROLL_OUT, RENAME = _step("roll_out", SETTING, False), ("rename", [SETTING])

STATES = {
    "in a roll-out": [ROLL_OUT],
    "taken back": [ROLL_OUT, _step("move_rollout", 0, "take-back")],
    "temporary": [_set((None, 2))],
    "scheduled": [_set((1, None))],
    "scheduled with an end": [_set((1, 3))],
    "switched off": [_step("switch", SETTING)],
    "requested": [_step("request", [SETTING], (None, 3))],
    "renamed": [RENAME],
}
"""`.ci/run` tries each pair in this order. The other order is mostly a state and an action."""

ACTIONS = {
    "wait": [],
    "set": [_set(AT_ONCE)],
    "set for an hour": [_set((None, 1))],
    "schedule": [_set((3, None))],
    "schedule with an end": [_set((1, 1))],
    "give a share": [_step("set_conditions", SETTING, ["50 %"], AT_ONCE)],
    "reset": [_step("reset", [SETTING], None)],
    "switch": [_step("switch", SETTING)],
    "roll out": [ROLL_OUT],
    "next step": [_step("move_rollout", 0, "next")],
    "pause": [_step("move_rollout", 0, "pause")],
    "take back": [_step("move_rollout", 0, "take-back")],
    "cancel": [_step("cancel", 0)],
    "undo": [_step("go_back", "revert", 0)],
    "approve": [_step("answer", 0, "approve")],
    "rename": [RENAME],
}

EXCEPTION = _step("edit_exception", 0)

MORE_ACTIONS = {
    "add an exception": [EXCEPTION],
    "add an exception, and take back": [EXCEPTION, *ACTIONS["take back"]],
    "edit the plan": [_step("edit_plan", 0)],
    "start early": [_step("start_early")],
    "correct the value and its end": [("correct",)],
    "end now": [_step("end_now")],
    "set for long": [_set((None, 5))],
    "give a share for an hour, and schedule": [
        _step("set_conditions", SETTING, ["50 %"], (None, 1)),
        _set((2, None)),
    ],
    "schedule a reset": [_step("reset", [SETTING], 1)],
    "roll out with a guard": [_step("roll_out", SETTING, True)],
    "pause and continue": [_step("move_rollout", 0, "pause")] * 2,
    "finish the roll-out": [_step("move_rollout", 0, "next")] * 2,
    "cancel the first": [_step("cancel", -1)],
    "undo the one before": [_step("go_back", "revert", 1)],
    "restore": [_step("go_back", "restore", 1)],
    "restore the beginning": [_step("go_back", "restore", -1)],
    "export, set and import": [_step("export"), _set(AT_ONCE), _step("import_file", 0, False)],
    "request and approve": [_step("request", [SETTING], (1, 1)), _step("answer", 0, "approve")],
    "approve an hour later": [("time_passes",), _step("answer", 0, "approve")],
    "decline": [_step("answer", 0, "decline")],
    "forget the former name": [RENAME, ("forget_former_names", 0)],
}

PLANS = {
    "a weekend sale": [_set((1, 8))],
    "a flash sale within it": [_set((3, 1))],
    "a running sale": [_set((None, 5))],
    "a lasting change": [_set((4, None))],
    "a switch-off": STATES["switched off"],
    "a roll-out": STATES["in a roll-out"],
}
"""They overlap, and are made in each order."""

CHANGES = (
    "set",
    "set_conditions",
    "reset",
    "switch",
    "roll_out",
    "move_rollout",
    "edit_exception",
    "cancel",
    "edit_plan",
    "start_early",
    "correct",
    "end_now",
    "go_back",
    "import_file",
)


def needs(condition):
    """Make a method a step of the short stories only; see `steps.step`."""

    def register(method):
        method.needs = condition
        return method

    return register


class Saved(NamedTuple):
    database: object
    comparison: ComparisonOfStates
    steps_taken: list
    number: int


class ShortStories(LocalSteps):
    """About one setting, on a `LocalNode`."""

    def __init__(self, node, setting, interfaces, *, needs_approval=False):
        model = Model()
        model.settings = {setting: replace(model.settings[setting], needs_approval=needs_approval)}
        super().__init__(node, model)
        self.setting, self.interfaces, self.steps_taken = setting, cycle(interfaces), []
        self.readers = sorted({*interfaces})
        self.count = 0
        """The stories in which the action was possible."""
        self.failures = []
        self.offered_undo = None
        """The URL of the Undo in the answer to the last step."""

    @needs(lambda self: self._editable_plans())
    def start_early(self, interface, node):
        plan = self._editable_plans()[-1]
        if self._would_hide_an_end(plan.values, None, plan.until):
            return
        self._node(node).start_early(interface, as_seconds(plan.at))
        self.model.data.plans.remove(plan)
        value = plan.values["limit"]
        if value.is_plain:
            value = self.model.value_for("limit", value.plain)
        self._plan({"limit": value}, None, plan.until, plan.interrupts)

    @needs(lambda self: self._running_plan())
    def correct(self):
        """The running temporary value gets another value, and an earlier end."""
        old_end = self._running_plan()
        until = self._free_time(self.model.now, 1)
        if until >= old_end.at or self._would_hide_an_end(["limit"], None, until):
            return
        new = self._new_value("limit", "admin")
        self.nodes[0].correct(self.model.settings["limit"].name, new, as_seconds(until))
        self.model.change({"limit": self.model.value_for("limit", new)}, None, until)
        new_end = self.model.end_of("limit")
        new_end.values = old_end.values
        new_end.resumes = old_end.resumes
        self.model.data.plans.remove(old_end)

    def tell_all(self, first, seconds, actions):
        """Those that begin in the state `first`, if any, alone and with each of `seconds`."""
        self._tell([*BEGINNINGS[self.setting], *STATES.get(first, ())])
        beginning = self._save()
        for second in ("", *seconds):
            with self._noting_failure():
                self._load(beginning)
                if self._tell(STATES.get(second, ())):
                    self._try_each(actions)

    def tell_plans(self, first, count):
        """That plan, and then `count` others in each order."""
        self._tell([*BEGINNINGS[self.setting], *PLANS[first]])
        others = [steps for name, steps in PLANS.items() if name != first]
        orders = permutations(others, count)
        self._try_each(dict(enumerate([*chain(*order)] for order in orders)))

    def undo_each(self, beginning, actions):
        """After each action and its undo, the timeline is what it was, or the undo has warned.

        Return the actions whose undo was refused or has warned.
        """
        if not self._tell([*BEGINNINGS[self.setting], *beginning]):
            return set()
        saved, others = self._save(), set()
        for action, steps in actions.items():
            with self._noting_failure():
                self._load(saved)
                if not (steps and steps[-1][0] in (*CHANGES, "answer") and self._tell(steps[:-1])):
                    continue
                name = self.model.settings[self.setting].name
                before = self._future_of(name)
                if not self._tell(steps[-1:]):
                    continue
                self.count += 1
                if self.nodes[0].undo_last(next(self.interfaces)):
                    after = self._future_of(name)
                    assert after == before, f"after its undo: {after}, and not {before}"
                elif self._future_of(name) != before:
                    others.add(action)
        return others

    def follow_offers(self, beginning, actions):
        """After each action, the pages lead somewhere, and an offered Undo restores the timeline.

        Return the actions whose answer has no Undo.
        """
        self._tell([*BEGINNINGS[self.setting], *beginning])
        saved = self._save()
        without_undo = set()
        for action, steps in actions.items():
            with self._noting_failure():
                self._load(saved)
                if not (steps and steps[-1][0] in CHANGES and self._tell(steps[:-1])):
                    continue
                name = self.model.settings[self.setting].name
                before = self._future_of(name)
                if not self._tell(steps[-1:]):
                    continue
                self.count += 1
                offers.check_pages(name)
                if self.offered_undo is None:
                    without_undo.add(action)
                    continue
                offers.confirm(self.offered_undo)
                after = self._future_of(name)
                assert after == before, f"after the offered Undo: {after}, and not {before}"
                offers.check_pages(name)
        return without_undo

    def _future_of(self, name):
        """A sale differs from a lasting value with a plan, although visitors get the same."""
        node = self.nodes[0]
        return node.read_timeline("python", name), node.read_states()[name]["end"]

    def _try_each(self, actions):
        saved = self._save()
        for steps in actions.values():
            with self._noting_failure():
                if self.steps_taken != saved.steps_taken:
                    self._load(saved)
                if self._tell(steps):
                    self.count += 1
                    self._let_time_pass()

    @contextmanager
    def _noting_failure(self):
        try:
            yield
        except Exception as error:  # noqa: BLE001 - the test fails with all of them
            self.failures.append(("".join(f"{step},\n" for step in self.steps_taken), error))

    def _tell(self, steps):
        """Return whether each step was possible."""
        for name, *arguments in steps:
            if not getattr(self, name).needs(self):
                return False
            interface = next(self.interfaces)
            given = {INTERFACE: interface, SETTING: self.setting, str([SETTING]): [self.setting]}
            filled = [given.get(str(argument), argument) for argument in arguments]
            self.steps_taken.append((name, *filled))
            before, self.nodes[0].said = deepcopy(self.model), None
            answers.clear()
            getattr(self, name)(*filled)
            self._check_offers()
            self.comparison.check(self.nodes)
            if vars(before) == vars(self.model) and name != "export":
                self.steps_taken.pop()
                return False
            self._check_consequences(name, filled, before)
        return True

    def _check_offers(self):
        node = self.nodes[0]
        said = node.said  # a page that is opened computes consequences too
        self.offered_undo = offers.check_answer(answers.pop()) if answers else None
        node.said = said

    def _check_consequences(self, name, arguments, before):
        """The admin has a review only for some changes."""
        said = self.nodes[0].said
        is_change = name in CHANGES or (name == "answer" and "approve" in arguments)
        if is_change and not (said is None and "admin" in arguments):
            is_cancellation = name == "cancel"
            check_consequences(
                said or [], before, self.model, self.setting, is_cancellation=is_cancellation
            )

    def _let_time_pass(self):
        """Visitors get what each interface said. Finally it is resumed, to see what it kept."""
        for _ in "12":
            node, name = self.nodes[0], self.model.settings[self.setting].name
            promises = {
                interface: node.read_timeline(interface, name) for interface in self.readers
            }
            while self._tell([("time_passes",)]):
                got = node.read_setting(name)
                for interface, spans in promises.items():
                    check_promise(interface, spans, as_seconds(self.model.now), got)
            if self.setting in self.model.data.off:
                self._tell([_step("switch", SETTING)])

    def _save(self):
        comparison = deepcopy(self.comparison)
        return Saved(self.nodes[0].save(), comparison, [*self.steps_taken], next(self.numbers))

    def _load(self, saved):
        self.comparison, self.steps_taken = deepcopy(saved.comparison), [*saved.steps_taken]
        self.model, self.numbers, self.exports = self.comparison.model, count(saved.number), []
        self.nodes[0].load(saved.database)
        self._restart()
