"""A setting as `SettingsForm` sees it: without its rules, which may name people."""

from __future__ import annotations

from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ..live.setting_state import SettingState
from ..schema import declared, display, own, shorten
from ..schema.stored_format import parse_cases, typed_text
from ..writing.config_object import config
from .list_differences import edits_of_list
from .shown import Shown, decode_shown, shown_state
from .unreadable import would_lose_rules

MAX_IN_CONFLICT: Final = 1000
"""The most characters of somebody else's value that a message quotes."""


class BaseValue:
    """The base value of one setting, at one version."""

    def __init__(self, state: SettingState) -> None:
        self.state = state
        self.setting = declared()[state.name]
        self._is_overridden = self.setting.is_from_environment or config.is_overlaid(state.name)

    def unless_secret(self) -> Any:
        """A copy of the value; None for a secret."""
        if self.setting.is_secret:
            return None
        if self._is_overridden:
            return config.base_value(self.state.name)
        return own(self.state.value)

    def as_shown(self) -> Shown:
        """What a freshly loaded page would show."""
        shown = shown_state(self.setting, self.state)
        if shown.text is None:
            return shown
        if self._is_overridden:
            return Shown(shown.index, self.setting.encode(self.unless_secret()))
        stored_type, raw, _rules = parse_cases(shown.text)
        return Shown(shown.index, typed_text(stored_type, raw))

    def is_stored(self, value: Any) -> bool:
        """Whether saving `value` would change nothing, as after a double click."""
        if self.state.problem:
            return False
        try:
            _cleaned, text = self.setting.clean_with_text(value)
        except ValidationError:  # validating the plan reports it
            return False
        return text == self.setting.encode_plain(self.state.value)

    def conflict_with(self, earlier: Shown) -> str:
        """A message if the value has changed since `earlier`. A changed rule does not count."""
        present = self.as_shown()
        if present.index == earlier.index and not earlier.was_rewritten_to(present):
            return ""
        if self.setting.is_secret:
            return _("This was changed in the meantime.")
        if present.text == earlier.text:
            return ""
        theirs = decode_shown(self.setting, present.text)
        if edits := edits_of_list(decode_shown(self.setting, earlier.text), theirs):
            message = _(
                "This list was changed in the meantime. %s Make the same edit here, or saving "
                "again undoes it."
            )
            return message % edits
        message = _("This was changed to “%s” in the meantime. Save again to replace that value.")
        return message % shorten(display(self.setting, theirs), MAX_IN_CONFLICT)

    def obstacle(self) -> str:
        """Why the value cannot be edited now, or "".

        Mostly an edit would have several meanings. The admin asks which one, but this form cannot.
        """
        if self.setting.is_from_environment:
            return _("An environment variable of this node sets it.")
        if self.state.is_off:
            return _("It cannot be changed here while it is switched off.")
        if self.state.rollout_record is not None:
            return _("It cannot be changed here during its roll-out.")
        if self.state.end:
            return _("It cannot be changed here while it has a temporary value.")
        if would_lose_rules(self.state):
            return _("It cannot be changed here, because its rules cannot be read.")
        return ""
