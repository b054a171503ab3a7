"""Where the manual speaks of the searches."""

from pathlib import Path

from .searches import LARGE

DESIGN = Path(__file__).resolve().parents[3] / "docs/design"
ARCHITECTURE = DESIGN / "architecture.md"
RELIABILITY = DESIGN / "reliability.md"


def row_of(name: str) -> str:
    """The row of a large search in reliability.md, up to its count of states."""
    bounds = LARGE[name]
    cells = [name, bounds.start.value, bounds.nodes, bounds.terms, bounds.entries, bounds.batch]
    return f"| {' | '.join(map(str, cells))} |"
