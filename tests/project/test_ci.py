"""Each test runs in `.ci/run` or in a part of `.ci/more`. A test that is only skipped does not."""

import json
import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

pytestmark = pytest.mark.long

ROOT = Path(__file__).resolve().parents[2]
PYTEST = '"${pytest[@]}"'
ASKED_FOR = {f"RAFT_CONFIG_TEST_{program}": "1" for program in ("BROWSER", "ETCD", "NPM", "REDIS")}
SERVERS = {
    "tests/postgres.sh": {"RAFT_CONFIG_TEST_DB": "postgres", "PGHOST": "raft_config_"},
    "tests/mysql.sh": {"RAFT_CONFIG_TEST_DB": "mysql", "MYSQL_UNIX_PORT": "raft_config_"},
}
"""What these scripts export. No server has to run while tests are collected."""

NEEDS_NEWER_PYTHON = (
    "tests/app/live/test_new_threads.py::test_app_does_that_by_itself_where_threads_inherit"
)
"""Pytest leaves it out before Python 3.14. nox runs it with the newest Python."""


def make_variable(name):
    rule = f"value: ; $(info $({name}))"
    return shlex.split(output_of("make", "--silent", "--eval", rule, "value"))


def calls_of_pytest():
    """The arguments of each call, by its environment."""
    make_test = [*make_variable("QUICK"), *make_variable("LEFT_OUT")]
    make_check = ["-m", "not long", *make_variable("COVERED_BY")]
    calls = defaultdict(list, {(): [make_test, make_check]})
    scripts = "".join((ROOT / ".ci" / script).read_text() for script in ("run", "more"))
    for line in scripts.replace("\\\n", "").splitlines():
        before, found, arguments = line.partition(PYTEST)
        # With a plugin, tests run a second time, on another engine.
        if found and not before.lstrip().startswith("#") and " -p " not in arguments:
            environment = dict(ASKED_FOR)
            for word in before.split():
                environment |= SERVERS.get(word, {})
            words = output_of("bash", "-c", f"printf '%s\\n' {arguments}").splitlines()
            calls[tuple(environment.items())].append(words)
    return calls


def files_that_nox_runs():
    script = (ROOT / ".ci" / "run").read_text()
    arguments = re.search(r"^sensitive=\((.*?)\)$", script, re.DOTALL | re.MULTILINE)[1]
    return output_of("bash", "-c", f"words=({arguments}); echo ${{words[@]}}").split()


def output_of(*command, **options):
    ended = subprocess.run(  # noqa: S603 - our own
        command, cwd=ROOT, capture_output=True, text=True, check=False, **options
    )
    assert ended.returncode == 0, ended.stdout[-3000:] + ended.stderr
    return ended.stdout


def collected(environment, calls):
    """Ask pytest, in a process with this environment, which tests there are and which would run."""
    own = {name: value for name, value in os.environ.items() if "RAFT_CONFIG_TEST_" not in name}
    command = (sys.executable, "-m", __name__, json.dumps(calls))
    return json.loads(output_of(*command, env=own | dict(environment)).splitlines()[-1])


def test_each_test_runs_somewhere():
    calls = calls_of_pytest()
    with ThreadPoolExecutor(2) as pool:
        found = list(pool.map(collected, calls, calls.values()))
    seen, run = (
        {test for selection in found for test in selection[key]} for key in ("seen", "run")
    )
    seen |= set(collected((), [["tests"]])["seen"])  # also those of folders that no call names
    assert any(test.startswith("tests/system/remedies/") for test in seen)
    if NEEDS_NEWER_PYTHON.partition("::")[0] in files_that_nox_runs():
        run.add(NEEDS_NEWER_PYTHON)
    assert not seen - run, "Add these to .ci/more:\n" + "\n".join(sorted(seen - run))


class Collection:
    """A plugin of pytest."""

    def __init__(self):
        self.seen, self.run = [], []

    def pytest_itemcollected(self, item):
        self.seen.append(item.nodeid)

    def pytest_collection_finish(self, session):
        self.run += [item.nodeid for item in session.items]


if __name__ == "__main__":
    plugin = Collection()
    quiet = ("--collect-only", "-qq", "--assert=plain", "-p", "no:cacheprovider")
    for call in json.loads(sys.argv[1]):
        if pytest.main([*call, *quiet], [plugin]):
            sys.exit(f"This selects no test, or cannot be collected: pytest {shlex.join(call)}")
    print(json.dumps(vars(plugin)))  # noqa: T201 - the answer
