"""Bugs planted in the real code, one at a time, to see that the harness, or a test, sees them.

As in tests/raft/simulation, each is an edit of a function's source, swapped in within a node's
process (`apps`, by the variable MUTANT) or within a test run (`planting`). Nothing in the package
knows.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any

from django.db.backends.sqlite3.base import DatabaseWrapper

from raft_config.api import base, problems
from raft_config.core import effects, election, read_index, replication
from raft_config.core.configuration import Configuration
from raft_config.exceptions import OutcomeUnknownError
from raft_config.node import reachability, runtime
from raft_config.state_machine import transition
from raft_config.storage import node_row, vendors
from raft_config.storage.database import DatabaseStorage
from raft_config.storage.local import version_file
from raft_config.transport.auth import Signer
from raft_config.writing.sending import delivery
from tests.raft.simulation.planted import Bug, planted


@dataclass(frozen=True, slots=True)
class Mutant:
    """A bug, and what must see it: the fault that shows it on real nodes, or a test."""

    plant: Callable[[], Any]
    fault: str = ""
    test: str = ""
    tries: int = 4


_kept = ExitStack()
"""What is planted stays so: the process is the mutant."""


def edit(function: Any, old: str, new: str) -> Callable[[], Any]:
    """Plants another text in the place of one in a function's source."""
    bug = Bug(function.__name__, function, old, new)
    return lambda: _kept.enter_context(planted(bug))


def plant(name: str) -> None:
    """Make this process the mutant of that name."""
    MUTANTS[name].plant()


def begin_transactions_by_reading() -> None:
    """What Django does by itself: the lock comes with the first write, after the look."""

    def begin(wrapper: DatabaseWrapper) -> None:
        wrapper.cursor().execute("BEGIN")

    # Not by OPTIONS: the system checks would let no such node start.
    DatabaseWrapper._start_transaction_under_autocommit = begin  # type: ignore[method-assign]


def call_an_unknown_outcome_certain() -> None:
    status = (503, "unavailable", True)
    problems._CLUSTER_ERRORS[OutcomeUnknownError] = status  # type: ignore[index]


FORGET = (
    "update raft_config_node set last_applied = max(0, last_applied - 3)",
    """delete from raft_config_answeredrequest
    where "index" > (select last_applied from raft_config_node)""",
)


def forget_what_was_applied() -> None:
    """Each process, once: as if values were committed and last_applied was not."""
    from django.db import connection  # noqa: PLC0415 - settings first

    look = DatabaseStorage.load
    forgotten = []

    def load(storage: DatabaseStorage) -> Any:
        if not forgotten:
            forgotten.append(True)
            with connection.cursor() as cursor:
                for statement in FORGET:
                    cursor.execute(statement)
        return look(storage)

    DatabaseStorage.load = load  # type: ignore[method-assign]


def read_without_a_round() -> None:
    """As of the commit index, and trusting that one still leads.

    With the last index, the read would wait for what clients have left behind in a log that is cut
    off, and so would hardly ever be seen to be old.
    """
    everybody = "set(state.configuration.voters); self.index = state.commit_index"
    edit(read_index.ReadRound.__init__, "{state.node_id}", everybody)()


def send_before_the_commit() -> None:
    """Each storage knows its node, and hands over what is to be sent while it still writes."""
    journal = "self.journal = Journal("
    edit(runtime.BaseNode.__init__, journal, f"self.storage.owner = self; {journal}")()
    sent = "(effect.envelope for effect in effects if type(effect).__name__ == 'Send')"
    sends = f"[self.owner._send(envelope, transaction.state) for envelope in {sent}]"
    edit(DatabaseStorage._commit, "transaction.end()", f"transaction.end(), {sends}")()


