"""What the wheel and the sdist contain."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tarfile
import zipfile
from importlib import metadata
from pathlib import Path

import pytest

import raft_config

from .conftest import ROOT, Built

pytestmark = pytest.mark.long

PACKAGE = ROOT / "raft_config"
LEFT_BY_TOOLS = ("__pycache__", ".pyc")
ONLY_FOR_SPHINX = {"docs/conf.py", "docs/site.css", "docs/site.js"}


def sources(folder: Path = PACKAGE) -> set[str]:
    """Every file in the folder, as it has to arrive."""
    return {
        str(path.relative_to(ROOT))
        for path in folder.rglob("*")
        if path.is_file() and not any(leftover in str(path) for leftover in LEFT_BY_TOOLS)
    }


def manual() -> set[str]:
    pages = {path.name for path in ROOT.glob("*.md")}
    return (pages | sources(ROOT / "docs") | sources(ROOT / "examples")) - ONLY_FOR_SPHINX


@pytest.fixture(scope="module")
def in_the_wheel(built: Built) -> set[str]:
    with zipfile.ZipFile(built.wheel) as archive:
        return {name for name in archive.namelist() if ".dist-info/" not in name}


@pytest.fixture(scope="module")
def in_the_sdist(built: Built) -> set[str]:
    with tarfile.open(built.sdist) as archive:
        return {name.partition("/")[2] for name in archive.getnames()}


def test_wheel_has_the_package_and_the_manual_and_nothing_else(in_the_wheel: set[str]) -> None:
    assert in_the_wheel == sources() | {f"raft_config/{name}" for name in manual()}


@pytest.mark.parametrize(
    "name",
    [
        "raft_config/py.typed",
        "raft_config/migrations/0001_initial.py",
        "raft_config/templatetags/raft_config.py",
        "raft_config/templates/raft_config/admin/base.html",
        "raft_config/static/raft_config/admin.css",
        "raft_config/management/commands/raft_node.py",
        "raft_config/locale/ja/LC_MESSAGES/django.mo",
    ],
)
def test_wheel_has_what_is_easily_forgotten(in_the_wheel: set[str], name: str) -> None:
    assert name in in_the_wheel


def test_sdist_has_the_package_and_what_speaks_of_it(in_the_sdist: set[str]) -> None:
    assert sources() <= in_the_sdist
    beside = {name for name in in_the_sdist if not name.startswith("raft_config/")}
    assert beside == {
        *manual(),
        *ONLY_FOR_SPHINX,
        ".gitignore",
        "LICENSE",
        "PKG-INFO",
        "hatch_build.py",
        "pyproject.toml",
    }


def test_installed_package_is_not_the_one_of_this_repository(python: Path, tmp_path: Path) -> None:
    code = "import raft_config; print(raft_config.__version__, raft_config.__file__)"
    line = [str(python), "-W", "error", "-c", code]
    printed = subprocess.check_output(line, cwd=tmp_path, text=True)  # noqa: S603 - ours
    version, file = printed.split()
    assert version == raft_config.__version__
    assert Path(file).is_relative_to(python.parent.parent)


def test_metadata_names_what_the_package_is_tested_with(python: Path) -> None:
    (folder,) = python.parent.parent.glob("lib/python*/site-packages/raft_config-*.dist-info")
    found = metadata.Distribution.at(folder)
    assert found.metadata["License-Expression"] == "BSD-3-Clause"
    assert found.metadata["Requires-Python"] == ">=3.10"
    assert {"openapi", "postgres", "redis", "secrets"} <= set(
        found.metadata.get_all("Provides-Extra") or ()
    )
    assert [entry_point.value for entry_point in found.entry_points] == [
        "raft_config.pytest_plugin"
    ]


def test_readme_of_a_release_leads_to_files_of_its_tag(tmp_path: Path) -> None:
    tag = {"GITHUB_REF_TYPE": "tag", "GITHUB_REF_NAME": "v9", "GITHUB_REPOSITORY": "some/where"}
    line = [sys.executable, "-m", "build", "--no-isolation", "--outdir", str(tmp_path)]
    subprocess.run(line, cwd=ROOT, env=os.environ | tag, check=True)  # noqa: S603 - ours
    (wheel,) = tmp_path.glob("*.whl")
    (found,) = metadata.distributions(path=[str(wheel)])
    readme = found.metadata["Description"]
    pictures = "https://raw.githubusercontent.com/some/where/v9/"
    pages = "https://github.com/some/where/blob/v9/"
    links = re.findall(r"\]\(([^)#]+)", readme)
    ours = [link for link in links if link.startswith((pictures, pages))]
    assert [link for link in links if not link.startswith("https://")] == []
    assert [link for link in ours if not (ROOT / link.partition("/v9/")[2]).exists()] == []
    assert {link.startswith(pictures) for link in ours if link.endswith(".png")} == {True}
    assert ("pip install raft-config" in readme, "path/to/" in readme) == (True, False)
    assert f"Documentation, {pages}docs/README.md" in found.metadata.get_all("Project-URL")
    assert "Source, https://github.com/some/where" in found.metadata.get_all("Project-URL")
