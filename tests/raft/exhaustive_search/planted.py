"""Search a core with a planted bug. The search gets only its bounds, and no seed."""

from contextlib import ExitStack

import pytest

from raft_config.core import (
    commit,
    effects,
    election,
    fencing,
    membership,
    raft,
    read_index,
    replay,
    replication,
    rest,
    snapshot,
    transfer,
)
from raft_config.core.read_index import ReadRound
from raft_config.memory import MemoryStorage

from ..simulation.planted import BUGS, Bug, planted
from .bounds import Bounds
from .cluster import Cluster
from .search import UnsafeOrderError, search

# How a failure begins.
LOST_ENTRY = "A leader lacks a committed entry"
TWO_LEADERS = "Two leaders in term"
TWO_COMMITS = "Two entries committed at"
TWO_LOGS = "Two logs differ"
WRONG_VALUES = "Nodes applied differently"
STALE_READ = "A read misses a change"
DRAINED = "A drained node campaigns"
ENDLESS_REPLAY = "A node replays for ever"
CORE_STOPS = "A safety rule would have been broken"

OWN_BUGS = [
    # -- replication and snapshots
    Bug("commit_index falls", commit.follow_commit_index, "index > context", "index != context"),
    Bug(
        "a leader replaces its uncommitted entry",
        replication.propose,
        "state.last_log_index + 1",
        "state.commit_index + 1",
    ),
    Bug(
        "a follower stores no commands",
        replication.handle_append_entries,
        "append(new_entries)",
        "append([replace(entry, command=b'') for entry in new_entries])",
    ),
    Bug(
        "a heartbeat with index 0 matches the whole log",
        replication.handle_append_entries,
        "last_new_index = prev_log_index + len(message.entries)",
        "last_new_index = prev_log_index + len(message.entries) or context.state.last_log_index",
    ),
    Bug("values not restored", MemoryStorage._restore, "restore(self._chunks)", "restore(b'')"),
    Bug("installed early", snapshot.handle_install_snapshot, "if message.done", "if True"),
    Bug(
        "a learner's acknowledgement counts",
        commit.majority_match_index,
        "state.configuration.voters",
        "state.configuration.by_id",
    ),
    # -- reads and forwards
    Bug(
        "a read waits as in the thesis",
        ReadRound.__init__,
        "state.last_log_index",
        "max(state.commit_index, state.role.first_index)",
    ),
    Bug(
        "an answer to an earlier read counts",
        ReadRound._is_answer,
        " and message.read_id == self.read_id",
        "",
    ),
    Bug(
        "a peer answers a read with the leader's term",
        read_index.handle_request_term,
        "context.state.current_term",
        "message.term",
    ),
    Bug(
        "a removed leader confirms its own read",
        ReadRound.is_confirmed.fget,
        "@property\ndef is_confirmed(self) -> bool:",
        "def is_confirmed(self):\n"
        "    return len(self._confirmed_by) >= self.state.configuration.majority",
    ),
    Bug(
        "a forwarded command commits the follower's whole log",
        commit.apply_commit,
        "follow_commit_index(context, event.index)",
        "follow_commit_index(context, context.state.last_log_index)",
    ),
    # -- transfers, drains, rest and fetches
    Bug(
        "the target of a transfer gets votes whatever its log",
        election.handle_request_vote,
        "is_up_to_date(state, message.last_log_index, message.last_log_term)",
        "(message.transfer or is_up_to_date(state, message.last_log_index, message.last_log_term))",
    ),
    Bug(
        "a drained node accepts a transfer",
        transfer.handle_timeout_now,
        " and may_campaign(context.state)",
        "",
    ),
    Bug(
        "a drained candidate goes on",
        raft._stop_leading,
        "not isinstance(context.state.role, Follower)",
        "context.state.is_leader",
    ),
    Bug(
        "a node rests for the leader of an earlier term",
        rest.handle_rest,
        "state.current_term == message.term and ",
        "",
    ),
    Bug(
        "a fetched entry counts as stored",
        replication.answer_fetch,
        "context.set_role(role)",
        "last = progress.next_index - 1 + len(getattr(request.envelope.message, 'entries', ()))\n"
        "    context.set_progress(event.node_id, replace(progress, match_index=last))",
    ),
    Bug(
        "a deposed leader answers a fetch",
        replication.answer_fetch,
        "isinstance(role, Leader) and hears_leader(context)",
        "True",
    ),
    # -- wiped databases
    Bug(
        "any database counts as the known one",
        fencing.is_known_database,
        "member = state.configuration.by_id.get(envelope.sender)",
        "return True",
    ),
    Bug(
        "a leader does not record its own incarnation",
        membership._identity_of,
        "return state.incarnation,",
        "return member.incarnation,",
    ),
    Bug(
        "a new leader forgets the incarnation of a silent member",
        membership._identity_of,
        "return member.incarnation, member.version",
        "return '', member.version",
    ),
    Bug(
        "a read counts the answer of any database",
        ReadRound.handle_response,
        " or not is_known_database(self.state, envelope)",
        "",
    ),
    Bug(
        "the start of a replay is not flushed",
        effects.must_be_durable,
        "or (after.is_replaying and after.lag != before.lag)",
        "",
    ),
    Bug(
        "an empty node keeps the first commit index that it hears",
        replay.lag_after,
        "before.configuration.is_unknown",
        "False",
    ),
    Bug(
        "a node waits for the commit index of another generation",
        replay.lag_after,
        "_has_all_that_is_committed(context)",
        "False",
    ),
    # -- older copies and recovery
    Bug(
        "only saves with entries are counted",
        raft.step,
        "context.count_durable_save()",
        "context.appended and context.count_durable_save()",
    ),
    Bug("one lost save passes", fencing.require_saves, "saves < known", "saves + 1 < known"),
    Bug("a leader appends at once", raft.step, "isinstance(event, _APPENDING)", "False"),
    Bug(
        "a read does not compare the saves",
        ReadRound.require_known_saves,
        "self.known_saves > self.state.durable_saves",
        "False",
    ),
    Bug(
        "generations are not compared",
        fencing.refusal_of,
        "envelope.generation != configuration.generation",
        "False",
    ),
]
"""Bugs that the simulator does not plant."""

BUGS_BY_NAME = {bug.name: bug for bug in [*BUGS, *OWN_BUGS]}


def failure_of(bounds: Bounds) -> str:
    """The property that is broken, followed by the path."""
    with pytest.raises(UnsafeOrderError) as failure:
        search(Cluster(bounds))
    return str(failure.value)


def failure_with(bug_names: str, bounds: Bounds) -> str:
    """Where one check makes up for the other, it takes two bugs, joined by " + "."""
    with ExitStack() as stack:
        for name in bug_names.split(" + "):
            stack.enter_context(planted(BUGS_BY_NAME[name]))
        return failure_of(bounds)
