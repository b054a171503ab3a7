"""What one function of the Python interface returns, the others take."""

import dataclasses
import json
import pickle
from datetime import timedelta
from decimal import Decimal

import pytest
from django.core.files.base import ContentFile

from raft_config import (
    Conditional,
    Setting,
    approvals,
    config,
    exchange,
    history,
    proposals,
    rollouts,
)
from raft_config._time import utc_datetime_at
from raft_config.exceptions import AwaitingApprovalError
from raft_config.schema.declarations import RESERVED_NAMES
from raft_config.state_machine import Answer, Plan, Scheduled

from ..api.conftest import Api
from ..cli.conftest import run
from .sales import FOR_STAFF, HALF, START, at

pytestmark = pytest.mark.usefixtures("deploy", "wait")


# -- times


def test_each_time_is_also_an_aware_datetime(settings):
    settings.USE_TZ = False
    config.set("FEE", 6, apply_at=at(1), expires_at=at(2))
    config.set("BANNER", "Sale", expires_at=at(3))
    start, end = history.scheduled()
    assert (start.apply_at_datetime, start.expires_at_datetime) == (at(1), at(2))
    assert (end.apply_at_datetime, end.expires_at_datetime) == (at(3), None)
    plans = [(plan.apply_at_datetime, plan.expires_at_datetime) for plan in history.plans()]
    assert plans == [(None, at(3)), (at(1), at(2))]
    spans = [(span.start_datetime, span.end_datetime) for span in history.timeline("FEE").spans]
    assert spans == [(None, at(1)), (at(1), at(2)), (at(2), None)]
    assert start.note.changed_at_datetime == history.changes()[0].changed_at_datetime == START


def test_rollout_has_its_time_and_a_state_that_can_be_imported():
    rollouts.start("FEE", 6, HALF)
    assert rollouts.status("FEE").due_at_datetime == at(24)
    rollouts.pause("FEE")
    status = rollouts.status("FEE")
    assert (status.state, status.due_at_datetime) == (rollouts.RolloutState.PAUSED, None)


def test_request_has_its_time_its_values_and_a_status_that_can_be_imported(deploy, admin_user):
    deploy(FEE=Setting(5, approval=True))
    with pytest.raises(AwaitingApprovalError):
        config.set("FEE", 6, user=admin_user, comment="Costs rose")
    (request,) = approvals.open_requests()
    assert request.deadline_datetime == START + timedelta(days=7)
    assert (request.status, request.decoded_values) == (approvals.RequestStatus.OPEN, {"FEE": 6})


def test_datetime_is_never_later_than_its_seconds_and_loses_no_microsecond():
    for fraction in range(1000):
        seconds = START.timestamp() + fraction / 7777
        assert seconds - 2e-6 < utc_datetime_at(seconds).timestamp() <= seconds
        moment = START + timedelta(microseconds=fraction)
        assert utc_datetime_at(moment.timestamp()) == moment


@pytest.mark.parametrize("field", ["changed_at", "changed_at_datetime"])
def test_history_is_searched_by_the_time_of_a_change(wait, field):
    config.FEE = 6
    wait(1)
    config.FEE = 7
    second, first = history.changes()
    assert history.changes(since=getattr(second, field)) == [second]
    assert history.changes(until=getattr(second, field)) == [first]


@pytest.mark.parametrize(
    "moment",
    ["yesterday", True, float("nan"), START.date()],
    ids=lambda moment: type(moment).__name__,
)
def test_history_refuses_what_is_not_a_time(moment):
    with pytest.raises(TypeError, match="as datetimes"):
        history.changes(since=moment)


# -- answers


def test_answer_is_taken_wherever_an_index_is():
    edited = proposals.edit_schedule(config.set("FEE", 6, apply_at=at(1)), {"FEE": 7})
    cancelled = proposals.cancel_schedule(proposals.edit_schedule(edited, {"FEE": 8}))
    config.revert(cancelled)
    assert [row.decoded_values for row in history.scheduled()] == [{"FEE": 8}]

    sale = exchange.plan_import({"BANNER": "Sale"}).propose(expires_at=at(1))
    assert config.read("BANNER", at_least=sale) == "Sale"
    proposals.keep_for_good(sale)
    config.set("BANNER", "Closed", expected_index=sale)
    assert history.difference(edited, sale).keys() == {"BANNER"}
    config.restore(sale)
    proposals.end_now(exchange.plan_import({"BANNER": "Flash"}).propose(expires_at=at(1)))
    assert config.BANNER == "Sale"


def test_rollout_takes_an_answer_as_its_expected_index():
    answer = exchange.plan_import({"FEE": 6}).propose()
    rollouts.start("FEE", 7, HALF, expected_index=answer)
    rollouts.take_back("FEE", expected_index=Answer(config.meta.index))
    assert config.FEE == 6


