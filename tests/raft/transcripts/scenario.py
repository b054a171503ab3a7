"""Plays the steps of a transcript on nodes in memory, and writes down what they cause.

The nodes and the network are those of `raft_config.memory`. Here nothing happens by itself: a node
ticks, and a message arrives, only when a step says so. README.md lists the steps.
"""

from __future__ import annotations

from dataclasses import replace

from raft_config.core import Member, events
from raft_config.core.configuration import initial_configuration
from raft_config.core.effects import Effect, Refused
from raft_config.core.messages import Envelope, RequestTermResponse
from raft_config.core.raft import next_deadline
from raft_config.core.read_index import ReadRound
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.exceptions import InvariantViolatedError
from raft_config.memory import MemoryNetwork, MemoryNode

from ..core import build
from .notation import facts_of, message_text, summary_of

MAX_ROUNDS = 50
"""No scenario needs as many, so a bug that lets two nodes talk forever ends here."""

VIOLATION = "A node stops:"


class RecordedNode(MemoryNode):
    """Writes down how each event changes it."""

    network: ScriptedNetwork
    read: ReadRound | None = None

    def handle(self, event: events.Event) -> list[Effect]:
        before = facts_of(self.storage)
        durable_state = self.storage.durable_state
        effects = super().handle(event)
        after = facts_of(self.storage)

        changes = [text for subject, text in after.items() if text != before.get(subject)]
        changes += [
            f"refused: {effect.refusal.value}" for effect in build.of_type(effects, Refused)
        ]
        if self.storage.durable_state is not durable_state:
            changes.append("flushed")
        if changes:
            self.note(", ".join(changes))
        return effects

    def receive(self, envelope: Envelope) -> None:
        if self.read is not None and isinstance(envelope.message, RequestTermResponse):
            self.read.handle_response(envelope)
            self._note_read(self.read)
            if not self.read.is_deposed:  # a real node, too, steps only a later term
                return
        super().receive(envelope)

    def restart(self) -> None:
        """Lose all that was not flushed, as in a power cut."""
        self.storage.crash()
        self.read = None
        facts = facts_of(self.storage)
        self.note(f"finds on its disk: {facts['term']}, {facts['vote']}, {facts['log']}")

    def start_read(self) -> None:
        self.read = ReadRound(self.state, read_id=str(self.network.now))
        self._note_read(self.read)
        for envelope in self.read.requests():
            self.network.send(envelope)

    def _note_read(self, read: ReadRound) -> None:
        if read.is_confirmed:
            self.note(f"the read may be answered once entry {read.index} is applied")
        elif read.is_deposed:
            self.note("the read fails, because there is a later term")
        else:
            self.note("the read waits for a majority")

    def note(self, text: str) -> None:
        self.network.lines.append(f"    {self.node_id}: {text}")


class ScriptedNetwork(MemoryNetwork):
    """Delivers messages on request, and writes each of them down."""

    nodes: dict[str, RecordedNode]

    def __init__(self) -> None:
        super().__init__()
        self.lines: list[str] = []

    def deliver(self, rounds: int = MAX_ROUNDS) -> None:
        """A round delivers the messages that are under way, but not those that they cause."""
        for _round in range(rounds):
            for _message in range(len(self._under_way)):
                self.deliver_next()

    def deliver_next(self) -> None:
        arrives_at, envelope = self._under_way.popleft()
        self.now = max(self.now, arrives_at)
        if self.is_connected(envelope.sender, envelope.recipient):
            self._note(envelope)
            self.nodes[envelope.recipient].receive(envelope)
        else:
            self._note(envelope, " is lost")

    def drop(self) -> None:
        while self._under_way:
            _arrives_at, envelope = self._under_way.popleft()
            self._note(envelope, " is lost")

    def _note(self, envelope: Envelope, fate: str = "") -> None:
        text = message_text(envelope.message)
        self.lines.append(f"{envelope.sender} -> {envelope.recipient}  {text}{fate}")


