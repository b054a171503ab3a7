"""The background thread of a process. It runs only while it has something to do."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from ..conf.isolation import may_work_in_background
from ..conf.problem_log import OngoingProblems
from ..exceptions import ConfigurationError
from .forks import is_about_to_fork
from .threads import spawn

logger = logging.getLogger("raft_config")

TURN_SECONDS: Final = 0.1

Job = Callable[[], None]


class Worker:
    """Calls each job ten times a second, and when the database reports a change. Off in tests."""

    def __init__(self, between_turns: Callable[[], float], is_needed: Callable[[], bool]) -> None:
        """`between_turns` returns the seconds to sleep between two turns.

        Without jobs, the thread keeps running only while `is_needed()` returns True.
        """
        self.jobs: dict[Job, float] = {}
        """Maps each job to the monotonic time of its first call."""
        self._between_turns = between_turns
        self._woken = threading.Event()
        self._is_needed = is_needed
        self._lock = threading.RLock()
        self._thread_token: object = None
        """Identifies the thread that should run. Not a thread id, which gevent may change."""
        self._problems = OngoingProblems()

    @property
    def is_running(self) -> bool:
        return self._thread_token is not None

    def add(self, job: Job, delay_seconds: float = 0.0) -> None:
        """Call `job` on every turn, also in a forked child. An idle job should return at once."""
        self.jobs[job] = time.monotonic() + delay_seconds
        self.start(delay_seconds)

    def remove(self, job: Job) -> None:
        self.jobs.pop(job, None)

    def start(self, delay_seconds: float = 0.0) -> None:
        """Start the thread, unless it is already running."""
        with self._lock:
            if self.is_running or not may_work_in_background() or is_about_to_fork():
                return
            self._thread_token = token = object()
        try:
            spawn("raft-watch", self._run, token, delay_seconds)
        except RuntimeError as error:  # the process is ending, or has reached its limit
            self._thread_token = None
            logger.debug("The thread of this process cannot be started: %s", error)

    def restart(self) -> None:
        """Replace the thread, if there is one. The old one ends after its turn."""
        if self.is_running:
            self._thread_token = None
            self.start(TURN_SECONDS)

    def start_again(self, delay_seconds: float) -> None:
        """Start over in a forked child, which has none of its parent's threads."""
        self._lock = threading.RLock()
        self._thread_token = None
        self._problems = OngoingProblems()
        self._woken = threading.Event()
        if self.jobs:
            self.start(delay_seconds)

    def wake(self) -> None:
        """Begin the next turn at once."""
        self._woken.set()

    def stop(self) -> None:
        """Make the thread end after this turn, and remove all jobs."""
        self._thread_token = None
        self.jobs = {}

    def _run(self, token: object, delay_seconds: float) -> None:
        time.sleep(delay_seconds)
        self._woken = woken = threading.Event()  # gevent may have patched the class since
        while self._should_continue(token):
            woken.clear()
            for job, begins_at in [*self.jobs.items()]:
                if time.monotonic() >= begins_at:
                    self._call(job)
            if not self._call(lambda: woken.wait(self._between_turns())):
                time.sleep(TURN_SECONDS)
            self._problems.note_success()

    def _should_continue(self, token: object) -> bool:
        with self._lock:
            if self._thread_token is not token:
                return False
            # The thread may have been started before the tests, by a module that imports wsgi.py.
            if not may_work_in_background() or not (self.jobs or self._is_needed()):
                self._thread_token = None
            return self._thread_token is token

    def _call(self, job: Callable[[], object]) -> bool:
        try:
            with suppress(ConfigurationError):  # the checks report it
                job()
                return True
        except Exception as error:  # the thread has to outlive any failure
            if self._problems.begins("the background work of this process fails", type(error)):
                logger.exception("The background work of this process fails; it is tried again")
        return False
