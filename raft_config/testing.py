"""Overrides settings for the duration of a test: no database, no cluster, nothing written.

    with override_config(MAX_ITEMS=3): ...

    @override_config(MAX_ITEMS=3)
    def test_short_page(): ...

Every thread of the process sees the overrides, so a live server's pages show them. Other processes
do not, so tests may run in parallel. A conftest.py may import this module at its top: nothing that
needs Django to be set up is imported until a test begins.
"""

from __future__ import annotations

import functools
import inspect
import unittest
from collections.abc import AsyncIterator, Callable, Generator
from contextlib import ExitStack, aclosing
from typing import Any, Final, TypeVar, cast

from .exceptions import InvalidCommandError

T = TypeVar("T", bound=Callable[..., Any])


class override_config:  # noqa: N801 - named like Django's override_settings
    """A context manager, also for `async with`, and a decorator of functions and classes.

    Functions may be asynchronous or generators; a class is one of unittest's, or a plain one of
    pytest, and has the values for as long as its tests run, setUpClass or setup_class included.
    Overrides nest; the inner one wins. Values are cleaned like any other: a wrong one raises
    ValidationError, an unknown name InvalidCommandError. No signal is sent.

    Without a block, call `enable()`, and later `disable()`.
    """

    def __init__(self, **values: Any) -> None:
        self.values = values
        self._ends: list[Callable[[], None]] = []

    def __enter__(self) -> None:
        from .conf import did_you_mean  # noqa: PLC0415 - needs Django's settings
        from .live.cache import state  # noqa: PLC0415 - likewise
        from .schema import declared  # noqa: PLC0415 - likewise

        for name in self.values:
            if name not in declared():
                hint = did_you_mean(name, tuple(declared()))
                raise InvalidCommandError(f"There is no setting {name} to override. {hint}")
        layer = state.add_layer(self.values)
        self._ends.append(functools.partial(state.remove_layer, layer))

    def __exit__(self, *_: object) -> None:
        if self._ends:  # `disable` may have ended the override already
            remove_layer = self._ends.pop()
            remove_layer()

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, *_: object) -> None:
        self.__exit__()

    def enable(self) -> None:
        """Start the override without a block. It lasts until `disable`, even beyond the test."""
        self.__enter__()

    def disable(self) -> None:
        """End the override. Nothing happens if it is not in force."""
        self.__exit__()

    def __call__(self, decorated: T) -> T:
        """The same function or class, with the values in force while it runs."""
        if isinstance(decorated, type):
            _decorate_class(decorated, self)
            return decorated
        return cast("T", functools.wraps(decorated)(_wrapper(decorated, self)))


# -- django-waffle's spelling


def override_flag(name: str, active: bool) -> override_config:  # noqa: FBT001 - waffle's arguments
    """`override_config` for one flag, with the arguments of django-waffle's `override_flag`.

    The flag is on or off for everybody. An undeclared name raises ConfigurationError.
    """
    if active not in (True, False):
        raise TypeError(
            f"active must be True or False, not {active!r}. For a flag with rules, write "
            "override_config(NAME=Conditional(...))."
        )
    return _FlagOverride(name, active=bool(active))


def override_switch(name: str, active: bool) -> override_config:  # noqa: FBT001 - likewise
    """The same as `override_flag`, because a switch of django-waffle is a flag here."""
    return override_flag(name, active)


class _FlagOverride(override_config):
    """Finds the flag's setting only when the test begins, because a fixture may declare it."""

    def __init__(self, flag: str, *, active: bool) -> None:
        super().__init__()
        self._flag = flag
        self._active = active

    def __enter__(self) -> None:
        from .schema.flag_names import declared_name  # noqa: PLC0415 - needs Django's settings

        self.values = {declared_name(self._flag): self._active}
        super().__enter__()


# -- decorators: a fixture that yields keeps the values until it is finished


def _wrapper(function: Callable[..., Any], override: override_config) -> Callable[..., Any]:
    async def run_async_generator(*args: Any, **options: Any) -> AsyncIterator[Any]:
        with override:
            async with aclosing(function(*args, **options)) as generator:
                async for value in generator:
                    yield value

    def run_generator(*args: Any, **options: Any) -> Generator[Any, Any, Any]:
        with override:
            return (yield from function(*args, **options))

    async def run_coroutine(*args: Any, **options: Any) -> Any:
        with override:
            return await function(*args, **options)

    def run(*args: Any, **options: Any) -> Any:
        with override:
            return function(*args, **options)

    if inspect.isasyncgenfunction(function):
        return run_async_generator
    if inspect.isgeneratorfunction(function):
        return run_generator
    return run_coroutine if inspect.iscoroutinefunction(function) else run


# -- class decorators: the most derived decorated class enters its own and its bases' overrides


_OVERRIDES: Final = "_raft_config_overrides"
_ORIGINAL_HOOK: Final = "_raft_config_original_hook"


def _decorate_class(decorated: type, override: override_config) -> None:
    before = vars(decorated).get(_OVERRIDES)
    # With two decorators on one class, the upper one is applied second, and is the outer override.
    setattr(decorated, _OVERRIDES, (override, *(before or ())))
    if before is not None:  # its hooks are wrapped already
        return
    if issubclass(decorated, unittest.TestCase):
        _wrap_unittest_class(decorated)
    else:
        _wrap_pytest_class(decorated)


def _enter_all(decorated: type, cls: type) -> ExitStack:
    """Enter the overrides of `cls` and its bases, if `decorated` is the first that has any."""
    marked = [base for base in cls.__mro__ if _OVERRIDES in vars(base)]
    if decorated is not marked[0]:
        return ExitStack()
    with ExitStack() as stack:
        for base in reversed(marked):
            for override in vars(base)[_OVERRIDES]:
                stack.enter_context(override)
        return stack.pop_all()


def _wrap_unittest_class(decorated: Any) -> None:
    set_up = _class_hook(decorated, "setUpClass")

    def set_up_class(cls: type[unittest.TestCase]) -> None:
        # Unlike tearDownClass, a class cleanup also runs if setUpClass fails.
        cls.addClassCleanup(_enter_all(decorated, cls).close)
        set_up(cls)

    decorated.setUpClass = classmethod(set_up_class)


def _wrap_pytest_class(decorated: Any) -> None:
    set_up = _class_hook(decorated, "setup_class")
    # Skip the wrapper of a decorated base class: ours enters its overrides too, in the right order.
    set_up = getattr(set_up, _ORIGINAL_HOOK, set_up)
    tear_down = _class_hook(decorated, "teardown_class")
    entered: list[ExitStack] = []

    def setup_class(cls: type) -> None:
        # pytest passes the class of the first test, which may be nested in the decorated one.
        owner = cls if issubclass(cls, decorated) else decorated
        with _enter_all(decorated, owner) as stack:
            set_up(cls)
            # Keep the overrides only if the setup succeeded: otherwise pytest skips teardown_class.
            entered.append(stack.pop_all())

    def teardown_class(cls: type) -> None:
        with entered.pop() if entered else ExitStack():
            tear_down(cls)

    setattr(setup_class, _ORIGINAL_HOOK, set_up)
    decorated.setup_class = classmethod(setup_class)
    decorated.teardown_class = classmethod(teardown_class)


def _class_hook(decorated: type, name: str) -> Callable[[type], None]:
    """The class's hook, which is a classmethod or a staticmethod; a no-op if it has none."""
    hook = getattr(decorated, name, None)
    if hook is None:
        return lambda _cls: None
    if inspect.ismethod(hook):
        function: Callable[[type], None] = hook.__func__
        return function
    return lambda _cls: hook()
