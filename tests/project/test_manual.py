"""What the manual promises as a whole: which names are public, and who can read its first part."""

from __future__ import annotations

import re

import pytest
import yaml

import raft_config
from raft_config import core, memory
from tools.public_names import reference_text

from .test_docs import PAGES_OF_DOCS, ROOT, snippets

PAGE = reference_text()
PUBLIC = {
    *re.findall(r"^### (raft_config\S+)", PAGE, re.MULTILINE),
    *(f"raft_config.signals.{name}" for name in re.findall(r"^### `(\w+)`$", PAGE, re.MULTILINE)),
}


def is_public(name):
    """Also a module that has public names, such as `raft_config.rollouts`."""
    return any(f"{public}.".startswith(f"{name}.") for public in PUBLIC)


@pytest.mark.parametrize("package", [raft_config, core, memory])
def test_names_of_the_package_itself_are_public(package):
    names = {f"{package.__name__}.{name}" for name in package.__all__ if name != "__version__"}
    assert names - PUBLIC == set()


def test_examples_import_only_public_names():
    pages = {"README.md", *PAGES_OF_DOCS}
    code = "\n".join(text for page in pages for _, text in snippets(page))
    imported = {
        f"{module}.{name}"
        for module, names in re.findall(r"from (raft_config\S*) import ([\w, ]+\w)", code)
        for name in names.split(", ")
    }
    assert "raft_config.testing.override_config" in imported
    assert {name for name in imported if not is_public(name)} == set()


def first_part():
    """The text of each page of "Your site"."""
    pages = yaml.safe_load((ROOT / "mkdocs.yml").read_text())["nav"][1]["Your site"]
    return {page: (ROOT / "docs" / page).read_text() for page in pages}


def test_first_part_needs_no_word_of_raft():
    words = re.compile(r"leader|follower|majority|quorum|voter|\bterm\b|\belection", re.IGNORECASE)
    found = {page: words.findall(text) for page, text in first_part().items()}
    assert {page: hits for page, hits in found.items() if hits} == {}


@pytest.mark.parametrize("limit", ["10,000", "512 KiB"])
def test_limit_stands_on_one_page(limit):
    # The first has the defaults of keys, the second the limits of other programs.
    pages = {"README.md", *PAGES_OF_DOCS} - {"docs/reference.md", "docs/comparison.md"}
    stated = re.compile(rf"(?<![\d,]){limit}")
    assert {path for path in pages if stated.search((ROOT / path).read_text())} == {
        "docs/limits.md"
    }