class Scenario:
    """The cluster of one transcript."""

    def __init__(self) -> None:
        self.network = ScriptedNetwork()
        self.nodes = self.network.nodes
        self.settings = replace(build.SETTINGS, trailing_entries=0)

    def take(self, step: str) -> list[str]:
        """Take one step, and return the lines that say what it has caused."""
        self.network.lines = []
        node_id, colon, action = step.partition(":")
        try:
            if colon:
                self._act(self.nodes[node_id.strip()], action.split())
            else:
                self._arrange(step.split())
        except InvariantViolatedError as error:  # the diff shows better how it came to that
            self.network.lines.append(f"{VIOLATION} {error}")
        return self.network.lines

    def _arrange(self, words: list[str]) -> None:  # noqa: C901, PLR0912 - one case for each step
        match words:
            case ["settings", name, number]:
                self.settings = replace(self.settings, **{name: int(number)})
            case ["cluster", *node_ids]:
                for node_id in node_ids:
                    self._add_node(node_id, members=node_ids)
            case ["new", "node", node_id]:
                self._add_node(node_id, members=[])
            case ["deliver"]:
                self.network.deliver()
            case ["deliver", rounds, "round" | "rounds"]:
                self.network.deliver(int(rounds))
            case ["deliver", "1", "message"]:
                self.network.deliver_next()
            case ["drop"]:
                self.network.drop()
            case ["cut", *node_ids]:
                self.network.cut(*node_ids)
            case ["heal"]:
                self.network.heal()
            case ["run", seconds, "s"]:
                self.network.run(float(seconds))
                self.network.deliver()
            case ["show"]:
                for node_id, node in self.nodes.items():
                    self.network.lines.append(f"{node_id}  {summary_of(node.storage)}")
            case _:
                raise ValueError(f"README.md has no step {' '.join(words)!r}.")

    def _act(self, node: RecordedNode, words: list[str]) -> None:
        match words:
            case ["starts", "in", "term", term, "with", "log", *terms]:
                self._give_log(node, int(term), terms)
            case ["timer"]:
                self.network.now = max(self.network.now, next_deadline(node.state))
                self.network.lines.append(f"at {self.network.now:.2f} s")
                node.tick()
            case ["restart"]:
                node.restart()
            case ["read"]:
                node.start_read()
            case _:
                node.handle(_event_for(words))

    def _add_node(self, node_id: str, members: list[str]) -> None:
        # In place of chance: each node waits 0.1 s longer for a leader than the one before it.
        jitter = (len(self.nodes) + 1) / 10
        node = RecordedNode(
            node_id,
            self.network,
            members=members,
            settings=self.settings,
            machine=build.ListMachine(),
            jitter=lambda: jitter,
        )
        self.network.add(node)

    def _give_log(self, node: RecordedNode, term: int, terms: list[str]) -> None:
        """As in every real log, the first entry has the members. Only that one is committed."""
        members = [Member(node_id, version=PROTOCOL_VERSION) for node_id in self.nodes]
        configuration = replace(initial_configuration(members), index=1)
        first, *others = build.entries(terms)
        rig = build.follower(
            node_id=node.node_id,
            term=term,
            every=[build.entry(1, first.term, configuration=configuration), *others],
            commit=1,
            configuration=configuration,
            version=PROTOCOL_VERSION,
            deadline=next_deadline(node.state),
        )
        node.storage = rig.storage


def _event_for(words: list[str]) -> events.Event:
    match words:
        case ["propose", command]:
            return events.Propose((command.encode(),))
        case ["add", node_id]:
            return events.AddLearner(node_id)
        case ["remove", node_id]:
            return events.Remove(node_id)
        case ["transfer", "to", node_id]:
            return events.TransferLeadership(node_id)
        case ["snapshot"]:
            return events.TakeSnapshot()
        case ["wake"]:
            return events.Wake()
    raise ValueError(f"README.md has no step {' '.join(words)!r} for a node.")


def play(transcript: str) -> str:
    """Return the transcript with what its steps cause now, in place of what was recorded."""
    scenario = Scenario()
    lines = []
    for line in transcript.splitlines():
        if line.startswith(" "):
            continue
        lines.append(line)
        if line.startswith("="):
            lines += [f"  {text}" for text in scenario.take(line[1:]) if text.startswith(VIOLATION)]
        elif line.startswith(">"):
            lines += [f"  {text}" for text in scenario.take(line[1:])]
    # A message that no step has delivered must not go unseen.
    lines += [f"  {text}" for text in scenario.take("drop")]
    return "".join(f"{line}\n" for line in lines)
