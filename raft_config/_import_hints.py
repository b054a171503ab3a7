"""Names our way when somebody imports a name of constance, waffle or django-flags from us."""

from __future__ import annotations

from dis import opname
from types import FrameType
from typing import Final

_NAMES_BY_HINT: Final = {
    "Use config_changed, from raft_config.signals. Connect it without `sender`; a receiver gets "
    "`name`, `old_value` and `new_value`.": "config_updated config_changed setting_changed",
    'Read config.NAME, or call flag_is_active(request, "NAME") or switch_is_active("NAME"), from '
    "raft_config.flags. Outside a request, read config.context(user=user).NAME.": (
        "flag_enabled flag_disabled flag_state is_enabled flag_is_active switch_is_active "
        "sample_is_active"
    ),
    'Use @flag_required("NAME") or FlagRequiredMixin, from raft_config.flags.': (
        "flag_check flag_required flagged_path switch_required waffle_flag waffle_switch "
        "FlaggedViewMixin FlagRequiredMixin WaffleFlagMixin WaffleSwitchMixin"
    ),
    'Change a flag with config.set("NAME", True), or config.set("NAME", False).': (
        "enable_flag disable_flag"
    ),
    'A flag is a setting: declare it as Setting(False) in RAFT_CONFIG["SETTINGS"]. To give it to '
    'a user, call add_to_flag("NAME", "user", "ada"), from raft_config.flags.': (
        "Flag FlagState Sample Switch add_to_flag get_waffle_flag_model"
    ),
    "Use override_config(NAME=value), from raft_config.testing.": (
        "override_config override_flag override_sample override_settings override_switch"
    ),
}
"""It includes our own names, for those who look for them in another of our modules."""


def error_with_hint(module: str, name: str, caller: FrameType) -> Exception | None:
    """The error for a name that the module lacks; None if there is no hint for it."""
    for hint, names in _NAMES_BY_HINT.items():
        if name not in names.split():
            continue
        # `from ... import` would drop the text of an AttributeError, but `hasattr` needs that type.
        instruction = caller.f_code.co_code[caller.f_lasti]
        if opname[instruction] == "IMPORT_FROM":
            return ImportError(f"cannot import name {name!r} from {module!r}. {hint}", name=module)
        return AttributeError(f"module {module!r} has no attribute {name!r}. {hint}")
    return None
