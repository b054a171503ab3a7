"""`config.revert` and `config.restore`. The plans behind them are tested in test_undo.py."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from raft_config import Conditional, Setting, config, history
from raft_config.exceptions import ConflictError, HistoryUnavailableError, InvalidCommandError

pytestmark = pytest.mark.usefixtures("deploy")


def test_revert_brings_back_rules_and_secrets_even_after_a_rename(deploy):
    deploy(KEY=Setting("", secret=True))
    config.update({"FEE": Conditional(6, {"user is ada": 0}), "KEY": "first"})
    index = config.update({"FEE": Conditional(7), "KEY": "second"})
    deploy(KEY=Setting("", secret=True), FEE=None, COST=Setting(5, renamed_from=["FEE"]))

    undo = config.revert(index, user="eve", comment="Wrong")

    assert (config.COST, config.context(user="ada").COST, config.KEY) == (6, 0, "first")
    change = history.latest()["KEY"]
    assert (change.index, change.user, change.comment) == (undo, "eve", "Wrong")


def test_revert_overrides_a_later_change_only_with_force():
    index = config.set("FEE", 6)
    config.FEE = 7
    with pytest.raises(ConflictError, match="force=True") as conflict:
        config.revert(index)
    assert (conflict.value.names, config.FEE) == (("FEE",), 7)
    config.revert(index, force=True)
    assert config.FEE == 5


def test_revert_cancels_a_scheduled_change_and_brings_it_back():
    index = config.set("FEE", 6, apply_at=timezone.now() + timedelta(days=1))
    cancellation = config.revert(index)
    assert history.scheduled() == []
    config.revert(cancellation)
    assert [history.decode("FEE", row.values["FEE"]) for row in history.scheduled()] == [6]


def test_restore_sets_the_named_settings_or_all_and_returns_none_if_nothing_differs():
    index = config.set("FEE", 6)
    config.update({"FEE": 7, "BANNER": "Sale"})
    config.restore(index, names="FEE")
    assert config.restore(index, names=[]) is None
    assert config.all() == {"FEE": 6, "BANNER": "Sale"}
    last = config.restore(index)
    assert config.all() == {"FEE": 6, "BANNER": "none"}
    assert (config.restore(index), config.meta.index) == (None, last)


def test_skipped_settings_are_logged(deploy, monkeypatch, caplog):
    config.update({"FEE": 7, "BANNER": "Sale"})
    monkeypatch.setenv("SHOP_FEE", "9")
    deploy(FEE=Setting(5, env="SHOP_FEE"), BANNER=None)
    assert config.restore(0) is None
    assert "BANNER is skipped, because it is no longer declared" in caplog.text
    assert "FEE is skipped, because an environment variable" in caplog.text


def test_wrong_call_changes_nothing():
    index = config.set("FEE", 6)
    for wrong in (None, False, "0"):
        with pytest.raises(TypeError, match="must be an int"):
            config.restore(wrong)
    for wrong in (-1, index + 1, 10**30):
        with pytest.raises(HistoryUnavailableError):
            config.revert(wrong)
        with pytest.raises(HistoryUnavailableError):
            config.restore(wrong)
    with pytest.raises(InvalidCommandError, match="no setting FEES"):
        config.restore(0, names=["FEE", "FEES"])
    with pytest.raises(TypeError, match="dry_run"):
        config.revert(index, dry_run=True)
    with transaction.atomic(), pytest.raises(InvalidCommandError, match="atomic"):
        config.restore(index)
    assert config.meta.index == index
