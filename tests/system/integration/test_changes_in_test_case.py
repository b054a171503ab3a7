"""A change joins the transaction of a project's `TestCase`, and ends with it."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from unittest import mock

import pytest
from django.contrib.auth.models import User
from django.core.files.base import ContentFile
from django.core.management import call_command
from django.db import IntegrityError, OperationalError, connections, transaction
from django.test import TestCase
from django.utils import timezone

from raft_config import Setting, approvals, compat, config, history, rollouts
from raft_config.checks import overrides
from raft_config.exceptions import AwaitingApprovalError, InvalidCommandError, StaleReadError
from raft_config.flags import add_to_flag
from raft_config.models import FileContent
from raft_config.node.node import get_node
from raft_config.process.loader import Loader
from raft_config.signals import config_changed
from raft_config.storage.local.version_file import version_file_of
from raft_config.testing import override_config

from ...app.admin.conftest import Browser
from ...support.peers import Peers, adopt, make_node
from .test_testing import problems, run

SETTINGS = {
    "LIMIT": Setting(20),
    "BETA": Setting(False),
    "TAGS": Setting([], type=list[str]),
    "FEE": Setting(1, approval=True),
    "TERMS": Setting(None, type="file"),
}
DEFAULTS = {name: setting.default for name, setting in SETTINGS.items()}


@pytest.fixture(autouse=True)
def _in_a_project(set_raft_config, monkeypatch):
    set_raft_config(SETTINGS=SETTINGS)
    monkeypatch.setattr(compat, "notices_tests", True)


def run_twice(test, **attributes):
    """Run it as two tests of one class, so that the second meets what the first has left."""
    result = run(type("Case", (TestCase,), {"test_1": test, "test_2": test, **attributes}))
    assert result.wasSuccessful(), "".join(problems(result))
    assert result.testsRun == 2


def in_thread(function):
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(function)
        pool.submit(connections.close_all)
        return result.result()


def request_fee():
    with pytest.raises(AwaitingApprovalError) as caught:
        config.set("FEE", 2, user=User.objects.create_superuser("ada"), comment="Costs")
    return caught.value.number


# -- every kind of change


def set_and_revert(_test):
    index = config.set("LIMIT", 3, request_id="the same in both tests")
    assert config.read("LIMIT", consistency="linearizable") == 3
    config.revert(index)
    assert config.compare_and_set("LIMIT", 20, 4)
    assert config.LIMIT == 4


def read_at_other_times(_test):
    tomorrow = timezone.now() + timedelta(days=1)
    assert config.at(tomorrow).LIMIT == 20
    config.set("LIMIT", 3)
    earlier = timezone.now()
    config.set("LIMIT", 4)
    config.set("LIMIT", 5, apply_at=tomorrow)
    assert (config.at(earlier).LIMIT, config.at(tomorrow).LIMIT) == (3, 5)


def add_items(_test):
    assert config.add_items("TAGS", "new")
    assert config.TAGS == ["new"]


def add_to_flag_and_switch_off(_test):
    ada = User.objects.create(username="ada")
    add_to_flag("BETA", "user", "ada")
    config.set("BETA", False)
    assert config.context(user=ada).BETA
    config.switch_off("BETA")
    assert not config.context(user=ada).BETA


def schedule(_test):
    config.set("LIMIT", 3, apply_at=time.time() + 3600)
    assert [span.state.in_force for span in history.timeline("LIMIT").spans] == [20, 3]


def roll_out(_test):
    rollouts.start("BETA", True, steps=[("50 %", "1d")])
    assert {config.context(user=User(pk=pk)).BETA for pk in range(1, 60)} == {True, False}
    rollouts.next_step("BETA")
    assert config.BETA


def approve(_test):
    approvals.approve(request_fee(), user=User.objects.create_superuser("bob"))
    assert config.FEE == 2


def upload(test):
    assert not FileContent.objects.exists()
    config.set("TERMS", ContentFile(b"terms", "terms.txt"))
    assert test.client.get(config.TERMS.url).getvalue() == b"terms"


def use_admin(_test):
    editor = Browser(User.objects.create_superuser("ada"))
    editor.send("/admin/raft_config/storedvalue/", LIMIT="3")
    assert config.LIMIT == 3


def use_api(test):
    test.client.force_login(User.objects.create_superuser("ada"))
    test.client.put("/api/settings/LIMIT/", {"value": 3}, "application/json")
    assert config.LIMIT == 3


def use_command(_test):
    call_command("raft_config", "set", "LIMIT=3")
    assert config.LIMIT == 3


async def use_coroutine(_test):
    await config.aset("LIMIT", 3)
    assert (config.LIMIT, config.meta.values_age_seconds) == (3, 0)


def set_on_commit(test):
    with test.captureOnCommitCallbacks(execute=True) as callbacks, transaction.atomic():
        transaction.on_commit(lambda: config.set("LIMIT", 3))
    assert (config.LIMIT, len(callbacks)) == (3, 1)


def break_transaction(_test):
    config.set("LIMIT", 3)
    with pytest.raises(IntegrityError):
        User.objects.create(username=None)
    assert config.LIMIT == 3


def require_no_change(_test=None):
    assert config.all() == DEFAULTS
    assert not history.changes()


@pytest.mark.parametrize(
    "change",
    [
        set_and_revert,
        add_items,
        read_at_other_times,
        add_to_flag_and_switch_off,
        schedule,
        roll_out,
        approve,
        upload,
        use_admin,
        use_api,
        use_command,
        use_coroutine,
        set_on_commit,
        break_transaction,
    ],
)
def test_change_works_and_ends_with_the_test(transactional_db, change):
    run_twice(change, setUp=require_no_change)
    require_no_change()


# -- what the next test finds


def test_values_of_the_class_and_of_the_database_return_in_silence(transactional_db, caplog):
    committed_index = config.set("LIMIT", 1)
    heard = []

    def hear(old_value, new_value, user, **_):
        heard.append((old_value, new_value, user))

    def increment(_test):
        config.set("LIMIT", config.LIMIT + 1, user="test")

    config_changed.connect(hear)
    run_twice(
        increment,
        setUpTestData=lambda: config.set("LIMIT", 5, user="class"),
    )

    assert config.set("LIMIT", config.LIMIT + 1, user="later") == committed_index + 1
    assert heard == [(1, 5, "class"), (5, 6, "test"), (5, 6, "test"), (1, 2, "later")]
    assert "older copy" not in caplog.text


def test_next_test_has_the_committed_value_and_may_reuse_a_request_id(transactional_db):
    config.set("LIMIT", 1)

    def change(_test):
        config.set("LIMIT", config.LIMIT + 1, request_id="same")
        assert config.LIMIT == 2

    run_twice(change)


def test_defaults_return_if_no_values_could_be_loaded_before_the_change(transactional_db):
    def change(_test):
        with mock.patch("raft_config.storage.queries.poll_node", side_effect=OperationalError):
            assert config.LIMIT == 20
            config.set("LIMIT", 3)
        assert config.LIMIT == 3

    run_twice(change)


def test_node_does_not_count_a_rolled_back_entry_as_applied(transactional_db):
    index = config.set("LIMIT", 1)

    def change(_test):
        node = get_node()
        assert version_file_of(node.config).version() == index
        with mock.patch.object(node.latest, "monotonic", return_value=0.0):  # no time has passed
            assert not node.wait_until_applied(index + 1, 0)
        config.set("LIMIT", 2)

    run_twice(change)


def test_class_loads_the_values_once_and_flushes_nothing(transactional_db):
    """With SQLite in memory, a second load would find the tables locked."""
    with (
        mock.patch.object(Loader, "load", autospec=True, side_effect=Loader.load) as load,
        mock.patch("raft_config.storage.durability.FlushWatch.ensure_flushed") as flush,
    ):
        run_twice(add_items)
    assert (load.call_count, flush.call_count) == (1, 0)


# -- reads


def test_every_thread_reads_the_change_without_a_query(db):
    config.set("LIMIT", 3)
    with mock.patch("raft_config.storage.queries.stored_settings") as load:
        assert in_thread(lambda: config.LIMIT) == 3
    load.assert_not_called()


def test_every_thread_has_reached_the_index_of_an_earlier_change(db):
    index = config.set("LIMIT", 3)
    config.set("LIMIT", 4)
    get_node().latest.seen = None  # as after a pause
    assert in_thread(lambda: config.read("LIMIT", at_least=index, timeout_seconds=0)) == 4
    with pytest.raises(StaleReadError):
        config.read("LIMIT", at_least=index + 100, timeout_seconds=0)


def test_node_reports_the_change_as_current(db):
    index = config.set("LIMIT", 3)
    meta = config.meta
    assert (meta.index, meta.leader_id, meta.values_age_seconds) == (index, meta.node_id, 0)


def test_change_outlives_an_override_of_raft_config(db, update_raft_config):
    config.set("LIMIT", 3)
    update_raft_config(NODE_ID="other")
    assert config.compare_and_set("LIMIT", 3, 4)
    assert config.LIMIT == 4


# -- refusals


def test_transaction_of_the_project_is_still_refused(db):
    config.set("LIMIT", 3)
    with transaction.atomic():
        with pytest.raises(InvalidCommandError, match="non_atomic_requests"):
            config.set("LIMIT", 4)
        with pytest.raises(InvalidCommandError, match="Read before the block"):
            config.read("LIMIT", consistency="linearizable")


@pytest.mark.parametrize(
    "change",
    [
        lambda: config.set("LIMIT", 6),
        lambda: config.reset("LIMIT"),
        lambda: config.compare_and_set("LIMIT", 5, 6),
        lambda: config.switch_off("BETA"),
        lambda: config.remove_items("TAGS", "new"),
        request_fee,
    ],
)
def test_change_that_an_override_would_hide_is_refused(db, change):
    overrides = override_config(LIMIT=5, BETA=True, TAGS=["new"], FEE=5)
    with overrides, pytest.raises(InvalidCommandError, match=r"overridden \w+, which.*config.set"):
        change()
    require_no_change()


def test_override_stops_an_approval_of_its_setting_but_no_other_change(db):
    number = request_fee()
    with override_config(FEE=5):
        with pytest.raises(InvalidCommandError, match="overridden FEE"):
            approvals.approve(number, user=User.objects.create_superuser("bob"))
        assert config.compare_and_set("LIMIT", 20, 3)


def test_test_that_commits_may_still_change_an_overridden_setting(transactional_db):
    with override_config(LIMIT=5):
        assert config.compare_and_set("LIMIT", 20, 3)
    assert config.LIMIT == 3


def test_other_thread_is_refused_instead_of_waiting_for_the_test(db):
    config.set("LIMIT", 3)
    with pytest.raises(InvalidCommandError, match="own thread"):
        in_thread(lambda: config.set("LIMIT", 4))


def test_node_with_peers_is_refused(db, raft_settings, update_raft_config):
    update_raft_config(SETTINGS=SETTINGS)
    adopt(make_node(Peers()))
    with pytest.raises(InvalidCommandError, match="Use TransactionTestCase"):
        config.set("LIMIT", 3)


@pytest.mark.parametrize("roll_back", [None, lambda _atomics: None])
def test_change_is_refused_if_django_ends_its_tests_in_another_way(db, roll_back):
    other_django = mock.patch.object(TestCase, "_rollback_atomics", roll_back)
    with other_django, pytest.raises(InvalidCommandError, match="Use TransactionTestCase"):
        config.set("LIMIT", 3)


def test_fixture_with_settings_is_logged_once_and_each_remedy_works(
    transactional_db, tmp_path, caplog
):
    overrides._warn_of_fixture_once.cache_clear()
    config.set("LIMIT", 77)
    fixture = str(tmp_path / "site.json")
    call_command("dumpdata", "raft_config", output=fixture, verbosity=0)
    config.reset("LIMIT")

    def expect(value):
        def test(_case):
            assert value == config.LIMIT

        return test

    run_twice(expect(3), setUpTestData=classmethod(lambda _cls: config.set("LIMIT", 3)))
    call_command("loaddata", fixture, verbosity=0)  # as a TransactionTestCase does
    assert config.LIMIT == 77
    assert caplog.messages == []
    config.reset("LIMIT")
    run_twice(expect(20), fixtures=[fixture])
    (message,) = caplog.messages
    assert message.startswith("A TestCase ignores the live settings in its fixtures, until")
