"""Turns what people and programs enter into a valid value, and a value back into such input.

    "1.50"  -- parse -->  Decimal("1.50")
            <-- write --

There is one parser and one writer per type (see `text`). `clean` also accepts Python values, and
`clean_json` accepts the JSON that programs send. All of them validate the value, and raise
ValidationError.

Only a project's own choices, form fields and validators may query the database, and only when a
value is entered. Reads clean their values without the database (see `offline`).
"""

from __future__ import annotations

import builtins
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import Any, cast

from django import forms
from django.core.exceptions import ValidationError
from django.utils.translation import gettext_lazy as _

from .. import schema  # submodules load on first use, not when settings.py is imported
from ..exceptions import SchemaError, noop
from .codec import Codec
from .declared_type import T
from .masking import without_value
from .strict_json import (
    UnreadableValue,
    plain_value,
    require_json,
    require_known_rule,
    salt_in,
    typed_text,
)


class Cleaner(Codec[T]):
    """The part of `Setting` that parses and validates input."""

    def write(self, value: Any) -> str:
        """Format a value as a string that `parse` accepts. A secret is not masked here."""
        if isinstance(value, schema.Conditional):
            return value.written(self.write)
        if isinstance(value, UnreadableValue):
            return json.dumps(self.to_json(value), ensure_ascii=False)
        if self.kind.stored == "json":
            return json.dumps(plain_value(value), ensure_ascii=False, cls=schema.kinds.Encoder)
        if isinstance(value, schema.files.StoredFile):
            return value.data_url
        return schema.text.write(plain_value(value))

    def from_json(self, raw: Any) -> T:
        """Clean a value from the JSON form that `to_json` returns. Raises ValidationError."""
        is_integer = isinstance(raw, int) and not isinstance(raw, bool)
        stored = "int" if is_integer and "int" in self.kind.reads else self.kind.stored
        self.require_room(raw)
        with self._masking_errors(raw):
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
            if self.kind_name == "list" and isinstance(raw, list):
                if self.checks_items:
                    return self.clean(raw)
                raw = self.to_json(self.items.converted(raw))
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
            if self.kind.stored == "json":
                return self._clean(self._parse_json_input(text), offline=offline)[0]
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

    def _parse_json_input(self, text: str) -> Any:
        """Parse JSON input. A simple list may also be written as plain items, as in the admin."""
        text = schema.list_input.without_empty_word(self, text)
        if schema.list_input.takes_items(self) and not schema.lists.is_json(text):
            return schema.list_input.parse_items(self, text)
        if self.checks_items:
            field: forms.Field = schema.lists.ListField(self.items, nullable=self.nullable)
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
        # A project's choice field accepts its own keys, whatever their type, although it may return
        # them as strings.
        is_key = isinstance(field, forms.ChoiceField) and self.offered_choices is None
        is_json_number = isinstance(field, forms.JSONField) and isinstance(value, int | float)
        field_input = value if is_key or is_json_number else self._require_accepted_type(value)
        return schema.form_fields.cleaned(field, field_input, self.kind_name)

    def _clean_without_database(self, value: Any) -> Any:
        if not schema.fields.are_lazy(self.choices):
            with suppress(schema.offline.QueryRefusedError), schema.offline.refusing_queries():
                field = self._constant_field or self._field()
                return self._clean_with_field(schema.form_fields.without_lazy_choices(field), value)
        if schema.form_fields.is_factory(self.type):
            value = schema.form_fields.cleaned_if_valid(self.type, value)
        # Only the type is checked.
        kind = schema.KINDS["list" if self.kind_name == "choices" else self.kind_name]
        if self.checks_items:
            kind = self.items.checking(kind)
        field = kind.field(nullable=self.nullable, required=False)
        return self._clean_with_field(schema.fields.setting_field(field), value)

    def _refuse_conditions_if_secret(self, value: object) -> None:
        if self.secret and isinstance(value, schema.Conditional) and value.cases:
            raise validation_error(SchemaError(noop("is secret, and so the same for everybody")))

    def _clean_conditional(self, conditional: schema.Conditional) -> tuple[T, str]:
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

    def _require_accepted_type(self, value: Any) -> Any:
        """Reject what a form field would coerce, such as True to 1 or a datetime to a date."""
        kind = self.kind
        if isinstance(value, (str, *kind.accepts)) and not isinstance(value, kind.refuses):
            return value
        problem = noop("must be of type %(kind)s, not %(type)s")
        type_name = type(value).__name__
        raise validation_error(SchemaError(problem, kind=self.kind_name, type=type_name))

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


def validation_error(problem: SchemaError) -> ValidationError:
    from ..conf.translation import localized_message  # noqa: PLC0415 - not with settings.py

    return ValidationError(
        _("The value %(problem)s."), code="invalid", params={"problem": localized_message(problem)}
    )
