"""The sources of a visitor's attributes: the user, and the project's context functions."""

from __future__ import annotations

from collections.abc import Callable, Iterator, KeysView, Mapping, ValuesView
from functools import partial
from typing import Any, Final, TypeVar

from django.core.exceptions import ImproperlyConfigured, SynchronousOnlyOperation
from django.db import DEFAULT_DB_ALIAS
from django.db.models import Manager, QuerySet
from django.utils.functional import LazyObject, Promise

from .. import schema
from ..compat import lazy_target
from ..conf import name_of
from ..process.queries import query_for_coroutine
from ..schema.conditions.conditional import NODE

Result = TypeVar("Result")


def query(function: Callable[..., Result], *arguments: Any) -> Result:
    """Call a function that may query the database.

    In a coroutine, Django forbids that, so the function runs in a thread instead.
    """
    try:
        return function(*arguments)
    except SynchronousOnlyOperation:
        return query_for_coroutine(DEFAULT_DB_ALIAS, partial(function, *arguments))


def attributes_from(function: object, key: str, subject: object) -> dict[str, Any]:
    """Return the attributes that the function in RAFT_CONFIG[key] gives for a request or user."""
    if function is None or subject is None:
        return {}
    get_attributes = schema.callables.load_callable(function, name_of(key))
    return lower_names(get_attributes(subject))


def lower_names(attributes: Mapping[str, Any]) -> dict[str, Any]:
    """The attributes with lower-case names, as conditions spell them."""
    return {name.lower(): value for name, value in attributes.items()}


def evaluated(attribute: Any) -> Any:
    """Evaluate an attribute that the project supplied as a callable, query or lazy object."""
    if callable(attribute) and not isinstance(attribute, Manager):
        attribute = attribute()
    if isinstance(attribute, LazyObject):
        attribute = lazy_target(attribute, evaluates=True)
    if isinstance(attribute, Manager):
        attribute = attribute.all()
    if isinstance(attribute, (QuerySet, Iterator, KeysView, ValuesView, range)):
        return list(attribute)
    return str(attribute) if isinstance(attribute, Promise) else attribute


def language_spellings(language: str) -> list[str]:
    """Return both spellings of a language code, and its base language: de-ch, de_ch and de."""
    code = language.replace("_", "-")
    if "-" not in code:
        return [code]
    return [code, code.replace("-", "_"), code.partition("-")[0]]


def user_model() -> Any:
    """The project's user model; None if it has none, as without `django.contrib.auth`."""
    from django.contrib.auth import get_user_model  # noqa: PLC0415 - few readers need it

    try:
        return get_user_model()
    except ImproperlyConfigured:
        return None


def _username(user: Any) -> Any:
    """None only for an anonymous visitor; "" for a user without a name."""
    if user is None:
        return None
    username = user.get_username()
    return "" if username is None else username


def _groups(user: Any) -> list[str]:
    if getattr(user, "pk", None) is None or not hasattr(user, "groups"):
        return []
    return query(lambda: list(user.groups.values_list("name", flat=True)))


USER_ATTRIBUTES: Final[Mapping[str, Callable[[Any], Any]]] = {
    "user": _username,
    "group": _groups,
    "authenticated": lambda user: user is not None,
    "staff": lambda user: getattr(user, "is_staff", False),
    "superuser": lambda user: getattr(user, "is_superuser", False),
}
ATTRIBUTES: Final = (*USER_ATTRIBUTES, "language", "site", NODE)
"""The attributes that every project has."""
