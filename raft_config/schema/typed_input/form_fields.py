"""Any form field as the type of a setting: type=forms.GenericIPAddressField, or a factory.

The field edits and cleans the values. The default determines how they are stored, because every
encoded value names its type. A field whose values cannot be stored (a file or a model instance) is
rejected.

Reading a setting needs the type and default of every setting, and a custom form field may affect
both. But reads also happen before the first `migrate` and in async code, where a query fails. So
`sample_field` never gives the field the database, even if one is available, and the declarations
mean the same in every process. A field's tables are queried only when a value is entered.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeGuard, cast, get_origin

from django import forms
from django.core.exceptions import ValidationError
from django.db import connections
from django.utils.translation import gettext_lazy as _

from ...exceptions import SchemaError
from ..value_types.kinds import ITEM_KINDS, Kind, with_typed_items
from ..value_types.registry import KINDS, kind_of_value
from .fields import SettingField, are_lazy, choice_keys, setting_field

if TYPE_CHECKING:
    from django.db.backends.base.base import BaseDatabaseWrapper

Factory = Callable[[], forms.Field]

# A subclass comes before its base.
_KINDS_OF_FIELDS: Final[tuple[tuple[type[forms.Field], str], ...]] = (
    (forms.FloatField, "float"),
    (forms.DecimalField, "decimal"),
    (forms.IntegerField, "int"),
    (forms.DateTimeField, "datetime"),
    (forms.SplitDateTimeField, "datetime"),
    (forms.DateField, "date"),
    (forms.TimeField, "time"),
    (forms.DurationField, "timedelta"),
    (forms.UUIDField, "uuid"),
    (forms.JSONField, "json"),
    (forms.CharField, "str"),
    (forms.BooleanField, "bool"),
    (forms.MultipleChoiceField, "list"),
    (forms.ChoiceField, "str"),
)
_NOT_STORABLE: Final = {
    forms.FileField: 'a file: use type="file" or type="image"',
    forms.ModelChoiceField: "a row of the database, which other nodes do not have; store its key",
}


def is_factory(declared_type: object) -> TypeGuard[Factory]:
    # Optional[int] is callable, and list[int] is a type in Python 3.10.
    if get_origin(declared_type) is not None:
        return False
    if isinstance(declared_type, type):
        return issubclass(declared_type, forms.Field)
    return callable(declared_type)


def kind_of_factory(factory: Factory, default: object) -> str:
    """The key in KINDS under which the values of the field are stored."""
    field = sample_field(factory)
    if field is None:
        return kind_of_value(default) or "str"
    for unstorable, problem in _NOT_STORABLE.items():
        if isinstance(field, unstorable):
            raise SchemaError(f"has the values of {type(field).__name__}: {problem}")
    is_empty = default is None or (default == "" and not field.required)
    if is_empty and isinstance(field, forms.TypedChoiceField):
        kind_name: str | None = _kind_of_choices(field)
    elif default is None or (default == "" and cleaned_if_valid(factory, default) is None):
        kind_name = next(
            (name for field_class, name in _KINDS_OF_FIELDS if isinstance(field, field_class)), None
        )
    elif isinstance(default, list | dict) and _is_plain_text(field):
        kind_name = kind_of_value(default)
    else:
        kind_name = kind_of_value(cleaned_if_valid(factory, default))
    if kind_name == "str" and not default and _makes_list(field):
        kind_name = "list"
    if kind_name is None:
        raise SchemaError(
            f"has a {type(field).__name__} and the default {default!r}, which do not determine how "
            "its values are stored: give another default, or register_kind() their type"
        )
    return kind_name


def _kind_of_choices(field: forms.TypedChoiceField | forms.TypedMultipleChoiceField) -> str:
    """Return the kind that `coerce` produces.

    Lazy choices are not fetched; "1" is tried instead.
    """
    keys = ["1"] if are_lazy(field.choices) else choice_keys(field.choices)
    key = next((key for key in keys if key not in field.empty_values), "")
    with suppress(Exception, QueryRefusedError), refusing_queries():  # a project's own `coerce`
        return kind_of_value(field.coerce(str(key))) or "str"
    return "str"


def kind_with_field(factory: Factory, name: str) -> Kind:
    """Return the named kind, with this form field for editing and cleaning."""
    kind = KINDS[name]
    sample = sample_field(factory)
    if (
        name == "list"
        and isinstance(sample, forms.TypedMultipleChoiceField)
        and _kind_of_choices(sample) in ITEM_KINDS
    ):
        kind = with_typed_items(kind)

    def build(*, nullable: bool, **options: Any) -> forms.Field:
        field: Any = _make_field(factory)
        if kind.stored == "json" and _is_plain_text(field):
            # A plain text field would turn a list into its `str()`.
            return kind.field(nullable=nullable, widget=field.widget, **options)
        may_be_required = options.pop("required") and not isinstance(field, forms.BooleanField)
        field.required = field.required and may_be_required
        field.widget.is_required = field.required
        if nullable and hasattr(field, "empty_value"):
            field.empty_value = None
        options["help_text"] = options["help_text"] or field.help_text
        validators = options.pop("validators")
        for option, value in options.items():
            setattr(field, option, value)
        # Run these validators after the field's own, so that they get a value of the right type.
        converted: Any = setting_field(field, last=validators)
        converted.holds_container = name in {"list", "dict"}
        return cast("forms.Field", converted)

    accepts = (*kind.accepts, list, tuple, dict) if kind.stored == "json" else kind.accepts
    # Earlier releases stored a string for a list or dict with such a field.
    was_text = kind.stored == "json" and _is_plain_text(sample)
    reads = {**kind.reads, **KINDS["str"].reads} if was_text else kind.reads
    return replace(kind, field=build, accepts=accepts, reads=reads, may_be_blank=False)


def is_none_when_empty(factory: Factory, kind_name: str) -> bool:
    """Whether the field may be left empty, and that means None, as it does for a number."""
    try:
        field = sample_field(factory)
        with refusing_queries():
            if field is None:
                return False
            empty = field.clean("")
            is_typed = isinstance(field, forms.TypedChoiceField) and kind_name != "str"
            return empty is None or (is_typed and empty == "")
    except (Exception, QueryRefusedError):  # noqa: BLE001 - a custom field may raise anything
        return False


def cleaned(field: forms.Field, value: object, kind_name: str = "str") -> Any:
    """Clean the value. A field that accepts only strings gets the string that it would display."""
    if isinstance(field, forms.MultiValueField):
        return _clean_in_parts(field, _parse_as_kind(value, kind_name))
    if isinstance(field, forms.MultipleChoiceField):
        if value and isinstance(value, str) and _takes_only_lists(field):
            value = [value]  # a single key, which the widget shows as selected
        return field.clean(_parse_as_kind(value, kind_name))
    if isinstance(field, forms.JSONField) and value in ([], (), {}):
        # The field would treat an empty list or dict as missing input.
        return field.clean(field.prepare_value(value))
    try:
        return field.clean(value)
    except (AttributeError, TypeError):
        if isinstance(value, str):
            raise
        return field.clean(str(field.prepare_value(value)))


def _parse_as_kind(value: object, name: str) -> object:
    """Parse a string as the named kind, for a form field that does not accept strings."""
    kind = KINDS[name]
    if not isinstance(value, str) or kind.stored in {"text", "json"}:
        return value
    return setting_field(kind.field(nullable=False)).clean(value)


def _clean_in_parts(field: forms.MultiValueField, value: object) -> Any:
    """Clean the value with a MultiValueField, by splitting it into a part for each input."""
    try:
        is_split = isinstance(value, list | tuple)
        parts = value if is_split else field.widget.decompress(field.prepare_value(value))
    except (AttributeError, TypeError, ValueError) as error:
        raise ValidationError(_("Enter each part of the value."), code="invalid") from error
    return field.clean(parts)


def sample_field(factory: Factory) -> forms.Field | None:
    """Instantiate the field without the database. If its choices are lazy, it accepts any.

    If instantiating it needs the database, an instance of its Django base class is returned
    instead. Returns None if there is no such class, or if that class does not determine the type of
    the values.
    """
    try:
        with refusing_queries():
            return without_lazy_choices(_make_field(factory))
    except QueryRefusedError:
        field_class = getattr(factory, "field_class", factory)
    bases = getattr(field_class, "__mro__", ())
    base = next((base for base in bases if base.__module__.startswith("django.forms.")), None)
    if base not in (forms.ChoiceField, forms.MultipleChoiceField, forms.CharField):
        return None
    field: forms.Field = base() if base is forms.CharField else base(choices=list)
    return without_lazy_choices(field)


def without_lazy_choices(field: forms.Field) -> forms.Field:
    """Make the field accept any choice if listing its choices would run the project's code."""
    if isinstance(field, forms.ChoiceField) and are_lazy(field.choices):
        field.valid_value = lambda value: True  # type: ignore[method-assign]  # noqa: ARG005
    return field


