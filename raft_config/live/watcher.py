"""Calls the listeners of changes in this process: `config_changed`, and each setting's `on_change`.

In the process that makes a change, they are called before the write returns. In every other process
a thread looks at the version file ten times a second. If there are listeners, it starts with the
first request or read, also after a fork, and reports no earlier changes.

In a web process of a single node the same thread keeps time (see `alarm`), so that both need one
connection and one query a second.
"""

from __future__ import annotations

import logging
import os
import sys
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from ..compat import has_receivers, is_under_test
from ..conf import get_config
from ..conf.ongoing import OngoingProblems
from ..exceptions import ConfigurationError
from ..schema import declared, for_everybody, listeners, own, present_names
from ..schema.declarations import has_on_change
from ..signals import config_changed
from ..storage.local.version_file import CHECK_SECONDS, version_file_of
from ..storage.queries import query_apart
from ..storage.side_connections import side_connections
from .alarm import Alarm
from .cache import latest
from .loaded import Loaded
from .tracebacks import hides_secrets
from .visitors import visiting

logger = logging.getLogger("raft_config")

WATCH_SECONDS: Final = 0.1

MAX_RECORDS: Final = 10_000
"""How many changes of the history are searched for who made them."""


class Watcher:
    """One per process."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._pid = 0
        self._thread: threading.Thread | None = None
        self._announced: Loaded | None = None
        """The values that listeners know."""
        self._alarm: Alarm | None = None
        self._serving_pid = 0
        """This process, once it has had a request."""
        self._problems = OngoingProblems()

    def listen(self, **_: Any) -> None:
        """Watch from now on, if there are listeners. Calling it again does nothing."""
        try:
            if not (has_on_change() or has_receivers(config_changed)) or self._pid == os.getpid():
                return
        except ConfigurationError:  # the checks report it; no page should fail
            return
        # First, because loading calls this again. Other threads must not compare with old values.
        self._announced, self._pid = None, os.getpid()
        self._announced = latest()
        if not is_under_test():
            self._start()

    def keep_time(self, *, has_request: bool = False) -> None:
        """Drive a single node from now on: this is a web process. Never in a test.

        Before its first request it may be a server's main process, which only forks the workers.
        So the thread waits a second, and moves to the children if the process forks. uWSGI forks
        without telling Python, so there it waits for a request.
        """
        if self._serving_pid == os.getpid() or is_under_test():
            return
        if has_request:
            self._serving_pid = os.getpid()
        elif "uwsgi" in sys.modules:
            return
        with suppress(ConfigurationError):  # the checks report it
            if get_config().is_single_and_web_driven:
                # Another thread: one from before gevent patched this process would end itself.
                self._alarm, self._thread = self._alarm or Alarm(), None
                self._start(WATCH_SECONDS if has_request else CHECK_SECONDS)

    def _start(self, delay_seconds: float = WATCH_SECONDS) -> None:
        if self._thread is None or not self._thread.is_alive():
            self._thread = threading.Thread(
                None, self._watch, "raft-watch", [delay_seconds], daemon=True
            )
            self._thread.start()

    def forget_parent(self) -> None:
        """After a fork: the thread that held the lock may not exist in this process."""
        self._lock, self._thread = threading.RLock(), None
        self._alarm = Alarm() if self._alarm and not self._serving_pid else None
        if self._alarm:
            self._start(CHECK_SECONDS)

    def leave_to_child(self) -> None:
        """After a fork: a process that forks before its first request will never get one."""
        if self._alarm and not self._serving_pid and self._pid != os.getpid():
            self._thread = None

    def stop(self) -> None:
        """Stop watching, until `listen` or `keep_time` is called again."""
        self._pid, self._serving_pid, self._thread, self._alarm = 0, 0, None, None

    def announce(self) -> None:
        """Call the listeners for every change since the last call, if this process listens.

        It raises nothing: the change is made, and a listener's failure must not affect the writer.
        """
        if self._pid != os.getpid():
            return
        try:
            self._announce_all()
        except ConfigurationError:
            return  # the checks report it
        except Exception:
            logger.exception(
                "Listeners of changed settings could not be called; this is tried again"
            )

    @hides_secrets
    def _announce_all(self) -> None:
        with self._lock, visiting(None):  # in the order of the log, and alike in each process
            before, now = self._announced, latest()
            if now is before or not now.is_complete:
                return
            changed = _changes(before, now) if before else []
            self._announced = now
            for facts in changed:
                _call_listeners(facts)

    def _watch(self, seconds: float) -> None:
        while True:
            time.sleep(seconds)
            # It may have been started before the tests, by a module that imports wsgi.py.
            if self._thread is not threading.current_thread() or is_under_test():
                return
            seconds = WATCH_SECONDS
            try:
                seconds = min(seconds, self._look())
            except ConfigurationError:
                continue  # the checks report it
            except Exception:  # the thread has to outlive any failure
                if self._problems.begins("this web process cannot drive its node"):
                    logger.exception("This web process cannot drive its node; this is tried again")
            else:
                self._problems.note_success()

    def _look(self) -> float:
        """Return the seconds until the next look at the row, so that no request has to make it."""
        config = get_config()
        file = version_file_of(config)
        with side_connections(config.database):
            if self._alarm:
                self.listen()  # a web process that has had no request
            self.announce()
            if self._alarm:
                self._alarm.drive_if_due(config)
        left = file.check_at - time.monotonic()
        return left if left > 0 else WATCH_SECONDS


def _changes(before: Loaded, now: Loaded) -> list[dict[str, Any]]:
    """The arguments for listeners, for each setting with another value or other conditions.

    The values are compared, and the history only says who changed them. A restored backup or a
    loaded dump replaces both at once.
    """
    from .history import changes  # noqa: PLC0415 - only needed for listeners

    pairs = {
        name: (_given(before, name), _given(now, name))
        for name in now.declared
        if before.stored_value(name) != now.stored_value(name)
    }
    pairs = {name: (old, new) for name, (old, new) in pairs.items() if old != new}
    if not pairs:
        return []
    records = query_apart(
        get_config().database,
        lambda: changes(
            after_index=before.version, before_index=now.version + 1, limit=MAX_RECORDS
        ),
    )
    present = present_names()
    last = {present.get(each.name, each.name): each for each in reversed(records)}
    found = []
    for name, (old, new) in pairs.items():
        change = last.get(name)
        found.append(
            {
                "name": name,
                "old_value": for_everybody(old),
                "new_value": for_everybody(new),
                "index": change.index if change else now.version,
                "user": change.note.user if change else "",
                "comment": change.note.comment if change else "",
                "origin": change.note.origin if change else "restore",
            }
        )
    return sorted(found, key=lambda each: each["index"])


def _given(loaded: Loaded, name: str) -> Any:
    """The value with its conditions. A test may have declared or renamed the setting since."""
    setting = declared()[name]
    known = next((each for each in (name, *setting.renamed_from) if each in loaded.values), None)
    return setting.default if known is None else loaded.conditional.get(known, loaded.values[known])


def _call_listeners(facts: Mapping[str, Any]) -> None:
    def own_facts() -> dict[str, Any]:
        return {name: own(fact) for name, fact in facts.items()}

    config_changed.send_robust(Watcher, **own_facts())
    name = facts["name"]
    try:
        calls = listeners(name)
    except ConfigurationError as error:
        logger.error("The on_change of %s cannot be called: %s", name, error)  # noqa: TRY400 - no bug
        return
    for call in calls:
        try:
            call(**own_facts())
        except Exception:  # noqa: PERF203 - the others are called all the same
            logger.exception("A listener of %s failed; the change stands", name)


watcher: Final = Watcher()
"""The watcher of this process."""
if hasattr(os, "register_at_fork"):  # not on Windows
    os.register_at_fork(
        after_in_child=watcher.forget_parent, after_in_parent=watcher.leave_to_child
    )
