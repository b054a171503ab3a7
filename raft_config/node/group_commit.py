"""Group commit: commands that arrive while one group is being stored form the next group.

A flush to the disk costs the same for one command as for a hundred, and so does a message to a
peer. A command that arrives alone is stored at once.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ..core.effects import Accepted, Refusal, Refused
from ..core.state import NodeState

Answered = tuple[NodeState, Accepted | Refused]
"""The state after a proposal, and whether it was accepted."""

MAX_COMMANDS = 100
MAX_BYTES = 512 * 1024
"""The size limit of a group: it fits into one message, and one transaction of etcd."""

GROUP_REFUSALS = (Refusal.NOT_LEADER, Refusal.TRANSFERRING, Refusal.WAKING)
"""These refusals do not depend on the commands, so they hold for the whole group."""


@dataclass(slots=True, eq=False)
class _Proposal:
    """One caller's commands, and the result of proposing them."""

    commands: tuple[bytes, ...]
    answer: Answered | BaseException | None = None


def _as_many_as_fit(waiting: Sequence[_Proposal]) -> int:
    """How many of the first callers fit into one group; at least one."""
    count = size = 0
    for number, proposal in enumerate(waiting, 1):
        count += len(proposal.commands)
        size += sum(map(len, proposal.commands))
        if number > 1 and (count > MAX_COMMANDS or size > MAX_BYTES):
            return number - 1
    return len(waiting)


class GroupCommit:
    """Collects the commands of all threads of a process; one of the threads stores them."""

    def __init__(self, append: Callable[[tuple[bytes, ...]], Answered]) -> None:
        """`append` proposes commands, all or none of them."""
        self._append = append
        self._changed = threading.Condition()
        self._waiting: list[_Proposal] = []
        self._is_storing = False

    def propose(self, commands: Sequence[bytes]) -> Answered:
        """Append commands, all or none of them. Raises what `append` does."""
        proposal = _Proposal(tuple(commands))
        with self._changed:
            self._waiting.append(proposal)
            try:
                while proposal.answer is None:
                    if self._is_storing:
                        self._changed.wait()
                    else:
                        self._store_next_group()
            finally:
                if proposal in self._waiting:  # this thread was interrupted
                    self._waiting.remove(proposal)
        if isinstance(proposal.answer, BaseException):
            raise proposal.answer
        return proposal.answer

    def _store_next_group(self) -> None:
        """Called with the lock held. Releases it while storing, so that other threads can queue."""
        count = _as_many_as_fit(self._waiting)
        group, self._waiting = self._waiting[:count], self._waiting[count:]
        self._is_storing = True
        self._changed.release()
        try:
            self._store(group)
        except BaseException as error:  # noqa: BLE001 - raised again, for each of them
            for proposal in group:
                proposal.answer = proposal.answer or error
        finally:
            self._changed.acquire()
            self._is_storing = False
            self._changed.notify_all()

    def _store(self, group: Sequence[_Proposal]) -> None:
        commands = tuple(command for proposal in group for command in proposal.commands)
        state, effect = self._append(commands)
        if isinstance(effect, Refused) and effect.refusal not in GROUP_REFUSALS and len(group) > 1:
            for proposal in group:  # one command that is too large must not fail the others
                self._store([proposal])
            return
        for proposal in group:
            proposal.answer = state, effect
            if isinstance(effect, Accepted):
                effect = Accepted(
                    effect.index + len(proposal.commands), effect.term, effect.generation
                )
