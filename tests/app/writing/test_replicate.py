"""Commands for the project's own state machines, on one node."""

import json
import threading

import pytest
from django.contrib.auth.models import Group, User
from django.db import OperationalError, connection, transaction
from django.test import override_settings
from django.utils import timezone, translation

from raft_config import config, replicate, state_of
from raft_config.conf import get_config
from raft_config.core.events import TakeSnapshot
from raft_config.exceptions import (
    CommandFailedError,
    InvalidCommandError,
    MissingStateMachineError,
    OutcomeUnknownError,
    SnapshotError,
    UnavailableError,
)
from raft_config.node.node import get_node
from raft_config.schema import Setting
from raft_config.state_machine import MachineCommand
from raft_config.storage.state_machine import DatabaseMachine
from raft_config.storage.vendors import PostgreSQL

from ...support.peers import PATIENCE_SECONDS

PATH = f"{__name__}.Journal"


class Journal:
    """Keeps the words of its commands, in the order of the log."""

    broken = ""
    """The method that fails now."""

    def apply(self, index, command):
        Group.objects.create(name=f"{index:09} {command['word']}")
        if command["word"] == "forbidden":
            raise ValueError("That word is forbidden.")
        if self.broken == "apply":
            raise OperationalError("no such table: journal")
        return {"words": words()}

    def snapshot(self):
        if self.broken == "snapshot":
            raise TypeError("a word is no word")
        return json.dumps(list(Group.objects.values_list("name", flat=True))).encode()

    def restore(self, data):
        Group.objects.all().delete()
        Group.objects.bulk_create(Group(name=name) for name in json.loads(data or "[]"))


def words():
    return [
        name.split()[1] for name in Group.objects.order_by("name").values_list("name", flat=True)
    ]


def release(**machines):
    """The settings of a release that has these state machines."""
    return override_settings(
        RAFT_CONFIG={
            "STATE_MACHINES": machines,
            "SETTINGS": {"LIMIT": Setting(1)},
            "SNAPSHOT_ENTRIES": 5,
            "TRAILING_ENTRIES": 1,
        }
    )


@pytest.fixture(autouse=True)
def _journal(transactional_db):
    with release(journal=PATH):
        get_node().tick()
        yield


def test_replicate_returns_what_apply_returned():
    assert replicate("journal", {"word": "one"}) == {"words": ["one"]}
    assert replicate("journal", {"word": "two"}) == {"words": ["one", "two"]}


class Mailer:
    """Its commands return nothing, and send a mail once the test allows that."""

    may_send = threading.Event()
    has_sent = threading.Event()

    def apply(self, _index, _command):
        transaction.on_commit(self.send)

    def send(self):
        self.may_send.wait(get_config().write_timeout_seconds / 2)
        self.has_sent.set()

    def snapshot(self):
        return b""

    def restore(self, _data):
        """It has no state."""


def test_replicate_waits_for_a_callback_no_longer_than_its_timeout():
    with release(mailer=f"{__name__}.Mailer"):
        returned = replicate("mailer", {}, timeout_seconds=0)
        has_waited = Mailer.has_sent.is_set()
        Mailer.may_send.set()
        assert Mailer.has_sent.wait(PATIENCE_SECONDS)
    assert (returned, has_waited) == (None, False)


def test_state_with_an_unknown_consistency_is_refused():
    with pytest.raises(ValueError, match="not 'strong'"):
        state_of("journal", consistency="strong")


def test_retry_with_the_same_request_id_takes_effect_once_and_returns_the_same():
    first = replicate("journal", {"word": "one"}, request_id="r")
    replicate("journal", {"word": "two"})
    assert replicate("journal", {"word": "one"}, request_id="r") == first
    assert words() == ["one", "two"]


def test_command_that_raises_is_answered_with_its_error_and_changes_nothing():
    for _ in range(2):
        with pytest.raises(CommandFailedError, match=r"^That word is forbidden\.$"):
            replicate("journal", {"word": "forbidden"}, request_id="r")
    assert words() == []
    assert replicate("journal", {"word": "one"}) == {"words": ["one"]}
    assert get_node().storage.halted_by() == ""


def test_impossible_command_is_refused_before_it_reaches_the_log():
    before = get_node().state
    with pytest.raises(InvalidCommandError, match="Did you mean 'journal'"):
        replicate("journall", {})
    with pytest.raises(InvalidCommandError, match="cannot be written as JSON"):
        replicate("journal", {"word": object()})
    with transaction.atomic(), pytest.raises(InvalidCommandError, match=r"transaction\.atomic"):
        replicate("journal", {"word": "one"})
    assert get_node().state == before


def test_snapshot_holds_the_state_and_the_results():
    first = replicate("journal", {"word": "one"}, request_id="r")
    _, data = get_node().storage.snapshot()
    replicate("journal", {"word": "two"})
    Group.objects.all().delete()
    DatabaseMachine("default").restore(data)
    assert words() == ["one"]
    assert replicate("journal", {"word": "one"}, request_id="r") == first


