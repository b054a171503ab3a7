"""A database that fails just after a change must not make anybody say that nothing was changed."""

from contextlib import contextmanager
from unittest import mock

import pytest
from django.db import OperationalError, connection

from raft_config import Setting, approvals, config, history
from raft_config.exceptions import OutcomeUnknownError
from raft_config.management.cli.terminal import Exit
from raft_config.node.node import get_node
from raft_config.rollouts.dismissals import DISMISSED
from raft_config.state_machine import Bookmark, CombineParts, Command
from raft_config.writing.sending import delivery
from raft_config.writing.sending.recorded_writes import recording_writes

from .test_retries import SOON, VERBS, ada, attempts_at, deploy, each_way, version

__all__ = ["ada", "deploy"]

WAYS = [way for way in each_way(*VERBS) if way.values[1] != "admin"]  # see test_every_statement
LARGE = {"A": "a" * 2500, "B": "b" * 2500}


@contextmanager
def database_fails_after(kind=object):
    """Each query fails once a command of this kind is applied."""
    send, applied = delivery.send, []

    def send_and_note(command, *arguments, **options):
        answer = send(command, *arguments, **options)
        applied.append(command)
        return answer

    def execute(run, *arguments):
        if any(isinstance(command, kind) for command in applied):
            raise OperationalError("The server has gone away.")
        return run(*arguments)

    with mock.patch.object(delivery, "send", send_and_note), connection.execute_wrapper(execute):
        yield


def patch(browser, **body):
    return browser.client.patch("/api/settings/", body, content_type="application/json")


@pytest.mark.parametrize(("name", "interface"), WAYS)
def test_the_answer_is_the_usual_one_or_asks_for_a_retry(name, interface, deploy, ada):
    number = VERBS[name].before(deploy)
    before, attempts = version(), attempts_at(name, interface, number, ada)

    with database_fails_after():
        first = next(attempts)

    assert next(attempts) == first or "request same may still take effect" in str(first)
    assert version() == before + 1


@pytest.mark.parametrize("approval", [False, True])
def test_the_api_names_an_id_with_which_a_retry_stores_nothing_more(approval, deploy, ada):
    deploy(approval=approval)
    body = {"values": {"PRICE": 13}, "apply_at": SOON, "comment": "Why"}
    with database_fails_after():
        first = patch(ada, **body)

    second = patch(ada, **body, request_id=first.json().get("request_id"))

    assert (first.status_code, second.status_code) == (504, 202)
    assert len([*history.scheduled(), *approvals.open_requests()]) == 1


@pytest.mark.parametrize("approval", [False, True])
def test_a_command_exits_with_an_unknown_outcome(approval, deploy, ada):
    deploy(approval=approval)
    with database_fails_after():
        ended = next(attempts_at("set", "cli", 0, None))
    assert (ended.code, "request same may" in ended.error) == (Exit.OUTCOME_UNKNOWN, True)


def test_a_record_of_the_package_is_not_a_change(deploy):
    with recording_writes() as writes:
        delivery.send(Bookmark("an id", DISMISSED, "{}", 0))
    assert writes == []


@pytest.fixture
def small_entries(deploy, update_raft_config):
    declared = {name: Setting("", type="text") for name in LARGE}
    update_raft_config(SETTINGS=declared, MAX_COMMAND_BYTES=4000)


def test_a_large_change_is_done_although_its_parts_cannot_be_cleaned_up(small_entries):
    with database_fails_after(CombineParts):
        index = config.update(LARGE)
    assert (index, config.as_dict()) == (version(), LARGE)


def test_the_id_for_the_retry_of_a_large_change_is_not_that_of_a_part(small_entries, ada):
    with database_fails_after(CombineParts):
        response = patch(ada, values=LARGE, request_id="whole")
    assert (response.status_code, response.json()["request_id"]) == (504, "whole")


def test_the_id_for_the_retry_of_an_upload_is_not_that_of_its_content(ada, update_raft_config):
    declared = {"TERMS": Setting(None, type="file")}
    update_raft_config(SETTINGS=declared)
    with database_fails_after(Command):
        response = patch(ada, values={"TERMS": "data:text/plain;base64,SGk="}, request_id="whole")
    assert (response.status_code, response.json()["request_id"]) == (504, "whole")


def test_a_failure_before_the_write_has_changed_nothing(ada):
    with mock.patch.object(get_node(), "leader_or_self", side_effect=OperationalError):
        response = patch(ada, values={"PRICE": 13})
    assert (response.status_code, response.json()["code"], config.PRICE) == (503, "database", 10)


def test_the_first_part_of_a_large_change_has_changed_nothing(small_entries, ada):
    with database_fails_after(Command):
        response = patch(ada, values=LARGE)
    assert (response.status_code, config.A) == (503, "")


def test_the_outcome_is_unknown_if_the_database_cannot_say_what_it_has_stored(deploy):
    locked = OperationalError("database is locked")
    with (
        mock.patch.object(delivery, "classify_fault", return_value=delivery.WriteFault.LOCKED),
        mock.patch.object(get_node().storage, "answer", side_effect=locked),
        pytest.raises(OutcomeUnknownError),
    ):
        config.PRICE = 13
    assert config.PRICE == 13
