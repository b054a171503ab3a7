"""Supervises the running roll-outs: gathers their counts, and advances them or takes them back.

During a roll-out, each web process and driver runs this in a thread (see `jobs`). Each process
stores its own counts. One process of a node at a time also fetches the tallies of the other nodes,
and proposes the next step or a take-back. A take-back needs only enough counts to show the harm;
a step needs the counts of every voter.
"""

from __future__ import annotations

import logging
import time
import uuid
from dataclasses import replace
from typing import Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ..cluster.report.survey import begin_survey, collect
from ..compat import is_under_test
from ..conf import ETCD
from ..conf.problem_log import OngoingProblems
from ..core.encoding import dump_json
from ..exceptions import ConflictError, RaftConfigError
from ..live.rollout import Rollout
from ..live.setting_state import state_in
from ..models import MAX_COMMENT_CHARACTERS
from ..node.node import Node, get_node
from ..process.connections import own_connections
from ..rollouts.batch import batch, stored_rollouts
from ..rollouts.changes import NEXT, TAKE_BACK, command_for
from ..rollouts.guard import GuardOutcome
from ..rollouts.needs import point_of
from ..rollouts.progress import RolloutStatus, status
from ..schema import present_names, setting_of
from ..state_machine import ROLLOUTS, Command, Origin
from ..storage.buckets import Tally
from ..storage.state_machine import DatabaseMachine
from ..storage.tallies import COUNTS, GUARD, Hold, Point, Progress, Tallies
from ..writing import delivery
from ..writing.command_builder import Author, note_of

logger = logging.getLogger("raft_config")

SUPERVISE_SECONDS: Final = 3.0

PATIENCE_SECONDS: Final = 60.0
"""How long a step may be overdue before a notice is sent: a node may only be restarting."""

KEPT_SECONDS: Final = 30 * 24 * 3600
"""How long the counts of a roll-out are kept after its end."""

MAX_POINTS: Final = 240

_problems: Final = OngoingProblems()


def supervise() -> None:
    """Supervise the roll-outs in a loop; return once none is under way."""
    known: dict[str, Rollout] = {}
    while not is_under_test():
        try:
            node = get_node()
            with own_connections(node.config.database):
                if not supervise_once(node, time.time(), known):
                    return
        except Exception as error:  # the thread has to outlive any failure
            if _problems.begins("roll-outs are not looked after", type(error)):
                logger.exception("Roll-outs are not being checked; this will be retried")
        else:
            _problems.note_success()
        time.sleep(SUPERVISE_SECONDS)


def supervise_once(node: Node, now: float, known: dict[str, Rollout]) -> bool:
    """Do this process's part once; return whether a roll-out may still be under way.

    `known` holds the roll-outs of the previous call, and is updated. A roll-out that has ended
    since is checked once more, so that this node's chart shows the failures that made another node
    take it back.
    """
    tallies, found = Tallies(node.config.database), stored_rollouts()
    supervised = known | found
    known.clear()
    known.update(found)
    ids = [rollout.id for rollout in supervised.values()]
    due = [
        rollout_id
        for rollout_id in ids
        if tallies.claim(rollout_id + COUNTS, now, SUPERVISE_SECONDS)
    ]
    batch.store(supervised.values(), now, due)
    for name, rollout in supervised.items():
        # This process may not be using the stored value, for example if it runs another release of
        # the site. Then it only reports that it has no counts, and other processes judge the step.
        setting = setting_of(name)
        if setting is None or setting.secret or setting.is_from_environment:
            continue
        if tallies.claim(rollout.id + GUARD, now, SUPERVISE_SECONDS):
            node.copies.require_original()
            seen = status(present_names().get(name, name))
            if seen and seen.rollout == rollout:
                _judge(node, seen, now)
    return bool(found) or not _clear_marker(node, now)


def _judge(node: Node, seen: RolloutStatus, now: float) -> None:
    tallies, rollout = Tallies(node.config.database), seen.rollout
    if seen.share is not None:
        tallies.restrain_earlier_release(rollout.id, rollout.step)
        seen = replace(seen, progress=_gathered(node, seen, now))
        if seen.verdict.outcome is GuardOutcome.FAILS and not seen.progress.verdict:
            verdict = _("Taken back: %s") % seen.verdict.reason
            seen = replace(seen, progress=replace(seen.progress, verdict=verdict))
        elif seen.is_held:
            hold = Hold(rollout.step, seen.verdict.reason, seen.verdict.key)
            seen = replace(seen, progress=replace(seen.progress, hold=hold))
        tallies.note(rollout.id, seen.progress)
    if seen.is_over:
        return
    problem = ""
    if seen.progress.verdict:
        problem = _propose(seen, TAKE_BACK, Origin.GUARD)
    elif seen.due_at is not None and seen.due_at <= now and not seen.obstacle:
        problem = _propose(seen, NEXT, Origin.ROLLOUT)
    if problem and problem != seen.progress.problem:
        logger.error("The roll-out of %s cannot be changed: %s", seen.name, problem)
    progress = replace(seen.progress, problem=problem)
    if notice := _give_notice(seen, problem, now):
        progress = replace(progress, notices=(*progress.notices, notice))
    if progress != seen.progress:
        tallies.note(rollout.id, progress)


