"""What a list of 50,000 ids costs: named by a rule, pasted into it, and tested by the project.

All are measured in turn, in one process. Times are processor time, and ratios are to the
pasted list. django-waffle has the same customers as the users of its flag, and its cache in
memory. The last line counts the log entries for 60 names from 20 threads.
"""

from __future__ import annotations

import argparse
import statistics
import time
import timeit
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from django.test import override_settings

import raft_config
from raft_config import Conditional, Setting

from .both import set_up, site_folder
from .read import nanoseconds

WAFFLE_FLAG = "FLAG"
"""A constant, because `import_waffle` copies each flag that a call in this repository names."""
IDS = list(range(100_000, 150_000))
CUSTOMER = IDS[len(IDS) // 2]
PASTED = "pasted into the rule"
WAFFLE = "waffle, with users"
RULES = {
    PASTED: f"org is one of {', '.join(map(str, IDS))}",
    "a named list": "org listed in BETA",
    "tested in CONTEXT": "in_beta",
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with site_folder() as folder:
        set_up(Path(folder), {}, apps=["waffle"])
        waffle_flag = create_waffle_flag()
        times: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
        for _ in range(options.rounds):
            for way in RULES:
                with site(folder, way):
                    for action, duration in measure(way).items():
                        times[action][way].append(duration)
            for action, duration in measure_waffle(waffle_flag).items():
                times[action][WAFFLE].append(duration)
        for action, by_way in times.items():
            print_rows(action, by_way)
        with site(folder, PASTED):
            print(f"60 names from 20 threads: {entries_for_many_callers()} entries in the log")


def site(folder: str, way: str) -> override_settings:
    settings = {
        "FLAG": Setting(default=False),
        "BETA": Setting([], type=list[int], segment="BETA" in RULES[way]),
        "OTHER": Setting(0),
    }
    options = {
        "SETTINGS": settings,
        "CONTEXT": lambda _request: {"org": None, "in_beta": None},
        "VERSION_FILE": f"{folder}/version",
    }
    return override_settings(RAFT_CONFIG=options)


def measure(way: str) -> dict[str, float]:
    """The nanoseconds of each action."""
    from raft_config.flags import add_to_flag  # noqa: PLC0415 - Django is set up by now

    config = raft_config.config

    def read() -> None:
        visitor = config.context(org=CUSTOMER, in_beta=lambda: CUSTOMER in config.BETA)
        if not visitor.FLAG:
            raise RuntimeError("The customer does not have the flag.")

    def change_and_read() -> None:
        config.OTHER += 1
        read()

    flag = Conditional(value=False, when={RULES[way]: True})
    config.update({"FLAG": flag, "BETA": [] if way == PASTED else IDS})
    read()
    add: Callable[[], Any] = partial(config.add_items, "BETA", 1)
    if way == PASTED:
        add = partial(add_to_flag, "FLAG", "org", 1)
    timer = partial(timeit.Timer, timer=time.process_time)
    return {
        "a visitor's first read": nanoseconds(timer(read)),
        "an unrelated change, and a read": nanoseconds(timer(change_and_read)),
        "adding one id": timer(add).timeit(1) * 1e9,
        "the first read after that": timer(read).timeit(1) * 1e9,
    }


def create_waffle_flag() -> Any:
    from django.contrib.auth.models import User  # noqa: PLC0415 - Django is set up by now
    from waffle import get_waffle_flag_model  # noqa: PLC0415

    User.objects.bulk_create(User(pk=pk, username=str(pk)) for pk in (1, *IDS))
    flag = get_waffle_flag_model().objects.create(name=WAFFLE_FLAG)
    members = flag.users.through
    members.objects.bulk_create(members(flag=flag, user_id=pk) for pk in IDS)
    return flag


def measure_waffle(flag: Any) -> dict[str, float]:
    """Like `measure`. An addition empties its cache, which the next read has to fill."""
    from django.contrib.auth.models import User  # noqa: PLC0415 - Django is set up by now
    from django.http import HttpRequest  # noqa: PLC0415
    from waffle import flag_is_active  # noqa: PLC0415

    customer = User.objects.get(pk=CUSTOMER)

    def read() -> None:
        request = HttpRequest()
        request.user = customer
        if not flag_is_active(request, WAFFLE_FLAG):
            raise RuntimeError("The customer does not have waffle's flag.")

    flag.users.remove(1)
    read()
    timer = partial(timeit.Timer, timer=time.process_time)
    return {
        "a visitor's first read": nanoseconds(timer(read)),
        "adding one id": timer(partial(flag.users.add, 1)).timeit(1) * 1e9,
        "the first read after that": timer(read).timeit(1) * 1e9,
    }


def print_rows(action: str, by_way: dict[str, list[float]]) -> None:
    print(f"{action:34} {'median':>12} {'ratio':>7}")
    for way, durations in by_way.items():
        pairs = zip(durations, by_way[PASTED], strict=True)
        ratio = statistics.median(duration / pasted for duration, pasted in pairs)
        print(f"  {way:32} {statistics.median(durations) / 1000:9.1f} µs {ratio:7.2f}")


def entries_for_many_callers() -> int:
    from raft_config.flags import add_to_flag  # noqa: PLC0415 - Django is set up by now

    first_index = raft_config.config.reset("FLAG", "BETA")
    with ThreadPoolExecutor(20) as pool:
        list(pool.map(partial(add_to_flag, "FLAG", "org"), range(60)))
    return raft_config.config.meta.index - first_index


if __name__ == "__main__":
    main()
