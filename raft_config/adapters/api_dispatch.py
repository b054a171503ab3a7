"""Predicts whether the `dispatch` of a DRF view leads to `initial()`, where flags are checked.

In `class Api(GraphQLView, APIView)` it does not: graphene's `dispatch` does the work itself. This
must be known before the first request, so it is read from the names that each `dispatch` uses. The
base classes alone do not tell: a mixin that sets a tenant and calls `super()` has the same ones.

`api_views` withholds the response from a visitor without the flag even if the prediction is wrong.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any

from rest_framework.views import APIView


@lru_cache(maxsize=1024)
def leads_to_initial(view_class: type) -> bool:
    """False if a `dispatch` calls neither `initial()`, nor an inherited one, nor `as_view()`."""
    parents = {"super", *(base.__name__ for base in view_class.__mro__)}
    for base in view_class.__mro__:
        if base is APIView:
            return True
        if "dispatch" not in vars(base):
            continue
        names = _names_used_by(vars(base)["dispatch"], view_class)
        if "initial" in names or "as_view" in names:
            return True
        calls_parent = "dispatch" in names and not parents.isdisjoint(names)
        if not calls_parent:
            return False
    return False


def _names_used_by(dispatch: Any, view_class: type) -> set[str]:
    """The names in `dispatch`, in what it wraps, and in the methods of the view that it calls."""
    names: set[str] = set()
    seen: set[FunctionType] = set()
    pending = [inspect.unwrap(dispatch)]
    while pending:
        function = pending.pop()
        # `isinstance` would evaluate a lazy object.
        if type(function) is not FunctionType or function in seen:
            continue
        seen.add(function)
        for name in _names_in(function.__code__):
            names.add(name)
            value = function.__globals__.get(name)
            # A parent may have been imported under another name.
            names.update(base.__name__ for base in view_class.__mro__ if base is value)
            if name != "dispatch":
                pending.append(inspect.getattr_static(view_class, name, None))
        # A decorator keeps the decorated function in its closure, even without `functools.wraps`.
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # the variable has no value
                pending.append(cell.cell_contents)
    return names


def _names_in(code: CodeType) -> Iterator[str]:
    """Yield the attributes and global names in the code, including its nested functions."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)
