"""The labels of choices and Enum members. Pages show them, so they are accepted as input too."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from enum import Enum, Flag
from functools import cached_property
from typing import TYPE_CHECKING, Any

from ..strict_json import plain_value
from ..value_types.enums import label_of_member
from .fields import are_lazy, choice_pairs
from .form_fields import is_factory, sample_field
from .text import write

if TYPE_CHECKING:
    from ..codec import DeclaredType


class Labels:
    """Converts between keys and their labels, in the active language.

    A string that equals a key means that key. Otherwise it is matched against the labels, ignoring
    case. A label that several keys share matches none of them.
    """

    def __init__(self, pairs: Iterable[tuple[Any, object]] = ()) -> None:
        self._pairs = [(plain_value(key), str(label)) for key, label in pairs]

    def __bool__(self) -> bool:
        return bool(self._pairs)

    def key_of(self, text: str) -> Any:
        """The key that the string means. Raises KeyError."""
        if text in self._keys_by_spelling:
            return self._keys_by_spelling[text]
        candidates = self._pairs_by_label.get(text.strip().casefold(), [])
        exact = [(key, label) for key, label in candidates if label == text]
        matches = exact or candidates
        if len(matches) != 1:
            raise KeyError(text)
        key, _label = matches[0]
        return key

    def search(self, text: str) -> list[Any]:
        """The keys whose label contains the string, ignoring case."""
        return [key for key, label in self._pairs if text.casefold() in label.casefold()]

    def label_of(self, key: object) -> str | None:
        """Return the key's label, or the key if the label is ambiguous. None for an unknown key."""
        label = self._labels_by_key.get(str(key))
        if label is None:
            return None
        try:
            is_clear = str(self.key_of(label)) == str(key)
        except KeyError:
            is_clear = False
        return label if label and is_clear else write(key)

    @cached_property
    def _labels_by_key(self) -> dict[str, str]:
        return {str(key): label for key, label in self._pairs}

    @cached_property
    def _keys_by_spelling(self) -> dict[str, Any]:
        return {write(key): key for key, _label in self._pairs}

    @cached_property
    def _pairs_by_label(self) -> dict[str, list[tuple[Any, str]]]:
        pairs = defaultdict(list)
        for key, label in self._pairs:
            pairs[label.strip().casefold()].append((key, label))
        return pairs


def member_labels(enum: type[Enum]) -> Labels:
    members = dict.fromkeys(enum.__members__.values())  # without aliases
    return Labels((member.value, label_of_member(member)) for member in members)


def setting_labels(setting: DeclaredType[Any]) -> Labels:
    """Return the labels of a setting's values or items.

    Lazy choices are skipped: they may query.
    """
    choices = setting.offered_choices
    if is_factory(setting.type):  # a custom form field provides its own choices, if any
        choices = getattr(sample_field(setting.type), "choices", None)
    if not are_lazy(choices) and choices:
        return Labels(choice_pairs(choices))
    return member_labels(setting.enum) if setting.enum else Labels()


def labelled_value(setting: DeclaredType[Any], text: str) -> Any:
    """Return the value with this label.

    For an `enum.Flag`, labels may be joined by `|`. Raises KeyError.
    """
    labels = setting_labels(setting)
    if not (setting.enum and issubclass(setting.enum, Flag)):
        return labels.key_of(text)
    value = 0
    for label in text.split("|"):
        value |= labels.key_of(label)
    return value
