"""The project's callables, given directly or as dotted paths that are imported on first use."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.utils.module_loading import import_string

from ..exceptions import ConfigurationError


def load(given: Any, place: str) -> Any:
    """Import a dotted path; return anything else unchanged.

    Raises ConfigurationError, which names `place` as the location of the mistake.
    """
    if not isinstance(given, str):
        return given
    try:
        return import_string(given)
    except ImportError as error:
        problem = f"names {given!r}, which cannot be imported: {error}."
        raise ConfigurationError(place, problem) from error


def load_callable(given: object, place: str) -> Callable[..., Any]:
    """Return the callable, importing it if it is a dotted path.

    Raises ConfigurationError, which names `place` as the location of the mistake.
    """
    found = load(given, place)
    if not callable(found):
        raise ConfigurationError(place, f"is {found!r}, which cannot be called.")
    return found  # type: ignore[no-any-return]
