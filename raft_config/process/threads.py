"""Starts the app's threads, marks their work as its own, and waits for them, on any server."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import Context, ContextVar, copy_context
from typing import Any, Final, Generic, TypeVar

from .connections import close_used_connections
from .forks import fork_gate, is_about_to_fork
from .sqlite_forks import guard_this_thread

SLICE_SECONDS: Final = 0.05

Result = TypeVar("Result")

is_own_work: Final = ContextVar("raft_config_is_own_work", default=False)


@contextmanager
def own_work(*, is_own: bool = True) -> Iterator[None]:
    """Mark a block or a function that starts, drives or repairs the node, or remove that mark.

    Such work runs code of the project, such as routers and signal receivers. While the stored
    values are unknown, their reads get the default, or a new node could never receive its values.
    See `live.missing_values`.
    """
    token = is_own_work.set(is_own)
    try:
        yield
    finally:
        is_own_work.reset(token)


def start_thread(name: str, target: Callable[..., object], *arguments: object) -> threading.Thread:
    """Start a daemon thread outside the caller's request. Raises RuntimeError on failure.

    Sentry, OpenTelemetry and Python 3.14 pass the context of `Thread.start` on to the new thread.
    All its work would then belong to that request's trace, so it is started in an empty context.
    """

    @own_work()
    def run() -> None:
        try:
            guard_this_thread()
            target(*arguments)
        finally:
            if not has_green_threads():  # the OS thread outlives a green thread
                close_used_connections()
                fork_gate.note_exit()

    thread = threading.Thread(target=run, name=name, daemon=True)
    Context().run(thread.start)
    return thread


def spawn(name: str, target: Callable[..., object], *arguments: object) -> None:
    """Like `start_thread`, for a thread that may be running when the process forks.

    With gevent, threads survive a fork, and a `Thread` would raise in the child when it ends. So a
    plain greenlet is used.
    """
    if _has_gevent():
        sys.modules["gevent"].spawn(own_work()(target), *arguments)
    else:
        start_thread(name, target, *arguments)


def _has_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def has_green_threads() -> bool:
    """Whether gevent or eventlet has replaced the threads of this process."""
    patcher = sys.modules.get("eventlet.patcher")
    return _has_gevent() or (patcher is not None and bool(patcher.is_monkey_patched("thread")))


def scheduler_id() -> int:
    """Threads with the same id can wait for each other.

    A green thread runs only within its OS thread, so each OS thread then has its own id.
    """
    return threading.get_native_id() if has_green_threads() else 0


def try_spawn(name: str, target: Callable[[], object]) -> bool:
    """Like `spawn`; False if this process cannot start a thread, or must not."""
    if not is_about_to_fork():
        with suppress(RuntimeError):  # the process is ending, or has reached its limit
            spawn(name, target)
            return True
    return False


def run_in_thread(call: Callable[[], object]) -> None:
    """Make the call in a new thread, or directly if this process cannot start one."""
    if not try_spawn("raft-query", call):
        call()


class Call(Generic[Result]):
    """A function call for another thread to make, which keeps the result or the error."""

    def __init__(self, call: Callable[..., Result]) -> None:
        self.done = threading.Event()
        self._call = call
        self._results: list[Result] = []
        self._errors: list[BaseException] = []

    def __call__(self, *arguments: object) -> None:
        try:
            self._results.append(self._call(*arguments))
        except (Exception, SystemExit) as error:  # noqa: BLE001 - `result` raises it
            self._errors.append(error)
        finally:
            self.done.set()

    def result(self) -> Result:
        if self._errors:
            raise self._errors[0]
        return self._results[0]


def wait(done: threading.Event, seconds: float) -> float:
    """Wait for the event, and return the seconds that are left.

    Time during which the process is frozen does not count. Otherwise it would wake up to a timeout,
    conclude that the database does not answer, and serve old values.
    """
    while seconds > 0 and not done.is_set():
        begun_at = time.monotonic()
        done.wait(min(seconds, SLICE_SECONDS))
        seconds -= min(time.monotonic() - begun_at, 2 * SLICE_SECONDS)
    return seconds


def wait_as_daemon(woken: threading.Event, seconds: float) -> None:
    """Like `woken.wait`. A greenlet that waits here does not keep `gevent.wait()` from ending."""
    gevent: Any = sys.modules.get("gevent")
    if _has_gevent() and isinstance(gevent.getcurrent(), gevent.Greenlet):
        with gevent.Timeout(seconds, exception=False, ref=False):
            woken.wait()
    else:
        woken.wait(seconds)


def run_blocking(call: Callable[[], Result], driver: str) -> Result:
    """Make a call that may wait in this database driver, without stopping gevent's other threads.

    Under gevent, threads are greenlets, and a driver that waits in C blocks all of them. So the
    call goes to gevent's pool of real threads. PyMySQL is the exception: it waits in Python, and
    its socket must stay in the thread that created it.
    """
    if not _has_gevent() or driver == "pymysql":
        return call()
    blocking = Call(call)  # catches errors, which the pool would print
    sys.modules["gevent"].get_hub().threadpool.apply(copy_context().run, [blocking])
    return blocking.result()
