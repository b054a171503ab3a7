"""The background thread of a process. It runs only while it has something to do."""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from random import SystemRandom
from typing import Final

from ..conf.isolation import may_work_in_background
from ..conf.problem_log import OngoingProblems
from ..exceptions import ConfigurationError
from .threads import try_spawn, wait_as_daemon

logger = logging.getLogger("raft_config")

TURN_SECONDS: Final = 0.1

IDLE_POLL_SECONDS = 30.0
"""The longest pause between two polls. Pauses are random, so workers do not connect at once."""

UNCHECKED_SECONDS: Final = 3 * IDLE_POLL_SECONDS
"""A process that has not checked its values for this long could not poll. A fork may double one
pause, and the poll after it may be slow."""

Job = Callable[[], None]


class Worker:
    """Calls each job ten times a second, and when the database reports a change. Off in tests."""

    def __init__(self, turn_seconds: Callable[[], float]) -> None:
        """`turn_seconds` returns how long to sleep between two turns."""
        self.jobs: dict[Job, float] = {}
        """Maps each job to the monotonic time of its first call."""
        self.idle_job: Job | None = None
        """The one job that no program waits for."""
        self._turn_seconds = turn_seconds
        self._begin_process()

    def _begin_process(self) -> None:
        self._lock = threading.RLock()
        self._woken = threading.Event()
        self._ended: threading.Event | None = None
        """The thread that should run sets this when it ends. It also identifies that thread,
        because gevent may change a thread's id."""
        self._is_paused = False
        self._problems = OngoingProblems()

    @property
    def is_running(self) -> bool:
        return self._ended is not None

    def add(self, job: Job, delay_seconds: float = 0.0) -> None:
        """Call `job` on every turn, also in a forked child. An idle job should return at once."""
        is_new = job not in self.jobs
        self.jobs[job] = time.monotonic() + delay_seconds
        if is_new:
            self.wake()
        self._start()

    def remove(self, job: Job) -> None:
        self.jobs.pop(job, None)

    def _start(self) -> None:
        """Start the thread if it is needed, unless it is already running."""
        with self._lock:
            if self.is_running or not self._is_needed():
                return
            self._woken = woken = threading.Event()  # gevent may have patched the class since
            self._ended = ended = threading.Event()
        if not try_spawn("raft-watch", partial(self._run, woken, ended)):
            self._ended = None

    def _is_needed(self) -> bool:
        # The thread may have been started before the tests, by a module that imports wsgi.py.
        return bool(self.jobs) and not self._is_paused and may_work_in_background()

    def restart(self) -> None:
        """Replace the thread. The old one ends after its turn."""
        self._ended = None
        self.wake()
        self._start()

    def start_again(self, delay_seconds: float) -> None:
        """Start over in a forked child, which has none of its parent's threads."""
        self._begin_process()
        self.jobs = dict.fromkeys(self.jobs, time.monotonic() + delay_seconds)
        self._start()

    def pause(self, seconds: float) -> None:
        """Do without the thread until `resume`. Wait up to `seconds` for it to end."""
        self._is_paused = True
        if ended := self._ended:
            self.wake()
            ended.wait(seconds)

    def resume(self) -> None:
        if self._is_paused:
            self._is_paused = False
            self._start()

    def wake(self) -> None:
        """Begin the next turn at once."""
        self._woken.set()

    def stop(self) -> None:
        """Make the thread end after this turn, and remove all jobs."""
        self._ended = None
        self.jobs = {}
        self.wake()

    def _run(self, woken: threading.Event, ended: threading.Event) -> None:
        while self._should_continue(ended):
            for job, begins_at in [*self.jobs.items()]:
                if time.monotonic() >= begins_at:
                    self._call(job)
            self._problems.note_success()
            first_begins_at = min([*self.jobs.values()], default=0.0)
            seconds = max(self._turn_seconds(), first_begins_at - time.monotonic())
            if [*self.jobs] == [self.idle_job]:
                wait_as_daemon(woken, seconds)
            else:  # the program may be waiting for a signal
                woken.wait(seconds)
            woken.clear()
        ended.set()

    def _should_continue(self, ended: threading.Event) -> bool:
        with self._lock:
            if self._ended is ended and not self._is_needed():
                self._ended = None
            return self._ended is ended

    def _call(self, job: Job) -> None:
        try:
            with suppress(ConfigurationError):  # the checks report it
                job()
        except Exception as error:  # the thread has to outlive any failure
            if self._problems.begins("the background work of this process fails", type(error)):
                logger.exception("The background work of this process fails; it is tried again")


class IdlePolls:
    """The job that keeps the values current while none is read. Any thread may use it.

    A task worker reads a flag in the morning, and the flag is switched off at noon. At night, its
    next task meets a restart of the database. It should not fail, and must not find the flag on.

    The invariant: a process uses its last values during an outage only if it has *checked* them
    shortly before. A check is an attempt that finds them current, or that fails. A process that
    could not poll, because it was frozen or has no background thread, drops its values at the first
    failure. A web process never does, because all its pages would fail.
    """

    def __init__(self, worker: Worker, poll: Callable[[], None], *, is_enabled: bool) -> None:
        self.checked_at = -math.inf
        self._serves_since = math.inf
        self._worker = worker
        worker.idle_job = self._run
        self._poll = poll
        self._is_enabled = is_enabled

    @property
    def were_missed(self) -> bool:
        """Whether the values may lack any change, and so a failure has to drop them."""
        idle_until = min(time.monotonic(), self._serves_since)
        return idle_until > self.checked_at + UNCHECKED_SECONDS

    def note_first_request(self) -> None:
        """From now on, this is a web process. It needs values even if no page has read any yet."""
        self._serves_since = time.monotonic()
        self.plan_next()

    def plan_next(self) -> None:
        """Plan a poll, in place of the one that was planned."""
        if self._is_enabled:
            self._worker.add(self._run, IDLE_POLL_SECONDS * SystemRandom().uniform(0.5, 1.0))

    def _run(self) -> None:
        self.plan_next()
        self._poll()

    def before_fork(self, seconds: float) -> None:
        """End the worker's thread if it runs only for these polls. Python warns of any thread."""
        if [*self._worker.jobs] == [self._run]:
            self._worker.pause(seconds)

    def continue_in_child(self) -> None:
        self._serves_since = math.inf
        if self._run in self._worker.jobs:
            self.plan_next()  # or all children would poll at the same moment
