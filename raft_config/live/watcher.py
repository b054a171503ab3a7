"""Calls the listeners of changes in this process: `config_changed`, and each setting's `on_change`.

In the process that makes a change, they are called before the write returns. In every other process
a thread looks at the version file ten times a second. The thread runs only if there are listeners.
It starts with the first request or read, also after a fork, and reports no earlier changes.
"""

from __future__ import annotations

import logging
import os
import threading
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from django.db import connections

from ..conf import get_config
from ..exceptions import ConfigurationError
from ..schema import (
    SchemaError,
    Setting,
    declared,
    for_everybody,
    listeners,
    own,
    present_names,
    resolve,
)
from ..signals import config_changed
from ..storage.version_file import query_apart, version_file_of
from .cache import latest
from .loaded import Loaded

if TYPE_CHECKING:
    from .history import Change

logger = logging.getLogger("raft_config")

WATCH_SECONDS: Final = 0.1

MAX_RECORDS: Final = 10_000
"""The most changes that are reported at once; older ones are dropped."""


class Watcher:
    """One per process."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._pid = 0
        self._thread: threading.Thread | None = None
        self._without_listeners: Mapping[str, Setting] | None = None
        """The declared settings, if none has a listener. Kept, because every request asks."""
        self._announced: int | None = None
        """The version that listeners know; None until values could be loaded."""

    def listen(self, **_: Any) -> None:
        """Watch from now on, if there are listeners. Calling it again does nothing."""
        try:
            if self._pid == os.getpid() or not self._has_listeners():
                return
        except ConfigurationError:  # the checks report it; no page should fail
            return
        self._pid = os.getpid()
        self._announced = _version(latest())
        self._thread = threading.Thread(target=self._watch, name="raft-watch", daemon=True)
        self._thread.start()

    def _has_listeners(self) -> bool:
        if config_changed.receivers:
            return True
        settings = declared()
        if settings is not self._without_listeners and not any(
            each.on_change for each in settings.values()
        ):
            self._without_listeners = settings
        return settings is not self._without_listeners

    def forget_parent(self) -> None:
        """After a fork: the thread that held the lock may not exist in this process."""
        self._lock = threading.RLock()

    def stop(self) -> None:
        """Stop watching, until `listen` is called again."""
        self._pid, self._thread = 0, None

    def announce(self) -> None:
        """Call the listeners for every change since the last call."""
        if self._pid == os.getpid():
            self._catch_up()
        else:
            self.listen()

    def _catch_up(self) -> bool:
        """Announce all changes; return False if that failed and has to be tried again.

        It raises nothing: the change is made, and a listener's failure must not affect the writer.
        """
        try:
            return self._announce_all()
        except Exception:
            logger.exception(
                "Listeners of changed settings could not be called; this is tried again"
            )
            return False

    def _announce_all(self) -> bool:
        with self._lock:  # in the order of the log
            loaded = latest()
            before, now = self._announced, _version(loaded)
            if now is None:
                return False
            is_later = before is not None and now > before
            changed = list(_changed_since(before or 0, loaded)) if is_later else []
            self._announced = now
            for facts in changed:
                _call_listeners(facts)
            return True

    def _watch(self) -> None:
        seen = -1  # no token, so changes while this thread started are announced too
        while True:
            time.sleep(WATCH_SECONDS)
            if self._thread is not threading.current_thread():
                return
            with suppress(ConfigurationError):  # the checks report it
                token = version_file_of(get_config()).token()
                if token != seen and self._catch_up():
                    seen = token
            connections.close_all()  # listeners may have used other databases


def _version(loaded: Loaded) -> int | None:
    return loaded.version if loaded.is_complete else None


def _changed_since(before: int, loaded: Loaded) -> Iterable[Mapping[str, Any]]:
    """The arguments for listeners, for each declared setting that has another value now."""
    from .history import changes  # noqa: PLC0415 - only needed for listeners

    alias = get_config().database
    records = query_apart(
        alias,
        lambda: changes(after_index=before, before_index=loaded.version + 1, limit=MAX_RECORDS),
    )
    latest_changes: dict[str, Change] = {}
    texts: dict[str, str | None] = {name: each.text for name, each in loaded.stored.items()}
    present = present_names()
    for record in records:  # the newest first, so that what was before the oldest is left
        latest_changes.setdefault(present.get(record.name, record.name), record)
        texts[record.name] = record.old
    texts_before = resolve({name: text for name, text in texts.items() if text is not None})
    for name, change in latest_changes.items():
        setting = loaded.declared.get(name)
        if setting is None or setting.is_from_environment:
            continue
        old: Any = setting.default
        if name in texts_before:
            with suppress(SchemaError):
                old = setting.decode_given(texts_before[name])
        new = loaded.conditional.get(name, loaded.values[name])
        if old != new:  # or other conditions; listeners get the values for everybody
            yield {
                "name": name,
                "old_value": for_everybody(old),
                "new_value": for_everybody(new),
                "index": change.index,
                "user": change.note.user,
                "comment": change.note.comment,
                "origin": change.note.origin,
            }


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
os.register_at_fork(after_in_child=watcher.forget_parent)