def _make_field(factory: Factory) -> forms.Field:
    try:
        field = factory()
    except (AttributeError, TypeError, ValueError) as error:
        raise SchemaError(f"has a form field that cannot be instantiated: {error}") from error
    if not isinstance(field, forms.Field):
        raise SchemaError(f"has a type that makes {field!r}, which is not a form field")
    return field


def _is_plain_text(field: forms.Field | None) -> bool:
    """Whether the field returns the string as it was typed."""
    field_class = forms.Field if field is None else type(field)
    return (
        field_class.to_python is forms.CharField.to_python
        and field_class.clean is forms.Field.clean
    )


def reads_own_format(declared_type: object, text: str) -> bool:
    """Whether the type is a custom field that parses this non-JSON string into a list or dict.

    A string that starts like JSON is treated as malformed JSON, and must not be split into items.
    """
    if not is_factory(declared_type) or text.lstrip().startswith(("[", "{", '"', "'")):
        return False
    field = sample_field(declared_type)
    is_text = isinstance(field, forms.CharField) and not isinstance(field, forms.JSONField)
    return is_text and not _is_plain_text(field)


def _takes_only_lists(field: forms.MultipleChoiceField) -> bool:
    """Whether the field cleans like Django's own. A project's subclass may also accept a string."""
    methods = ("clean", "to_python", "prepare_value")
    classes = [base for base in type(field).__mro__ if base is not SettingField]
    custom_classes = [base for base in classes if not base.__module__.startswith("django.forms.")]
    return not any(method in vars(base) for base in custom_classes for method in methods)


