"""Prices are due and rules are edited, while nodes are killed, frozen and cut off."""

from __future__ import annotations

import itertools
import json
import threading
import time
from contextlib import ExitStack, suppress
from datetime import datetime, timedelta, timezone
from functools import partial

import pytest
import requests

from benchmarks.nodes import wait_for

from .catalogue import FAULTS
from .cluster import USER, running
from .registry import again_and_again

pytestmark = [pytest.mark.e2e, pytest.mark.long]

PRICES = 30
SECONDS_BETWEEN_PRICES = 10
CONDITIONS = ("language is de", "language is fr")
HELD = ("leader killed", "leader paused for 5 s", "leader alone", "follower alone")

CHANGES = """
    select "index", origin, old_text, new_text from raft_config_change
    where name = 'PRICE' order by "index"
"""
PENDING = "select count(*) from raft_config_scheduledchange"


def rules_in(text: str | None) -> dict[str, int]:
    return dict(json.loads(text or "{}").get("if", []))


def test_no_acknowledged_edit_of_a_rule_is_undone() -> None:
    acknowledged = []
    values = itertools.count(1000)

    def edit_rule(condition: str, ends: threading.Event) -> None:
        value = next(values)
        url = f"{urls[value % len(urls)]}api/settings/PRICE/rules/"
        body = {"if": condition, "value": value}
        with suppress(requests.RequestException):  # the outcome is unknown
            response = requests.post(url, json=body, auth=USER, timeout=4)
            if response.status_code == requests.codes.ok:
                acknowledged.append((response.json()["index"], condition, value))
        ends.wait(0.1)

    def schedule(price: int) -> bool:
        due = first_due + timedelta(seconds=price * SECONDS_BETWEEN_PRICES)
        body = {"value": price, "apply_at": due.isoformat(), "request_id": f"price {price}"}
        return requests.put(f"{urls[0]}api/settings/PRICE/", json=body, auth=USER, timeout=10).ok

    def histories() -> list[list[tuple]]:
        return [cluster.rows(node_id, CHANGES) for node_id in cluster.node_ids]

    with running(3) as cluster:
        urls = [cluster.site_url(node_id) for node_id in cluster.node_ids]
        first_due = datetime.now(timezone.utc) + timedelta(seconds=30)
        for price in range(PRICES):
            wait_for(partial(schedule, price))
        deadline = time.monotonic() + 2 * PRICES * SECONDS_BETWEEN_PRICES
        with ExitStack() as writers:
            for condition in CONDITIONS:
                writers.enter_context(again_and_again(partial(edit_rule, condition)))
            for name in itertools.cycle(HELD):
                with FAULTS[name].hold(cluster):
                    time.sleep(FAULTS[name].seconds)
                wait_for(lambda: all(map(cluster.answers, cluster.node_ids)))
                if cluster.rows(cluster.wait_for_leader(), PENDING) == [(0,)]:
                    break
                assert time.monotonic() < deadline, "The prices are not being applied."
        wait_for(lambda: len({*map(tuple, histories())}) == 1)
        changes = histories()[0]

    prices = [(old, new) for _index, origin, old, new in changes if origin == "schedule"]
    assert [json.loads(new)["value"] for _old, new in prices] == list(range(PRICES))
    assert [rules_in(new) for _old, new in prices] == [rules_in(old) for old, _new in prices]
    rules_at = {index: rules_in(new) for index, _origin, _old, new in changes}
    assert len(acknowledged) > PRICES
    assert [edit for edit in acknowledged if rules_at[edit[0]][edit[1]] != edit[2]] == []