def test_node_without_the_state_machine_keeps_the_order_until_it_is_deployed():
    replicate("journal", {"word": "one"})
    with release():
        before = get_node().state.last_applied
        with pytest.raises(OutcomeUnknownError):
            config.set("LIMIT", 2, timeout_seconds=0)
        assert get_node().state.last_applied == before
        assert "Deploy the release that names it" in get_node().storage.halted_by()
        with pytest.raises(MissingStateMachineError):
            get_node().process(TakeSnapshot())
    assert replicate("journal", {"word": "two"}) == {"words": ["one", "two"]}
    assert config.LIMIT == 2
    assert get_node().storage.halted_by() == ""


def test_removed_state_machine_does_not_stop_the_node():
    replicate("journal", {"word": "one"})
    with release(journal=None):
        config.LIMIT = 2
        get_node().process(TakeSnapshot())
        with pytest.raises(InvalidCommandError, match="names no state machine"):
            replicate("journal", {"word": "two"})


def test_leader_refuses_commands_for_a_state_machine_that_it_does_not_have():
    """So a release with a new one can be deployed to one node after the other."""
    with pytest.raises(UnavailableError, match="has no state machine 'stock' yet"):
        get_node().store(MachineCommand("r", "stock", "{}"), 1)


def test_command_waits_until_the_database_can_take_it(monkeypatch):
    monkeypatch.setattr(Journal, "broken", "apply")
    with pytest.raises(OutcomeUnknownError):
        replicate("journal", {"word": "one"}, timeout_seconds=0)
    assert "no such table: journal" in get_node().storage.halted_by()
    assert words() == []
    monkeypatch.undo()
    assert replicate("journal", {"word": "two"}) == {"words": ["one", "two"]}


def test_log_is_kept_while_the_state_machine_gives_no_snapshot(monkeypatch, caplog):
    monkeypatch.setattr(Journal, "broken", "snapshot")
    for number in range(12):
        replicate("journal", {"word": str(number)})
    assert get_node().state.snapshot_index == 0
    assert caplog.text.count("a word is no word") == 1
    with pytest.raises(SnapshotError):
        get_node().process(TakeSnapshot())
    monkeypatch.undo()
    get_node().process(TakeSnapshot())
    assert get_node().state.snapshot_index == get_node().state.last_applied


class Memberships(Journal):
    """Has foreign keys, which databases only check when the transaction is committed."""

    def apply(self, index, command):
        if command == "add":
            User.objects.create(pk=1).groups.add(Group.objects.create(pk=1))
        elif command == "name a missing row":
            User.groups.through.objects.create(user_id=1, group_id=99)
        elif command == "delete a row that is named":
            with connection.cursor() as cursor:
                table = "auth_group" if connection.vendor == "mysql" else "AUTH_GROUP"
                cursor.execute(f"delete from {table}")  # noqa: S608 - our own name
        return [translation.gettext("Monday"), timezone.get_current_timezone_name()]


@pytest.mark.parametrize("command", ["name a missing row", "delete a row that is named"])
def test_command_that_breaks_a_foreign_key_is_answered_with_the_error(command):
    """At the commit it would fail on every node, and no later entry would ever be applied."""
    with release(journal=f"{__name__}.Memberships"):
        replicate("journal", "add")
        with pytest.raises(CommandFailedError, match="foreign key"):
            replicate("journal", command)
        config.LIMIT = 2
        assert config.LIMIT == 2
    assert [group.pk for group in User.objects.get().groups.all()] == [1]


def test_apply_has_neither_the_language_nor_the_time_zone_of_the_request(settings):
    """The other nodes apply the same command outside of that request."""
    machine = release(journal=f"{__name__}.Memberships")
    with machine, translation.override("de"), timezone.override("Asia/Tokyo"):
        assert replicate("journal", "nothing") == ["Monday", settings.TIME_ZONE]


@pytest.mark.parametrize(
    ("immediate", "expected"), [([], []), (["s.a", "s.b"], ["SET CONSTRAINTS s.a, s.b IMMEDIATE"])]
)
def test_postgresql_is_asked_to_check_its_constraints_after_a_command(
    monkeypatch, immediate, expected
):
    """Seen here on every database; what the server makes of it, only on PostgreSQL."""
    order = []
    with transaction.atomic(), monkeypatch.context() as patch:
        patch.setattr(connection, "check_constraints", lambda: order.append("check"))
        patch.setattr(PostgreSQL, "select", lambda *_: [(statement,) for statement in immediate])
        with (
            connection.execute_wrapper(lambda _execute, statement, *_: order.append(statement)),
            PostgreSQL(connection).constraints_checked(),
        ):
            order.append("apply")
    assert order == ["apply", "check", *expected]
