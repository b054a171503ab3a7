"""The consequences of changing a named list, or a rule that names one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from django.utils.translation import gettext as _

from ...history.timeline_text import Wording
from ...live.cache import latest
from ...live.segment_uses import SegmentUse, dependents, is_visible, uses_in, uses_of
from ...live.segments import find_list
from ...live.setting_state import SettingState
from ...schema.conditions.localized import joined
from ...schema.conditions.segments import NamedList
from .advice import unchecked_warnings, warnings_about_items
from .consequences import Consequence, ConsequenceKind
from .trial import Present


def list_consequences(
    before: SettingState,
    after: SettingState,
    uses: list[SegmentUse],
    reader: Any,
    wording: Wording,
) -> Iterator[Consequence]:
    """Name the settings that change with this list, and check its new items as a rule would."""
    name = after.name
    names = dependents(name, uses, reader)
    if names and before.value != after.value:
        text = _("This also changes who gets what in %(others)s, whose rules name %(name)s.")
        others = joined([wording.name(other) for other in names])
        facts = {"name": wording.name(name), "others": others}
        yield Consequence(ConsequenceKind.DEPENDENTS, name, text % facts)
    old_items = set(NamedList(before.value).texts)
    added = [item for item in NamedList(after.value).texts if item not in old_items]
    for attribute in sorted({use.attribute for use in uses if use.segment == name}):
        for warning in warnings_about_items(attribute, added, reader):
            yield Consequence(ConsequenceKind.DOUBTFUL_ITEM, name, warning)


def uses_with(new_texts: Mapping[str, str], present: Present) -> list[SegmentUse]:
    """The uses in the stored values, in the schedule, and in the change that is being made."""
    texts: list[tuple[str, str | None]] = list(new_texts.items())
    texts += [(name, value.text) for name, value in present.values.items()]
    for row in present.schedule:
        texts += row.values.items()
    return uses_in(texts)


def new_use_warnings(
    before: SettingState, after: SettingState, changed: Iterable[str], reader: Any
) -> Iterator[str]:
    """Check each list that the rules begin to name, unless it is among the `changed` settings.

    No item is quoted: these warnings belong to the flag, whose readers may not view the list.
    """
    for use in sorted(set(uses_of(after)).difference(uses_of(before))):
        named_list = find_list(use.segment, latest())
        if named_list is None or use.segment in changed or not is_visible(use.segment, reader):
            continue
        if not named_list.texts:
            yield _("The list %s is empty so far.") % use.segment
        elif unchecked := unchecked_warnings(use.attribute, reader):
            yield from unchecked
        elif warnings_about_items(use.attribute, named_list.texts, reader):
            text = _("Not every item of %(list)s is a known %(attribute)s on this node.")
            yield text % {"list": use.segment, "attribute": use.attribute}
