"""Every Python and Django that the package supports: `nox` runs all, `nox --list` names them.

    nox -s "tests(3.15-6.1)"          one pair
    nox -s lowest                     the oldest releases that pyproject.toml allows
    nox -s newest                     the newest releases that it allows
    nox -s prerelease                 the next Django, once it has an alpha release
    nox -s one_node                   a single site with this Python, also on Windows and macOS
    nox -s dist                       the wheel and the sdist, in dist/
    tests/postgres.sh nox -R          all again, on PostgreSQL, in the environments already made

A session runs what can tell the pairs apart: not the pure core and its simulation, which know no
Django, not the types, and not the tests that start servers and whole clusters of them. Only
`lowest` and `newest` also run the long tests. Words after `--` replace that choice.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import nox

nox.options.default_venv_backend = "venv"
nox.options.error_on_missing_interpreters = True

PAIRS = [
    *(("3.10", "5.2"), ("3.11", "5.2")),
    *(("3.12", "5.2"), ("3.12", "6.0"), ("3.12", "6.1")),
    *(("3.13", "5.2"), ("3.13", "6.0"), ("3.13", "6.1")),
    *(("3.14", "5.2"), ("3.14", "6.0"), ("3.14", "6.1")),
    ("3.15", "6.1"),
]
"""Django 6 needs Python 3.12, and only its newest release is run on Python 3.15."""

LEFT_OUT = (
    *("raft/core", "raft/simulation", "raft/exhaustive_search", "project/test_typing.py"),
    *("system/browser", "system/e2e", "system/containers", "system/faults", "system/hosts"),
    *("system/power", "features/attacks/test_server.py"),
    # These need further drivers, and Debian's uWSGI, which is built for Debian's Python.
    *("app/process/test_promises.py", "app/process/test_same_site.py"),
    "app/process/test_servers.py",
    # It collects every test, so it needs all of requirements-dev.txt.
    "project/test_ci.py",
)
IGNORED = tuple(f"--ignore=tests/{path}" for path in LEFT_OUT)
WITH_LONG_TESTS = ("-m", "not e2e", *IGNORED)
WITHOUT_LONG_TESTS = ("-m", "not e2e and not long", "--hypothesis-profile", "quick", *IGNORED)

TOOLS = (
    *("aiosmtpd", "build", "django-constance", "django-waffle", "granian", "gunicorn", "hatchling"),
    *("hypothesis", "markdown", "polib", "pytest", "pytest-django", "pytest-randomly"),
    *("pytest-xdist", "griffelib", "jinja2", "standardwebhooks", "time-machine", "uvicorn"),
    "django-dynamic-preferences",  # the benchmarks compare with it
    "pymysql",  # the project that leaves constance imports it, on any database
)
"""What these tests need beside the package and its extras."""

ONE_NODE = (
    *("app/admin/test_editor.py", "app/admin/test_history.py", "app/admin/test_list.py"),
    *("app/api/test_settings.py", "app/api/test_writes.py", "app/cli/test_values.py"),
    *("app/schema", "app/writing/test_config.py"),
    "system/integration/test_windows.py",
)
"""They need no second node, no server and no fork."""


@nox.session
@nox.parametrize(("python", "django"), PAIRS, ids=["-".join(pair) for pair in PAIRS])
def tests(session: nox.Session, django: str) -> None:
    """The newest of one Django, and for the rest the pinned releases."""
    pins = pinned(session, lambda name: name != "django")
    session.install("-c", pins, f"django~={django}.0", *bounds(), *TOOLS, "psycopg[binary]")
    run_tests(session, WITHOUT_LONG_TESTS)


@nox.session(python="3.10")
def lowest(session: nox.Session) -> None:
    """The oldest releases that the package allows, under the oldest Python."""
    oldest = [f"{name}=={version}" for name, version in bounds().items()]
    pins = pinned(session, TOOLS.__contains__)
    session.install("-c", pins, *oldest, *TOOLS, "psycopg[binary]")
    run_tests(session, WITH_LONG_TESTS)


@nox.session(python="3.15")
def newest(session: nox.Session) -> None:
    """The newest Django, DRF, asgiref, Celery and other dependencies, under the newest Python."""
    pins = pinned(session, TOOLS.__contains__)
    session.install("--upgrade", "-c", pins, "asgiref", *bounds(), *TOOLS, "psycopg[binary]")
    run_tests(session, WITH_LONG_TESTS)


@nox.session(default=False)
def prerelease(session: nox.Session) -> None:
    """The newest Django for this Python, even a pre-release or one beyond our bound."""
    pins = pinned(session, TOOLS.__contains__)
    session.install("--upgrade", "-c", pins, *bounds(), *TOOLS, "psycopg[binary]")
    session.install("--upgrade", "--pre", "django")
    version = str(session.run("python", "-m", "django", "--version", silent=True)).strip()
    series = re.match(r"\d+\.\d+", version)[0]
    if any(series == django for _python, django in PAIRS):
        session.skip(f"The newest Django is {version}, which the other sessions test.")
    run_tests(session, WITHOUT_LONG_TESTS)


@nox.session(default=False)
def one_node(session: nox.Session) -> None:
    """What a single site does, with the pinned releases."""
    session.install("-c", pinned(session, bool), *bounds(), *TOOLS, "psycopg[binary]")
    quick = ("-m", "not long", "--hypothesis-profile", "quick")
    paths = (f"tests/{path}" for path in ONE_NODE)
    session.run("python", "-m", "pytest", *quick, *paths, *session.posargs, env={"PYTHONUTF8": "1"})
    development = "tests/system/integration/test_development.py"
    session.run("python", "-m", "pytest", development, *session.posargs)


@nox.session(default=False)
def dist(session: nox.Session) -> None:
    """Build what is published, and check it as a package index would."""
    session.install("build", "twine", "readme-renderer[md]")
    shutil.rmtree("dist", ignore_errors=True)
    session.run("python", "-m", "build")
    session.run("python", "-m", "twine", "check", "--strict", *Path("dist").iterdir())
    (wheel,) = Path("dist").glob("*.whl")
    tag = f"v{wheel.name.split('-')[1]}"
    if os.environ.get("GITHUB_REF_TYPE") == "tag" and os.environ["GITHUB_REF_NAME"] != tag:
        session.error(f"The tag must be {tag}, as __version__ in raft_config/__init__.py says.")


def run_tests(session: nox.Session, choice: tuple[str, ...]) -> None:
    workers = ("-n", "2", "--dist", "worksteal")
    session.run("python", "-m", "pytest", *workers, *(session.posargs or choice))


def bounds() -> dict[str, str]:
    """The lower bound of each dependency, those of the extras too."""
    project = nox.project.load_toml("pyproject.toml")["project"]
    extras = project["optional-dependencies"].values()
    asked = [*project["dependencies"], *(requirement for extra in extras for requirement in extra)]
    return dict(re.match(r"([\w.\[\]-]+)>=([\w.]+)", requirement).groups() for requirement in asked)


def pinned(session: nox.Session, keep: Callable[[str], bool]) -> str:
    """A file with what the requirements files say of the packages that are kept."""
    files = ("requirements.txt", "requirements-dev.txt")
    lines = [line for name in files for line in Path(name).read_text().splitlines()]
    kept = [line for line in lines if "==" in line and keep(line.partition("==")[0])]
    path = Path(session.create_tmp()) / "pins.txt"
    path.write_text("\n".join(kept))
    return str(path)
