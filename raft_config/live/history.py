"""The history: what was changed, by whom and when, what is scheduled, and how to go back.

It is part of the replicated state, so all nodes have the same one, also after the log is compacted.
It has the changes of the last `HISTORY_ENTRIES` entries of the log. Values are texts as they are
stored: `declared()[name].decode_given(text)` gives the value. Each function takes one or two
queries, which use an index.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any

from django.db.models import Exists, Max, OuterRef, Q, QuerySet, TextField, Value
from django.db.models.functions import Coalesce, Concat, StrIndex, Substr

from ..conf import get_config
from ..exceptions import HistoryUnavailableError
from ..models import Change as ChangeRow
from ..models import StoredValue
from ..schema import declared, present_names
from ..state_machine import HISTORY_ENTRIES, Record, Scheduled
from ..storage import stored_version
from ..storage.rows import last_records, records_of, whole_schedule

Change = Record
"""One setting changed by one entry: index, name, old, new (texts, None: not set), note."""

Texts = dict[str, str]
Reversal = tuple[Texts, tuple[str, ...], dict[str, int]]
"""Texts to set, names to reset, and the indexes that set them last: what `propose` expects."""

NameState = tuple[str | None, str | None, int]
"""A setting's text at some index, its current text, and the index that set the current one."""
NameStates = Mapping[str, NameState]


def changes(
    *,
    names: Collection[str] | None = None,
    user: str = "",
    origin: str = "",
    since: datetime | None = None,
    until: datetime | None = None,
    text: str = "",
    user_prefix: str = "",
    searched_values: Collection[str] = (),
    before_index: int | None = None,
    after_index: int | None = None,
    limit: int = 50,
) -> list[Change]:
    """The newest changes that match, newest first.

    `text` is searched for in names and comments, and in the values of the settings in
    `searched_values`, which must not be secret. `user_prefix` ignores case. The changes of `names`
    include those made under a former name, and show that name.

    There may be more than `limit` changes, because those of one entry are kept together. The next
    page is that before the index of the last one.
    """
    if names is not None:
        names = {*names, *(old for old, name in present_names().items() if name in names)}
    filters: dict[str, Any] = {
        "name__in": names,
        "user": user or None,
        "origin": origin or None,
        "changed_at__gte": since and since.timestamp(),
        "changed_at__lt": until and until.timestamp(),
        "index__lt": before_index,
        "index__gt": after_index,
    }
    rows = _rows().filter(**{key: value for key, value in filters.items() if value is not None})
    if user_prefix:
        rows = rows.filter(user__istartswith=user_prefix)
    if text:
        stored = json.dumps(text, ensure_ascii=False)[1:-1]  # as it is written in a stored value
        in_value = Q(old__icontains=stored) | Q(new__icontains=stored)
        rows = rows.alias(old=_without_type("old_text"), new=_without_type("new_text")).filter(
            Q(name__icontains=text)
            | Q(comment__icontains=text)
            | Q(in_value, name__in=searched_values)
        )
    last_index = rows.order_by("-index").values("index")[limit - 1 : limit]
    return _found(rows.filter(index__gte=Coalesce(last_index, 0)))


def _without_type(column: str) -> Concat:
    """A stored text without `"type":"text","value":`, which a search would find in every one."""
    begin, end = (StrIndex(column, Value(each)) for each in ('"type":', '"value":'))
    return Concat(
        Substr(column, 1, begin), Substr(column, end + len('"value":')), output_field=TextField()
    )


def recent(name: str, limit: int) -> list[Change]:
    """The last changes of one setting, also under its former names; newest first."""
    former = (old for old, present in present_names().items() if present == name)
    return last_records(_alias(), (name, *former), limit)


def latest(names: Collection[str] | None = None) -> dict[str, Change]:
    """The last change of each name, as far as the history goes back.

    It includes changes under the former names of a setting.
    """
    if names is not None and len(names) == 1:  # without a look at each of its older changes
        return {name: change for name in names for change in recent(name, 1)}
    present = {old: name for old, name in present_names().items() if names is None or name in names}
    later = _rows().filter(name=OuterRef("name"), index__gt=OuterRef("index"))
    rows = _rows().filter(~Exists(later))
    if names is not None:
        rows = rows.filter(name__in={*names, *present})
    found: dict[str, Change] = {}
    for change in _found(rows):  # the newest first
        found.setdefault(present.get(change.name, change.name), change)
    return found


