"""The tables of the manual name the searches that there are."""

import re

from .manual import ARCHITECTURE, RELIABILITY, row_of
from .searches import LARGE


def first_table(page, heading):
    """The lines of the first table after the heading, without the two of its head."""
    section = page.read_text("utf-8").split(f"# {heading}\n")[1]
    table = re.search(r"(^\|.*\n)+", section, re.MULTILINE).group()
    return table.splitlines()[2:]


def cells_of(line):
    return line.strip("| ").split(" | ")


def test_each_difference_from_the_paper_names_a_search_or_says_why_it_has_none():
    for line in first_table(ARCHITECTURE, "Where it differs from the paper"):
        subject, _paper, _here, _why, searches = cells_of(line)
        names = re.findall(r"\*(.+?)\*", searches)
        assert names or searches.startswith("none: "), subject
        assert set(names) <= set(LARGE), subject


def test_table_of_searches_has_the_bounds_of_each():
    lines = first_table(RELIABILITY, "Every order, up to a bound")
    without_counts = [re.sub(r" [\d,]+ \|$", "", line) for line in lines]
    assert without_counts == [row_of(name) for name in LARGE]


def test_manual_has_the_sum_of_the_states():
    lines = first_table(RELIABILITY, "Every order, up to a bound")
    states = sum(int(cells_of(line)[-1].replace(",", "")) for line in lines)
    assert f"| {states / 1e6:.1f} million states |" in RELIABILITY.read_text("utf-8")
