"""Prepares the named lists (segments) that rules use, as in "user listed in BETA"."""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any, Final

from ..conf.problem_log import OngoingProblems
from ..schema import Conditional, SchemaError
from ..schema.conditions.comparisons import UNREADABLE
from ..schema.conditions.segments import NamedList, bind
from ..schema.stored_format import parse_typed
from ..schema.value_types.kinds import loaded_items

logger = logging.getLogger("raft_config")

Source = list[Any] | str | None
"""The items of a list, or its encoded value if no declaration can decode that."""

_missing: Final = OngoingProblems()
_last_found: Final[dict[str, tuple[Source, NamedList | None]]] = {}
"""By name. Any change loads all settings again, but must not prepare each long list again."""


def bind_lists(
    conditional: Conditional, find_list: Callable[[str], NamedList | None], hidden: Collection[str]
) -> Conditional:
    """Give the rules the lists that they name. The `hidden` ones count as missing."""
    lists = {}
    for name in conditional.segments.difference(hidden):
        named_list = find_list(name)
        if named_list is not None:
            lists[name] = named_list
            _missing.ends(name)
        elif _missing.begins(name):
            logger.warning("There is no list %.200r, so the rules that name it never hold.", name)
    return bind(conditional, lists)


def prepared_list(name: str, source: Source) -> NamedList | None:
    """The list that `source` holds; None if it is not a list."""
    last_source, named_list = _last_found.get(name, (None, None))
    if source is not last_source and source != last_source:
        named_list = _list_from(source)
    _last_found[name] = (source, named_list)
    return named_list


def _list_from(source: Source) -> NamedList | None:
    items: Any = source
    if isinstance(source, str):
        with suppress(SchemaError, *UNREADABLE):
            _type, raw_items = parse_typed(source)
            items = loaded_items(raw_items)
    return NamedList(items) if isinstance(items, list) else None
