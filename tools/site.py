"""The manual as a site, built by Sphinx with the options in docs/conf.py.

python -m tools.site FOLDER   build it there; 1 if a link leads nowhere

The pages are written to be read in the repository, so they hold nothing that only Sphinx knows.
This module copies them into a temporary folder, in the repository's layout, and adds the
navigation. That is made from the index, docs/README.md.
"""

from __future__ import annotations

import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parent.parent
ROOT_PAGES: Final = ("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")

TRANSCRIPTS: Final = "tests/raft/transcripts"
"""Text files that pages may link to. The site offers them as downloads."""

LINK_TO_README: Final = re.compile(r"(\]\([\w./]*)README\.md")
PAGE_OF_ROW: Final = re.compile(r"^\| \[.+?\]\((.+?)\)", re.MULTILINE)


def navigation(root: Path = ROOT) -> dict[str, list[str]]:
    """The title of each section of the index, and the pages of its table, relative to docs/."""
    _introduction, *sections = (root / "docs/README.md").read_text("utf-8").split("\n## ")
    groups = {}
    for section in sections:
        title, _, text = section.partition("\n")
        groups[title] = PAGE_OF_ROW.findall(text)
    return groups


def build(site: Path, root: Path = ROOT) -> int:
    """Return Sphinx's exit code. Each warning is an error, such as a page that no group lists."""
    with tempfile.TemporaryDirectory() as temporary:
        sources = Path(temporary, "sources")
        _copy_pages(root, sources)
        _rename_readmes(sources)
        _add_navigation(navigation(root), sources)
        options = ["--quiet", "--fail-on-warning", "--doctree-dir", Path(temporary, "doctrees")]
        options += ["--conf-dir", sources / "docs"]
        command = [sys.executable, "-m", "sphinx", *map(str, [*options, sources, site])]
        return subprocess.run(command, cwd=ROOT, check=False).returncode  # noqa: S603 - our own


def _copy_pages(root: Path, sources: Path) -> None:
    shutil.copytree(root / "docs", sources / "docs")
    shutil.copytree(
        ROOT / TRANSCRIPTS, sources / TRANSCRIPTS, ignore=shutil.ignore_patterns("*.md")
    )
    for name in ROOT_PAGES:
        shutil.copy(root / name, sources)


def _rename_readmes(sources: Path) -> None:
    """The first page of a folder is `README` in a repository, but `index` on a web server."""
    for page in sorted(sources.rglob("*.md")):
        text = LINK_TO_README.sub(r"\1index.md", page.read_text("utf-8"))
        page.write_text(text, "utf-8")
        if page.name == "README.md":
            page.rename(page.with_name("index.md"))


def _add_navigation(groups: dict[str, list[str]], sources: Path) -> None:
    """Give each group a page, because the theme can fold only what is below a page."""
    group_pages = []
    for title, pages in groups.items():
        name = f"docs/{title.lower().replace(' ', '-')}.md"
        contents = _toctree(":maxdepth: 2", pages)
        (sources / name).write_text(f"# {title}\n{contents}", "utf-8")
        group_pages.append(name)
    with (sources / "index.md").open("a", encoding="utf-8") as index:
        index.write(_toctree(":hidden:", ["docs/index.md", *group_pages]))


def _toctree(option: str, pages: list[str]) -> str:
    return "\n".join(["", "```{toctree}", option, "", *pages, "```", ""])


def main() -> int:
    parser = argparse.ArgumentParser(description="Build the manual as a site.")
    parser.add_argument("folder", type=Path)
    return build(parser.parse_args().folder.resolve())


if __name__ == "__main__":
    sys.exit(main())
