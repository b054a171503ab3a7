"""Prepares the manual for a package. Hatchling finds the two hooks by the name of this file."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

RELATIVE = r"\]\((?!\w+:|#)"
FROM_A_CHECKOUT = r"pip install path/to/raft_config(.*); it is not on PyPI yet"
MANUAL = (
    *("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"),
    *("docs/**/*.md", "docs/*.json", "docs/images/*", "examples/*"),
)


class InstalledManual(BuildHookInterface):  # type: ignore[type-arg]
    """Puts the manual into the wheel's package. It keeps its layout, so that its links work."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":  # the checkout has the manual
            return
        for pattern in MANUAL:
            for path in sorted(Path(self.root).glob(pattern)):
                name = path.relative_to(self.root).as_posix()
                build_data["force_include"][str(path)] = f"raft_config/{name}"


class ReleaseMetadata(MetadataHookInterface):
    """The README and the addresses of a release, as a package index needs them.

    An index cannot follow a link into the repository. So a build of a tag on GitHub points each
    link and picture at that tag there. Any other build keeps the README as it is.
    """

    def update(self, metadata: dict[str, Any]) -> None:
        text = Path(self.root, "README.md").read_text("utf-8")
        metadata["urls"] = {}
        if os.environ.get("GITHUB_REF_TYPE") == "tag":
            repository, tag = os.environ["GITHUB_REPOSITORY"], os.environ["GITHUB_REF_NAME"]
            home = f"https://github.com/{repository}"
            pages = f"{home}/blob/{tag}"
            pictures = f"https://raw.githubusercontent.com/{repository}/{tag}"
            text = re.sub(rf"(!\[[^\]]*){RELATIVE}", rf"\1]({pictures}/", text)
            text = re.sub(RELATIVE, f"]({pages}/", text)
            text = re.sub(FROM_A_CHECKOUT, r"pip install raft-config        \1", text)
            metadata["urls"] = {
                "Source": home,
                "Documentation": f"{pages}/docs/README.md",
                "Changelog": f"{pages}/CHANGELOG.md",
            }
        metadata["readme"] = {"content-type": "text/markdown", "text": text}
