"""A process of one node that does what it is told on its standard input, one JSON line a time.

Started by `nodes.Agent` in the environment of the node; answers with one JSON line each.
"""

from __future__ import annotations

import json
import os
import sys
import time
from typing import Any

import django

from .beside.load import per_second


def main() -> None:
    """Serve until the input ends."""
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "demo_site.settings")
    django.setup()
    for line in sys.stdin:
        print(json.dumps(answer(json.loads(line))), flush=True)


def answer(request: dict[str, Any]) -> dict[str, object]:
    """`{"set": value}` changes a setting; `{}` tells what the node knows.

    `{"call": "demo_site.stock.sales", "arguments": {}}` calls a function.
    `{"doctor": true}` tells what raft_doctor finds, sooner than a process that has to start.
    `{"threads": 64, "keys": 1, "seconds": 5}` tells how many changes a second so many threads make.
    """
    from django.utils.module_loading import import_string  # noqa: PLC0415

    from raft_config import config  # noqa: PLC0415 - needs Django set up
    from raft_config.exceptions import RaftConfigError  # noqa: PLC0415
    from raft_config.node.node import get_node  # noqa: PLC0415

    if "doctor" in request:
        from raft_config.cluster.report.doctor import examine_cluster  # noqa: PLC0415

        return {"findings": [finding.as_data() for finding in examine_cluster(get_node())]}
    if "threads" in request:
        return {"rate": changes_per_second(**request)}
    begun_at = time.perf_counter()
    try:
        if "call" in request:
            return {"result": import_string(request["call"])(**request.get("arguments", {}))}
        if "set" in request:
            seconds = float(str(request.get("timeout", 30)))
            index = config.update(
                {"SHOP_NAME": request["set"]},
                timeout_seconds=seconds,
                request_id=request.get("request_id"),
            )
        node = get_node()
        state = node.state
    except RaftConfigError as error:
        return {"error": f"{type(error).__name__}: {error}"}
    found = {name: [stored.text, stored.index] for name, stored in node.storage.values().items()}
    return {
        "index": index if "set" in request else None,
        "value": shop_name(),
        "values": found,
        "last": state.last_log_index,
        "snapshot": state.snapshot_index,
        "may_lead": state.may_lead,
        "seconds": time.perf_counter() - begun_at,
        "leader": state.leader_id,
        "rests": state.is_resting,
        "term": state.current_term,
        "applied": state.last_applied,
    }


def shop_name() -> str | None:
    """What a read of this setting gives; None while the node has no values."""
    from raft_config import config  # noqa: PLC0415 - needs Django set up
    from raft_config.exceptions import UnavailableError  # noqa: PLC0415

    try:
        return str(config.SHOP_NAME)
    except UnavailableError:
        return None


def changes_per_second(threads: int, keys: int, seconds: float) -> float:
    """Changes of so many settings at once."""
    from raft_config import config  # noqa: PLC0415 - needs Django set up

    names = [f"KEY_{number}" for number in range(keys)]

    def change(number: int) -> int:  # the threads take turns, so one may wait long
        return config.update(dict.fromkeys(names, str(number)), timeout_seconds=60)

    return per_second(lambda: change, threads, seconds)


if __name__ == "__main__":
    main()
