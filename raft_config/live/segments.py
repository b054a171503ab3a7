"""Finds the named lists (segments) that rules use, as in "user listed in BETA".

A new rule can name only a setting with `segment=True`. A read also uses a stored list that this
release does not declare in that way, so that a deployment or a rollback lets nobody in.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from ..conf.problem_log import OngoingProblems
from ..schema import Conditional, SchemaError, for_everybody, present_names
from ..schema.conditions.comparisons import UNREADABLE
from ..schema.conditions.segments import NamedList, bind
from ..schema.kinds import loaded_items
from ..schema.strict_json import parse_typed

if TYPE_CHECKING:
    from .value_set import Loaded

logger = logging.getLogger("raft_config")

Source = list[Any] | str | None
"""The items of a list, or its encoded value if no declaration can decode that."""

_missing: Final = OngoingProblems()
_last_found: Final[dict[str, tuple[Source, NamedList | None]]] = {}
"""By name. Any change loads all settings again, but must not prepare each long list again."""


def bind_lists(
    conditional: Conditional, loaded: Loaded, overlay: Mapping[str, Any], hidden: Collection[str]
) -> Conditional:
    """See `Loaded.with_lists`."""
    lists = {}
    for name in conditional.segments.difference(hidden):
        named_list = find_list(name, loaded, overlay)
        if named_list is not None:
            lists[name] = named_list
            _missing.ends(name)
        elif _missing.begins(name):
            logger.warning("There is no list %.200r, so the rules that name it never hold.", name)
    return bind(conditional, lists)


def find_list(
    name: str, loaded: Loaded, overlay: Mapping[str, Any] | None = None
) -> NamedList | None:
    """The list with this current or former name; None if there is none."""
    name = present_names().get(name, name)
    source = _source_of(name, loaded, overlay or {})
    last_source, named_list = _last_found.get(name, (None, None))
    if source is not last_source and source != last_source:
        named_list = _list_from(source)
    _last_found[name] = (source, named_list)
    return named_list


def _source_of(name: str, loaded: Loaded, overlay: Mapping[str, Any]) -> Source:
    setting = loaded.declared.get(name)
    if setting is not None and setting.is_secret:
        return None
    if name in overlay:
        items = for_everybody(overlay[name])
    elif setting is not None and name not in loaded.unreadable:
        items = loaded.values[name]
    else:
        stored = loaded.stored_value(name)
        return stored.text if stored else None
    return items if isinstance(items, list) else None


def _list_from(source: Source) -> NamedList | None:
    items: Any = source
    if isinstance(source, str):
        with suppress(SchemaError, *UNREADABLE):
            _type, raw_items = parse_typed(source)
            items = loaded_items(raw_items)
    return NamedList(items) if isinstance(items, list) else None
