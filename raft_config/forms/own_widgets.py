"""Support for a project's custom widgets, which may expect to be named after their setting.

In our forms, an input is named `value-TOKEN` or `then-3`. In django-constance it is named `TOKEN`,
so a widget that masks its value with asterisks can use that name to look up the real value when the
asterisks are submitted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from django import forms
from django.http import QueryDict


def is_project_code(code: Any) -> bool:
    """Whether a class or function is defined outside Django and raft_config."""
    return code.__module__.partition(".")[0] not in ("django", "raft_config")


def has_custom_value_lookup(widget: forms.Widget) -> bool:
    return is_project_code(type(widget).value_from_datadict)


def read_by_setting_name(name: str, widget: forms.Widget) -> None:
    """Make the widget read what was posted as if its inputs were named after the setting."""
    read = widget.value_from_datadict

    def read_renamed(data: Any, files: Any, key: str) -> Any:
        renamed = QueryDict(mutable=True)
        for posted in data:
            if key in posted:
                renamed.setlist(posted.replace(key, name, 1), data.getlist(posted))
        return read(renamed, files, name)

    widget.value_from_datadict = read_renamed  # type: ignore[assignment,method-assign]


def is_submitted_unchanged(
    field: forms.Field, shown: str, key: str, data: Mapping[str, Any]
) -> bool:
    """Whether the widget has a single input, and it was submitted with its initial string.

    This bypasses `value_from_datadict`: for the asterisks in a rule or a scheduled change, the
    widget would look up the wrong value.
    """
    if data.get(key) != shown:
        return False
    html = field.widget.render(key, field.prepare_value(field.initial))
    return len(re.findall(r"\sname=", html)) == 1
