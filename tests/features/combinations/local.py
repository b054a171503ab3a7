"""A node in the test's own process. It does nothing by itself, so nothing has to be waited for."""

from __future__ import annotations

import sqlite3
from contextlib import ExitStack, closing
from functools import partial, partialmethod
from itertools import count
from unittest import mock

import time_machine
from django.db import connection
from django.test import override_settings

from raft_config import approvals, history
from raft_config.admin.posting import saving
from raft_config.admin.showing.wording import WORDING
from raft_config.approvals.requested_change import plan_request
from raft_config.exceptions import AwaitingApprovalError
from raft_config.history.states import current_states
from raft_config.history.timeline_text import PLAIN
from raft_config.live.cache import latest
from raft_config.node.node import get_node
from raft_config.rollouts.changes import plan_action
from raft_config.writing.planning import plan, schedule_changes

from ...support.rollouts import Supervisor
from . import interfaces
from .comparison import ComparisonOfStates
from .model import Model
from .nodes import START, code_of_model
from .site import declaration
from .steps import Steps

STOPS = ("pause", "take-back")


def _describe_again(describe, view, saved_plan):
    """A save reuses the effects of its preview. They must be those that it would compute."""
    effects = describe(view, saved_plan)
    assert effects == saved_plan.effects(view.request.user, WORDING)
    return effects


class LocalNode:
    """`node.NAME(...)` calls that function of `interfaces`, like a `Node`."""

    node_id = "a"

    def __init__(self, folder):
        self.folder = folder
        self._stack, self._deployed = ExitStack(), ExitStack()
        self._clock = self._stack.enter_context(time_machine.travel(START))
        self._stack.enter_context(self._deployed)
        for module, name in ((plan, "effects_of"), (schedule_changes, "effects_of_cancelling")):
            self._stack.enter_context(
                mock.patch.object(module, name, partial(self._note_effects, getattr(module, name)))
            )
        can_undo = partial(self._without_noting_effects, saving.can_undo)
        self._stack.enter_context(mock.patch.object(saving, "can_undo", can_undo))
        describe = partialmethod(partial(_describe_again, saving.SavingView._describe))
        self._stack.enter_context(mock.patch.object(saving.SavingView, "_describe", describe))
        self._supervisor = Supervisor()
        self.said = None
        """The consequences that an interface has last asked for."""
        interfaces.prepare()

    def _note_effects(self, effects_of, *arguments, **options):
        effects = effects_of(*arguments, **options)
        self.said = effects.consequences
        return effects

    def _without_noting_effects(self, function, *arguments):
        said = self.said
        result = function(*arguments)
        self.said = said
        return result

    def answer(self, interface, number, action):
        self.review(number)
        said, is_accepted = self.said, interfaces.answer(interface, number, action)
        self.said = said
        return is_accepted

    def move_rollout(self, interface, name, action):
        if interface == "python" and action in STOPS:  # These hurry, and log nothing.
            plan_action(name, action).effects()
        self.__getattr__("move_rollout")(interface, name, action)

    def review(self, number, wording=PLAIN):
        plan_request(approvals.find_request(number)).effects(wording=wording)

    def close(self):
        self._stack.close()

    def start(self, model):
        keys, settings = code_of_model(model)
        config = {"NODE_ID": self.node_id, "VERSION_FILE": str(self.folder / "version")}
        config |= {
            "ENCRYPTION_KEYS": keys,
            "SETTINGS": dict(declaration(*setting) for setting in settings),
        }
        self._deployed.enter_context(override_settings(RAFT_CONFIG=config))
        self._clock.move_to(START + 60 * model.now)

    def drive(self):
        """What the driver and the supervisor of roll-outs would do."""
        get_node().tick()
        if any(state.rollout for state in current_states().values()):
            self._supervisor.poll()

    def stop(self):
        self._deployed.close()

    def set_clock(self, now):
        self._clock.move_to(now)
        self._supervisor = Supervisor()
        self.drive()

    def catch_up(self):
        pass

    def save(self):
        """A copy of the database, for `load`."""
        copy = self._stack.enter_context(closing(sqlite3.connect(":memory:")))
        connection.connection.backup(copy)
        return copy

    def load(self, copy):
        """Stop the node, and put that copy in place of its database."""
        self.stop()
        self._supervisor = Supervisor()
        copy.backup(connection.connection)

    def __getattr__(self, name):
        return getattr(interfaces, name)


class NodeWithApprover(LocalNode):
    """Its setting needs an approval. A second person approves each change at once."""

    def __getattr__(self, name):
        call = getattr(interfaces, name)
        if name not in interfaces.CHANGES:
            return call

        def request_and_approve(*arguments):
            before = _what_is_decided()
            number = _request_filed_by(call, *arguments)
            has_waited = number is not None
            if has_waited:
                assert _what_is_decided() == before, "a request has changed something"
                authors = {consequence.text for consequence in self.said or ()}
                self.review(number, WORDING if arguments[0] == "admin" else PLAIN)
                assert {consequence.text for consequence in self.said} >= authors, (
                    f"the author saw {authors}"
                )
                approvals.approve(number, user="bob")
            is_stop = arguments[-1] is True if name == "switch" else arguments[-1] in STOPS
            assert name == "go_back" or has_waited != is_stop, f"it has waited: {has_waited}"

        return request_and_approve


def _request_filed_by(call, *arguments):
    """Its number, or None. Python raises an error for a request, and the admin does not."""
    earlier = approvals.open_requests()
    try:
        call(*arguments)
    except AwaitingApprovalError as waiting:
        return waiting.number
    filed = [request.number for request in approvals.open_requests() if request not in earlier]
    assert not filed or arguments[0] == "admin", "a request has passed for a saved change"
    return filed[0] if filed else None


def _what_is_decided():
    return latest().values, latest().conditional, latest().off, history.scheduled()


class LocalSteps(Steps):
    """The steps of the random search that need no other node, and no state machine."""

    def __init__(self, node, model=None):
        self.nodes, self.model, self.numbers = [node], model or Model(), count(100)
        self.comparison = ComparisonOfStates(self.model)
        self.exports, self.backups = [], []
        self._restart()

    @property
    def running(self):
        return self.nodes

    def close(self):
        for path in self.nodes[0].folder.glob("*.kept"):
            path.unlink()

    def follow(self, story):
        super().follow(step for step in story if step[0] not in ("join", "sell"))

    def _check(self):
        self.nodes[0].drive()
        self.comparison.check(self.nodes)