MUTANTS: dict[str, Mutant] = {
    # seen by the harness
    "no row lock": Mutant(begin_transactions_by_reading, "delays and reordering"),
    "local read served as linearizable": Mutant(
        edit(base.wait_until_fresh, 'query.get("consistency") == "linearizable"', "False"),
        "follower alone",
    ),
    "retry applied twice": Mutant(
        edit(transition.apply, "first_answer is not None", "False"),
        "replies lost after the work was done",
    ),
    # Only once all members have answered a leader, or two nodes could each found the cluster.
    "one node is a majority": Mutant(
        edit(
            Configuration.__post_init__,
            "len(voters) // 2 + 1",
            "1 if all(member.incarnation for member in self.members) else len(voters) // 2 + 1",
        ),
        "leader alone",
    ),
    "compare and set does not compare": Mutant(
        edit(transition._conflicts, "!= expected_index", "!= expected_index and False"),
        "duplicates",
    ),
    "applied again after a restart": Mutant(forget_what_was_applied, "leader killed"),
    "campaigns while it replays the log": Mutant(
        edit(election.may_campaign, " or state.is_replaying", ""),
        "first node replaced, and cut off while it catches up",
    ),
    # seen by a test
    "answered before it is applied here": Mutant(
        edit(delivery._answer_when_applied, "if not node.wait_until_applied(", "if False and ("),
        test=(
            "tests/app/writing/test_proposals.py::test_change_returns_once_this_node_has_applied_it_too"
        ),
    ),
    "processes do not learn of an applied entry": Mutant(
        edit(version_file.VersionFile.publish, "token = new_token()", "token = self.words[TOKEN]"),
        test="tests/app/live/test_cache.py::test_pinned_reads_see_one_version",
    ),
    "linearizable read without a round": Mutant(
        read_without_a_round,
        test="tests/app/node/test_node.py::test_read_without_a_majority_is_unavailable",
    ),
    "unknown outcome called certain": Mutant(
        call_an_unknown_outcome_certain,
        test="tests/app/api/test_problems.py"
        "::test_unknown_outcome_names_the_request_to_retry_and_the_retry_has_one_effect",
    ),
    "WAL with synchronous=NORMAL": Mutant(
        edit(
            vendors.Vendor._restore,
            "self.execute(statement)",
            'self.execute(statement.replace("FULL", "NORMAL"))',
        ),
        test="tests/app/storage/test_durability.py"
        "::test_commit_without_a_promise_is_relaxed_and_the_connection_put_back",
    ),
    "sent before the commit": Mutant(
        send_before_the_commit,
        test="tests/app/node/test_node.py::test_nothing_is_sent_before_the_commit",
    ),
    "vote not stored": Mutant(
        edit(
            node_row.encode_changes,
            "for name in replaced if",
            'for name in replaced if name != "voted_for" and',
        ),
        test="tests/app/storage/test_durability.py"
        "::test_vote_that_was_expected_to_be_nothing_is_durable_all_the_same",
    ),
    "vote not flushed": Mutant(
        edit(effects.must_be_durable, "or after.voted_for != before.voted_for", ""),
        test="tests/raft/core/test_commit.py::test_promise_is_durable[a vote]",
    ),
    "signature not checked": Mutant(
        edit(
            Signer._verify_signature,
            "if not hmac.compare_digest(mac(key, base), claims.signature)",
            "if 0",
        ),
        test="tests/app/transport/test_auth.py",
    ),
    "leader without a majority keeps accepting": Mutant(
        edit(
            election.check_quorum,
            "context.state.configuration.is_majority([context.state.node_id, *answering])",
            "True",
        ),
        test="tests/raft/core/test_quorum.py"
        "::test_leader_that_hears_no_majority_for_an_election_timeout_steps_down",
    ),
    "truncation without a conflict": Mutant(
        edit(
            replication._without_known,
            "agrees_at(context, entries[known].index, entries[known].term)",
            "entries[known].index <= context.state.commit_index",
        ),
        test="tests/raft/core/test_replication.py",
    ),
    "unreachable node leads on": Mutant(
        edit(reachability.ReachabilityCheck._count_ping, "return is_answered", "return True"),
        test="tests/app/node/test_node.py"
        "::test_node_that_its_own_url_does_not_answer_may_not_lead_until_it_does",
    ),
}
