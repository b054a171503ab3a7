"""What a calendar costs that asks `config.at` for 30 days and 3 settings with rules.

The site has 100 other settings. The first calendar after a change loads the schedule or the
history, and later ones use what it has loaded.
"""

from __future__ import annotations

import argparse
import statistics
import time
import uuid
from datetime import timedelta
from pathlib import Path

from django.db import connection
from django.test import override_settings
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

import raft_config
from raft_config import Conditional, Setting
from raft_config.state_machine import Command, Note

from .both import set_up, site_folder

NAMES = ("PRICE", "FEE", "SLOTS")
DAYS = 30
PERIOD_SECONDS = 100 * 86_400
"""The changes are spread over this time before now, and after now."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scheduled", type=int, default=10)
    parser.add_argument("--past", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    others = {f"OTHER_{number}": Setting(0) for number in range(100)}
    site = {
        "SETTINGS": {name: Setting(0) for name in NAMES} | others,
        "CONTEXT": lambda _request: {"clinic": None},
    }
    with site_folder() as folder:
        set_up(Path(folder), {})
        with override_settings(RAFT_CONFIG=site | {"VERSION_FILE": f"{folder}/version"}):
            now = time.time()
            for number in range(options.past):
                store_price(number, changed_at=now - PERIOD_SECONDS * (1 - number / options.past))
            raft_config.config.update(dict.fromkeys(others, 1))
            for number in range(1, options.scheduled + 1):
                store_price(number, now, apply_at=now + PERIOD_SECONDS * number / options.scheduled)
            print(f"{options.scheduled:,} scheduled changes, {options.past:,} in the history")
            for label, direction in (("next", 1), ("last", -1)):
                print(f"  the {label} {DAYS} days: {measure(direction, options.rounds)}")


def store_price(number: int, changed_at: float, apply_at: float | None = None) -> None:
    """Unlike `config.set`, this can give a change a time in the past, and makes no forecast."""
    from raft_config.writing.sending.delivery import submit  # noqa: PLC0415 - Django is set up

    price = Conditional(number, {"clinic is north": number + 5, "clinic is south": number + 9})
    texts = {NAMES[number % len(NAMES)]: Setting(0).clean_with_text(price)[1]}
    submit(Command(uuid.uuid4().hex, texts, apply_at=apply_at, note=Note(changed_at)))


def calendar(direction: int) -> float:
    """The milliseconds that it takes."""
    begun_at = time.process_time()
    for day in range(1, DAYS + 1):
        moment = timezone.now() + timedelta(days=direction * day)
        raft_config.config.at(moment).context(clinic="north").get_many(*NAMES)
    return (time.process_time() - begun_at) * 1000


def measure(direction: int, rounds: int) -> str:
    first = []
    later = []
    for _ in range(rounds):
        raft_config.config.OTHER_0 += 1
        raft_config.config.get("OTHER_0")  # loads the values
        with CaptureQueriesContext(connection) as queries:
            first.append(calendar(direction))
        later.append(calendar(direction))
    return (
        f"{statistics.median(first):.1f} ms and {len(queries)} queries after a change, "
        f"then {statistics.median(later):.1f} ms"
    )


if __name__ == "__main__":
    main()
