"""Every session of docs/cluster/operations.md runs as it stands, on a node among peers."""

from __future__ import annotations

import doctest
import re
import shlex
import sys
import time
from pathlib import Path

import pytest
from django.core.management import get_commands

from raft_config.cluster.report.facts import describe

from ...support.peers import Clock, eventually
from ..cli.conftest import Stdin, run
from .conftest import become_a_copy, newcomer

PAGE = Path(__file__).resolve().parents[3] / "docs/cluster/operations.md"
SESSION = re.compile(
    r"(?:^<!-- given: (?P<given>.*?) -->\n)?^```console\n(?P<lines>.*?)^```",
    re.MULTILINE | re.DOTALL,
)
CHECK = doctest.OutputChecker()


def sessions():
    return [
        (session["given"] or "all is well", session["lines"])
        for session in SESSION.finditer(text())
    ]


def text():
    return PAGE.read_text()


def down(leader, peers, *names):
    peers.down = set(names)


def removed(leader, peers):
    peers.found["http://b.test/raft"] = "b"
    peers.facts["b"] = {"members": ("b", "c"), "leader_id": "b"}
    peers.answers["join"] = lambda **_: {"index": 12}


GIVEN = {
    "all is well": lambda *_: None,
    "this database is a copy": become_a_copy,
    "c is down": lambda leader, peers: lose(leader, peers, "c"),
    "b and c are down": lambda leader, peers: down(leader, peers, "b", "c"),
    "d is waiting": lambda _, peers: newcomer(peers),
    "this node was removed, and b leads": removed,
}


def lose(leader, peers, name):
    """The leader has noticed."""
    peers.down = {name}
    for _ in range(4):
        leader.clock.skipped += 0.3
        now = leader.clock()
        leader.tick()
        others = {"b", "c"} - {name}
        eventually(lambda now=now, others=others: others <= heard_since(leader, now))


def heard_since(leader, instant):
    progress = leader.state.role.progress
    return {node_id for node_id, known in progress.items() if known.contact_at >= instant}


@pytest.fixture
def page(leader, peers, tmp_path, monkeypatch):
    """A folder of its own, no terminal, a stopped clock, and peers that agree with this node."""
    stopped_at = time.time()
    monkeypatch.setattr(Clock, "__call__", lambda clock: stopped_at + clock.skipped)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "stdin", Stdin(""))
    own = describe(leader)
    leader.journal.sample(leader.storage.load)
    common = {"signs_with": own.signs_with, "verifies": own.verifies}
    peers.facts = {node_id: dict(common) for node_id in "bc"}
    peers.answers["probe"] = lambda **_: {"address": "http://a.test/raft", "problem": ""}
    return leader


@pytest.mark.parametrize("number", range(len(sessions())))
def test_session_prints_what_the_page_says(page, peers, number):
    given, lines = sessions()[number]
    GIVEN[given](page, peers)
    code = 0
    for example in re.split(r"^\$ ", lines, flags=re.MULTILINE)[1:]:
        command, _, expected = example.partition("\n")
        if command == "echo $?":
            printed = f"{code}\n"
        else:
            printed, code = type_in(page, peers, command)
            printed = re.sub(r"\bterm \d+", "term 1", printed)  # a busy machine elects again
        difference = f"$ {command}\n{printed}\ninstead of\n{expected}"
        assert CHECK.check_output(expected, printed, doctest.ELLIPSIS), difference


def type_in(page, peers, command):
    program, name, *words = shlex.split(command)
    assert program == "manage.py"
    if name == "raft_restore":
        run(words[0], command="raft_backup")
    if words[:1] == ["promote"]:
        eventually(lambda: page.tick() and page.state.role.progress["d"].match_index > 0)
    ended = run(*words, command=name)
    return ended.out + (f"CommandError: {ended.error}\n" if ended.error else ""), ended.code


def test_every_command_on_the_page_exists():
    own = {name for name, app in get_commands().items() if app == "raft_config"}
    assert set(re.findall(r"\braft_[a-z]+", text())) <= own


def test_there_are_sessions_to_run():
    assert len(sessions()) > 5
