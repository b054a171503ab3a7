"""The manual as a site, built by Sphinx with the options in docs/conf.py.

python -m tools.site FOLDER   build it there; 1 if a link leads nowhere

The pages are written to be read in the repository, so they hold nothing that only Sphinx knows.
This module copies them into a temporary folder, together with the pages of the root, and adds the
navigation. That is made from the table in the README.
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
ROOT_PAGES: Final = {
    "README.md": "index.md",
    "CONTRIBUTING.md": "contributing.md",
    "CHANGELOG.md": "changelog.md",
    "SECURITY.md": "reporting.md",
}
"""The name of each page in the root, and its name in the site."""

UNLISTED_PAGES: Final = ("upgrading-a-checkout.md",)
"""Pages that few readers need. A link leads to them, but the navigation does not."""

TRANSCRIPTS: Final = "tests/raft/transcripts"
"""Text files that pages may link to. The site offers them as downloads."""

LINK: Final = re.compile(r"\]\((?:\.\./|docs/)?([^)#:\s]+)(#[^)]*)?\)")
TABLE_ROW: Final = re.compile(r"^\| (.+?) \| (\[.+) \|$", re.MULTILINE)


def navigation(root: Path = ROOT) -> dict[str, list[str]]:
    """The title and the pages of each group: one for each row of the README's table."""
    _, table = (root / "README.md").read_text("utf-8").split("\n## Documentation\n")
    groups = {}
    for purpose, links in TABLE_ROW.findall(table):
        # A link to a section is a shortcut into a page that another row lists.
        paths = [path for path, anchor in LINK.findall(links) if not anchor]
        groups[purpose.capitalize()] = [ROOT_PAGES.get(path, path) for path in paths]
    return groups


def build(site: Path, root: Path = ROOT) -> int:
    """Return Sphinx's exit code. Each warning is an error, such as a page that no group lists."""
    with tempfile.TemporaryDirectory() as temporary:
        sources = Path(temporary, "docs")
        _copy_pages(root, sources)
        _add_navigation(navigation(root), sources)
        options = ["--quiet", "--fail-on-warning", "--doctree-dir", Path(temporary, "doctrees")]
        command = [sys.executable, "-m", "sphinx", *map(str, [*options, sources, site])]
        return subprocess.run(command, cwd=ROOT, check=False).returncode  # noqa: S603 - our own


def _copy_pages(root: Path, sources: Path) -> None:
    shutil.copytree(root / "docs", sources)
    shutil.copytree(
        ROOT / TRANSCRIPTS, sources / TRANSCRIPTS, ignore=shutil.ignore_patterns("*.md")
    )
    for name, name_in_site in ROOT_PAGES.items():
        shutil.copy(root / name, sources / name_in_site)
    for page in sources.glob("*.md"):
        text = LINK.sub(_link_in_site, page.read_text("utf-8"))
        if page.name in UNLISTED_PAGES:
            text = f"---\norphan: true\n---\n{text}"
        page.write_text(text, "utf-8")


def _link_in_site(link: re.Match[str]) -> str:
    """In the site, `docs/x.md` and `../README.md` are in the same folder."""
    path, anchor = link.groups(default="")
    return f"]({ROOT_PAGES.get(path, path)}{anchor})"


def _add_navigation(groups: dict[str, list[str]], sources: Path) -> None:
    """Give each group a page, because the theme can fold only what is below a page."""
    group_pages = []
    for title, pages in groups.items():
        name = f"to-{title.lower().replace(' ', '-')}.md"
        contents = _toctree(":maxdepth: 2", pages)
        (sources / name).write_text(f"# {title}\n{contents}", "utf-8")
        group_pages.append(name)
    with (sources / "index.md").open("a", encoding="utf-8") as index:
        index.write(_toctree(":hidden:", group_pages))


def _toctree(option: str, pages: list[str]) -> str:
    return "\n".join(["", "```{toctree}", option, "", *pages, "```", ""])


def main() -> int:
    parser = argparse.ArgumentParser(description="Build the manual as a site.")
    parser.add_argument("folder", type=Path)
    return build(parser.parse_args().folder.resolve())


if __name__ == "__main__":
    sys.exit(main())
