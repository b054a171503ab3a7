"""The project's callables, given directly or as dotted paths that are imported on first use."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.utils.module_loading import import_string

from ..exceptions import ConfigurationError


def load(target: Any, place: str) -> Any:
    """Import a dotted path; return anything else unchanged.

    Raises ConfigurationError, which names `place` as the location of the mistake.
    """
    if not isinstance(target, str):
        return target
    try:
        return import_string(target)
    except ImportError as error:
        problem = f"names {target!r}, which cannot be imported: {error}."
        raise ConfigurationError(place, problem) from error


def load_callable(target: object, place: str) -> Callable[..., Any]:
    """Return the callable, importing it if it is a dotted path.

    Raises ConfigurationError, which names `place` as the location of the mistake.
    """
    function = load(target, place)
    if not callable(function):
        raise ConfigurationError(place, f"is {function!r}, which cannot be called.")
    return function  # type: ignore[no-any-return]
