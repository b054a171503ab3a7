"""A form and a view for a settings page of the site's own. The admin uses the same inputs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._lazy import exports

if TYPE_CHECKING:
    from .settings_form import SettingsForm
    from .view import SettingsFormView

__all__ = ["SettingsForm", "SettingsFormView"]

__getattr__ = exports(
    __name__, {".settings_form": ("SettingsForm",), ".view": ("SettingsFormView",)}
)
