"""The pages of messages quote real messages, each with its meaning and a tested remedy."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest
from django.core.management import get_commands
from markdown.extensions.toc import slugify

from raft_config.cluster.report import findings
from raft_config.cluster.report.finding_types import FindingType, Level
from tools.operator_messages import PAGES, QUOTED, strings

TEXT = "".join(page.read_text("utf-8") for page in PAGES)
ENTRIES = re.findall(r"^### (.+)\n\n((?:[^#<\n].*\n+)+)", TEXT, re.MULTILINE)
"""The heading and the text of each entry. The heading of a finding is its code."""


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
    explained = re.findall(r"^### `([\w-]+)`\n\n\*\*.+\*\*\n\n[^ *]", TEXT, re.MULTILINE)
    assert set(explained) == codes


def test_every_entry_has_a_message_a_meaning_and_a_remedy() -> None:
    texts = [text for _, text in ENTRIES]
    assert QUOTED.findall("".join(texts)) == QUOTED.findall(TEXT)
    for text in texts:
        advice = " ".join(QUOTED.sub("", text).split())
        assert re.fullmatch(r".+ \*\*Do:\*\* .+", advice)
        assert text.startswith("**") or QUOTED.search(text)


def test_every_entry_has_a_heading_of_its_own_to_link_to() -> None:
    anchors = {slugify(heading, "-") for heading, _ in ENTRIES}
    assert len(anchors) == len(ENTRIES) == TEXT.count("**Do:**")


@pytest.mark.slow
def test_every_remedy_is_followed_by_a_test() -> None:
    """See `tests/system/remedies`."""
    names = {
        ast.literal_eval(name)
        for folder in ("system/remedies", "app/process")
        for path in (Path(__file__).parents[1] / folder).glob("test_*.py")
        for node in ast.walk(ast.parse(path.read_text("utf-8")))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "pytest.mark.follows"
        for name in node.args
    }
    named = {name: headings_for(name) for name in names}
    assert [name for name in names if len(named[name]) != 1] == []
    assert [heading for heading, _ in ENTRIES if [heading] not in named.values()] == []


def headings_for(name: str) -> list[str]:
    """The entries with this code, or whose text begins with these words."""
    return [
        heading
        for heading, text in ENTRIES
        if heading == f"`{name}`" or " ".join(text.split()).startswith(name)
    ]


def test_every_command_on_the_page_exists() -> None:
    assert set(re.findall(r"\braft_[a-z]+", TEXT)) <= get_commands().keys()
