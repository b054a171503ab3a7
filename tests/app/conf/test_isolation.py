"""What differs in a project's tests. tests/system/integration tries that with real test runners."""

from types import SimpleNamespace

import pytest
from django.apps import apps
from django.db import OperationalError

from raft_config import compat
from raft_config.conf import get_config
from raft_config.conf.isolation import is_in_test_transaction, is_query_forbidden_by_test


@pytest.mark.parametrize(
    ("caller", "is_loading", "has_peers"),
    [
        ("django.test.runner", True, False),
        ("django.test.runner", False, True),
        ("pytest_django.plugin", True, True),
        ("mysite.wsgi", True, True),
    ],
)
def test_only_a_parallel_worker_has_no_peers_from_its_start(
    raft_settings, monkeypatch, caller, is_loading, has_peers
):
    frame = SimpleNamespace(f_globals={"__name__": caller})
    monkeypatch.setattr(compat, "walk_stack", lambda _main_frame: [(frame, 1)])
    monkeypatch.setattr(compat, "notices_tests", True)
    monkeypatch.setattr(compat.settings_at_start(), "raft_config", raft_settings)
    monkeypatch.setattr("raft_config.conf.loader.is_isolated", lambda: False)

    with monkeypatch.context() as loading:
        loading.setattr(apps, "ready", not is_loading)
        config = get_config.__wrapped__()

    assert bool(config.peers) is has_peers


def test_running_test_has_no_peers(raft_settings, monkeypatch):
    monkeypatch.setattr(compat.settings_at_start(), "raft_config", raft_settings)
    assert get_config.__wrapped__().peers
    monkeypatch.setattr(compat, "notices_tests", True)
    assert not get_config.__wrapped__().peers


def test_only_the_refusal_of_a_test_runner_counts_as_a_forbidden_query(monkeypatch):
    refusal = RuntimeError("Database access not allowed")
    assert not is_query_forbidden_by_test(refusal)
    monkeypatch.setattr(compat, "notices_tests", True)
    assert is_query_forbidden_by_test(refusal)
    assert not is_query_forbidden_by_test(OperationalError("database is locked"))
    assert not is_query_forbidden_by_test(None)


def test_change_joins_the_transaction_of_a_test_case_only_under_a_test_runner(db, monkeypatch):
    assert not is_in_test_transaction("default")
    monkeypatch.setattr(compat, "notices_tests", True)
    assert is_in_test_transaction("default")
