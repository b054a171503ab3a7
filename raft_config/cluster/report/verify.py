"""Checks that a node's tables match its own log and the data of its peers.

All data is read as of one instant, and checked afterwards. An in-memory state machine rebuilds the
values, schedules, history and answers from the snapshot and the log after it. An abridged snapshot
holds checksums in place of the history. Nothing is repaired here: a node with wrong tables has to
rejoin the cluster.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...conf import ETCD
from ...conf.translation import localized_message
from ...exceptions import (
    InvalidCommandError,
    InvariantViolatedError,
    RaftConfigError,
    UnknownCommandError,
    noop,
)
from ...memory import MemoryStateMachine
from ...node.node import Node
from ...state_machine import HISTORY_ENTRIES, TRIMMED_EVERY, Record, decode_command
from ...state_machine.snapshot import NO_END, Archive, stream_snapshot
from ...storage import archive
from ...storage.inspection import NodeContents, examine
from ...storage.machines.digests import take_digests
from ...storage.machines.registry import names_of_machines
from ...storage.node_row import NodeRow
from ...storage.rebuild import ProgressListener, ignore_progress
from ...storage.snapshots import digest_of_pieces
from ...transport.calls import Digest, read_reply
from .facts import describe
from .finding_types import Finding, Level
from .machine_comparison import compare_machines
from .survey import query_all

REJOIN = noop(
    "Keep a copy of this database for a bug report. Then, on another node, run `raft_members "
    "remove`, and on this one `raft_recover --join`."
)
RESTORE = noop(
    "Keep a copy of this database for a bug report. Then restore a backup from before the damage: "
    "`raft_restore FILE --replace`."
)
MAX_SHOWN = 5

READING_SECONDS = 60.0
"""How long a peer may take to read a large history."""


def ok(subject: str, text: str) -> Finding:
    return Finding(subject, Level.OK, subject, text)


def error(subject: str, text: str, remedy: str) -> Finding:
    return Finding(subject, Level.ERROR, subject, text, remedy)


def unknown(subject: str, text: str, remedy: str = "") -> Finding:
    return Finding(subject, Level.UNKNOWN, subject, text, remedy)


def verify(
    node: Node, *, query_peers: bool = True, on_progress: ProgressListener = ignore_progress
) -> list[Finding]:
    """Every finding, good ones included."""
    examined = examine(node.config.database)
    if examined is None:
        remedy = _("Start its driver: `raft_node` or `raft_tick`.")
        return [unknown("node", _("this node has stored nothing yet"), remedy)]
    findings = check(examined, on_progress)
    if query_peers:
        findings += check_peers(node, examined)
        findings += check_machines(node)
    return findings


def check(examined: NodeContents, on_progress: ProgressListener = ignore_progress) -> list[Finding]:
    """Check this node without querying its peers."""
    tables = _wrong_tables(examined, on_progress)
    entry_count = len(examined.entries)
    checks = (
        ("indexes", _wrong_indexes(examined), _("in order")),
        ("log", _wrong_log(examined), _("no gaps between entries (%d in all)") % entry_count),
        ("snapshot", _wrong_snapshot(examined), _("matches its digest")),
        ("members", _wrong_members(examined), _("match the log")),
        ("tables", tables, _("match a replay of the log")),
        *_history_check(examined),
    )
    remedy = _(RESTORE if examined.state.is_alone else REJOIN)
    findings: list[Finding] = []
    for subject, problems, text in checks:
        errors = [error(subject, problem, remedy) for problem in problems]
        if errors:
            findings.extend(errors)
        else:
            findings.append(ok(subject, text))
    return findings


def _wrong_indexes(examined: NodeContents) -> Iterator[str]:
    state = examined.state
    order = {
        "base": examined.base[0],
        "snapshot": state.snapshot_index,
        "last_applied": state.last_applied,
        "commit_index": state.commit_index,
        "last_log_index": state.last_log_index,
    }
    for (low, below), (high, above) in pairwise(order.items()):
        if below > above:
            facts = {"low": low, "below": below, "high": high, "above": above}
            yield _("%(low)s (%(below)d) is above %(high)s (%(above)d)") % facts
    if state.last_log_term > state.current_term:
        facts = {"term": state.last_log_term, "current": state.current_term}
        yield _("the last entry's term, %(term)d, is above %(current)d") % facts


def _wrong_log(examined: NodeContents) -> Iterator[str]:
    index, term = examined.base
    for entry in examined.entries:
        facts = {"index": entry.index, "before": index, "missing": index + 1}
        if entry.index != index + 1:
            yield _("entry %(missing)d is missing: %(index)d comes after %(before)d") % facts
        if entry.term < term:
            terms = {"index": entry.index, "high": term, "low": entry.term}
            yield _("the term decreases from %(high)d to %(low)d at entry %(index)d") % terms
        # applied entries are checked by the replay
        if entry.command and entry.index > examined.state.last_applied:
            try:
                with suppress(UnknownCommandError):  # a command from a newer release is not damage
                    decode_command(entry.command)
            except InvalidCommandError as problem:
                yield _("the log cannot be replayed: %s") % localized_message(problem)
        index, term = entry.index, entry.term
    if (index, term) != (examined.state.last_log_index, examined.state.last_log_term):
        yield _(
            "it ends at index %(index)d of term %(term)d instead of index %(last)d of term "
            "%(last_term)d"
        ) % {
            "index": index,
            "term": term,
            "last": examined.state.last_log_index,
            "last_term": examined.state.last_log_term,
        }


def _wrong_snapshot(examined: NodeContents) -> Iterator[str]:
    meta = examined.snapshot
    state = examined.state
    if meta is None:
        if state.snapshot_index:
            yield _("the snapshot of index %d is missing") % state.snapshot_index
        return
    if meta.last_included_index != state.snapshot_index:
        facts = {"found": meta.last_included_index, "wanted": state.snapshot_index}
        yield _("it is at index %(found)d instead of %(wanted)d") % facts
    if (len(examined.stored.data), examined.stored.digest) != (meta.size_bytes, meta.digest):
        yield _("its content does not match its checksum")


def _history_check(examined: NodeContents) -> Iterator[tuple[str, list[str], str]]:
    """Compare the history that an abridged snapshot leaves out with the checksums in it."""
    if not examined.stored.is_abridged or any(_wrong_snapshot(examined)):
        return
    expected, actual = examined.stored.checksums, examined.checksums
    # The oldest entries may be missing only if the history is full and has been trimmed. The newest
    # may not have a checksum yet.
    first = min(actual, default=NO_END) if examined.history_entries >= HISTORY_ENTRIES else 0
    last = max(expected, default=0)
    compared = sorted(index for index in {*expected, *actual} if first <= index <= last)
    wrong = [str(index) for index in compared if expected.get(index) != actual.get(index)]
    problem = _("entries do not match their checksums (%(count)d in all: %(indexes)s)")
    text = ngettext(
        "up to the snapshot, %(count)d entry matches its checksum (not checked yet: %(others)d)",
        "up to the snapshot, %(count)d entries match their checksums (not checked yet: %(others)d)",
        len(compared),
    )
    problems = []
    if wrong:
        problems.append(problem % {"count": len(wrong), "indexes": _shortened_list(wrong)})
    unchecked = sum(index > last for index in actual)
    yield "history", problems, text % {"count": len(compared), "others": unchecked}


def _shortened_list(names: list[str]) -> str:
    return ", ".join(names[:MAX_SHOWN]) + (", …" if len(names) > MAX_SHOWN else "")


def _wrong_members(examined: NodeContents) -> Iterator[str]:
    configurations = [entry.configuration for entry in examined.entries if entry.configuration]
    if examined.snapshot is not None:
        configurations.insert(0, examined.snapshot.configuration)
    own = examined.state.configuration
    if configurations and max(configurations, key=lambda configuration: configuration.index) != own:
        yield _("the members in force, of index %d, are not the latest in the log") % own.index
    if examined.members.members != own.members:
        names = {"table": ", ".join(examined.members.by_id), "own": ", ".join(own.by_id)}
        yield _("the table of members (%(table)s) differs from those in force (%(own)s)") % names


def _wrong_tables(examined: NodeContents, on_progress: ProgressListener) -> Iterator[str]:
    try:
        machine = replay(examined, examined.state.last_applied, on_progress)
    except RaftConfigError as problem:
        yield _("the log cannot be replayed: %s") % localized_message(problem)
        return
    except ValueError:
        yield _("the log cannot be replayed: %s") % _("the snapshot is not valid")
        return
    expected = machine.snapshot(only_settings=True)
    if expected != examined.data:
        yield from _differences(json.loads(expected), json.loads(examined.data))
    if examined.values_hash != examined.expected_hash:
        yield _("the stored hash does not match the values")


def replay(
    examined: NodeContents, through: int, on_progress: ProgressListener = ignore_progress
) -> MemoryStateMachine:
    """Return the state machine at index `through`, rebuilt from the snapshot and the log.

    Raises InvariantViolatedError if the log does not contain that index, and the errors of the
    state machine.
    """
    machine = MemoryStateMachine()
    machine.restore(examined.stored.content)
    first = index = examined.state.snapshot_index
    for entry in examined.entries:
        if not index < entry.index <= through:
            continue
        on_progress(entry.index - first, through - first)
        if entry.index != index + 1:
            break
        index += 1
        if entry.command:
            machine.apply(entry.index, entry.command)
    if index != through:
        raise InvariantViolatedError(f"Entry {index + 1} is missing, or older than the snapshot.")
    return machine


def _differences(expected: dict[str, Any], actual: dict[str, Any]) -> Iterator[str]:
    """Which rows differ; values are not shown, because they may be secret."""
    for section, wanted in expected.items():
        expected_rows = _rows_by_key(wanted)
        actual_rows = _rows_by_key(actual.get(section))
        keys = sorted({*expected_rows, *actual_rows})
        names = [key for key in keys if expected_rows.get(key) != actual_rows.get(key)]
        if names:
            facts = {"section": section, "count": len(names), "names": _shortened_list(names)}
            yield (
                _("%(section)s: rows differ from a replay of the log (%(count)d in all: %(names)s)")
                % facts
            )


def _rows_by_key(rows: Any) -> dict[str, Any]:
    if isinstance(rows, dict):
        return rows
    if isinstance(rows, list):
        return {str(row[0]): row for row in rows}
    return {"": rows}


# -- the peers


def check_peers(node: Node, examined: NodeContents) -> list[Finding]:
    """Compare with each peer, at the index that it has applied."""
    # Skip etcd: it applies nothing, and the nodes that follow it do not call each other.
    peers = examined.state.configuration.by_id.keys() - {node.node_id, ETCD}
    seconds = node.config.rpc_timeout_seconds
    if examined.stored.is_abridged:
        seconds += READING_SECONDS
    return [_check_peer(node, peer, seconds) for peer in sorted(peers)]


def _check_peer(node: Node, peer: str, seconds: float) -> Finding:
    subject = _("node %(node)s") % {"node": peer}
    try:
        answer = node.transport.call(peer, node.address_of(peer), "digest", {}, seconds)
        theirs = read_reply(Digest, peer, answer)
    except RaftConfigError as problem:
        return unknown(subject, _not_compared(localized_message(problem)))
    index, digest = theirs.index, theirs.digest
    is_applied = node.wait_until_applied(index, node.config.write_timeout_seconds)
    if not is_applied:
        why = _("it has applied index %d, which this node has not yet") % index
        return unknown(subject, _not_compared(why))
    own = examine(node.config.database)
    too_late = _not_compared(_("this node no longer has the log of index %d") % index)
    if own is None or index < own.state.snapshot_index:
        return unknown(subject, too_late)
    try:
        expected = _digest_at(node.config.database, own, index)
    except (RaftConfigError, ValueError) as problem:
        return unknown(subject, _not_compared(localized_message(problem)))
    if digest == expected:
        return ok(subject, _("equal at index %d") % index)
    is_trimmed_since = node.storage.version() // TRIMMED_EVERY > index // TRIMMED_EVERY
    text = _("its values, history or schedules at index %d differ from this node's log")
    remedy = _("Run `raft_verify` there as well, to see which node is wrong.")
    is_in_doubt = own.stored.is_abridged and is_trimmed_since
    return unknown(subject, too_late) if is_in_doubt else error(subject, text % index, remedy)


def _digest_at(alias: str, own: NodeContents, index: int) -> str:
    """Return the digest that a peer must have at `index`.

    The history before an abridged snapshot is read from its table.
    """
    machine = replay(own, index)
    left_out = own.state.snapshot_index if own.stored.is_abridged else 0

    def history(after: int, _through: int) -> Iterator[Record]:
        yield from archive.history(alias, after, left_out)
        yield from (record for record in machine.history if record.index > after)

    with NodeRow(alias).frozen():
        pieces = stream_snapshot(machine.state, Archive(history, tuple, {}), only_settings=True)
        return digest_of_pieces(pieces)


def check_machines(node: Node) -> Iterator[Finding]:
    """Compare the project's state machines. `check_peers` has refreshed the peers' digests."""
    names = names_of_machines()
    if not names or node.state.is_alone:
        return
    take_digests(node.config.database)
    others = (answer.facts for answer in query_all(node).values())
    own = describe(node)
    comparisons = compare_machines(own.generation, own.machine_digests, others)
    compared = {comparison.machine: comparison for comparison in comparisons}
    for name in names:
        subject = _("state machine %(machine)s") % {"machine": name}
        result = compared.get(name)
        if result is None:
            why = _("no two nodes have its digest at the same index")
            remedy = _("Try again in a minute. If this lasts, check that its snapshot() works.")
            yield unknown(subject, _not_compared(why), remedy)
        elif result.differing:
            yield result.finding()
        else:
            facts = {"nodes": ", ".join(result.groups[0]), "index": result.index}
            yield ok(subject, _("equal on %(nodes)s at index %(index)d") % facts)


def _not_compared(why: str) -> str:
    return _("not compared: %s") % why
