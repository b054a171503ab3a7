"""A program written for 1.0.0rc1 (b9141fbb): what its manual added to that of 0.5.0.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import json
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from raft_config import Conditional, Setting, approvals, config, exchange, history, rollouts
from raft_config.exceptions import AwaitingApprovalError, ConflictError
from raft_config.flags import add_to_flag, remove_from_flag
from raft_config.proposals import keep_for_good
from raft_config.schema import declared
from raft_config.testing import override_config

pytestmark = pytest.mark.django_db(transaction=True)

SETTINGS = {
    "NEW_CHECKOUT": Setting(False),
    "ONE_CLICK": Setting(False),
    "CLOSED": Setting(False, permanent=True),
    "MAX_ITEMS": Setting(20),
    "PRICE": Setting(10, approval=True),
    "MAINTENANCE_AT": Setting(None, type=datetime),
}
USERS = [f"user{number}" for number in range(100)]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "SETTINGS": SETTINGS,
        "CONTEXT": lambda request: {"customer": request.GET.get("customer")},
        "VERSION_FILE": str(tmp_path / "version"),
    }


def in_days(days):
    return (timezone.now() + timedelta(days=days)).replace(microsecond=0)


def users_with(flag):
    return [user for user in USERS if getattr(config.context(user=user), flag)]


# -- the recipes for flags


def test_all_flags_are_on_between_enable_and_disable():
    values = {}
    for name, setting in declared().items():
        if isinstance(setting.default, bool) and not setting.permanent:
            values[name] = Conditional(True)
    override = override_config(**values)
    override.enable()
    try:
        assert (config.NEW_CHECKOUT, config.ONE_CLICK, config.CLOSED) == (True, True, False)
    finally:
        override.disable()
    assert config.NEW_CHECKOUT is False


def test_exported_values_give_each_user_the_same_flags():
    config.NEW_CHECKOUT = Conditional(False, {"30 %": True})
    in_production = users_with("NEW_CHECKOUT")
    entry = exchange.export()["settings"]["NEW_CHECKOUT"]
    config.reset("NEW_CHECKOUT")
    with override_config(NEW_CHECKOUT=history.decode("NEW_CHECKOUT", json.dumps(entry))):
        assert users_with("NEW_CHECKOUT") == in_production != []


def test_two_flags_with_one_salt_have_the_same_users():
    tenth = Conditional(False, {"10 %": True}, salt="NEW_CHECKOUT")
    config.update({"NEW_CHECKOUT": tenth, "ONE_CLICK": tenth})
    assert users_with("NEW_CHECKOUT") == users_with("ONE_CLICK") != []


# -- lists in conditions


@pytest.mark.parametrize(
    ("condition", "included", "excluded"),
    [
        ("customer is 101,102", "102", "101,102"),
        ('customer is "101,102"', "101,102", "102"),
        ("customer is 'ann', 'bob'", "bob", "'bob'"),
        ("customer is \"'ann'\"", "'ann'", "ann"),
        ("customer is 'Doe, John'", "John'", "Doe, John"),
        ("customer is ann\tbob", "ann\tbob", "bob"),
        ('customer contains "Linux; Android"', "(Linux; Android 14)", "Linux"),
    ],
)
def test_text_of_a_condition_keeps_its_meaning(condition, included, excluded):
    config.NEW_CHECKOUT = Conditional(False, {condition: True})
    assert config.context(customer=included).NEW_CHECKOUT is True
    assert config.context(customer=excluded).NEW_CHECKOUT is False


def test_name_with_a_comma_is_added_and_removed_as_one():
    add_to_flag("NEW_CHECKOUT", "customer", "2001,2002")
    assert config.context(customer="2001,2002").NEW_CHECKOUT is True
    assert config.context(customer="2001").NEW_CHECKOUT is False
    remove_from_flag("NEW_CHECKOUT", "customer", "2001,2002")
    assert config.context(customer="2001,2002").NEW_CHECKOUT is False


# -- writes, and their times and values in Python


def test_update_expects_an_index_and_has_an_origin():
    index = config.set("MAX_ITEMS", 30)
    config.update({"MAX_ITEMS": 40}, expected_index=index, origin="api")
    with pytest.raises(ConflictError):
        config.update({"MAX_ITEMS": 50}, expected_index=index)
    change = history.changes()[0]
    assert (change.new_value, change.origin) == (40, "api")
    assert change.changed_at_datetime.timestamp() == pytest.approx(change.changed_at, abs=0.001)


def test_datetime_is_read_in_utc():
    config.MAINTENANCE_AT = datetime(2030, 7, 1, 18, tzinfo=ZoneInfo("Europe/Zurich"))
    assert config.MAINTENANCE_AT.isoformat() == "2030-07-01T16:00:00+00:00"


def test_scheduled_change_has_decoded_values_and_datetimes():
    start, end = in_days(1), in_days(2)
    config.set("MAX_ITEMS", 30, apply_at=start, expires_at=end)
    (change,) = history.scheduled()
    assert change.decoded_values == {"MAX_ITEMS": 30}
    assert (change.apply_at_datetime, change.expires_at_datetime) == (start, end)


def test_request_has_a_status_decoded_values_and_a_deadline(admin_user):
    with pytest.raises(AwaitingApprovalError):
        config.set("PRICE", 12, user=admin_user, comment="Butter costs more")
    (request,) = approvals.open_requests()
    assert request.status is approvals.RequestStatus.OPEN
    assert request.decoded_values == {"PRICE": 12}
    assert in_days(6) < request.deadline_datetime < in_days(8)


def test_rollout_keeps_its_end_until_it_is_kept_for_good():
    end = in_days(5)
    rollouts.start("NEW_CHECKOUT", True, [("staff", "1d"), ("50 %", "1d")], expires_at=end)
    rollouts.next_step("NEW_CHECKOUT")
    (scheduled_end,) = history.scheduled()
    assert scheduled_end.apply_at_datetime == end

    keep_for_good(scheduled_end.schedule_id)
    status = rollouts.status("NEW_CHECKOUT")
    assert list(history.scheduled()) == []
    assert status.state is rollouts.RolloutState.RUNNING
    assert in_days(0) < status.due_at_datetime < in_days(2)
