"""Keeps secrets out of error reports: Django's mails and debug page, Sentry and the like.

These show the variables of each frame. `sensitive_variables` hides them only in Django's reports,
and only without DEBUG. So when an error leaves a function of ours, the frames below it are emptied
as well. The traceback keeps its lines. A project without secret settings keeps the variables too.
"""

from __future__ import annotations

import functools
import inspect
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar, cast

from django.views.decorators.debug import sensitive_variables

from ..exceptions import ConfigurationError
from ..schema import declared

Function = TypeVar("Function", bound=Callable[..., Any])


def hides_secrets(function: Function) -> Function:
    """Decorate a function that is given values of settings, or passes them on."""
    # For errors that are logged within, while their frames still run.
    marked = sensitive_variables()(function)

    def call(*args: Any, **kwargs: Any) -> Any:
        earlier = sys.exc_info()[1]
        try:
            return marked(*args, **kwargs)
        except Exception as error:
            del args, kwargs  # this frame still runs, so it cannot be emptied
            _empty_frames(error, earlier)
            raise

    async def call_async(*args: Any, **kwargs: Any) -> Any:
        earlier = sys.exc_info()[1]
        try:
            return await marked(*args, **kwargs)
        except Exception as error:
            del args, kwargs
            _empty_frames(error, earlier)
            raise

    wrapper = call_async if inspect.iscoroutinefunction(function) else call
    return cast("Function", functools.wraps(function)(wrapper))


def _empty_frames(error: BaseException, earlier: BaseException | None) -> None:
    """Also those of its causes, up to the error that the caller was handling."""
    with suppress(ConfigurationError):  # then any setting may be a secret
        if not any(setting.is_secret for setting in declared().values()):
            return
    errors: list[BaseException | None] = [error]
    seen = {id(earlier)}
    while errors:
        if (current := errors.pop()) is not None and id(current) not in seen:
            seen.add(id(current))
            traceback.clear_frames(current.__traceback__)
            errors += [current.__cause__, current.__context__]
