"""Maps a flag's name to its setting, and recognises settings that make doubtful flags."""

from __future__ import annotations

import re
from typing import Any

from django import forms

from ..conf import close_match
from ..exceptions import ConfigurationError
from .declarations import declared, present_names
from .setting import Setting
from .typed_input.form_fields import is_factory, sample_field


def setting_name(flag: str) -> str:
    """Return a flag's setting name: `new-checkout` is NEW_CHECKOUT, unless declared verbatim."""
    name = flag if flag in declared() else re.sub(r"\W", "_", flag).upper()
    if not name[:1].isalpha():
        name = f"FLAG_{name}"
    return present_names().get(name, name)


def declared_name(flag: str) -> str:
    """Like `setting_name`, but raises ConfigurationError if the setting is not declared."""
    name = setting_name(flag)
    if name not in declared():
        problem = f'is not declared: add "{name}": Setting(False) to RAFT_CONFIG["SETTINGS"].'
        hint = close_match(name, declared())
        raise ConfigurationError(f'The flag "{flag}"', f"{problem} {hint}".rstrip())
    return name


def is_choice(setting: Setting[Any]) -> bool:
    """Whether the value is one of several choices, which may all count as "on" in a flag."""
    if setting.kind.stored in {"bool", "json"}:  # a list of choices is off while it is empty
        return False
    if is_factory(setting.type):
        return isinstance(sample_field(setting.type), forms.ChoiceField)
    return setting.enum is not None or setting.offered_choices is not None
