"""What follows from a setting's declaration: its kind, its choices, and whether it is secret."""

from __future__ import annotations

import builtins
from collections.abc import Callable, Sequence
from enum import Enum, EnumMeta, Flag
from functools import cached_property
from types import UnionType
from typing import TYPE_CHECKING, Any, Generic, cast

from django import forms
from django.utils.functional import Promise

from .. import schema  # submodules load on first use, not when settings.py is imported
from ..exceptions import SchemaError
from .masking import MASK

if TYPE_CHECKING:
    from typing_extensions import TypeVar

    T = TypeVar("T", default=Any)
else:  # type variable defaults need Python 3.13
    from typing import TypeVar

    T = TypeVar("T")

Text = str | Promise
FieldFactory = type[forms.Field] | Callable[[], forms.Field]


class DeclaredType(Generic[T]):
    """The part of `Setting` that knows the type of its values."""

    default: T
    help_text: Text
    type: builtins.type[Any] | FieldFactory | UnionType | str | None
    validators: Sequence[Callable[[Any], None]]
    choices: Any
    secret: bool
    public: bool

    @cached_property
    def kind_name(self) -> str:
        """The key in KINDS. Raises SchemaError if the type is unknown or missing."""
        if self._item_type is not None:
            return "choices" if self._declares_choices else "list"
        if isinstance(self.type, str):
            return schema.registry.kind_named(self.type, has_choices=self._declares_choices)
        if schema.form_fields.is_factory(self.type):
            return schema.form_fields.kind_of_factory(self.type, self.default)
        if self.enum and not isinstance(self.default, list | tuple):
            name: str | None = schema.enums.kind_of_enum(self.enum)
        elif self.type is None:
            name = schema.registry.kind_of_value(self.default)
        else:
            name = schema.registry.kind_of_type(self.type)
        if name is None:
            shown = MASK if self.secret else repr(self.default)
            raise SchemaError(f"has the default {shown}, whose type is not clear: add type=...")
        return "choices" if name == "list" and self._declares_choices else name

    @cached_property
    def kind(self) -> schema.Kind:
        kind = schema.KINDS[self.kind_name]
        if schema.form_fields.is_factory(self.type):
            if self._declares_choices:
                raise SchemaError("has both choices and a form field; put the choices in the field")
            kind = schema.form_fields.kind_with_field(self.type, self.kind_name)
        if self.checks_items:
            kind = self.items.checking(kind)
        if self.enum:
            return schema.enums.with_members(kind, self.enum)
        is_container = self.kind_name in {"list", "dict", "json"} and not self.checks_items
        if is_container and schema.kinds.has_typed_items(self.default):
            return schema.kinds.with_typed_items(kind)
        return kind

    @cached_property
    def enum(self) -> builtins.type[Enum] | None:
        """The Enum whose members are the setting's values or list items; None if there is none."""
        declared_type: Any = self._item_type or schema.registry.without_none(self.type)
        if isinstance(declared_type, EnumMeta):
            if schema.registry.is_registered(declared_type):  # the project has a kind for it
                return None
            return cast("builtins.type[Enum]", declared_type)
        items = self.default if isinstance(self.default, list | tuple) else [self.default]
        classes = {type(item) for item in items if item is not None}
        # Django's Choices classes have plain values as keys, so with those the type of the default
        # decides.
        if not classes and (self.default is None or not hasattr(self.choices, "choices")):
            classes = {self.choices} if isinstance(self.choices, EnumMeta) else set()
        if len(classes) != 1:
            return None
        value_class: builtins.type[Any] = classes.pop()
        if not issubclass(value_class, Enum):
            return None
        if schema.form_fields.is_factory(self.type):
            field = schema.form_fields.sample_field(self.type)
            return value_class if isinstance(field, forms.ChoiceField) else None
        return value_class if self.type in (None, "choice", "choices") else None

    @cached_property
    def items(self) -> schema.lists.Items:
        """The item type of a list setting. Raises SchemaError if that type is not supported."""
        return schema.lists.declared_items(self._item_type, self.default, self.enum)

    @property
    def checks_items(self) -> bool:
        """Whether the type declares its items, as `list[int]` does.

        Other settings can be read without importing `schema.lists`.
        """
        return self._item_type is not None and self.items.is_declared

    @cached_property
    def _item_type(self) -> object:
        return schema.registry.item_type_of(self.type)

    @property
    def type_name(self) -> str:
        """The type's name as shown to programmers: the name of the kind or of the Enum."""
        if self.enum is None:
            return f"list[{self.items.kind}]" if self.checks_items else self.kind_name
        return f"list[{self.enum.__name__}]" if self.kind.stored == "json" else self.enum.__name__

    @property
    def _declares_choices(self) -> bool:
        return schema.fields.are_lazy(self.choices) or bool(self.choices)

    @cached_property
    def offered_choices(self) -> Any:
        """The choices for the form field, with plain keys.

        None if the setting has no choices, or if a custom form field provides them.

        If the choices are lazy, iterating over them runs the project's code.
        """
        if not self._declares_choices:
            if not self.enum or schema.form_fields.is_factory(self.type):
                return None
            # A choice field does not suit an `enum.Flag`, whose members can be combined, or a list,
            # whose order matters.
            is_choice = not issubclass(self.enum, Flag) and self.kind.stored != "json"
            return schema.enums.plain_choices(self.enum) if is_choice else None
        if self.enum and schema.fields.are_lazy(self.choices):
            return lambda: schema.enums.plain_choices(self.choices)
        return schema.enums.plain_choices(self.choices) if self.enum else self.choices

    @cached_property
    def nullable(self) -> bool:
        """Whether None is a valid value."""
        if self.default is None or self.kind_name == "json":
            return True
        if schema.form_fields.is_factory(self.type):
            return schema.form_fields.is_none_when_empty(self.type, self.kind_name)
        return schema.registry.without_none(self.type) is not self.type

    @cached_property
    def is_secret(self) -> bool:
        """Whether values are masked: the setting is `secret`, or its field has a PasswordInput.

        Only a `secret` setting is also encrypted, and so needs a key.
        """
        if self.secret or self.public:
            return self.secret
        try:
            builtin = schema.kinds.BUILTIN.values()
            if self.checks_items or any(self.kind.field is kind.field for kind in builtin):
                return False
            with schema.offline.refusing_queries():
                field = self.kind.field(nullable=False, required=False, help_text="", validators=[])
        except schema.offline.QueryRefusedError:  # the field's class may still name the widget
            widget = getattr(self.type, "widget", None)
            widget_class = widget if isinstance(widget, builtins.type) else type(widget)
            return issubclass(widget_class, forms.PasswordInput)
        except SchemaError:  # the system checks report the invalid declaration
            return False
        return isinstance(field.widget, forms.PasswordInput)

    @property
    def is_flag(self) -> bool:
        """Whether this is a boolean that can be switched off. A secret cannot be."""
        return self.kind.stored == "bool" and not self.secret
