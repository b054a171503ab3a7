"""How long `config.NAME = value` takes on a node without peers, beside django-constance.

Both write to the same database, in turn, and flush each change to the disk.
"""

from __future__ import annotations

import argparse
import statistics
import time
from pathlib import Path

from .both import set_up, site_folder


def main() -> None:
    """Print the median of each, and the median of the ratios round by round."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--writes", type=int, default=50)
    options = parser.parse_args()
    with site_folder() as folder:
        set_up(Path(folder), {"NAME": ("value", "")})
        from constance import config as theirs  # noqa: PLC0415 - Django is set up by now

        from raft_config import config as ours  # noqa: PLC0415

        def median_of(config: object) -> float:
            taken = []
            for number in range(options.writes):
                begun_at = time.perf_counter()
                config.NAME = f"value {number}"  # type: ignore[attr-defined]
                taken.append(1000 * (time.perf_counter() - begun_at))
            return statistics.median(taken)

        median_of(ours), median_of(theirs)
        pairs = [(median_of(ours), median_of(theirs)) for _ in range(options.rounds)]
    own, other = (statistics.median(timings) for timings in zip(*pairs, strict=True))
    ratio = statistics.median(a / b for a, b in pairs)
    print(f"a write: {own:.2f} ms, constance {other:.2f} ms; {ratio:.2f} times as long")


if __name__ == "__main__":
    main()
