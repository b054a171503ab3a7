"""What the caches of queries are told. `test_neighbours.py` tries it with the real ones."""

import pytest
from django.contrib.auth.models import Group
from django.db.models.signals import class_prepared

import raft_config
from raft_config.apps import RaftConfigConfig, _exclude_from_query_caches
from raft_config.models import Change


def test_only_the_nodes_models_are_excluded_and_the_projects_settings_stay(settings, monkeypatch):
    settings.CACHALOT_UNCACHABLE_TABLES, settings.CACHEOPS = ["shop_cart"], {"*.*": {}}
    for model in (Change, Group):
        _exclude_from_query_caches(model)
    assert {*settings.CACHALOT_UNCACHABLE_TABLES} == {"shop_cart", "raft_config_change"}
    assert settings.CACHEOPS == {"*.*": {}, "raft_config.change": None}

    monkeypatch.setattr(Group, "is_replicated_by_raft", True, raising=False)
    _exclude_from_query_caches(Group)
    assert "auth_group" in settings.CACHALOT_UNCACHABLE_TABLES


@pytest.mark.parametrize(
    ("app", "listens"),
    [("cachalot", True), ("cacheops.apps.CacheopsConfig", True), ("shop", False)],
)
def test_only_a_project_with_such_a_cache_is_touched(monkeypatch, app, listens):
    monkeypatch.setattr("django.conf.settings.INSTALLED_APPS", [app])
    RaftConfigConfig("raft_config", raft_config)
    assert class_prepared.disconnect(_exclude_from_query_caches) is listens
