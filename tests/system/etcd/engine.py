"""A pytest plugin: every cluster of one that a test makes follows a real etcd instead.

    RAFT_CONFIG_TEST_ETCD=1 pytest -p tests.system.etcd.engine tests/app/writing/test_config.py

So the suites of all that stands above the node are run on both engines, as they are.
"""

import itertools
from collections.abc import Mapping

import pytest

LED_BY_THE_NODE = {
    "test_meta_shows_how_current_the_values_are",
    "test_meta_shows_what_is_applied_and_who_leads",
    "test_plain_write_keeps_conditions_that_another_process_has_stored",
    "test_file_of_several_parts_arrives_whole",
    "test_log_is_kept_while_the_state_machine_gives_no_snapshot",
    "test_planning_an_import_on_a_single_site_writes_nothing",
}
"""They rely on a cluster of one that leads itself, or on its first indexes; here, etcd leads."""

_prefixes = itertools.count(1)


def pytest_collection_modifyitems(config, items):
    left_out = [test for test in items if test.originalname in LED_BY_THE_NODE]
    items[:] = [test for test in items if test not in left_out]
    config.hook.pytest_deselected(items=left_out)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item):
    """Ask etcd once, as a driver does at its start. Until then, the node knows no values."""
    from raft_config.conf import get_config  # noqa: PLC0415 - only after Django is set up
    from raft_config.node.node import get_node  # noqa: PLC0415 - likewise

    has_database = item.get_closest_marker("django_db") or "transactional_db" in item.fixturenames
    if has_database and get_config().engine == "etcd":
        get_node().pull()


@pytest.fixture(autouse=True)
def engine(tmp_path_factory, monkeypatch):
    from raft_config.conf import loader  # noqa: PLC0415 - before Django is set up it cannot be

    from .server import the_etcd  # noqa: PLC0415 - likewise

    options = {
        "ENDPOINTS": [the_etcd(tmp_path_factory).url],
        "PREFIX": f"/raft_config/lone{next(_prefixes)}",
    }
    written = loader._raw

    def with_etcd():
        given = written()
        if isinstance(given, Mapping) and not {"PEERS", "JOIN", "ENGINE"} & given.keys():
            return {**given, "ENGINE": "etcd", "ETCD": options}
        return given

    monkeypatch.setattr(loader, "_raw", with_etcd)
    loader.get_config.cache_clear()
    yield
    loader.get_config.cache_clear()
