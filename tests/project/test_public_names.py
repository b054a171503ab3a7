"""The generator of docs/reference/python.md says something about each name, or fails."""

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

    town: str
    """Where it is."""

    def __init__(self, town: str): ...

    async def aclose(self) -> None: ...

    def close(self, hours: int = 1) -> None:
        """Lock the door."""

    shut = close

    def sell(self, **options: Unpack[Options]) -> int: ...

@contextmanager
def lunch() -> Iterator[None]:
    """Close for a while."""

def bake() -> None: ...

def deliver(street_and_number: str, *, loaves_of_bread=1, is_urgent: bool = False) -> None:
    """Bring bread.

        deliver("Mill Lane 1")

    It may be late.
    """
'''


@pytest.fixture
def _package(monkeypatch, tmp_path):
    (tmp_path / "raft_config.py").write_text(CODE)
    package = griffe.load("raft_config", search_paths=[tmp_path], try_relative_path=False)
    monkeypatch.setattr(public_names, "_package", lambda: package)


@pytest.mark.usefixtures("_package")
def test_entry_shows_signatures_texts_and_inherited_options():
    assert names("raft_config.Shop(): close, sell, aclose, town").split("\n\n") == [
        "### raft_config.Shop",
        "```pyi\nclass Shop(town: str)\n```",
        "Sells bread.",
        "- `town: str`: Where it is.",
        "#### Shop.close",
        "```pyi\ndef close(hours: int = 1) -> None\n```",
        "Lock the door.",
        "#### Shop.sell",
        "```pyi\ndef sell(**options) -> int\n```",
        "[Options](#options-of-a-write): `comment`, `user`.",
        "#### Shop.aclose",
        "```pyi\nasync def aclose() -> None\n```",
        "[`Shop.close`](#shopclose) for async code.",
    ]


@pytest.mark.usefixtures("_package")
def test_object_that_programs_receive_does_not_show_its_class():
    assert names("raft_config.Shop as A shop: close").split("\n\n")[:2] == [
        "### A shop",
        "#### close",
    ]
    assert "class Shop" not in names("raft_config.Shop: close")


@pytest.mark.usefixtures("_package")
def test_long_signature_is_wrapped_and_code_in_a_docstring_is_fenced():
    assert names("raft_config.deliver").splitlines() == [
        "### raft_config.deliver",
        "",
        "```pyi",
        "def deliver(",
        "    street_and_number: str,",
        "    *,",
        "    loaves_of_bread=1,",
        "    is_urgent: bool = False,",
        ") -> None",
        "```",
        "",
        "Bring bread.",
        "",
        "```py",
        'deliver("Mill Lane 1")',
        "```",
        "",
        "It may be late.",
    ]


@pytest.mark.usefixtures("_package")
@pytest.mark.parametrize("line", ["raft_config.Shop: shut", "raft_config.bake"])
def test_undocumented_entry_is_refused(line):
    with pytest.raises(UndocumentedError, match="needs a docstring"):
        names(line)


@pytest.mark.usefixtures("_package")
def test_context_manager_is_not_shown_as_an_iterator():
    assert "def lunch() -> ContextManager[None]" in names("raft_config.lunch")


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
