"""What grows with the length of a named list: an addition, a reload, its page, and a new rule.

Ten flags name a list of 50,000 ids, and then one of 50,000 usernames that all have an account.
Times are processor time. Each has a yardstick from the same round: the page is compared with that
of a list of ten, and the others with parsing and writing the list as JSON.
"""

from __future__ import annotations

import argparse
import json
import statistics
import time
from collections import defaultdict
from collections.abc import Callable
from http import HTTPStatus
from pathlib import Path
from typing import Any, NamedTuple

from django.test import override_settings

import raft_config
from raft_config import Conditional, Setting

from .admin import logged_in
from .both import set_up, site_folder

FLAG_COUNT = 10
SHORT_LENGTH = 10
PAGE = "/admin/raft_config/storedvalue/edit/?name="
JSON = "its JSON"
SHORT_PAGE = "the page of a list of ten"


class Members(NamedTuple):
    """What a list holds."""

    title: str
    attribute: str
    item_type: Any
    item: Callable[[int], Any]


IDS = Members("ids", "org", list[int], lambda number: 100_000 + number)
USERNAMES = Members("usernames", "user", list[str], lambda number: f"u{number:05}")
YARDSTICKS = {
    "add one": JSON,
    "each process reloads it": JSON,
    "a flag begins to name it": JSON,
    "the list's page": SHORT_PAGE,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--length", type=int, default=50_000)
    options = parser.parse_args()
    with site_folder() as folder:
        set_up(Path(folder), {})
        create_users(options.length + options.rounds)
        client = logged_in()
        for members in (IDS, USERNAMES):
            with site(folder, members):
                fill(members, options.length)
                times = defaultdict(list)
                for number in range(options.length, options.length + options.rounds):
                    for action, seconds in measure(members, number, client).items():
                        times[action].append(seconds)
                print_rows(f"{options.length:,} {members.title}", times)
                raft_config.config.reset(*raft_config.config)


def create_users(count: int) -> None:
    from django.contrib.auth.models import User  # noqa: PLC0415 - Django is set up by now

    User.objects.bulk_create(User(username=USERNAMES.item(number)) for number in range(count))


def site(folder: str, members: Members) -> override_settings:
    settings: dict[str, Setting] = {"NEW_FLAG": Setting(default=False)}
    for name in ("LONG", "SHORT"):
        settings[name] = Setting([], type=members.item_type, segment=True)
        for number in range(FLAG_COUNT):
            settings[f"{name}_{number}"] = Setting(default=False)
    options = {
        "SETTINGS": settings,
        "CONTEXT": lambda _request: {"org": None},
        "VERSION_FILE": f"{folder}/version",
    }
    return override_settings(RAFT_CONFIG=options)


def rule_for(members: Members, name: str) -> Conditional:
    return Conditional(value=False, when={f"{members.attribute} listed in {name}": True})


def fill(members: Members, length: int) -> None:
    """Fill both lists, and give each a history as long as its page shows."""
    config = raft_config.config
    for name, count in (("LONG", length), ("SHORT", SHORT_LENGTH)):
        items = [members.item(number) for number in range(count)]
        for missing in range(5, -1, -1):
            config.set(name, items[: count - missing])
        config.update({f"{name}_{number}": rule_for(members, name) for number in range(FLAG_COUNT)})


def measure(members: Members, number: int, client: Any) -> dict[str, float]:
    """The seconds of each action, and of the yardsticks."""
    config = raft_config.config
    newcomer = members.item(number)
    text = json.dumps(config.LONG)

    def read_as_newcomer() -> None:
        if not config.context(**{members.attribute: newcomer}).LONG_0:
            raise RuntimeError("The newcomer does not have the flag.")

    def show_page(name: str) -> None:
        if client.get(PAGE + name).status_code != HTTPStatus.OK:
            raise RuntimeError(f"The page of {name} is not shown.")

    times = {
        JSON: seconds_of(lambda: json.dumps(json.loads(text))),
        "add one": seconds_of(lambda: config.add_items("LONG", newcomer)),
        "each process reloads it": seconds_of(read_as_newcomer),
        "a flag begins to name it": seconds_of(
            lambda: config.set("NEW_FLAG", rule_for(members, "LONG"))
        ),
        SHORT_PAGE: seconds_of(lambda: show_page("SHORT")),
        "the list's page": seconds_of(lambda: show_page("LONG")),
    }
    config.reset("NEW_FLAG")
    return times


def seconds_of(action: Callable[[], object]) -> float:
    begun_at = time.process_time()
    action()
    return time.process_time() - begun_at


def print_rows(title: str, times: dict[str, list[float]]) -> None:
    print(f"{title:28} {'median':>11} {'ratio':>6}")
    for action, yardstick in YARDSTICKS.items():
        pairs = zip(times[action], times[yardstick], strict=True)
        ratio = statistics.median(seconds / usual for seconds, usual in pairs)
        milliseconds = statistics.median(times[action]) * 1000
        print(f"  {action:26} {milliseconds:8.1f} ms {ratio:6.1f} times {yardstick}")


if __name__ == "__main__":
    main()
