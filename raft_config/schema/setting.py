"""`Setting`: what a project declares. `codec` validates and stores its values."""

from __future__ import annotations

import builtins
import os
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields, replace
from datetime import date, datetime
from functools import cached_property, wraps
from types import UnionType
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypedDict, TypeVar, overload

from django.core.exceptions import ValidationError
from django.utils.timezone import get_default_timezone
from django.utils.translation import override

from .. import schema  # submodules load on first use, not when settings.py is imported
from .codec import Cleaner, FieldFactory, T, Text
from .showing.masking import MASK

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from .files import StoredFile

U = TypeVar("U")

Listener = Callable[..., object] | str
"""A callable to run after a change, or its dotted path."""
TextKind = Literal["str", "text", "email", "url", "URL", "colour", "choice"]
"""The names of kinds whose values are strings, for type checkers."""
TextListKind = Literal["list[email]", "list[url]", "list[URL]", "list[colour]"]


class ValueReader:
    """The base of `Settings`. Tells type checkers that a `Setting` attribute returns its value."""


class Translation(Protocol):
    """A lazy translation, for type checkers.

    Django's `Promise` would not do: without django-stubs, mypy takes it for `Any`, which matches
    every default. Neither method is enough alone: `str` has one, and an amount of money the other.
    """

    def __radd__(self, other: str, /) -> str: ...
    def __mod__(self, other: Any, /) -> str: ...


class DeclarationOptions(TypedDict, total=False):
    """The other options of every `Setting`, for type checkers."""

    group: str
    validators: Sequence[Callable[[Any], None]]
    choices: Any
    secret: bool
    env: str
    public: bool
    review: bool
    approval: bool
    renamed_from: str | Sequence[str]
    on_change: Listener | Sequence[Listener]
    remove_after: date
    permanent: bool
    label: Text
    segment: bool