def index_at(moment: datetime) -> int:
    """The index of the last change up to that time; 0 before the first one that is known."""
    found = _rows().filter(changed_at__lte=moment.timestamp()).aggregate(last=Max("index"))
    return found["last"] or 0


def oldest_index() -> int:
    """The first index for which the history knows what was set."""
    return max(0, stored_version(_alias()) - HISTORY_ENTRIES)


def texts_at(index: int) -> Texts:
    """What was set after the entry at `index`. Raises HistoryUnavailableError."""
    return {name: text for name, (text, _, _) in _states_at(index).items() if text is not None}


def difference(from_index: int, to_index: int) -> dict[str, tuple[str | None, str | None]]:
    """The names that differ between two indexes, with both texts."""
    before, after = texts_at(from_index), texts_at(to_index)
    return {
        name: (before.get(name), after.get(name))
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    }


def undoing(index: int) -> Reversal:
    """What undoes the changes of the entry at `index`.

    If the expected index of a name is not `index`, this would override a later change.
    """
    wanted = {change.name: change.old for change in _found(_rows().filter(index=index))}
    if not wanted and not oldest_index() < index <= stored_version(_alias()):
        raise _unavailable(index)
    present = present_names()
    renamed = {present.get(name, name) for name in wanted}
    names = {*wanted, *renamed, *(old for old, name in present.items() if name in renamed)}
    values = StoredValue.objects.using(_alias()).filter(name__in=names)
    states: dict[str, NameState] = {name: (text, None, 0) for name, text in wanted.items()}
    for value in values:
        before = value.text if value.index < index else None
        states[value.name] = (wanted.get(value.name, before), value.text, value.index)
    return _reversal(states)


def restoring(index: int) -> Reversal:
    """What brings everything back to how it was after the entry at `index`."""
    return _reversal(_states_at(index))


def scheduled() -> list[Scheduled]:
    """The scheduled changes, the next one first."""
    return whole_schedule(_alias())


def _reversal(states: NameStates) -> Reversal:
    """What brings each name back to the first text of its state."""
    found = sorted(_by_present_name(states).items())
    differing = [(name, text, at) for name, (text, present, at) in found if text != present]
    texts = {name: text for name, text, _ in differing if text is not None}
    reset = tuple(name for name, text, _ in differing if text is None)
    return texts, reset, {name: at for name, _, at in differing}


def _by_present_name(states: NameStates) -> NameStates:
    """The states by current name. For a renamed setting, the name with a value counts."""
    found = dict(states)
    for name, setting in declared().items():
        known = [found.pop(each) for each in (name, *setting.renamed_from) if each in found]
        if known:
            then = next((text for text, _, _ in known if text is not None), None)
            present = next(((text, at) for _, text, at in known if text is not None), (None, 0))
            found[name] = (then, *present)
    return found


def _states_at(index: int) -> NameStates:
    """The state of each name after the entry at `index`.

    One query reads the current values and the first later change of each name, so no entry can be
    applied in between.
    """
    later = _rows().filter(index__gt=index)
    earlier = later.filter(name=OuterRef("name"), index__lt=OuterRef("index"))
    first = later.filter(~Exists(earlier)).order_by()
    values = StoredValue.objects.using(_alias()).order_by()
    found = values.values_list("name", "text", "index", Value(value=False)).union(
        first.values_list("name", "old_text", "index", Value(value=True)), all=True
    )
    then: dict[str, str | None] = {}
    present: dict[str, tuple[str | None, int]] = {}
    for name, text, at, is_old in found:
        if is_old:
            then[name] = text
        else:
            present[name] = (text, at)
    # Checked last: entries that are applied meanwhile can only remove history.
    if not oldest_index() <= index <= stored_version(_alias()):
        raise _unavailable(index)
    return {
        name: (then.get(name, present.get(name, (None, 0))[0]), *present.get(name, (None, 0)))
        for name in then.keys() | present.keys()
    }


def _unavailable(index: int) -> HistoryUnavailableError:
    return HistoryUnavailableError(index, oldest_index(), stored_version(_alias()))


def _found(rows: QuerySet[ChangeRow]) -> list[Change]:
    return list(records_of(rows))


def _rows() -> QuerySet[ChangeRow]:
    return ChangeRow.objects.using(_alias())


def _alias() -> str:
    return get_config().database