def _give_notice(seen: RolloutStatus, problem: str, now: float) -> str:
    """Record in the history, once, that a step is held or overdue; return a new notice's id.

    Notifications are sent from the history. The notice changes the internal record ROLLOUTS, not
    the setting. All nodes use the same request id, so it is recorded only once.
    """
    rollout, reason = seen.rollout, seen.obstacle or problem
    patience = min(rollout.steps[rollout.step].seconds, PATIENCE_SECONDS)
    is_overdue = seen.due_at is not None and seen.due_at + patience <= now
    notice = f"{'held' if seen.is_held else 'waits'}-{rollout.id}-{rollout.step}"
    is_new_notice = reason and not seen.progress.verdict and notice not in seen.progress.notices
    if not (is_new_notice and (seen.is_held or is_overdue)):
        return ""
    comment = f"{rollout.step_in_words}. {reason} {seen.advice}".strip()
    command = Command(
        notice,
        values={ROLLOUTS: dump_json({"waits": seen.name})},
        note=note_of("", comment[:MAX_COMMENT_CHARACTERS], Origin.GUARD),
    )
    try:
        delivery.send(command)
    except RaftConfigError:  # the next round tries again, and raft_doctor reports it too
        return ""
    logger.warning("The roll-out of %s waits. %s", seen.name, comment)
    return notice


def _propose(seen: RolloutStatus, action: str, origin: str) -> str:
    """Propose the action; return why it failed, or "" if it succeeded or was overtaken."""
    try:
        command = command_for(seen, action, Author(origin=origin))
        delivery.send(command)
    except ConflictError:
        return ""  # another node, or a person, was faster
    except ValidationError as error:
        return " ".join(error.messages)
    except RaftConfigError as error:
        return str(error)
    level = logging.WARNING if action == TAKE_BACK else logging.INFO
    logger.log(level, "%s: %s", seen.name, command.note.comment)
    return ""


def _gathered(node: Node, seen: RolloutStatus, now: float) -> Progress:
    """The progress with the counts of all nodes. A silent node keeps its previous counts."""
    before, step = seen.progress, (seen.rollout.id, seen.rollout.step)
    own = Tallies(node.config.database).own(seen.rollout.id)
    own = own if own.is_for(*step) else Tally(node.node_id, *step)
    answers = collect(begin_survey(node, node.config.rpc_timeout_seconds))
    described = [answer.facts for answer in answers.values() if answer.facts]
    sent = [tally for facts in described for tally in facts.tallies or ()]
    outdated = {facts.node_id for facts in described if facts.tallies is None}
    outdated.update(*(facts.without_tallies for facts in described))
    known = {tally.node_id: tally for tally in before.others if tally.is_for(*step)}
    fresh = {tally.node_id: tally for tally in sent if tally.is_for(*step)}
    # A step waits for the voters and for each node that answers: not for a learner that is down,
    # or a node that was removed. etcd answers for the nodes whose drivers run.
    voters = node.state.configuration.voters
    awaited = {name for name, answer in answers.items() if answer.facts or name in voters}
    if ETCD in answers and answers[ETCD].facts:
        awaited = awaited - {ETCD} | {tally.node_id for tally in sent}
    missing = awaited - {*fresh, own.node_id}
    others = tuple(tally for name, tally in (known | fresh).items() if name != own.node_id)
    total = sum(others, own)
    return replace(
        before,
        total=total,
        others=others,
        missing=tuple(sorted(missing)),
        outdated=tuple(sorted(missing & outdated)),
        points=_thinned((*before.points, point_of(total, now))),
    )


def _thinned(points: tuple[Point, ...]) -> tuple[Point, ...]:
    """If there are too many, keep the last point of each time slice."""
    if len(points) <= MAX_POINTS:
        return points
    part = abs(points[-1].at - points[0].at) / (MAX_POINTS / 2) or 1.0
    return tuple({(point.step, point.at // part): point for point in points}.values())


def _clear_marker(node: Node, now: float) -> bool:
    """Remove the record ROLLOUTS unless a roll-out is stored or scheduled. True if it is gone."""
    machine = DatabaseMachine(node.config.database)
    if not machine.values([ROLLOUTS]):
        return True
    state, tallies = machine.settings(), Tallies(node.config.database)
    is_needed = any(state_in(name, text).rollout for name, text in state.texts())
    if is_needed or not tallies.claim(ROLLOUTS, now, SUPERVISE_SECONDS):
        return False
    tallies.forget(now - KEPT_SECONDS)
    # A roll-out that starts meanwhile sets the record again, so this command is refused.
    expected, note = {ROLLOUTS: state.index_of(ROLLOUTS)}, note_of("", "", Origin.MAINTENANCE)
    try:
        delivery.send(Command(uuid.uuid4().hex, reset=(ROLLOUTS,), expected=expected, note=note))
    except RaftConfigError:  # the record does no harm until the next attempt
        return False
    return True