def _makes_list(field: forms.Field) -> bool:
    """Whether the field splits a string into a list. An empty default does not reveal that."""
    try:
        with refusing_queries():
            return isinstance(field.clean("a"), list)
    except (Exception, QueryRefusedError):  # noqa: BLE001 - a custom field may raise anything
        return False


def cleaned_if_valid(factory: Factory, value: object) -> object:
    """Clean the value with the field, without the database.

    Return it unchanged if it is invalid.
    """
    field = sample_field(factory)
    if field is None:
        return value
    with suppress(ValidationError, ValueError, QueryRefusedError), refusing_queries():
        try:
            return cleaned(field, value)
        except QueryRefusedError:  # usually from a validator, which does not affect the type
            return field.to_python(value)
    return value


# -- running a project's fields and validators without its database


class QueryRefusedError(BaseException):
    """Raised when code uses the database inside `refusing_queries`.

    This is not an Exception, because a field that catches Exception might cache an empty list of
    choices.
    """


class _NoConnection:
    def __getattr__(self, name: str) -> NoReturn:
        raise QueryRefusedError


@contextmanager
def refusing_queries() -> Iterator[None]:
    """In this thread, any use of a database connection raises QueryRefusedError."""
    before = _remove_connections()
    stand_in: Any = _NoConnection()
    for alias in connections:
        connections[alias] = stand_in
    try:
        yield
    finally:
        _remove_connections()
        for alias, connection in before.items():
            connections[alias] = connection


def _remove_connections() -> dict[str, BaseDatabaseWrapper]:
    """Remove this thread's connections from `connections`, and return them by alias.

    Looking up each alias would load its backend, even for a database that is never used.
    """
    existing = connections.all(initialized_only=True)
    aliases = []
    for alias in connections:
        with suppress(AttributeError):  # this thread has not used that database
            del connections[alias]
            aliases.append(alias)
    return dict(zip(aliases, existing, strict=True))
