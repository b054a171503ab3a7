"""Detects whether a visitor's attributes may have changed since they were looked up.

A project may set its tenant in a middleware, a decorator or the view, and a setting may be read
both before and after that. Calling CONTEXT for every read would repeat its queries. So CONTEXT is
called again only after an assignment to something that it may read: an attribute of the request,
something inside such an attribute (the user, the session, META), or a context variable. Changes to
a `threading.local` cannot be detected.

Objects are compared by identity, so no project code runs and no lazy object is evaluated.
"""

from __future__ import annotations

from collections.abc import Collection
from operator import is_not
from typing import Any, Final

from django.db.models import Model
from django.utils.functional import LazyObject

from ...compat import lazy_target, loaded_relations, loaded_session, project_context_values
from .attributes import wrapping_api_requests

MAX_ITEMS: Final = 500
"""A larger container, such as an uploaded table, is not watched: it would slow every read."""

_SCALARS: Final = frozenset({str, int, bool, bytes, float, tuple, type(None)})


class Fingerprint:
    """A record of one object's attributes, for detecting later assignments."""

    def __init__(self, watched: object) -> None:
        self._records = [(container, list(container)) for container in _live_containers(watched)]

    def has_changed(self) -> bool:
        """Each read of a setting with rules calls this, so it copies nothing."""
        try:
            for container, items in self._records:
                if len(container) != len(items) or any(map(is_not, container, items)):
                    return True
        except RuntimeError:  # another thread has just added an attribute
            return True
        return False


class DeepFingerprint:
    """A fingerprint of a user and a request, their attributes' contents, and context variables."""

    def __init__(self, user: object, request: object) -> None:
        self._containers: list[Collection[Any]] = []
        for watched in (user, request, *wrapping_api_requests(request)):
            self._containers += _live_containers(watched)
        # Go one level deeper, and watch each object only once.
        inner = {}
        for container in self._containers:
            for item in _with_relations(container):
                inner[id(item)] = item
        for item in inner.values():
            self._containers += _live_containers(item)
        self._items = self._current_items()

    def has_changed(self) -> bool:
        """There are many containers, so it is faster to compare all their items at once."""
        items = self._current_items()
        return len(items) != len(self._items) or any(map(is_not, items, self._items))

    def _current_items(self) -> list[object]:
        items: list[object] = []
        for container in self._containers:
            items += container
        return items + project_context_values()


def _with_relations(container: Collection[Any]) -> list[object]:
    """Return the container's items and their cached related objects, such as a user's profile."""
    items = [_target(item) for item in container if type(item) not in _SCALARS]
    models = [item for item in items if issubclass(type(item), Model)]
    return [*items, *(related for model in models for related in loaded_relations(model))]


def _target(value: Any) -> Any:
    return lazy_target(value, evaluates=False) if issubclass(type(value), LazyObject) else value


def _live_containers(value: Any) -> list[Collection[Any]]:
    """Return live views of the items or attributes of `value`.

    This bypasses attribute access on proxies, which might run a query.
    """
    value = _target(value)
    kind = type(value)
    if issubclass(kind, (dict, list, set)):
        items = dict.values(value) if issubclass(kind, dict) else value
        return [items] if len(items) <= MAX_ITEMS else []
    try:
        attributes = object.__getattribute__(value, "__dict__")
    except AttributeError:
        return []
    if type(attributes) is not dict:  # a class has a mappingproxy instead
        return []
    session = loaded_session(attributes)
    return [attributes.values()] if session is None else [attributes.values(), session.values()]
