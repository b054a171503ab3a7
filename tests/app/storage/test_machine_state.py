"""State machines as people write them: with attributes, caught errors, constraints, callbacks."""

import json
import threading

import pytest
from django.contrib.auth.models import Group
from django.db import IntegrityError, OperationalError, connection, connections, transaction

from raft_config import config, replicate, state_of
from raft_config.exceptions import CommandFailedError, OutcomeUnknownError, SnapshotError
from raft_config.models import MachineState
from raft_config.node.node import get_node
from raft_config.schema import Setting
from raft_config.state_machine import EMPTY_SNAPSHOT, MachineCommand, encode_command
from raft_config.storage.machines.registry import keeps_attributes
from raft_config.storage.state_machine import DatabaseMachine
from raft_config.storage.transaction import Transaction

pytestmark = pytest.mark.django_db(transaction=True)
only_postgresql = pytest.mark.skipif(connection.vendor != "postgresql", reason="needs PostgreSQL")


@pytest.fixture
def deploy(set_raft_config):
    """Start with this class as the state machine "m", as a new process would."""

    def start(machine):
        set_raft_config(
            STATE_MACHINES={"m": f"{__name__}.{machine.__name__}"},
            SETTINGS={"LIMIT": Setting(1)},
        )
        get_node().tick()

    return start


def in_one_batch(*commands):
    """Apply them in one transaction; return their results."""
    ids = [f"batch-{number}" for number in range(len(commands))]
    made = map(MachineCommand, ids, "m" * len(ids), map(json.dumps, commands))
    get_node().propose([*map(encode_command, made)], timeout_seconds=30)
    return [
        json.loads(get_node().storage.answer(request_id).result or "null") for request_id in ids
    ]


def names():
    return sorted(Group.objects.values_list("name", flat=True))


# -- state in attributes


class Total:
    def __init__(self):
        self.total = 0

    def apply(self, _index, command):
        self.total += command
        if command == 13:
            raise ValueError("Unlucky.")
        if command == 14:
            transaction.set_rollback(True)
        return self.total

    def snapshot(self):
        return str(self.total).encode()

    def restore(self, data):
        self.total = int(data or b"0")


class SharedTotal(Total):
    """Keeps it in the class, where a new object does not begin again."""

    kept = [0]  # noqa: RUF012 - the point of it

    def __init__(self):
        pass

    total = property(lambda self: self.kept[0], lambda self, total: self.kept.__setitem__(0, total))


@pytest.fixture(params=[Total, SharedTotal])
def total(request, deploy):
    SharedTotal.kept[0] = 0
    deploy(request.param)
    return request.param


def test_attributes_outlive_the_process(total, deploy):
    assert state_of("m").total == 0
    assert replicate("m", 2) == 2
    SharedTotal.kept[0] = 0
    deploy(total)
    assert replicate("m", 3) == 5
    assert state_of("m", consistency="linearizable").total == 5


@pytest.mark.usefixtures("total")
def test_attributes_are_undone_with_their_command():
    assert in_one_batch(13, 2, 14, 13, 3) == [
        {"raised": "Unlucky."},
        {"returned": 2},
        {"returned": 16},
        {"raised": "Unlucky."},
        {"returned": 5},
    ]


@pytest.mark.usefixtures("total")
def test_command_counts_once_if_its_transaction_was_rolled_back(monkeypatch):
    def fail(_self):
        raise OperationalError("disk I/O error")

    with monkeypatch.context() as patch:
        patch.setattr(Transaction, "end", fail)
        with pytest.raises(OperationalError):
            in_one_batch(2)
    assert in_one_batch(2) == [{"returned": 2}]


@pytest.mark.usefixtures("total")
def test_attributes_are_replaced_by_a_snapshot_and_forgotten_by_a_newcomer():
    replicate("m", 2)
    _, data = get_node().storage.snapshot()
    replicate("m", 3)
    DatabaseMachine("default").restore(data)
    assert state_of("m").total == 2
    DatabaseMachine("default").restore(EMPTY_SNAPSHOT)
    assert state_of("m").total == 0


def test_reader_cannot_change_the_state(deploy):
    deploy(Total)
    state_of("m").total = 99
    assert replicate("m", 1) == 1
    with pytest.raises(ValueError, match="not 'strong'"):
        state_of("m", consistency="strong")


def test_command_fails_if_its_state_could_not_be_read_again(deploy):
    deploy(Total)
    with pytest.raises(CommandFailedError, match="invalid literal"):
        replicate("m", 0.5)
    assert replicate("m", 1) == 1


def test_node_stops_if_its_release_cannot_read_the_stored_state(deploy):
    deploy(Total)
    replicate("m", 2)
    MachineState.objects.update(data=b"two")
    with pytest.raises(SnapshotError):
        state_of("m")
    with pytest.raises(OutcomeUnknownError):
        replicate("m", 3, timeout_seconds=0)
    assert "cannot make or read a snapshot" in get_node().storage.halted_by()


