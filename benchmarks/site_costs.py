"""The measurements of `benchmarks.against --site`: a read, a page and the start of a process."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from . import request, start
from .new_project import WITH_APP, new_project

Measure = Callable[[], float]
"""Each call measures once, and returns seconds of processor time."""

READS = 100_000
PAGES = 500

READ = """
import django, sys, time, timeit
django.setup()
from raft_config import config
timer = timeit.Timer("config.MAX_ITEMS", timer=time.process_time, globals=globals())
for line in sys.stdin:
    print(timer.timeit(int(line)), flush=True)
"""
"""It answers each number with the seconds that so many reads take."""


@contextmanager
def measures_of(checkout: Path) -> Iterator[dict[str, Measure]]:
    """Set up projects that use that checkout; yield the measurements by their names."""
    cases = {
        f"{READS:,} reads": reads(checkout),
        f"{PAGES} pages": pages(checkout, "one setting"),
        f"{PAGES} pages with a share": pages(checkout, "with a share of visitors"),
        "start up to the first page": first_page(checkout),
    }
    with ExitStack() as stack:
        measures = {name: stack.enter_context(case) for name, case in cases.items()}
        for measure in measures.values():
            measure()  # The first call compiles modules and loads the settings.
        yield measures


@contextmanager
def reads(checkout: Path) -> Iterator[Measure]:
    """Reads of a stored value, outside a request."""
    with new_project(checkout) as project:
        start.prepare(project)
        with project.start(WITH_APP, "-c", READ) as process:

            def measure() -> float:
                assert process.stdout is not None
                print(READS, file=process.stdin, flush=True)
                return float(process.stdout.readline())

            yield measure


@contextmanager
def pages(checkout: Path, case: str) -> Iterator[Measure]:
    """Requests for the smallest page, in one of the cases of `benchmarks.request`."""
    value, cookie = request.CASES[case]
    with new_project(checkout) as project:
        (project.folder / "mysite/urls.py").write_text(request.URLS)
        project.run(WITH_APP, "manage.py", "migrate")
        project.run(WITH_APP, "-c", request.SET % value)
        with project.start(WITH_APP, "-c", request.SERVE) as process:
            yield lambda: PAGES * request.serve(process, "/", PAGES, cookie)


@contextmanager
def first_page(checkout: Path) -> Iterator[Measure]:
    """A new web process that serves one page, as in `benchmarks.start`."""
    with new_project(checkout) as project:
        start.prepare(project)

        def measure() -> float:
            _megabytes, seconds = json.loads(project.run(WITH_APP, "-c", start.FIRST_PAGE))
            return float(seconds)

        yield measure
