"""Twenty callers at once lose nothing. CI also runs this on each database, and with etcd."""

import threading
from concurrent.futures import ThreadPoolExecutor

from django.db import connections

from raft_config import config
from raft_config.flags import add_to_flag

CALLERS = range(20)


def test_twenty_callers_lose_nothing(update_raft_config):
    def call(number):
        together.wait()
        try:
            has_won = config.add_items("IDS", -1)
            assert config.add_items("IDS", 100 + number)
            assert config.remove_items("IDS", number)
            assert add_to_flag("CHAT", "org", number)
        finally:
            connections.close_all()
        return has_won

    update_raft_config(WRITE_TIMEOUT_SECONDS=120)
    config.IDS = list(CALLERS)
    together = threading.Barrier(len(CALLERS))
    with ThreadPoolExecutor(len(CALLERS)) as pool:
        winners = sum(pool.map(call, CALLERS))
    assert winners == 1
    assert sorted(config.IDS) == [-1, *range(100, 120)]
    assert all(config.context(org=number).CHAT for number in CALLERS)
