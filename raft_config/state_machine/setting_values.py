"""How a change stores its values, and how temporary values end and overlap.

A temporary value is a stored value plus an *end*: a row of the schedule that holds the value to
restore. The end applies only while the stored value has the end's id as its index. So an ordinary
change of the setting disables the end, which stays in the schedule until it is due.

A short temporary value can interrupt a longer one instead of ending it. Here entry 7 sets 20 until
Monday, and entry 12 sets 50 until Saturday:

                  Thursday    Friday      Saturday    Monday
    entry 12                  [--- 50 ----]
    entry 7       [--- 20 ----. . . . . . .--- 20 ----]
    permanent  5 -. . . . . . . . . . . . . . . . . . .--- 5 --->

On Friday, the state is:

    value   50, with index 12
    end 12  on Saturday, restore 20 with index 7        interrupts = {name: 7}
    end 7   on Monday, restore 5

End 12 restores the index together with the value, so end 7 applies again from Saturday. Until then
end 7 remains a single row, which can be replaced or cancelled. In such a chain of ends, none is due
earlier than the one before it (`State.pending_ends`).

Six terms describe overlaps. The first four are fields of a `Command`, `interrupts` is stored in a
`Scheduled` row, and `waits_for` exists only in `Nesting`, while a command is applied.

nests       The change does not end the running temporary values of its settings. If it is
            temporary, it interrupts those that last longer, as entry 12 does. If it replaces an
            interrupted value, it takes that value's place in the chain. If it is permanent and
            replaces nothing, it becomes the value that is restored last, in place of the 5.

encloses    The opposite direction: the ids of shorter temporary changes, scheduled or running,
            that should interrupt this change instead of ending it. Had the 50 been scheduled
            first, the command that sets the 20 would enclose it. A running value is enclosed
            only if the command also `nests`.

resumes     For each setting, the id of an existing end that applies again. The value is stored
            with that id as its index. On Saturday, the 20 resumes end 7. Undoing a change, or
            ending the 50 early, brings back a temporary value in the same way.

returns     For each setting, what the new end restores: an encoded value and the id of that
            value's end (0 if it is permanent). Normally both come from the current state. If the
            50 was made permanent, the undo needs `returns` to say "20, with end 7" again.

interrupts  The settings in which a row interrupts a longer temporary value. An end maps each to
            the id of the longer value's end, or to 0 if there is none. A scheduled change that
            has not started maps each to 0.

waits_for   For each setting that keeps its running temporary value, the end that the new value has
            to wait for. The new value is written into that end instead of being stored. If the 20
            is edited to 25 on Friday, the 25 waits for end 12, and takes effect on Saturday.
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
    """How a change treats running temporary values. By default it ends them.

    The module docstring explains `interrupts`, `resumes`, `waits_for` and `returns`.
    """

    interrupts: Collection[str] = ()
    """The settings whose longer temporary value continues after this change has ended."""
    replaces: Collection[int] = ()
    """The ids of the ends whose values do not continue, however long they would have lasted."""
    resumes: Mapping[str, int] = field(default_factory=dict)
    """For each setting that gets an earlier temporary value back, the id of that value's end."""
    waits_for: Mapping[str, Scheduled] = field(default_factory=dict)
    """For each setting that keeps its temporary value, the end that will set the new value."""
    returns: Mapping[str, tuple[str | None, int]] = field(default_factory=dict)
    """For each setting, the value that the new end restores, and the id of its end or 0."""
    is_scheduled: bool = False
    """Whether a scheduled change is being applied.

    A scheduled change also interrupts a value that ends at the same time. An immediate change
    replaces such a value, as a correction.
    """

    def continues(self, end: Scheduled, after: float) -> bool:
        """Whether the value that `end` belongs to continues after a value that ends at `after`."""
        is_longer = end.apply_at > after or (self.is_scheduled and end.apply_at == after)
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
    """Return the changes that store `texts`, with history records and, if temporary, an end.

    See `changed_text` for `is_direct`.
    """
    values: dict[str, Value | None] = {}
    new_texts = {}
    for name, text in texts.items():
        if name in nesting.waits_for:
            continue
        new_text = changed_text(state.text_of(name), text, is_direct=is_direct)
        new_texts[name] = new_text
        if new_text is not None:
            values[name] = Value(new_text, nesting.resumes.get(name) or index)
        elif name in state.values:
            values[name] = None
    records = tuple(
        Record(index, name, state.text_of(name), new_texts[name], note) for name in sorted(values)
    )

    ends: dict[int, Scheduled] = {}
    temporary = [name for name, value in values.items() if value]
    for name, end in nesting.waits_for.items():
        if expires_at is None or expires_at > end.apply_at:
            text = texts[name]
            end_id = index if expires_at else nesting.resumes.get(name, 0)
            temporary.append(name)
        else:  # The new value expires no later than the one it waits for, so it never takes effect.
            continues = partial(nesting.continues, after=end.apply_at)
            text, end_id = nesting.returns.get(name) or state.returning(name, continues)
        current_end = ends.get(end.schedule_id, end)  # several settings may share one end
        ends[end.schedule_id] = _end_that_restores(current_end, name, text, end_id)
    if expires_at is not None and temporary:
        empty_end = Scheduled(index, expires_at, {}, note)
        ends[index] = _fill_end(state, temporary, nesting, empty_end)

    plans = _record_resumed_ends(
        state, {name: texts[name] for name in values}, nesting, index, note
    )
    return Changes(Answer(index), values, records, ends, plans)


def _fill_end(state: State, names: Collection[str], nesting: Nesting, end: Scheduled) -> Scheduled:
    """A copy of the new `end` with the value to restore for each of `names`."""
    values = {}
    interrupts = {}
    for name in names:
        if name in nesting.returns:
            values[name], interrupts[name] = nesting.returns[name]
        elif name in nesting.interrupts:
            continues = partial(nesting.continues, after=end.apply_at)
            values[name], interrupts[name] = state.returning(name, continues)
        else:
            values[name] = state.lasting_text(name)
    return replace(end, values=values, end_of=end.schedule_id, interrupts=interrupts)


def _end_that_restores(end: Scheduled, name: str, text: str | None, end_id: int) -> Scheduled:
    """A copy of `end` that restores `text` for `name`. `end_id` is 0 if `text` is permanent."""
    values = {**end.values, name: text}
    interrupts = {**end.interrupts, name: end_id}
    return replace(end, values=values, interrupts=interrupts)


def _record_resumed_ends(
    state: State, texts: Texts, nesting: Nesting, index: int, note: Note
) -> tuple[Plan, ...]:
    """The history record of the ends that apply again, if there are any.

    An entry has only one `Plan`, which describes the first end. The other ends are listed in its
    `replaced`, each with only the settings that it applies to again.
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
    record = Plan(
        index,
        schedule_id=first_id,
        values={name: texts[name] for name in names_by_end[first_id]},
        apply_at=None,
        expires_at=state.scheduled[first_id].apply_at,
        is_cancelled=False,
        note=note,
        replaced=tuple(other_ends),
    )
    return (record,)
