"""Bugs that were reported in other implementations of Raft, as they would look in this core.

The comment above each one is the address of its report. `planted` explains how they are planted.
"""

from raft_config.core import election, raft, replication, roles, snapshot, transfer

from .planted import Bug

REPORTED_BUGS = [
    # https://github.com/hazelcast/hazelcast/pull/16643
    Bug(
        "a leader forgets its vote when it steps down",
        roles.become_follower,
        "if term > state.current_term:",
        "if term > state.current_term or state.is_leader:",
    ),
    # https://github.com/canonical/raft/issues/250
    Bug(
        "a snapshot has members that are not committed",
        snapshot.take_snapshot,
        "state.configuration_at(index)",
        "state.configuration",
    ),
    # https://github.com/databendlabs/openraft/issues/1808
    Bug(
        "members with a higher index survive a received snapshot",
        snapshot._install,
        " configuration=meta.configuration",
        " configuration=max(meta.configuration, context.state.configuration,"
        " key=lambda configuration: configuration.index)",
        seeds=300,
        nodes=5,
    ),
    # https://github.com/canonical/raft/pull/354
    Bug(
        "the previous members survive a received snapshot",
        snapshot._install,
        "previous_configuration=meta.configuration,",
        "",
    ),
    # https://github.com/zhebrak/raftos/issues/25
    Bug(
        "a late answer lowers match_index",
        replication.handle_append_entries_response,
        "max(match_index, message.match_index)",
        "message.match_index",
    ),
    # https://github.com/canonical/raft/issues/279
    Bug(
        "the pre-vote of a node in an earlier term is dropped",
        raft._receive_response,
        "isinstance(message, PreVoteResponse)",
        "False",
        paper_test="tests.raft.core.test_quorum:test_pre_vote_of_a_node_in_an_earlier_term_counts",
    ),
    # https://github.com/hashicorp/raft/pull/308
    Bug(
        "the quorum check counts learners",
        election.check_quorum,
        "context.state.configuration.is_majority([context.state.node_id, *answering])",
        "len(answering) + (context.state.node_id in context.state.configuration.voters)"
        " >= context.state.configuration.majority",
        paper_test="tests.raft.core.test_quorum:test_learner_does_not_keep_a_leader_in_office",
    ),
    # https://github.com/apache/kafka/pull/16211
    Bug(
        "the quorum check counts a leader that is being removed",
        election.check_quorum,
        "context.state.configuration.is_majority([context.state.node_id, *answering])",
        "len(context.state.configuration.voters.intersection(answering)) + 1"
        " >= context.state.configuration.majority",
        paper_test="tests.raft.core.test_quorum:"
        "test_leader_that_is_being_removed_does_not_count_itself_in_the_quorum_check",
    ),
    # https://github.com/camunda/camunda/issues/6092
    Bug(
        "a snapshot of a part of the log discards the rest",
        snapshot.handle_install_snapshot,
        "agrees_at(context, meta.last_included_index, meta.last_included_term)",
        "meta.last_included_index <= context.state.commit_index",
        seeds=200,
    ),
    # https://github.com/hashicorp/raft/pull/398
    Bug(
        "a transfer chooses a learner",
        transfer._most_complete_voter,
        "node_id in voters and ",
        "",
        paper_test="tests.raft.core.test_transfer:"
        "test_without_a_target_the_voter_with_the_most_complete_log_is_taken",
    ),
]
