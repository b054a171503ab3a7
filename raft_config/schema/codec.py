"""Converts a value between three forms: user input, Python object, and encoded for the log.

    people                 Python                log
      "1.50"   -- parse -->  Decimal("1.50")  -- encode -->  {"type":"decimal","value":"1.50"}
               <-- write --                   <-- decode --

**User input** has one parser and one writer per type (see `text`). `clean` also accepts Python
values, and `clean_json` accepts the JSON that programs send. All of them validate the value, and
raise ValidationError.

**The log** is strict, because every node must decode it identically. An encoded value names the
type that it was written as, since another release may declare a different type. `decode` accepts
the values that `encode` writes, for the declared type or one that `conversions` allows.
Anything else raises SchemaError. The reader then uses the declared default and keeps the encoded
value, which an older release can still read after a downgrade. Validators and choices are checked
again only for a conversion: an accepted value stays in force until somebody changes it.
`stored_values` explains what happens to rules and fields that this release does not know.

A secret is stored with the type "secret", and contains an ordinary encoded value in encrypted form.
A setting may become secret later, or stop being secret, so both forms can always be read.

Nothing here unpickles data or imports code. Only a project's own choices, form fields and
validators may query the database, and only when a value is entered. Reads clean their values
without the database (see `form_fields`).

`DeclaredType`, `Codec` and `Cleaner` have one job each, and each uses only the classes before it.
They share a file because every process imports all three, and each module adds to its start-up.
"""

from __future__ import annotations

import builtins
import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from enum import Enum, EnumMeta, Flag
from functools import cached_property
from types import UnionType
from typing import TYPE_CHECKING, Any, Generic, cast

from django import forms
from django.core.exceptions import ValidationError
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _
from django.utils.translation import override

from .. import schema  # submodules load on first use, not when settings.py is imported
from ..exceptions import SchemaError, noop
from .showing.masking import MASK, without_value
from .stored_format import (
    ROLLOUT,
    UnreadableValue,
    parse_cases,
    parse_typed,
    require_known_form,
    require_known_rule,
    salt_in,
    typed_text,
)
from .strict_json import has_translation, parse_json, plain_value, require_json, validation_error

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
        if self._value_type is not None and not self._declares_choices:
            return "dict"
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
            kind = schema.list_input.with_item_type(kind, self.items)
        if self.shape:
            return self.shape.checking(kind)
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
    def items(self) -> schema.item_types.Items:
        """The item type of a list setting. Raises SchemaError if that type is not supported."""
        return schema.item_types.declared_items(self._item_type, self.default, self.enum)

    @property
    def checks_items(self) -> bool:
        """Whether the type declares its items, as `list[int]` does.

        Other settings can be read without importing `schema.lists.item_types`.
        """
        return self._item_type is not None and self.items.is_declared

    @cached_property
    def _item_type(self) -> object:
        return schema.registry.item_type_of(self.type)

    @cached_property
    def shape(self) -> schema.shapes.Shape | None:
        """The types within a dict or a list of dicts; None for any JSON. Raises SchemaError.

        Other settings can be read without importing `schema.value_types.shapes`.
        """
        if self._value_type is not None:
            return schema.shapes.declared_shape(self._value_type)
        is_plain = schema.registry.without_none(self.type) in (None, dict, list, "dict", "list")
        if not is_plain or self.kind_name not in ("dict", "list"):
            return None
        if not schema.kinds.has_typed_items(self.default):
            return None
        default: Any = self.default
        is_flat_list = self.kind_name == "list" and not isinstance(default[0], dict | list | tuple)
        return None if is_flat_list else schema.shapes.inferred_shape(self.default)

    @cached_property
    def _value_type(self) -> object:
        return schema.registry.value_type_of(self.type)

    @property
    def type_name(self) -> str:
        """The type's name as shown to programmers: the name of the kind or of the Enum."""
        if self.shape and (values := self.shape.declared_values):
            return f"dict[str, {values.enum.__name__ if values.enum else values.kind}]"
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
            with schema.form_fields.refusing_queries():
                field = self.kind.field(nullable=False, required=False, help_text="", validators=[])
        except schema.form_fields.QueryRefusedError:  # its class may still name the widget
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


