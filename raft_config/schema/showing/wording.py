"""Helpers for user-facing sentences: the labels of settings, and right-to-left text.

`formatting` uses them to display values.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from unicodedata import bidirectional

from django.utils.translation import ngettext, override

from ...conf import RaftConfig, get_config
from ..declarations import declared, present_names
from ..declarative import Settings, registry


def label_of(name: str) -> str:
    """Return the label of the setting with this current or former name, or else `name` itself.

    If several settings share the label, the name is appended.
    """
    present = present_names().get(name, name)
    setting = declared().get(present)
    if setting is None or not setting.label:
        return name
    is_shared = present in _sharing_labels(get_config(), registry.classes)
    return f"{setting.label} ({present})" if is_shared else str(setting.label)


@lru_cache(maxsize=1)
def _sharing_labels(_config: RaftConfig, _classes: tuple[type[Settings], ...]) -> frozenset[str]:
    """Return the names of settings that share a label. The arguments are only the cache key."""
    with override(None):
        labels = {name: str(setting.label or name) for name, setting in declared().items()}
    counts = Counter(labels.values())
    return frozenset(name for name, label in labels.items() if counts[label] > 1)


def labels_of(
    names: Iterable[str], limit: int | None = None, label: Callable[[str], str] = label_of
) -> str:
    """Join the labels of several settings. An ellipsis replaces those after the first `limit`."""
    names = list(names)
    labels = [label(name) for name in names[:limit]]
    if len(labels) < len(names):
        labels.append("…")
    return ", ".join(labels)


def first_few(names: Sequence[str], limit: int = 50) -> list[str]:
    """The first names, and a phrase such as "and 900 more" in place of the others."""
    shown = list(names[:limit])
    if more := len(names) - len(shown):
        shown.append(ngettext("and %(more)s more", "and %(more)s more", more) % {"more": more})
    return shown


def isolated(text: str) -> str:
    """Keep right-to-left text from reordering its surroundings, as <bdi> does in HTML."""
    if not any(bidirectional(character) in ("R", "AL") for character in text):
        return text
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


def without_isolation(text: str) -> str:
    return re.sub("[\N{FIRST STRONG ISOLATE}\N{POP DIRECTIONAL ISOLATE}]", "", text)
