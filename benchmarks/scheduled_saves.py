"""The processor time of a save, if a setting is large and has scheduled values.

One setting has many rules, and a base value is scheduled for each of the next days. Another is a
long list, and each of its scheduled versions has one more item. A save in the admin is timed from
the submitted form to the redirect, including the review page if there is one.
"""

from __future__ import annotations

import argparse
import logging
import statistics
from collections.abc import Callable
from datetime import timedelta
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Any

from django.test import override_settings
from django.utils import timezone

import raft_config
from raft_config import Conditional, Setting
from tests.support.html_forms import read_form

from .admin import logged_in
from .both import set_up, site_folder
from .long_lists import PAGE, seconds_of


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rules", type=int, default=200)
    parser.add_argument("--items", type=int, default=5000)
    parser.add_argument("--scheduled", type=int, default=12)
    options = parser.parse_args()
    with site_folder() as folder:
        set_up(Path(folder), {})
        logging.getLogger("raft_config").setLevel(logging.ERROR)  # each save warns of the schedule
        client = logged_in()
        with site(folder):
            fill(options.rules, options.items, options.scheduled)
            for title, prepare in CASES.items():
                times = [seconds_of(prepare(client, turn)) for turn in range(options.rounds)]
                print(f"{title:28} {1000 * statistics.median(times):8.0f} ms", flush=True)


def site(folder: str) -> override_settings:
    options = {
        "SETTINGS": {"PRICE": Setting(10), "CODES": Setting([], type=list[str])},
        "CONTEXT": lambda _request: {"org": None},
        "VERSION_FILE": f"{folder}/version",
    }
    return override_settings(RAFT_CONFIG=options)


def fill(rule_count: int, item_count: int, scheduled_count: int) -> None:
    config = raft_config.config
    rules = {f"org is {number}": 100 + number for number in range(rule_count)}
    codes = [f"code-{number}" for number in range(item_count)]
    config.set("PRICE", Conditional(10, when=rules))
    config.set("CODES", codes)
    for day in range(1, scheduled_count + 1):
        at = timezone.now() + timedelta(days=day)
        codes.append(f"day-{day}")
        config.set("PRICE", 10 + day, apply_at=at)
        config.set("CODES", codes, apply_at=at)


def set_rule(_client: Any, turn: int) -> Callable[[], object]:
    return partial(raft_config.config.set_rule, "PRICE", "org is 0", 1000 + turn)


def set_list(_client: Any, turn: int) -> Callable[[], object]:
    config = raft_config.config
    return partial(config.set, "CODES", [*config.CODES, f"set-{turn}"])


def save_rule(client: Any, turn: int) -> Callable[[], object]:
    form = read_form(client.get(PAGE + "PRICE").content.decode())
    form["then-1"] = str(2000 + turn)
    return partial(submit, client, "PRICE", form)


def save_list(client: Any, turn: int) -> Callable[[], object]:
    form = read_form(client.get(PAGE + "CODES").content.decode())
    form["value-CODES"] += f"\nsaved-{turn}"
    return partial(submit, client, "CODES", form)


def submit(client: Any, name: str, form: dict[str, str]) -> None:
    response = client.post(PAGE + name, form | {"_save": "Save"})
    if response.status_code == HTTPStatus.OK:
        confirmation = read_form(response.content.decode())
        response = client.post(PAGE + name, confirmation)
    if response.status_code != HTTPStatus.FOUND:
        raise RuntimeError(f"{name} was not saved.")


CASES = {
    "rules: set_rule": set_rule,
    "rules: a save in the admin": save_rule,
    "list: config.set": set_list,
    "list: a save in the admin": save_list,
}

if __name__ == "__main__":
    main()
