"""A command lacks an argument, its input, a confirmation or a file, and works after the remedy."""

from __future__ import annotations

import re

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES, Operator, refusal, stop
from .user import PATIENT, change, piped, read, refused, show, stored, typed

pytestmark = REAL_NODES

CTRL_D = "\x04"


@pytest.mark.follows("The arguments are incomplete")
def test_arguments_are_accepted_as_the_help_writes_them(alone: Cluster) -> None:
    assert "Write NAME VALUE for one" in refused(alone, "set", "BANNER", "Fresh", "bread")
    assert "not of the form NAME=VALUE" in refused(alone, "set", "BANNER=Fresh", "bread")
    words = ("set", "BANNER=Fresh bread", "SALE=on", "--expected-index")
    assert "name the one you mean" in refused(alone, *words, "0")
    usage = show(alone, "set", "--help")
    assert "NAME VALUE | NAME=VALUE" in usage
    assert "[NAME=]INDEX" in usage
    change(alone, *words, "SALE=0")
    assert stored(alone) == {"SHOP_NAME": "old", "BANNER": "Fresh bread", "SALE": True}


@pytest.mark.follows("`set` got no value")
def test_secret_is_typed_at_a_terminal_or_piped(alone: Cluster) -> None:
    words = ("raft_config", "set", "CARD_KEY")
    assert "CARD_KEY is a secret" in refusal(alone, "a", *words, "visible")
    assert "Give a value, or -" in piped(alone, "", *words)[1]
    assert "Nothing arrived on standard input" in piped(alone, "", *words, "-")[1]
    assert "Nothing was typed" in typed(alone, CTRL_D, *words)[1]
    assert stored(alone) == {"SHOP_NAME": "old"}
    assert typed(alone, "typed\n", *words)[0] == 0
    assert read(alone, "CARD_KEY") == "typed"
    assert piped(alone, "piped\n", *words, "-")[0] == 0
    assert read(alone, "CARD_KEY") == "piped"


@pytest.mark.follows("The command was not confirmed")
def test_command_runs_with_the_option_or_the_words_that_it_names(nodes: Cluster) -> None:
    wait_for(Operator(nodes).is_healthy)
    remove = ("raft_members", "remove", "c", *PATIENT)
    assert "Nothing was done." in typed(nodes, "\n", *remove)[1]
    assert "Add --yes to confirm: " in piped(nodes, "y\n", *remove)[1]
    assert "Done" in nodes.do("a", *remove, "--yes")

    stop(nodes, "b", "c")
    wait_for(lambda: nodes.agents["a"].ask()["leader"] is None)
    (words,) = re.findall(r'Add --confirm "(.+?)"', piped(nodes, "", "raft_recover")[1])
    assert f'"{words}" was not typed' in typed(nodes, "yes\n", "raft_recover")[1]
    nodes.do("a", "raft_recover", "--confirm", words)
    change(nodes, "set", "SALE=on")
    assert stored(nodes) == {"SHOP_NAME": "old", "SALE": True}


@pytest.mark.follows("A file cannot be read or written")
def test_files_are_written_and_read_at_a_usable_path(alone: Cluster) -> None:
    assert "cannot be written" in refusal(alone, "a", "raft_backup", "missing/first.backup")
    alone.do("a", "raft_backup", "first.backup")
    assert "already exists" in refusal(alone, "a", "raft_backup", "first.backup")
    assert "1 setting" in alone.do("a", "raft_backup", "second.backup")

    assert "cannot be written" in refused(alone, "export", "--output=missing/shop.json")
    show(alone, "export", "--output=log/shop.json")
    change(alone, "reset", "SHOP_NAME")
    assert "shop.json cannot be read" in refused(alone, "import", "shop.json")
    change(alone, "import", str(alone.cluster.node("a").log_folder / "shop.json"))
    assert stored(alone) == {"SHOP_NAME": "old"}


@pytest.mark.follows("The encoding of the output")
def test_every_character_is_printed_in_utf8_mode(alone: Cluster) -> None:
    words = ("raft_config", "get", "CURRENCY")
    assert "PYTHONUTF8=1" in piped(alone, "", *words, LC_ALL="C", PYTHONUTF8="0")[1]
    assert piped(alone, "", *words, LC_ALL="C", PYTHONUTF8="1") == (0, "€\n")
    assert "PYTHONUTF8=1" in piped(alone, "", *words, PYTHONIOENCODING="ascii", PYTHONUTF8="1")[1]
