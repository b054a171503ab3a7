"""The generator of docs/python.md says something about each name, or fails."""

import re

import griffe
import pytest

from tools import public_names
from tools.public_names import UndocumentedError, names

from .test_manual import PAGE

CODE = '''
from contextlib import contextmanager
from typing import Iterator, TypedDict, Unpack

class Common(TypedDict):
    user: str

class Options(Common):
    comment: str

class Shop:
    """Sells bread."""

    def __init__(self, town: str): ...

    def _close(self, hours: int = 1) -> None:
        """Lock the door."""

    close = _close
    shut = _close

    def sell(self, **options: Unpack[Options]) -> int: ...

@contextmanager
def lunch() -> Iterator[None]:
    """Close for a while."""

def bake() -> None: ...
'''


@pytest.fixture
def _package(monkeypatch, tmp_path):
    (tmp_path / "raft_config.py").write_text(CODE)
    package = griffe.load("raft_config", search_paths=[tmp_path], try_relative_path=False)
    monkeypatch.setattr(public_names, "_package", lambda: package)


@pytest.mark.usefixtures("_package")
def test_entry_shows_signatures_texts_and_inherited_options():
    assert names("raft_config.Shop(): close, sell").splitlines() == [
        "### raft_config.Shop",
        "",
        "`Shop(town: str)`",
        "",
        "Sells bread.",
        "",
        "- `close(hours: int = 1) -> None`: Lock the door.",
        "- `sell(**options) -> int`: [Options](#options-of-a-write): `comment`, `user`.",
    ]


@pytest.mark.usefixtures("_package")
@pytest.mark.parametrize("line", ["raft_config.Shop: shut", "raft_config.bake"])
def test_undocumented_entry_is_refused(line):
    with pytest.raises(UndocumentedError, match="needs a docstring"):
        names(line)


@pytest.mark.usefixtures("_package")
def test_context_manager_is_not_shown_as_an_iterator():
    assert "`lunch() -> ContextManager[None]`" in names("raft_config.lunch")


def test_error_shows_its_public_parents():
    def parents(name):
        return names(f"raft_config.{name}").splitlines()[2]

    assert parents("exceptions.AwaitingApprovalError") == (
        "Subclass of `ProposalError`, `RaftConfigError`."
    )
    assert parents("exceptions.InvalidCommandError") == "Subclass of `RaftConfigError`."
    assert parents("replicated.ReadOnlyModelError") == (
        "Subclass of `PermissionDenied`, `RaftConfigError`."
    )
    assert parents("exceptions.RaftConfigError").startswith("The base class")


def test_member_of_an_enum_shows_its_value():
    assert "- `OFF = 'switched off'`: " in names("raft_config.rollouts.RolloutState: OFF")


def test_page_explains_each_option_that_it_lists():
    lists = "".join(re.findall(r"\(#options-of-a-write\): (.*)", PAGE))
    table = PAGE.partition("## Options of a write")[2].partition("\n## ")[0]
    explained = re.findall(r"^\| `(\w+)`", table, re.MULTILINE)
    assert set(re.findall(r"`(\w+)`", lists)) == set(explained)
    assert "Unpack[" not in PAGE