@dataclass(frozen=True)
class Setting(Cleaner[T]):
    """A declared setting. `declared()` reports what is wrong with it, by its name.

    `type` is a Python type, the name of a kind ("text", "email", "URL", "colour", "JSON", "choice",
    "choices", ...), or a callable that makes a form field; without it, the default decides.
    With `list[int]`, or "list[email]" for a kind, each item is checked too.
    An Enum gives its members, and is its own list of choices. `choices` are as in a Django form,
    with keys of that type; a function is called only when a value is entered. With a default of
    None, or a type like `int | None`, None is a value too, and so is an empty form field.
    `validators` refuse a value by raising `ValidationError`; what they return is ignored.

    `secret` values are never shown; `public` ones may be shown to anybody. Where the environment
    has the variable `env`, its value is in force there, and is not replicated. `renamed_from` are
    names that are still read while this one is not set. `on_change` are callables, or dotted paths
    to them, that are called after each change. With `review` the admin shows each change before it
    is saved, and asks for a reason; with `approval` a second person has to approve it too.
    After the day `remove_after`, the checks and the admin say that the setting is still there.
    A `permanent` one, such as a kill switch, is never reported as unused.
    `label` is its name in words, for the admin; it may be a translation.
    `segment` makes it a named list, which rules can use, as in "user listed in BETA".
    """

    default: T
    help_text: Text = ""
    type: builtins.type[Any] | FieldFactory | UnionType | str | None = None
    group: str = ""
    validators: tuple[Callable[[Any], None], ...] = ()
    choices: Any = ()
    secret: bool = False
    env: str = ""
    public: bool = False
    renamed_from: tuple[str, ...] = ()
    on_change: tuple[Listener, ...] = ()
    review: bool = False
    approval: bool = False
    remove_after: date | None = None
    permanent: bool = False
    label: Text = ""
    segment: bool = False

    if TYPE_CHECKING:  # the type of the values follows from the default and `type`

        @overload
        def __init__(
            self: Setting[Any],
            default: None,
            help_text: Text = "",
            *,
            type: FieldFactory,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[U | None],
            default: None,
            help_text: Text = "",
            *,
            type: builtins.type[U],
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[str | None],
            default: None,
            help_text: Text = "",
            *,
            type: TextKind,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[StoredFile | None],
            default: None,
            help_text: Text = "",
            *,
            type: Literal["image", "file"],
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[list[str]],
            default: Sequence[str],
            help_text: Text = "",
            *,
            type: TextListKind,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[Any],
            default: None,
            help_text: Text = "",
            *,
            type: str | UnionType,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[Any],
            default: object,
            help_text: Text = "",
            *,
            type: Literal["json", "JSON"],
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[U | None],
            default: U,
            help_text: Text = "",
            *,
            type: UnionType,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[str],
            default: Translation,
            help_text: Text = "",
            type: str | None = None,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[list[U]],
            default: tuple[()],
            help_text: Text = "",
            *,
            type: builtins.type[list[U]],
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self: Setting[list[U]],
            default: tuple[U, ...],
            help_text: Text = "",
            type: builtins.type[list[Any]] | str | None = None,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self,
            default: T,
            help_text: Text = "",
            *,
            type: FieldFactory,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self,
            default: object,
            help_text: Text = "",
            *,
            type: builtins.type[T],
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        @overload
        def __init__(
            self,
            default: T,
            help_text: Text = "",
            type: str | None = None,
            **more: Unpack[DeclarationOptions],
        ) -> None: ...
        def __init__(self, *_: Any, **__: Any) -> None: ...

        @overload
        def __get__(self, instance: None, owner: builtins.type[ValueReader]) -> T: ...
        @overload
        def __get__(self, instance: object, owner: builtins.type[Any] | None) -> Setting[T]: ...
        def __get__(self, instance: object, owner: object) -> Any: ...

    def __post_init__(self) -> None:
        # A single name would be read as a sequence of letters.
        for name in ("renamed_from", "on_change"):
            option = getattr(self, name)
            values = (option,) if isinstance(option, str) or callable(option) else tuple(option)
            object.__setattr__(self, name, values)

    def __repr__(self) -> str:
        default = repr(MASK) if self.is_secret else repr(self.default)
        return f"Setting({default}, type={self.type!r}, group={self.group!r})"

    def in_group(self, group: str) -> Setting[T]:
        """Return the setting assigned to `group`, unless it already has a group."""
        return replace(self, group=group) if group and not self.group else self

    @cached_property
    def group_id(self) -> str:
        """The untranslated group name, which is the same for every visitor."""
        with override(None):
            return str(self.group)

    @property
    def lacks_item_type(self) -> bool:
        """Whether this is a list for which neither `type` nor the default gives an item type."""
        declared_type = schema.registry.without_none(self.type)
        is_plain = declared_type in (None, list, tuple, "list") and self.kind_name == "list"
        return is_plain and not self.default

    @property
    def is_overdue(self) -> bool:
        """Whether the day in `remove_after` is over, in the project's time zone."""
        last_day = self.remove_after
        return last_day is not None and last_day < datetime.now(get_default_timezone()).date()

    @property
    def is_set_in_environment(self) -> bool:
        """Whether the environment variable is set in this process, even to an invalid value."""
        if not self.env or self.env not in os.environ:
            return False
        # Docker Compose passes a variable without a value as an empty string.
        if os.environ[self.env].strip():
            return True
        if self.kind.stored != "text" or self.secret:
            return False
        if schema.fields.are_lazy(self.choices):  # a read must not evaluate lazy choices
            return self.nullable or self.default == ""
        return not self._is_required

    @property
    def is_from_environment(self) -> bool:
        """Whether the environment variable provides the setting's value in this process."""
        if not self.is_set_in_environment:
            return False
        try:
            self.environment_value()
        except ValidationError:
            return False
        return True

    def environment_value(self) -> T:
        """Parse the environment variable. Raises ValidationError, or KeyError if it is not set.

        Surrounding quotes and a trailing newline are stripped, because Docker keeps the quotes of
        an env file, and Kubernetes keeps the newline of a secret.
        """
        text = os.environ[self.env].removesuffix("\n").removesuffix("\r")
        quoted = re.fullmatch(r"""\s*(["'])(.*)\1\s*""", text, re.DOTALL)
        if self.kind.stored == "timedelta":
            text = schema.text.as_earlier_duration(quoted[2] if quoted else text)
            return self._parse_variable(text)
        if quoted is None:
            return self._parse_variable(text)
        quote, inner = quoted.groups()
        if self.kind.stored != "json":
            return self._parse_variable(text if quote in inner else inner)
        inner = inner.replace('\\"', '"')
        if schema.list_input.takes_items(self):  # the quotes would make the list a single item
            is_wrapped = quote not in inner or schema.list_syntax.is_json(inner)
            return self._parse_variable(inner if is_wrapped else text)
        try:
            return self._parse_variable(text)
        except ValidationError:
            return self._parse_variable(inner)

    def _parse_variable(self, text: str) -> T:
        if self.kind.stored == "json":
            text = schema.list_input.from_variable(self, text)
        return self.parse(text, offline=True)


def _explaining_unknown_options(construct: Callable[..., None]) -> Callable[..., None]:
    options = [field.name for field in fields(Setting)]

    @wraps(construct)
    def checked(*arguments: Any, **keywords: Any) -> None:
        for name in keywords.keys() - options:
            if re.match("min|max|[gl][te]$|range|regex|pattern", name):
                hint = (
                    "For limits, give Django's validators, such as "
                    "validators=[MinValueValidator(1)], or a form field as the type: "
                    "type=lambda: forms.IntegerField(min_value=1)."
                )
            elif re.match("percent|rollout|everyone|staff|(super)?users|groups|rules|condit", name):
                hint = (
                    "Who gets a value is stored, not declared. Add a rule in the admin, or run "
                    '`manage.py raft_config set NAME off --when staff on --when "10 %" on`. '
                    f"The options are {', '.join(options)}."
                )
            else:
                hint = f"Its options are {', '.join(options)}."
            raise TypeError(f"Setting has no option {name!r}. {hint}")
        construct(*arguments, **keywords)

    return checked


if not TYPE_CHECKING:
    Setting.__init__ = _explaining_unknown_options(Setting.__init__)