# -- names


def test_one_string_is_one_name(deploy):
    deploy(FEE_TEXT=Setting(""))
    config.update({"FEE": 6, "FEE_TEXT": "six"}, expires_at=at(1))
    assert list(history.latest("FEE_TEXT")) == ["FEE_TEXT"]
    assert [list(plan.values) for plan in history.plans(names="FEE_TEXT")] == [["FEE_TEXT"]]
    assert [change.name for change in history.changes(names="FEE_TEXT")] == ["FEE_TEXT"]
    assert len(history.changes(text="six", searched_values="FEE_TEXT")) == 1
    assert list(exchange.export("FEE_TEXT")["settings"]) == ["FEE_TEXT"]
    assert exchange.export("")["settings"] == {}


# -- values


def test_preview_has_python_values_and_masks_a_secret(deploy):
    deploy(KEY=Setting("", secret=True), TAX=Setting(Decimal(1)), TERMS=Setting(None, type="file"))
    config.update({"FEE": FOR_STAFF, "KEY": "first", "TERMS": ContentFile(b"A", name="a.txt")})
    exported = exchange.export()
    config.update({"TAX": Decimal("1.5"), "TERMS": ContentFile(b"B", name="b.txt")}, reset="FEE")

    fee, terms, tax = exchange.plan_import(exported, prune=True).differences()
    (key,) = exchange.plan_import({"KEY": "second"}).differences()

    assert (fee.old_value, fee.new_value.value, fee.new_value.cases) == (5, 6, FOR_STAFF.cases)
    assert (tax.old_value, tax.new_value) == (Decimal("1.5"), Decimal(1))
    assert (terms.old_value.name, terms.new_value.name) == ("b.txt", "a.txt")
    assert (key.old_value, key.new_value) == ("********", "********")
    assert tax == ("TAX", tax.old, None)


def test_scheduled_change_has_python_values_and_masks_a_secret(deploy):
    deploy(KEY=Setting("", secret=True))
    config.update({"FEE": 6, "KEY": "first"}, reset="BANNER", apply_at=at(1))
    expected = {"FEE": 6, "KEY": "********", "BANNER": "none"}
    assert history.scheduled()[0].decoded_values == expected
    assert next(history.plans()).decoded_values == expected


def test_scheduled_rollout_shows_only_its_setting():
    rollouts.start("FEE", 6, HALF, apply_at=at(1))
    assert history.scheduled()[0].decoded_values.keys() == {"FEE"}


def test_records_are_still_plain_data():
    config.set("FEE", 6, apply_at=at(1))
    for record, kind in ((history.scheduled()[0], Scheduled), (next(history.plans()), Plan)):
        fields = [getattr(record, field.name) for field in dataclasses.fields(record)]
        assert kind(*fields) == record
        assert pickle.loads(pickle.dumps(record)).decoded_values == {"FEE": 6}  # noqa: S301
        assert json.loads(json.dumps(dataclasses.asdict(record)))["apply_at"] == at(1).timestamp()


def test_context_reads_several_values_for_its_visitor():
    config.FEE = Conditional(6, {"user is ada": 0})
    ada = config.context(user="ada")
    assert ada.all() == ada.as_dict() == {"FEE": 0, "BANNER": "none"}
    assert ada.as_dict("Another group") == {}
    assert ada.get_many("FEE") == {"FEE": 0}
    assert (ada.get("FEE"), ada.get("MISSING", 1), config.FEE) == (0, 1, 6)


def test_no_method_of_a_context_can_hide_a_setting():
    methods = {name for name in dir(config.context()) if not name.startswith("_")}
    assert methods <= RESERVED_NAMES


# -- nothing to change, as docs/reference/interfaces.md has it


def test_each_interface_has_its_own_answer_if_nothing_differs(admin_client, tmp_path):
    index = config.set("FEE", 6)
    path = tmp_path / "settings.json"
    path.write_text('{"FEE": 6}')
    for words in (("restore", index), ("import", path)):
        assert run(*words).lines == ["Nothing to do"]
        assert json.loads(run(*words, "--json").lines[0])["index"] is None
    api = Api(admin_client)
    restored = api("POST", "restore/", {"index": index})
    assert (restored.status_code, restored.data["errors"]) == (
        400,
        {"": ["There is nothing to change."]},
    )
    imported = api("POST", "import/", {"FEE": 6})
    assert (imported.status_code, imported.data["index"]) == (200, index)
    assert imported.data["unchanged"] == ["FEE"]
    assert config.restore(index) is None
    plan = exchange.plan_import({"FEE": 6})
    assert (plan.differences(), plan.propose().index) == ([], index + 1)
