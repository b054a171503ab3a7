"""How much processor time raft_config adds to the smallest request of a new project.

The view answers with one number. Django's WSGI application is called without a server, whose own
time would hide the difference.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
from contextlib import ExitStack

from .new_project import WITH_APP, WITHOUT, new_project

URLS = """
from django.apps import apps
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.cache import cache_page

MAX_ITEMS = 30

if apps.is_installed("raft_config"):
    from raft_config import config

    def page(request):
        return HttpResponse(str(config.MAX_ITEMS))
else:
    def page(request):
        return HttpResponse(str(MAX_ITEMS))

def user(request):
    return HttpResponse(str(request.user.is_authenticated))

@cache_page(3600)
def cached_page(request, case):
    return page(request)

urlpatterns = [path("", page), path("user", user), path("cached/<case>", cached_page)]
"""

SERVE = """
import io, sys, time
from mysite.wsgi import application

def start_response(status, headers):
    assert status == "200 OK", status

for line in sys.stdin:
    count, path, cookie = line.removesuffix("\\n").split(" ")
    request = {"REQUEST_METHOD": "GET", "PATH_INFO": path, "HTTP_HOST": "localhost"}
    request |= {"wsgi.url_scheme": "http", "wsgi.input": io.BytesIO(), "HTTP_COOKIE": cookie}
    begun_at = time.process_time()
    for _ in range(int(count)):
        application(dict(request), start_response).close()
    print((time.process_time() - begun_at) / int(count), flush=True)
"""

SET = "import django; django.setup(); from raft_config import *; config.MAX_ITEMS = %s"
SHARE = "Conditional(30, {'10 %': 50})"
CASES = {
    "one setting": ("30", ""),
    "with a share of visitors": (SHARE, f"raft_config_visitor={'7' * 32}"),
    "the same at a first visit, which sets the cookie": (SHARE, ""),
}
"""The value, and the cookie that the visitor sends."""

STAFF = "Conditional(30, {'staff': 50})"
CACHED_CASES = {
    "a hit of cache_page, without rules": ["Conditional(30)"],
    "a hit, with a rule on staff": [STAFF],
    "the same on a second copy": ["Conditional(40, {'staff': 50})", STAFF],
}
"""The values that the setting has in turn. The page is cached with each; the last is measured."""

Page = tuple["subprocess.Popen[str]", str]
"""The process that serves it, and its path."""


def main() -> None:
    """Let both projects answer in turn."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--requests", type=int, default=100)
    options = parser.parse_args()
    with new_project() as project, ExitStack() as stack:
        (project.folder / "mysite/urls.py").write_text(URLS)
        project.run(WITH_APP, "manage.py", "migrate", "-v0")
        both = [
            stack.enter_context(project.start(variant, "-c", SERVE))
            for variant in (WITHOUT, WITH_APP)
        ]
        for name, (value, cookie) in CASES.items():
            project.run(WITH_APP, "-c", SET % value)
            compare(name, [(process, "/") for process in both], cookie, options)
        for number, (name, values) in enumerate(CACHED_CASES.items()):
            pages = [(process, f"/cached/{number}") for process in both]
            for value in values:
                project.run(WITH_APP, "-c", SET % value)
                serve(*pages[1], requests=1, cookie="")
            compare(name, pages, "", options)
        pages = [(both[0], "/"), (both[0], "/user")]
        compare(
            "without the app, a page that asks for the user, as a share must", pages, "", options
        )


def compare(name: str, pages: list[Page], cookie: str, options: argparse.Namespace) -> None:
    """Print the cost of the second page beside that of the first."""
    _warming, *pairs = [
        [serve(*page, options.requests, cookie) for page in pages]
        for _ in range(1 + options.rounds)
    ]
    plain, other = (1e6 * statistics.median(timings) for timings in zip(*pairs, strict=True))
    ratio = statistics.median(second / first for first, second in pairs)
    print(f"{name}: {other:.0f} µs against {plain:.0f} µs; {ratio:.2f} times as much")


def serve(process: subprocess.Popen[str], path: str, requests: int, cookie: str) -> float:
    """The seconds of processor for each of these requests."""
    assert process.stdin is not None
    assert process.stdout is not None
    print(requests, path, cookie, file=process.stdin, flush=True)
    return float(process.stdout.readline())


if __name__ == "__main__":
    main()
