"""`config.base_value` is the value that an editor would replace."""

import pytest

from raft_config import Conditional, Setting, config
from raft_config.testing import override_config

SETTINGS = {"OPEN": Setting(default=True, env="SHOP_OPEN"), "TAGS": Setting(["a"])}


@pytest.fixture(autouse=True)
def _site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(SETTINGS=SETTINGS, VERSION_FILE=str(tmp_path / "version"))


def test_it_is_a_copy_that_ignores_the_rules():
    def check(expected):
        with config.context(staff=True):
            config.base_value("TAGS").append("x")
            assert config.base_value("TAGS") == expected

    check(["a"])
    config.set("TAGS", Conditional(["b"], {"staff": ["c"]}))
    check(["b"])
    config.switch_off("TAGS")
    check(["b"])
    with override_config(TAGS=Conditional(["d"], {"staff": ["e"]})):
        check(["d"])


def test_it_ignores_a_switch_off_but_not_the_environment(monkeypatch, update_raft_config):
    config.switch_off("OPEN")
    assert (config.OPEN, config.base_value("OPEN")) == (False, True)
    monkeypatch.setenv("SHOP_OPEN", "off")
    update_raft_config(SETTINGS={"OPEN": Setting(default=True, env="SHOP_OPEN")})
    assert config.base_value("OPEN") is False


def test_unknown_name_is_refused():
    with pytest.raises(KeyError, match="There is no setting TAG;"):
        config.base_value("TAG")
