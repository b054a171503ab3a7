"""Bugs planted one at a time, to see that the simulator sees them.

Each is one edit of the real source: a snippet of a function and what takes its place. The edited
function is compiled in its own module, and its code is swapped in, so that every reference to the
function runs it. `seeds` is within how many seeds the bug must be caught.
"""

from __future__ import annotations

import inspect
import textwrap
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from types import FunctionType
from typing import Any

from raft_config.core import (
    commit,
    effects,
    election,
    fencing,
    membership,
    pipeline,
    raft,
    read_index,
    replication,
    rest,
    snapshot,
    step_context,
)
from raft_config.core.configuration import Configuration
from raft_config.memory import MemoryStorage
from raft_config.state_machine import State, transition

from .clients import Clients
from .world import World


@dataclass(frozen=True, slots=True)
class Bug:
    """One wrong edit, and how soon it must show."""

    name: str
    function: Callable[..., Any]
    old: str
    new: str
    seeds: int = 30
    nodes: int = 3
    steps: int = 2000
    schedules: bool = False
    """Whether the clients schedule changes."""
    rollbacks: bool = False
    """Whether databases are replaced by older copies of themselves."""
    rests: bool = False
    """Whether the cluster rests while the clients pause."""
    fetches: bool = False
    """Whether nodes fetch their messages, and disks fill."""
    paper_test: str = ""
    """The test that catches it ("module:function"), where the simulator would need too long."""
    past: bool = False
    """Whether the cluster has grown, shrunk and been restored, and its nodes are replaced."""
    harm: str = ""
    """The rule that it must break, if no other failure may count."""


@contextmanager
def planted(bug: Bug) -> Iterator[None]:
    """Run with the bug in place."""
    function = bug.function
    assert isinstance(function, FunctionType)
    original = function.__code__
    source = textwrap.dedent(inspect.getsource(function))
    assert source.count(bug.old) == 1, f"{bug.name}: the code to edit has changed"
    namespace: dict[str, Any] = {}
    edited = "from __future__ import annotations\n" + source.replace(bug.old, bug.new)
    exec(compile(edited, f"<{bug.name}>", "exec"), function.__globals__, namespace)  # noqa: S102
    function.__code__ = namespace[function.__name__].__code__
    try:
        yield
    finally:
        function.__code__ = original


def drop_last_entry(world: World) -> None:
    """What must never be done: take back an entry because a client has given up."""
    leader = world.leader()
    if leader is None or leader.node.state.last_log_index <= leader.node.state.commit_index:
        return
    storage = leader.storage
    storage.log.kept.pop()
    index = storage.state.last_log_index - 1
    term = storage.log.term_at(index)
    assert term is not None
    storage.state = replace(storage.state, last_log_index=index, last_log_term=term)


