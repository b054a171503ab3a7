"""Reads the declarations of a django-constance project unchanged.

FIELDS      form fields by the name of a type, or by a Python type
FIELDSETS   groups of settings, whose titles may be translations
defaults    may be the path of a file, for a form field of files
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any

from django import forms
from django.utils.functional import Promise

from .. import schema
from ..conf import FieldSpec, RaftConfig, did_you_mean, name_of
from ..exceptions import ConfigurationError
from .setting import Setting


class StringSetting(Setting[Any]):
    """A string setting declared as a tuple. It may hold several lines, so it gets a textarea."""

    @property
    def has_textarea(self) -> bool:
        """False if the project has its own form field for strings, or the default is an Enum."""
        return self.type in (None, str) and self.kind_name == "str" and self.enum is None

    def formfield(self, **options: Any) -> forms.Field:
        if self.has_textarea:
            options.setdefault("widget", forms.Textarea({"rows": 3}))
        return super().formfield(**options)


def setting_of_tuple(declaration: Sequence[Any]) -> Setting[Any]:
    """The setting for (default, help_text) or (default, help_text, type)."""
    setting: Setting[Any] = Setting(*declaration)
    has_string_default = setting.type is None and isinstance(setting.default, str | Promise)
    return StringSetting(*declaration) if has_string_default or setting.type is str else setting


def file_kind(name: object, fields: Mapping[Any, Sequence[Any]]) -> str:
    """Return "image" or "file" if this entry of FIELDS is an upload field, otherwise ""."""
    if not isinstance(name, str | type) or name not in fields:
        return ""
    field_class = schema.callables.load(fields[name][0], f"{name_of('FIELDS')}[{name!r}]")
    if not (isinstance(field_class, type) and issubclass(field_class, forms.FileField)):
        return ""
    return "image" if issubclass(field_class, forms.ImageField) else "file"


def named_field(name: str | type, spec: FieldSpec) -> Callable[[], forms.Field]:
    """A factory for the form field of that name in FIELDS. Raises ConfigurationError."""
    place = f"{name_of('FIELDS')}[{name!r}]"
    field_class = schema.callables.load(spec[0], place)
    field_options = dict(spec[1])
    widget_class = schema.callables.load(field_options.pop("widget", None), place)
    widget_options = field_options.pop("widget_kwargs", None) or {}
    if isinstance(field_class, type) and issubclass(field_class, forms.FileField):
        # Constance stores an upload on one machine and its path as the value. The path is a string.
        field_class = forms.CharField
        widget_class = None
        field_options = {key: value for key, value in field_options.items() if key in _PATH_OPTIONS}

    def make() -> forms.Field:
        options = dict(field_options)
        if callable(widget_class):
            options["widget"] = widget_class(**widget_options)
        elif widget_class is not None:  # it is an instance already
            options["widget"] = widget_class
        field: forms.Field = field_class(**options)
        return field

    # Record the class and widget, for cases where the field cannot be instantiated because that
    # needs the database.
    widget = widget_class or getattr(field_class, "widget", None)
    vars(make).update(field_class=field_class, widget=widget)
    return make


_PATH_OPTIONS = frozenset({"required", "label", "help_text", "max_length", "initial"})


def fieldset_groups(config: RaftConfig) -> dict[str, str]:
    """Map each setting name to its group in RAFT_CONFIG["FIELDSETS"], keeping that order."""
    return {name: title for title, names in config.fieldsets for name in names}


def fieldset_problems(
    config: RaftConfig, declared: Collection[str]
) -> Iterator[ConfigurationError]:
    """Yield an error for each name in FIELDSETS that is undeclared or listed twice."""
    names = [name for _title, names in config.fieldsets for name in names]
    for name in sorted(set(names) - set(declared)):
        problem = f"names {name}, which is not declared. {did_you_mean(name, tuple(declared))}"
        yield ConfigurationError(name_of("FIELDSETS"), problem)
    for name in sorted({name for name in names if names.count(name) > 1}):
        yield ConfigurationError(name_of("FIELDSETS"), f"names {name} more than once.")
