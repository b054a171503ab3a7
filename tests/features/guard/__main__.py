"""Print the tables of docs/design/reliability.md: `python -m tests.features.guard`."""

from __future__ import annotations

import argparse
import os
from collections import Counter
from statistics import median

import django


def main() -> None:
    """A row for each change, and a column for each site."""
    parser = argparse.ArgumentParser(prog="python -m tests.features.guard", description=__doc__)
    parser.add_argument(
        "--runs",
        type=int,
        help="with and without an outage each; by default 25 to 500, by site and change",
    )
    parser.add_argument("--site", action="append", help="only this column; may be repeated")
    parser.add_argument("--change", action="append", help="only this row; may be repeated")
    options = parser.parse_args()
    os.environ["DJANGO_SETTINGS_MODULE"] = "tests.settings"
    django.setup()
    from .simulation import ENDS, TAKEN_BACK, results  # noqa: PLC0415 - it needs the models
    from .sites import CHANGES, DISASTERS, SITES  # noqa: PLC0415 - likewise

    def cost(found):
        failed = [result.failed for result in found if result.end == TAKEN_BACK]
        return f"{median(failed):g}" if failed else "-"

    costs, sites = [], options.site or SITES
    print(f"| change | {' | '.join(sites)} |")
    for change in options.change or CHANGES:
        cells, medians = [], []
        for site in sites:
            numbers = range(options.runs or (500 if change == "half fails" else SITES[site].runs))
            found = results(site, change, numbers, has_outage=False)
            if change in (*DISASTERS, "tenfold"):
                strict = results(site, change, numbers[:100], has_outage=False, defers=False)
                medians.append(f"{cost(found[:100])} ({cost(strict)})")
            found += results(site, change, numbers, has_outage=True)
            ends = Counter(result.end for result in found)
            cells.append(", ".join(f"{ends[end]:,} {end}" for end in ENDS if ends[end]))
        print(f"| {change} | {' | '.join(cells)} |", flush=True)
        if medians:
            costs.append(f"| {change} | {' | '.join(medians)} |")
    print("\nFailed requests until the take-back: the median of up to 100 runs, no outage.")
    print("In brackets: if each step needs evidence, as in 0.1.0 and with --min-requests.")
    print(*costs, sep="\n")


if __name__ == "__main__":
    main()
