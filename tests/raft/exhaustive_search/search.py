"""Visit every state within the bounds. Breadth first, so that a failure has a shortest path."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator

from raft_config.core.events import Receive
from raft_config.core.messages import Envelope

from ..transcripts.notation import facts_of, message_text, summary_of
from .cluster import Cluster
from .node import STOPPED, RunningNode
from .starts import first_state
from .state import NODES, State, Step, Transition


class UnsafeOrderError(AssertionError):
    """Some order of steps breaks a safety property, or makes the core raise an error."""


def search(cluster: Cluster, *, symmetry: bool = True) -> Collection[State]:
    """Return all states, or with `symmetry` one of each kind. Raises UnsafeOrderError."""
    ignores_names = symmetry and cluster.bounds.is_symmetric
    key_of = cluster.numbering.symmetric_key if ignores_names else tuple
    first = first_state(cluster)
    # Only the keys are renamed. So each state really follows from its parent, under the same names.
    parents: dict[State, State | None] = {first: None}
    seen = {key_of(first)}
    queue = deque([first])
    while queue:
        state = queue.popleft()
        for step in cluster.steps(state):
            try:
                successor = cluster.take(state, step)
                if successor in parents:
                    continue
                key = key_of(successor)
                if key in seen:
                    continue
                cluster.check(successor)
            except Exception as error:
                path = [*_path_to(state, cluster, parents), step]
                lines = [str(error), *_transcript(cluster, path)]
                raise UnsafeOrderError("\n".join(lines)) from error
            seen.add(key)
            parents[successor] = state
            if cluster.is_within_bounds(successor):
                queue.append(successor)
    return parents.keys()


def _path_to(state: State, cluster: Cluster, parents: dict[State, State | None]) -> list[Step]:
    """Find the steps again, because keeping one for each state would take too much memory."""
    parent = parents[state]
    if parent is None:
        return []
    last = next(step for step in cluster.steps(parent) if cluster.take(parent, step) == state)
    return [*_path_to(parent, cluster, parents), last]


# -- a path, in the notation of tests/raft/transcripts


def _transcript(cluster: Cluster, path: list[Step]) -> Iterator[str]:
    yield "> start"
    for node in first_state(cluster)[NODES]:
        storage = _storage(cluster, node)
        yield f"  {storage.state.node_id}  {summary_of(storage)}"
    for count, step in enumerate(path, start=1):
        yield f"> step {count}"
        for transition in step.transitions:
            yield from _transition_lines(cluster, transition)
        yield from _outcome_lines(cluster, step)


def _outcome_lines(cluster: Cluster, step: Step) -> Iterator[str]:
    """What becomes of the last messages of a step, and of the read."""
    if step.kept is not None:
        yield f"  {_envelope_text(cluster.values[step.kept])} is kept for later"
        return
    fate = "is lost" if step.read is None else "reaches the read"
    if step.transitions:
        for message in step.transitions[-1].sent:
            yield f"  {_envelope_text(cluster.values[message])} {fate}"
    if step.read is not None:
        yield f"  {cluster.values[step.read] or 'the read fails'}"


def _transition_lines(cluster: Cluster, transition: Transition) -> Iterator[str]:
    node_id = cluster.bounds.node_ids[transition.position]
    event = transition.event
    if isinstance(event, Receive):
        yield f"  {_envelope_text(event.envelope)}"
    else:
        yield f"  {node_id}: {event}"
    if transition.replaces_database and _is_stopped(cluster, transition.after):
        yield f"      {node_id}: stops, because its database is an older copy"
        return
    before = facts_of(_storage(cluster, transition.before))
    after = facts_of(_storage(cluster, transition.after))
    changes = [text for subject, text in after.items() if text != before.get(subject)]
    if changes:
        yield f"      {node_id}: {', '.join(changes)}"


def _is_stopped(cluster: Cluster, node: int) -> bool:
    return cluster.values[node].state.incarnation == STOPPED


def _envelope_text(envelope: Envelope) -> str:
    return f"{envelope.sender} -> {envelope.recipient}  {message_text(envelope.message)}"


def _storage(cluster: Cluster, node: int) -> RunningNode:
    return RunningNode(cluster.values[node], cluster.bounds)
