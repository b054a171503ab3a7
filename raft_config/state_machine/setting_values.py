"""How a change stores its values, and the end of a temporary one.

A temporary value is a stored value, plus a row of the schedule that holds what returns. The row
applies as long as the value has the row's id as its index. So any other change cancels the end,
and leaves the row behind until its time.

A temporary value that *interrupts* a longer one keeps that value in its row, with its index. When
it ends, both are put back, and so the longer one's row applies again. The longer one never stops
being one row, which can be replaced or cancelled meanwhile:

    value 50, index 12
    row 12: on Saturday back to 20, with index 7        the flash sale
    row  7: on Monday back to 5                         the weekend sale, interrupted

No row in such a chain ends sooner than the one before (`State.ends_of`).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from .state import Answer, Changes, Note, Plan, Record, Scheduled, State
from .switching import changed_text
from .values import Value

Texts = Mapping[str, str | None]
"""New values by name; None resets a name."""


@dataclass(frozen=True, slots=True)
class Nesting:
    """How a change treats running temporary values. By default it ends them."""

    interrupts: Collection[str] = ()
    """The settings whose longer temporary value goes on after this one."""
    replaces: Collection[int] = ()
    """The ends of the values that do not go on, however long they are."""
    resumes: Mapping[str, int] = field(default_factory=dict)
    """The settings that get an earlier temporary value again, with the id of its end."""
    waits_for: Mapping[str, Scheduled] = field(default_factory=dict)
    """The settings that keep their temporary value, with the end that then brings the new one."""
    returns: Mapping[str, tuple[str | None, int]] = field(default_factory=dict)
    """The settings whose value was kept for good, with what its end had; see `Command`."""
    is_planned: bool = False
    """A plan interrupts a value with the same end too. An immediate change corrects that value."""

    def goes_on(self, end: Scheduled, after: float) -> bool:
        """Whether the value with this end comes back after one that ends then."""
        is_longer = end.apply_at > after or (self.is_planned and end.apply_at == after)
        return is_longer and end.schedule_id not in self.replaces


NO_NESTING: Final = Nesting()


def set_values(
    state: State,
    texts: Texts,
    index: int,
    note: Note,
    expires_at: float | None = None,
    *,
    is_direct: bool = False,
    nesting: Nesting = NO_NESTING,
) -> Changes:
    """Store the texts, with their records and their end. `is_direct`: see `changed_text`."""
    stored = {
        name: changed_text(state.text_of(name), text, is_direct=is_direct)
        for name, text in texts.items()
        if name not in nesting.waits_for
    }
    values = {
        name: None if text is None else Value(text, nesting.resumes.get(name) or index)
        for name, text in stored.items()
        if text is not None or name in state.values
    }
    records = tuple(
        Record(index, name, state.text_of(name), stored[name], note) for name in sorted(values)
    )
    ends: dict[int, Scheduled] = {}
    temporary = [name for name, value in values.items() if value]
    for name, end in nesting.waits_for.items():
        if expires_at is None or expires_at > end.apply_at:
            returning = texts[name], index if expires_at else nesting.resumes.get(name, 0)
            temporary.append(name)
        else:  # it is over before its turn comes
            goes_on = partial(nesting.goes_on, after=end.apply_at)
            returning = nesting.returns.get(name) or state.returning(name, goes_on)
        ends[end.schedule_id] = _returning(ends.get(end.schedule_id, end), name, *returning)
    if expires_at is not None and temporary:
        ends[index] = _end_of(state, temporary, nesting, Scheduled(index, expires_at, {}, note))
    plans = _resumption(state, {name: texts[name] for name in values}, nesting, index, note)
    return Changes(Answer(index), values, records, ends, plans)


def _end_of(state: State, names: Collection[str], nesting: Nesting, end: Scheduled) -> Scheduled:
    values, interrupts = {}, {}
    for name in names:
        if name in nesting.returns:
            values[name], interrupts[name] = nesting.returns[name]
        elif name in nesting.interrupts:
            goes_on = partial(nesting.goes_on, after=end.apply_at)
            values[name], interrupts[name] = state.returning(name, goes_on)
        else:
            values[name] = state.lasting_text(name)
    return replace(end, values=values, end_of=end.schedule_id, interrupts=interrupts)


def _returning(end: Scheduled, name: str, text: str | None, index: int) -> Scheduled:
    """The end with another value to return to. `index` is 0 if that value is permanent."""
    values, interrupts = {**end.values, name: text}, {**end.interrupts, name: index}
    return replace(end, values=values, interrupts=interrupts)


def _resumption(
    state: State, texts: Texts, nesting: Nesting, index: int, note: Note
) -> tuple[Plan, ...]:
    """The history's record of the ends that apply again, if any.

    An entry has only one record, which is about the first end. Any other end is listed in its
    `replaced`, with only the settings that it applies to again.
    """
    names_by_end: dict[int, list[str]] = {}
    for name in texts:
        if end_id := nesting.resumes.get(name):
            names_by_end.setdefault(end_id, []).append(name)
    if not names_by_end:
        return ()

    first_id, *other_ids = sorted(names_by_end)
    other_ends = []
    for end_id in other_ids:
        end = state.scheduled[end_id]
        values = {name: text for name, text in end.values.items() if name in names_by_end[end_id]}
        other_ends.append(replace(end, values=values))
    plan = Plan(
        index,
        schedule_id=first_id,
        values={name: texts[name] for name in names_by_end[first_id]},
        apply_at=None,
        expires_at=state.scheduled[first_id].apply_at,
        is_cancelled=False,
        note=note,
        replaced=tuple(other_ends),
    )
    return (plan,)