class Teams:
    """Its command names one of its methods."""

    def apply(self, _index, command):
        name, *arguments = command
        return getattr(self, name)(*arguments)

    def snapshot(self):
        return json.dumps(names()).encode()

    def restore(self, _data):
        Group.objects.all().delete()

    def add(self, name):
        Group.objects.create(name=name)

    def count(self):
        self.calls = getattr(self, "calls", 0) + 1

    def catch(self, name):
        self.add(f"before {name}")
        try:
            self.add(name)
        except IntegrityError:
            return "taken"
        return "made"

    def try_out(self, name):
        self.add("trial")
        try:
            with transaction.atomic():
                self.add(name)
        except IntegrityError:
            transaction.set_rollback(True)
        return "undone"

    def run(self, *statements):
        with connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)

    def attempt(self, statement):
        try:
            with transaction.atomic():
                self.run(statement)
        except Exception:  # noqa: BLE001 - as people write it
            return "refused"
        return "done"

    def later(self, limit, using="default", then=None):
        transaction.on_commit(lambda: config.set("LIMIT", limit), using=using)
        if then:
            self.apply(0, then)

    def chain(self, name):
        transaction.on_commit(lambda: replicate("m", ["add", name]))


class WithoutSnapshot(Teams):
    def snapshot(self):
        return b""

    def restore(self, _data):
        Group.objects.bulk_create([Group(name="restored")])


@pytest.mark.parametrize("machine", [Teams, WithoutSnapshot])
def test_tables_are_not_restored_for_a_command(deploy, machine):
    deploy(machine)
    in_one_batch(["add", "red"], ["add", "blue"])
    assert (names(), MachineState.objects.count()) == (["blue", "red"], 0)
    assert isinstance(state_of("m"), machine)


def test_finding_out_where_the_state_is_leaves_the_transaction_intact():
    """A follower does so when it applies its first command."""
    with transaction.atomic():
        assert not keeps_attributes(WithoutSnapshot())
        assert names() == []


def test_attributes_beside_tables_are_warned_of_once(deploy, caplog):
    deploy(Teams)
    replicate("m", ["add", "red"])
    assert "changes its attributes" not in caplog.text
    in_one_batch(["count"], ["count"])
    assert caplog.text.count("changes its attributes") == 1


# -- errors that a command causes


@pytest.fixture
def teams(deploy):
    deploy(Teams)
    replicate("m", ["add", "red"])
    yield
    config.LIMIT = 2  # no command has stopped the settings


@pytest.mark.usefixtures("teams")
def test_error_that_was_caught_without_a_savepoint_is_the_answer():
    with pytest.raises(
        CommandFailedError, match=r"(?is)(unique|duplicate).* put transaction\.atomic"
    ):
        replicate("m", ["catch", "red"])
    assert names() == ["red"]


@pytest.mark.usefixtures("teams")
def test_set_rollback_undoes_the_command_and_keeps_its_result():
    assert replicate("m", ["try_out", "red"]) == "undone"
    assert names() == ["red"]


@pytest.mark.usefixtures("teams")
def test_overflow_is_the_answer_although_sqlite_calls_it_operational():
    with pytest.raises(CommandFailedError, match=r"overflow|out of range"):
        replicate("m", ["run", "select abs(-9223372036854775807 - 1)"])


@only_postgresql
@pytest.mark.usefixtures("teams")
def test_text_that_is_too_long_for_an_index_is_the_answer():
    long = "select string_agg(md5(n::text), '') from generate_series(1, 300) n"
    table = "create table links (url text primary key)"
    with pytest.raises(CommandFailedError, match="index row"):
        replicate("m", ["run", table, f"insert into links {long}"])


def test_failure_of_the_database_stops_the_node_even_if_apply_catches_it(deploy):
    """The other nodes have the table, and would give another answer."""
    deploy(Teams)
    with pytest.raises(OutcomeUnknownError):
        replicate("m", ["attempt", "select * from not_migrated"], timeout_seconds=0)
    assert '["attempt","select * from not_migrated"]' in get_node().storage.halted_by()


@only_postgresql
@pytest.mark.usefixtures("teams")
def test_immediate_constraint_is_immediate_for_each_command_of_a_batch():
    seat = ["attempt", "insert into seats values (7)"]
    replicate("m", ["run", "create table seats (number int unique deferrable)"])
    try:
        found = in_one_batch(seat, seat, ["run", "set constraints all deferred"], seat)
    finally:
        replicate("m", ["run", "drop table seats"])
    assert found == [{"returned": "done"}, {"returned": "refused"}, None, {"returned": "refused"}]


# -- on_commit


def ends(call, *arguments):
    def work():
        try:
            call(*arguments)
        finally:
            connections.close_all()

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    thread.join(30)
    return not thread.is_alive()


@pytest.mark.usefixtures("teams")
def test_callback_may_change_a_setting_or_send_a_command():
    assert ends(replicate, "m", ["later", 7])
    assert config.LIMIT == 7
    assert ends(replicate, "m", ["chain", "blue"])
    assert names() == ["blue", "red"]


@pytest.mark.usefixtures("teams")
def test_callback_of_a_failed_command_is_not_run():
    with pytest.raises(CommandFailedError):
        replicate("m", ["later", 7, "default", ["add", "red"]])
    assert config.LIMIT == 1


@pytest.mark.usefixtures("teams")
def test_callback_for_another_database_waits_for_the_command_too(monkeypatch):
    monkeypatch.setitem(connections.settings, "site", connections.settings["default"])
    try:
        replicate("m", ["later", 7, "site"])
    finally:
        del connections["site"]
    assert config.LIMIT == 7


@pytest.mark.usefixtures("teams")
def test_failure_of_a_callback_is_logged_and_not_that_of_the_command(caplog):
    assert replicate("m", ["later", "no number", "default", ["later", 8]]) is None
    assert "An on_commit callback of a state machine failed" in caplog.text
    assert config.LIMIT == 8