BUGS = [
    Bug(
        "vote not stored",
        effects.must_be_durable,
        "or after.voted_for != before.voted_for",
        "",
    ),
    Bug(
        "term not stored",
        effects.must_be_durable,
        "after.current_term != before.current_term",
        "False",
    ),
    Bug(
        "entries not stored",
        effects.must_be_durable,
        "(Append, Restore, Compact)",
        "(Restore, Compact)",
    ),
    Bug(
        "a second vote in one term",
        election.handle_request_vote,
        "and state.voted_for in (None, sender)",
        "",
    ),
    Bug(
        "vote without the up-to-date check",
        election.is_up_to_date,
        "(last_log_term, last_log_index) >=",
        "True or (last_log_term, last_log_index) >=",
    ),
    Bug(
        "up-to-date compares length before term",
        election.is_up_to_date,
        "return (last_log_term, last_log_index) >= (state.last_log_term, state.last_log_index)",
        "return last_log_index >= state.last_log_index",
        seeds=200,
    ),
    Bug("equality instead of up-to-date", election.is_up_to_date, ">=", "=="),
    Bug(
        "a pre-vote changes the term",
        election.handle_request_pre_vote,
        "granted = (",
        "become_follower(context, max(message.term, context.state.current_term))\n    granted = (",
    ),
    Bug(
        "a vote of an earlier term counts",
        raft._receive_response,
        "message.term == context.state.current_term",
        "message.term == context.state.current_term"
        " or isinstance(message, messages.RequestVoteResponse)",
        seeds=300,
        nodes=5,
    ),
    Bug(
        "an acknowledgement of an earlier term counts",
        raft._receive_response,
        "message.term == context.state.current_term",
        "message.term == context.state.current_term"
        " or isinstance(message, messages.AppendEntriesResponse)",
        seeds=100,
    ),
    Bug(
        "truncation without conflict",
        replication._without_known,
        "agrees_at(context, entries[known].index, entries[known].term)",
        "entries[known].index <= context.state.commit_index",
    ),
    Bug(
        "no consistency check before an append",
        commit.agrees_at,
        "our_term == term",
        "index <= context.state.last_log_index",
    ),
    Bug(
        "commit by counting an older term (figure 8)",
        commit.advance_commit_index,
        " or index < context.leader.first_index",
        "",
        seeds=100,
    ),
    Bug(
        "min(leader_commit, last index)",
        replication.handle_append_entries,
        "min(message.leader_commit, last_new_index)",
        "min(message.leader_commit, context.state.last_log_index)",
        seeds=100,
    ),
    Bug(
        "a commit that is heard of is not compared with the log",
        commit.apply_commit,
        "context.term_at(event.index) == event.term",
        "context.term_at(event.index) is not None",
        seeds=200,
    ),
    Bug(
        "a follower acknowledges all it holds",
        replication.handle_append_entries,
        "match_index=last_new_index",
        "match_index=context.state.last_log_index",
        seeds=100,
    ),
    Bug(
        "majority off by one",
        Configuration.__post_init__,
        "len(voters) // 2 + 1",
        "max(1, len(voters) // 2)",
    ),
    Bug(
        "learner counted",
        Configuration.__post_init__,
        "if member.voter",
        "",
        seeds=60,
    ),
    Bug(
        "entry deleted on a client's timeout",
        Clients._time_out,
        "self.retry(request)",
        "from .planted import drop_last_entry; drop_last_entry(self.world); self.retry(request)",
    ),
    Bug(
        # At the last index it would wait for what clients left in a log that is cut off, and so
        # hardly ever be seen to be old.
        "a read trusts that the node still leads",
        read_index.ReadRound.__init__,
        "{state.node_id}",
        "set(state.configuration.voters); self.index = state.commit_index",
        seeds=300,
    ),
    Bug(
        "a read takes no notice of a later term",
        read_index.ReadRound.handle_response,
        "envelope.message.term > self.state.current_term",
        "False",
        paper_test="tests.raft.core.test_reads:test_answer_of_a_later_term_ends_the_round",
    ),
    Bug(
        "ReadIndex at commit_index, which a power cut may lower",
        read_index.ReadRound.__init__,
        "state.last_log_index",
        "state.commit_index",
        seeds=300,
    ),
    Bug(
        "retry applied twice",
        transition.apply,
        "first_answer is not None",
        "False",
        seeds=60,
    ),
    Bug(
        "scheduled change still pending when it was made",
        transition._fire,
        "scheduled={**changes.scheduled, row.schedule_id: None}",
        "scheduled=changes.scheduled",
        schedules=True,
    ),
    Bug(
        "scheduled plain value keeps the rules that it was stored with",
        transition._fire,
        "command.merges and not row.end_of",
        "False",
        schedules=True,
    ),
    Bug(
        "end of a temporary change undoes a later one",
        State.still_wanted,
        "== row.end_of",
        "> 0",
        schedules=True,
    ),
    Bug(
        "what is put back in place of a temporary value stays temporary",
        State.lasting_text,
        "lambda _end: False",
        "lambda _end: True",
        paper_test="tests.raft.core.test_schedules:test_two_temporary_changes_leave_what_was_lasting",
    ),
    Bug(
        "cancelled change made all the same",
        transition._cancel,
        "scheduled={row.schedule_id: None}",
        "scheduled={}",
        schedules=True,
    ),
    Bug(
        "membership change before the first commit",
        membership._refusal_now,
        "max(state.configuration.index, state.role.first_index)",
        "state.configuration.index",
        seeds=60,
    ),
    Bug(
        "two membership changes at a time",
        membership._refusal_now,
        "max(state.configuration.index, state.role.first_index)",
        "state.role.first_index",
        seeds=60,
    ),
    Bug(
        "a truncated change of members stays in force",
        step_context.StepContext.append,
        "configuration.index >= first",
        "False",
        seeds=60,
    ),
    Bug(
        "apply twice after restart",
        MemoryStorage.crash,
        "self.machine.restore(self.log.snapshot_bytes)",
        "return",
    ),
    Bug(
        "snapshot older than commit accepted",
        snapshot.handle_install_snapshot,
        "if agrees_at(context, meta.last_included_index, meta.last_included_term):",
        "if False:",
        seeds=100,
    ),
    Bug(
        "send before save",
        pipeline.perform,
        "storage.save(before, after, effects)",
        "storage.send_early(effects)\n    storage.save(before, after, effects)",
    ),
    Bug(
        "a wiped database speaks for the old one",
        fencing.refusal_of,
        'envelope.recipient_incarnation not in ("", state.incarnation)',
        "False",
        paper_test="tests.raft.core.test_incarnation:"
        "test_answer_that_was_meant_for_another_incarnation_is_dropped",
    ),
    Bug(
        "an older copy of a database votes and acknowledges",
        fencing.require_saves,
        "state.durable_saves < known",
        "False",
        seeds=300,
        rollbacks=True,
    ),
    Bug(
        "a drained node campaigns all the same",
        election.may_campaign,
        "state.drained or not state.may_lead",
        "not state.may_lead",
    ),
    Bug(
        "a node campaigns while it replays the log",
        election.may_campaign,
        " or state.is_replaying",
        "",
        past=True,
        harm="A leader lacks a committed entry",
        seeds=200,
    ),
    Bug(
        "a leader without a majority stays",
        election.check_quorum,
        "context.state.configuration.is_majority([context.state.node_id, *answering])",
        "True",
        paper_test="tests.raft.core.test_quorum:"
        "test_leader_that_hears_no_majority_for_an_election_timeout_steps_down",
    ),
    Bug(
        "a leader appends straight after a rest",
        step_context.is_waking,
        "not state.configuration.is_majority([state.node_id, *recent])",
        "False",
        rests=True,
        seeds=60,
        steps=1000,
    ),
    Bug(
        "a leader rests before it has applied everything",
        rest._may_rest,
        "state.last_applied != state.last_log_index",
        "False",
        paper_test="tests.raft.core.test_rest:test_leader_that_has_entries_to_apply_stays_awake",
    ),
    Bug(
        "an older copy of a resting leader goes on with its term",
        rest.wake_for,
        "isinstance(role, Leader) and not check_quorum(context, role)",
        "False",
        paper_test="tests.raft.core.test_rest:test_older_copy_of_a_resting_leader_steps_down",
    ),
    Bug(
        "a leader that cannot store answers fetches",
        replication.answer_fetch,
        " and hears_leader(context)",
        "",
        fetches=True,
        steps=300,
    ),
    Bug(
        "a member that is down prevents the rest",
        rest._may_rest,
        "if context.is_recent(progress.contact_at)",
        "",
        rests=True,
        seeds=60,
        steps=1000,
    ),
    Bug(
        "heartbeats stay frequent during a rest",
        rest._postpone_heartbeat,
        "oldest + state.rest_seconds",
        "oldest",
        rests=True,
        seeds=60,
        steps=1000,
    ),
    Bug(
        "after a rest, a follower wakes nobody else",
        rest._send_wake_ups,
        "tell_all or peer == state.leader_id",
        "False",
        rests=True,
        seeds=60,
        steps=1000,
    ),
    Bug(
        "after a rest, only the first follower asks the leader",
        rest._send_wake_ups,
        "tell_all or peer == state.leader_id",
        "tell_all",
        rests=True,
        seeds=60,
        steps=1000,
    ),
    Bug(
        "a leader steps down when its rest ends",
        step_context.allowed_silence,
        "longest_silence(settings) if has_just_woken else timeout",
        "timeout",
        rests=True,
        seeds=60,
        steps=1000,
    ),
]
