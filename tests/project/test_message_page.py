"""The pages of messages quote real messages, each with its meaning and a tested remedy."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest
from django.core.management import get_commands

from raft_config.cluster.report import findings
from raft_config.cluster.report.finding_types import FindingType, Level
from tools.operator_messages import PAGES, QUOTED, strings

TEXT = "".join(page.read_text("utf-8") for page in PAGES)
ENTRIES = re.findall(r"^- .+\n(?:  .+\n)*", TEXT, re.MULTILINE)


@pytest.mark.slow
def test_every_quoted_message_exists() -> None:
    quoted = QUOTED.findall(TEXT)
    assert len(quoted) == len(set(quoted)) > 100
    assert set(quoted) - strings() == set()


def test_every_finding_that_is_no_good_news_has_an_entry() -> None:
    types = [
        finding_type
        for finding_type in vars(findings).values()
        if isinstance(finding_type, FindingType)
    ]
    codes = {finding_type.code for finding_type in types if finding_type.level is not Level.OK}
    assert set(re.findall(r"\*\* \(`([\w-]+)`\) [^ *]", TEXT)) == codes


def test_every_entry_has_a_message_a_meaning_and_a_remedy() -> None:
    assert QUOTED.findall("".join(ENTRIES)) == QUOTED.findall(TEXT)
    for entry in ENTRIES:
        advice = " ".join(QUOTED.sub("", entry).split())
        assert re.fullmatch(r"- .+ \*\*Do:\*\* .+", advice)
        assert entry.startswith("- **") or QUOTED.search(entry)


@pytest.mark.slow
def test_every_remedy_is_followed_by_a_test() -> None:
    """See `tests/remedies`."""
    names = {
        ast.literal_eval(name)
        for folder in ("remedies", "process")
        for path in Path(__file__).parent.with_name(folder).glob("test_*.py")
        for node in ast.walk(ast.parse(path.read_text("utf-8")))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "pytest.mark.follows"
        for name in node.args
    }
    entries = [" ".join(entry.split()) for entry in ENTRIES]
    named = {
        name: [
            entry for entry in entries if entry.startswith(f"- {name}") or f"** (`{name}`)" in entry
        ]
        for name in names
    }
    assert [name for name in names if len(named[name]) != 1] == []
    assert [entry[:100] for entry in entries if [entry] not in named.values()] == []


def test_every_command_on_the_page_exists() -> None:
    assert set(re.findall(r"\braft_[a-z]+", TEXT)) <= get_commands().keys()