class Codec(DeclaredType[T]):
    """The part of `Setting` that encodes and decodes its values."""

    # -- strings

    def encode(self, value: Any) -> str:
        """Encode a cleaned value for the log. Raises SchemaError if it has not been cleaned.

        A secret's encoding differs on each call. To compare two values, use `encode_plain`.
        """
        return self.seal(self.encode_plain(value))

    def encode_plain(self, value: Any) -> str:
        """Like `encode`, without encryption. A secret's plaintext must not leave the process."""
        return self._round_trip(value)[1]

    def seal(self, text: str) -> str:
        """Encrypt the encoded value if the setting is secret. Raises SchemaError without a key."""
        return schema.encryption.sealed(text) if self.secret else text

    def _round_trip(self, value: Any) -> tuple[T, str]:
        """Return the value as every reader will decode it, and its unencrypted encoding."""
        raw = self.to_json(value)
        require_json([raw])  # as deeply nested as in the encoded value
        text = typed_text(self.kind.stored, raw)
        return self._decode_plain(text), text

    def decode(self, text: str) -> T:
        """Decode an encoded value, ignoring conditions. Raises only SchemaError."""
        from ..state_machine import inner_texts, is_off  # noqa: PLC0415 - not with settings.py

        if is_off(text):
            meanwhile = inner_texts(text)[1]
            if self.kind.stored == "bool":
                return cast("T", False)  # noqa: FBT003 - the value
            return self.default if meanwhile is None else self.decode(meanwhile)
        return self._decode_plain(text)

    def _decode_plain(self, text: str) -> T:
        """Decode an encoded value that is not switched off."""
        token = schema.encryption.token_of(text)
        if token is None and not self.secret:
            return self.default if self._keeps_default(text) else self.load(*parse_typed(text))
        plain = text if token is None else schema.encryption.decrypt(token)
        try:
            return self.load(*parse_typed(plain))
        except SchemaError:
            problem = noop("holds a secret that cannot be read as %(kind)s")
            # Drop the cause, because it may contain the secret.
            raise SchemaError(problem, kind=self.kind_name) from None

    def decode_given(self, text: str) -> T | schema.Conditional:
        """Decode a value together with its conditions, so that it can be shown or set again.

        The encoded value may come from a file or the history. An encrypted value is accepted only
        if the setting is secret. Otherwise anybody who has a ciphertext could reveal it by storing
        it in another setting. For a setting that is switched off, this returns the value that
        resuming restores.
        """
        from ..state_machine import inner_texts, is_off  # noqa: PLC0415 - not with settings.py

        if is_off(text):
            kept = inner_texts(text)[0]
            return self.default if kept is None else self.decode_given(kept)
        require_known_form(text)
        if self.secret:  # a secret has no conditions
            return self.decode(text)
        if schema.encryption.token_of(text) is not None:
            raise SchemaError(noop("is encrypted, and the setting is not a secret; set it by hand"))
        stored, raw, cases = parse_cases(text)
        value = self.default if self._keeps_default(text) else self.load(stored, raw)
        if not cases:
            return value
        pairs = [(str(condition), self.load(stored, raw)) for condition, raw in cases]
        return schema.Conditional(value, pairs, salt_in(text))

    def _keeps_default(self, text: str) -> bool:
        """Whether the encoded value is a roll-out that started from a translated default.

        The encoded value contains that default in one language only, so readers must use the
        declared default instead.
        """
        if f'"{ROLLOUT}":' not in str(text) or not has_translation(self.default):
            return False
        content = parse_json(text)
        rollout = content.get(ROLLOUT) if isinstance(content, dict) else None
        return isinstance(rollout, dict) and rollout.get("before") is None

    def decode_or_default(self, text: str) -> T:
        """Return what readers get: the decoded value, or the default if decoding fails."""
        try:
            return self.decode(text)
        except SchemaError:
            return self.default

    def can_decode(self, text: str) -> bool:
        """Whether readers get the stored value, and not the default."""
        try:
            self.decode(text)
        except SchemaError:
            return False
        return True

    def needs_rewriting(self, text: str) -> bool:
        """Whether the value must be encrypted, encrypted with the first key, or decrypted.

        Raises SchemaError if no key decrypts it.
        """
        is_encrypted = schema.encryption.token_of(text) is not None
        return schema.encryption.needs_reencryption(text) or is_encrypted != self.secret

    def load(self, stored: object, raw: Any) -> T:
        """Decode the JSON of one value that was stored as this type. Raises SchemaError."""
        load = self.kind.reads.get(stored) if isinstance(stored, str) else None
        if load is None:
            raise SchemaError(
                noop("was stored as %(stored)r, which cannot be read as %(kind)s"),
                stored=stored,
                kind=self.kind_name,
            )
        if raw is None and self.nullable:
            return cast("T", None)
        return cast("T", self._convert(load, raw))

    # -- JSON

    def to_json(self, value: Any) -> Any:
        """Return the value's JSON form in the log: a decimal is a string, a timedelta microseconds.

        A conditional value becomes {"value": ..., "when": [{"if": "staff", "value": ...}]}.
        """
        if isinstance(value, schema.Conditional):
            when = [
                {"if": text, "value": self.to_json(case_value)} for text, case_value in value.cases
            ]
            return {"value": self.to_json(value.value), "when": when}
        if isinstance(value, UnreadableValue):
            return MASK if value.is_masked else value.raw
        return None if value is None else self._convert(self.kind.dump, plain_value(value))

    def to_stored_json(self, value: Any) -> Any:
        """Like `to_json`, for the value of a rule. An unreadable one stays as it was stored."""
        return value.raw if isinstance(value, UnreadableValue) else self.to_json(value)

    def _convert(self, convert: Callable[[Any], Any], value: Any) -> Any:
        try:
            return convert(value)
        except (ArithmeticError, AttributeError, TypeError, ValidationError, ValueError) as error:
            raise SchemaError(noop("is not a valid %(kind)s"), kind=self.kind_name) from error


