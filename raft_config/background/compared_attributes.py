"""Knows whether any rule names users or groups, without a query on the site's connection.

Each save of a user asks, so the answer is kept until the node applies an entry.
"""

from __future__ import annotations

import time
from functools import partial
from typing import Final

from django.db import Error as DatabaseFailure

from ..conf import RaftConfig, get_config
from ..process.queries import query_in_thread
from ..process.refresher import Refresher, refresher_of
from ..process.site_connection import locks_out_poller

LOAD_SECONDS = 0.5
"""How long a save waits for the answer."""

_known: Final[dict[Refresher, tuple[int, set[str]]]] = {}
"""The attributes that rules compare with names, and the token from before they were loaded."""


def may_name_anybody(attribute: str) -> bool:
    """False if no stored or scheduled rule compares this with a name or a list; True if unknown."""
    config = get_config()
    refresher = refresher_of(config)
    token, attributes = _known.get(refresher, (None, set()))
    if time.monotonic() < refresher.fresh_until and token == refresher.file.token():
        return attribute in attributes
    if locks_out_poller(config.database):
        return True
    try:
        return attribute in query_in_thread(config.database, partial(_load, config), LOAD_SECONDS)
    except (DatabaseFailure, TimeoutError):
        return True


def _load(config: RaftConfig) -> set[str]:
    from ..live.segment_uses import attributes_with_names  # noqa: PLC0415 - off the caller's time
    from ..storage.state_machine import DatabaseMachine  # noqa: PLC0415

    refresher = refresher_of(config)
    token = refresher.token()
    known_token, attributes = _known.get(refresher, (None, set()))
    if token != known_token:
        state = refresher.query(DatabaseMachine(config.database).settings)
        attributes = attributes_with_names(state.texts())
        _known[refresher] = (token, attributes)
    return attributes
