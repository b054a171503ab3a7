"""A plain value keeps the rules of its setting, even those that this process has not seen yet."""

from contextlib import closing
from dataclasses import replace

import pytest

from raft_config import Conditional, Setting, config, history
from raft_config.conf import get_config
from raft_config.exceptions import ConflictError, UnavailableError
from raft_config.node.node import get_node
from raft_config.node.raft import raft_node
from raft_config.state_machine import Command
from raft_config.writing.building.command_builder import encoded
from raft_config.writing.planning import backoff
from raft_config.writing.sending import delivery

from ...support.peers import PATIENCE_SECONDS, put
from ..cli.conftest import run
from .sales import at
from .test_on_a_follower import ada, cluster  # noqa: F401 - fixtures

ADA = {"user is ada": 1}
WITH_RULE = Conditional(7, ADA)


def last(name):
    state = history.timeline(name).spans[-1].state
    return state.value, dict(state.cases)


def add_unseen_rule(cluster):  # noqa: F811
    return cluster.add(Command("rule", encoded({"PRICE": Conditional(30, ADA)})))


def in_the_api(browser):
    path = "/api/settings/PRICE/"
    browser.client.put(path, {"value": 40}, content_type="application/json")


WAYS_TO_40 = {
    "Python": lambda _browser: config.set("PRICE", 40),
    "scheduled": lambda _browser: config.set("PRICE", 40, apply_at=at(5)),
    "command line": lambda _browser: run("set", "PRICE=40"),
    "API": in_the_api,
}


@pytest.mark.parametrize("way", WAYS_TO_40)
def test_follower_that_has_just_heard_its_leader_keeps_a_newer_rule(cluster, ada, way):  # noqa: F811
    config.PRICE = 30
    add_unseen_rule(cluster)

    WAYS_TO_40[way](ada)

    assert last("PRICE") == (40, ADA)


def test_follower_keeps_the_rules_that_were_stored_at_the_expected_index(cluster):  # noqa: F811
    index = add_unseen_rule(cluster)
    config.set("PRICE", 40, expected_index=index)
    assert last("PRICE") == (40, ADA)


def test_conflict_names_only_the_settings_whose_index_the_caller_has_given(cluster):  # noqa: F811
    cluster.set("PRICE", 30)
    cluster.set("OTHER", 1)
    with pytest.raises(ConflictError) as conflict:
        config.update({"PRICE": 40, "OTHER": 2}, expected={"OTHER": 0})
    assert conflict.value.names == ("OTHER",)


@pytest.fixture
def elsewhere(deploy, tmp_path, monkeypatch):
    """Set FEE in another container: it has the same database, but shares no memory."""
    monkeypatch.setattr(backoff, "MAX_PAUSE_SECONDS", 0)
    config.FEE = 6
    numbers = iter(range(100))
    with closing(raft_node(replace(get_config(), version_file=tmp_path / "other"))) as other:

        def change(value):
            command = put("FEE", encoded({"FEE": value})["FEE"], f"other {next(numbers)}")
            other.propose([command], timeout_seconds=PATIENCE_SECONDS)

        yield change


def overtake(monkeypatch, *changes):
    """Run one of `changes` just before each of the next commands; return all commands."""
    send = delivery.send
    waiting = list(changes)
    sent = []

    def send_late(command, *others):
        if waiting:
            waiting.pop(0)()
        sent.append(command)
        return send(command, *others)

    monkeypatch.setattr(delivery, "send", send_late)
    return sent


def test_containers_that_take_turns_keep_each_other_s_rules(elsewhere):
    elsewhere(7)
    config.FEE = 8
    elsewhere(Conditional(8, ADA))
    config.FEE = 9
    assert last("FEE") == (9, ADA)


@pytest.mark.usefixtures("with_rivals")
@pytest.mark.parametrize("lost_races", [0, 1, 5])
def test_rule_that_is_stored_at_the_last_moment_is_kept(elsewhere, monkeypatch, lost_races):
    values = [*[Conditional(7, {"staff": 2})] * lost_races, Conditional(6, ADA)]
    overtake(monkeypatch, *(lambda value=value: elsewhere(value) for value in values))
    config.FEE = 9
    assert last("FEE") == (9, ADA)


def test_process_loses_only_one_race_to_plain_values(elsewhere, monkeypatch):
    sent = overtake(monkeypatch, *[lambda: elsewhere(7)] * 3)
    config.set("FEE", 8, timeout_seconds=0)
    config.set("FEE", 9, timeout_seconds=0)
    assert (len(sent), config.FEE) == (3, 9)


@pytest.fixture
def with_rivals(deploy):
    get_node().has_rival_writers = True


@pytest.mark.usefixtures("with_rivals")
def test_index_that_the_caller_expects_still_conflicts_with_a_plain_value(elsewhere, monkeypatch):
    index = config.set("FEE", 8)
    overtake(monkeypatch, lambda: elsewhere(7))
    with pytest.raises(ConflictError):
        config.set("FEE", 9, expected_index=index)
    assert last("FEE") == (7, {})


@pytest.mark.usefixtures("with_rivals")
@pytest.mark.parametrize("time", ["apply_at", "expires_at"])
def test_change_with_a_time_is_planned_again_after_a_plain_value(elsewhere, monkeypatch, time):
    sent = overtake(monkeypatch, lambda: elsewhere(7))
    config.set("FEE", 9, **{time: at(5)})
    assert len(sent) == 2


def test_rule_under_the_new_name_is_kept_by_a_write_that_saw_the_former_name(deploy, monkeypatch):
    config.FEE = 6
    deploy(FEE=None, CHARGE=Setting(5, renamed_from="FEE"))
    get_node().has_rival_writers = True
    rule = Command("rule", encoded({"CHARGE": Conditional(6, ADA)}), reset=("FEE",))
    send = delivery.send
    overtake(monkeypatch, lambda: send(rule))
    config.CHARGE = 9
    assert last("CHARGE") == (9, ADA)


def test_retry_after_a_lost_race_changes_nothing_again(elsewhere, monkeypatch):
    overtake(monkeypatch, lambda: elsewhere(WITH_RULE))
    index = config.set("FEE", 9, request_id="once")
    config.FEE = 10
    assert config.set("FEE", 9, request_id="once") == index
    assert config.FEE == 10


def test_write_that_keeps_losing_gives_up_at_its_timeout_and_can_be_repeated(
    elsewhere, monkeypatch
):
    overtake(monkeypatch, *[lambda: elsewhere(WITH_RULE)] * 2)
    with pytest.raises(UnavailableError, match="others kept changing FEE"):
        config.set("FEE", 9, request_id="once", timeout_seconds=0)
    assert last("FEE") == (7, ADA)
    config.set("FEE", 9, request_id="once")
    assert last("FEE") == (9, ADA)


def test_process_that_was_only_behind_needs_no_time_to_try_again(elsewhere, monkeypatch):
    overtake(monkeypatch, lambda: elsewhere(WITH_RULE))
    config.set("FEE", 9, timeout_seconds=0)
    assert config.FEE == 9


def test_longest_request_id_survives_lost_races(elsewhere, monkeypatch):
    request_id = "x" * 254
    overtake(monkeypatch, *[lambda: elsewhere(WITH_RULE)] * 3)
    index = config.set("FEE", 9, request_id=request_id)
    config.FEE = 10
    assert config.set("FEE", 9, request_id=request_id) == index
    assert config.FEE == 10


def test_each_write_of_one_process_takes_one_entry(deploy):
    first = config.set("FEE", 6)
    config.set("FEE", 7)
    config.reset("FEE")
    assert config.set("FEE", 8) == first + 3