class Cleaner(Codec[T]):
    """The part of `Setting` that parses and validates input."""

    def load(self, stored: object, raw: Any) -> T:
        """Like `Codec.load`, but also convert a value from before the type was changed."""
        try:
            return super().load(stored, raw)
        except SchemaError:
            new_type = self.kind.stored
            is_convertible = schema.conversions.is_convertible(stored, new_type)
            if raw in (None, ""):
                # Release 0.1.0 also stored the empty choice of any TypedChoiceField as text.
                was_text = stored == "text" and self.kind_name != "json"
                if self.nullable and (is_convertible or was_text):
                    return cast("T", None)
            elif is_convertible and self.kind_name in schema.kinds.BUILTIN:
                # A validator may raise anything. Every reader gets the same value, in any language.
                with suppress(Exception), override(None):
                    return self.clean_offline(schema.conversions.as_input(raw, stored, new_type))
            raise

    def write(self, value: Any) -> str:
        """Format a value as a string that `parse` accepts. A secret is not masked here."""
        if isinstance(value, schema.Conditional):
            return value.written(self.write)
        if isinstance(value, UnreadableValue):
            return json.dumps(self.to_json(value), ensure_ascii=False)
        if self.kind.stored == "json":
            value = self.shape.without_tags(value) if self.shape else value
            return schema.kinds.json_text(value)
        if isinstance(value, schema.files.StoredFile):
            return value.data_url
        return schema.text.write(plain_value(value))

    def from_json(self, raw: Any) -> T:
        """Clean a value from the JSON form that `to_json` returns. Raises ValidationError."""
        is_integer = isinstance(raw, int) and not isinstance(raw, bool)
        stored = "int" if is_integer and "int" in self.kind.reads else self.kind.stored
        self.require_room(raw)
        with self._masking_errors(raw):
            self._refuse_mask(raw)
            try:
                require_json(raw)
                value = self.load(stored, raw)
            except SchemaError as error:
                raise validation_error(error) from error
        return self.clean(value)

    def clean_json(self, raw: Any) -> T:
        """Clean a JSON value that a program sent. Raises ValidationError.

        This accepts the output of `to_json`, the same after a round trip through JavaScript, or a
        string as a user would type it.
        """
        is_duration = self.kind.stored == "timedelta" and not isinstance(raw, str)
        self.require_room(raw)
        with self._masking_errors(raw):
            if self.shape and isinstance(raw, dict | list):
                return self.clean(self.shape.with_types(raw))
            if self.kind_name == "list" and isinstance(raw, list):
                items = [self.items.with_type(item) for item in raw]
                if self.checks_items:
                    return self.clean(items)
                raw = self.to_json(items)
            if is_duration:
                raw = schema.text.duration_in_json(raw)
            try:
                return self.from_json(raw)
            except ValidationError:
                if is_duration or self.kind.stored == "json":
                    raise
                return self.parse(raw) if isinstance(raw, str) else self.clean(raw)

    def clean(self, value: Any) -> T:
        """Validate a Python value or a string, and return the value as it will be stored.

        Raises ValidationError.

        For a JSON, list or dict setting, a string is the value itself and is not parsed: see
        `parse`.
        """
        return self.clean_with_text(value)[0]

    def clean_with_text(self, value: Any) -> tuple[T, str]:
        """Like `clean`, but also return the string that `encode_plain` would."""
        self._refuse_conditions_if_secret(value)  # its error contains no value to mask
        with self._masking_errors(value):
            return self._clean(plain_value(value))

    def clean_offline(self, value: Any) -> T:
        """Like `clean`, but skips lazy choices, and the checks that need the database."""
        with self._masking_errors(value):
            return self._clean(plain_value(value), offline=True)[0]

    def parse(self, text: str, *, offline: bool = False) -> T:
        """Parse and clean user input, such as a command line argument. Raises ValidationError."""
        with self._masking_errors(text):
            if not offline:
                self._refuse_mask(text)  # before it becomes the only item of a list
            if self.kind.stored == "json":
                return self._clean(self.parse_json_input(text), offline=offline)[0]
            # None is written as an empty string, but people may type the word.
            is_none = (
                self.nullable
                and self.kind.stored != "text"
                and text.strip().lower() in ("none", "null")
            )
            try:
                return self._clean(None if is_none else text, offline=offline)[0]
            except ValidationError as error:
                try:
                    value = schema.labels.labelled_value(self, text)
                except KeyError:
                    raise error from None
                return self._clean(value, offline=offline)[0]

    def parse_json_input(self, text: str) -> Any:
        """Parse JSON input. A simple list may also be written as plain items, as in the admin."""
        text = schema.list_input.without_empty_word(self, text)
        if schema.list_input.takes_items(self) and not schema.list_syntax.is_json(text):
            return schema.list_input.parse_items(self, text)
        if self.checks_items:
            field: forms.Field = schema.list_input.ListField(self.items, nullable=self.nullable)
        elif self.shape:
            field = schema.shapes.ShapedField(self.shape, nullable=self.nullable)
        else:
            field = schema.fields.JSONField()
        try:
            value: Any = field.to_python(text)
        except ValidationError:
            if schema.form_fields.reads_own_format(self.type, text):
                return text
            raise
        is_list = self.kind_name == "list" and isinstance(value, list)
        return self.items.converted(value) if is_list else value

    def formfield(self, **options: Any) -> forms.Field:
        """A new form field; `encode` accepts its cleaned value.

        A secret's field shows nothing, and counts as unchanged while it is blank.
        """
        field = schema.fields.setting_field(self._field(**options), last=[self._validate_storable])
        if not self.is_secret:
            return field
        display_options = {
            "label": field.label,
            "help_text": field.help_text,
            "disabled": field.disabled,
        }
        return schema.fields.SecretField(self.parse, widget=field.widget, **display_options)

    def _clean(self, value: Any, *, offline: bool = False) -> tuple[T, str]:
        if isinstance(value, schema.Conditional):
            return self._clean_conditional(value)
        if value is None and self.nullable:
            return self._round_trip(None)
        if offline:
            cleaned = self._clean_without_database(value)
        else:
            self._refuse_mask(value)
            if self.kind.stored == "timedelta":
                schema.text.require_clear_seconds(value)
            cleaned = self._clean_with_field(self._constant_field or self._field(), value)
        try:
            return self._round_trip(cleaned)
        except SchemaError as error:
            raise validation_error(error) from error

    def _clean_with_field(self, field: forms.Field, value: Any) -> Any:
        if isinstance(field, schema.fields.JSONField):
            value = field.with_clean_items(value)
            field.run_validators(value)
            return value
        # A project's choice field accepts its own keys of any type, although it may return them as
        # strings.
        is_key = isinstance(field, forms.ChoiceField) and self.offered_choices is None
        is_json_number = isinstance(field, forms.JSONField) and isinstance(value, int | float)
        if not (is_key or is_json_number):
            schema.kinds.require_accepted_type(self.kind, self.kind_name, value)
        return schema.form_fields.cleaned(field, value, self.kind_name)

    def _clean_without_database(self, value: Any) -> Any:
        if not schema.fields.are_lazy(self.choices):
            with (
                suppress(schema.form_fields.QueryRefusedError),
                schema.form_fields.refusing_queries(),
            ):
                field = self._constant_field or self._field()
                return self._clean_with_field(schema.form_fields.without_lazy_choices(field), value)
        if schema.form_fields.is_factory(self.type):
            value = schema.form_fields.cleaned_if_valid(self.type, value)
        # Only the type is checked.
        kind = schema.KINDS["list" if self.kind_name == "choices" else self.kind_name]
        if self.checks_items:
            kind = schema.list_input.with_item_type(kind, self.items)
        if self.shape:
            kind = self.shape.checking(kind)
        field = kind.field(nullable=self.nullable, required=False)
        return self._clean_with_field(schema.fields.setting_field(field), value)

    def _refuse_mask(self, value: object) -> None:
        """A script that reads a masked value and writes it back would destroy that value."""
        masks = (MASK, f'"{MASK}"')  # the second is what `jq` prints without -r
        if isinstance(value, str) and value.strip() in masks and self.is_secret:
            message = _(
                "This is only the mask that is shown in place of a secret. Give the real value, "
                "or undo the change that replaced it."
            )
            raise ValidationError(message, code="mask")

    def _refuse_conditions_if_secret(self, value: object) -> None:
        if self.secret and isinstance(value, schema.Conditional) and value.cases:
            raise validation_error(SchemaError(noop("is secret, and so the same for everybody")))

    def _clean_conditional(self, conditional: schema.Conditional) -> tuple[T, str]:
        parts = [conditional.value, *(value for _text, value in conditional.cases)]
        if any(isinstance(part, schema.Conditional) for part in parts):
            problem = noop("has a Conditional within a Conditional; join conditions with “and”")
            raise validation_error(SchemaError(problem))
        value = self._clean(plain_value(conditional.value))[0]
        if not conditional.cases:
            return cast("T", schema.Conditional(value)), self._round_trip(value)[1]
        self._refuse_conditions_if_secret(conditional)
        try:
            conditions = schema.distinct_conditions(text for text, _value in conditional.cases)
            values = [self._clean_rule_value(*case) for case in conditional.cases]
            cases = list(zip(conditions, values, strict=True))
            raw_cases = [(text, self.to_stored_json(case_value)) for text, case_value in cases]
            require_json([raw_cases])
            text = typed_text(self.kind.stored, self.to_json(value), raw_cases, conditional.salt)
        except SchemaError as error:
            raise validation_error(error) from error
        fields = conditional.unknown_fields
        cleaned = schema.Conditional(value, cases, salt_in(text), unknown_fields=fields)
        return cast("T", cleaned), text

    def _clean_rule_value(self, condition: str, value: Any) -> Any:
        from ..conf.translation import localized_message  # noqa: PLC0415 - not with settings.py

        if not isinstance(value, UnreadableValue):
            require_known_rule(condition)
            return self._clean(plain_value(value))[0]
        # Under another type, every value except None would mean something else.
        if value.stored_type != self.kind.stored and value.raw is not None:
            problem = noop(
                "has the rule “%(condition)s”, whose value %(problem)s. Correct or remove that rule"
            )
            reason = localized_message(value.problem)
            raise SchemaError(problem, condition=schema.shorten(condition, 60), problem=reason)
        return value

    @cached_property
    def _constant_field(self) -> forms.Field | None:
        """A reusable field to clean values; None for a custom field, or if choices may change."""
        is_builtin = self.kind is schema.kinds.BUILTIN.get(self.kind_name)
        is_constant = is_builtin and isinstance(self.choices, list | tuple | dict | type)
        return self._field() if is_constant else None

    def _field(self, **options: Any) -> forms.Field:
        options = {
            "help_text": self.help_text,
            "initial": plain_value(self.default),
            "required": self._is_required,
            "validators": [*self.validators],
            **options,
        }
        kind = self.kind
        if self.offered_choices is not None:
            field_class: builtins.type[forms.ChoiceField] = schema.fields.ChoiceField
            if self.kind_name == "choices":
                field_class = schema.fields.MultipleChoiceField
            return schema.fields.setting_field(field_class(choices=self.offered_choices, **options))
        return schema.fields.setting_field(kind.field(nullable=self.nullable, **options))

    @property
    def _is_required(self) -> bool:
        """Whether an empty string is invalid for this setting."""
        choices = self.offered_choices
        if choices is not None:
            may_be_blank = self.kind_name == "choices" or "" in schema.fields.choice_keys(choices)
            return not (self.nullable or may_be_blank)
        return not (self.nullable or self.kind.may_be_blank or self.default == "")

    def require_room(self, value: Any) -> None:
        """Raise ValidationError early for a value that is far too large or too deeply nested."""
        if self.kind.stored != "file":  # a file's content is stored separately, with its own limit
            schema.size.require_room(value)

    def _validate_storable(self, value: Any) -> None:
        try:
            self.encode_plain(value)
        except SchemaError as error:
            raise validation_error(error) from error

    @contextmanager
    def _masking_errors(self, value: object) -> Iterator[None]:
        """Keep the value of a secret out of error messages."""
        try:
            yield
        except ValidationError as error:
            if not self.is_secret:
                raise
            raise without_value(error, value) from None
