"""A program written for 4.0.0: blocks at other times, the order of rules, and lasting edits.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that release.
"""

import io
import json
from datetime import datetime, timezone

import pytest
from django.core.management import call_command

from raft_config import Conditional, Setting, config, history, read_time
from raft_config.exceptions import InvalidCommandError, UnavailableError

pytestmark = pytest.mark.django_db(transaction=True)

SETTINGS = {"PRICE": Setting(60), "CHAT": Setting(False)}


def hour():
    return read_time().astimezone(timezone.utc).hour


def context(request):
    return {
        "clinic": request.headers.get("Clinic"),
        "trial": request.GET.get("trial"),
        "hour": hour,
    }


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "NODE_ID": "a",
        "SETTINGS": SETTINGS,
        "CONTEXT": context,
        "WITHOUT_REQUEST": {"trial": None, "hour": hour},
        "VERSION_FILE": str(tmp_path / "version"),
    }


def run(*words):
    output = io.StringIO()
    call_command("raft_config", *words, stdout=output, stderr=io.StringIO())
    return output.getvalue()


def march(day, hour=0):
    return datetime(2999, 3, day, hour, tzinfo=timezone.utc)


def prices(reader=config, **visitor):
    return [reader.context(clinic=clinic, **visitor).PRICE for clinic in ("north", "south", "east")]


def users_with_chat():
    return {number for number in range(200) if config.context(user=f"user{number}").CHAT}


# -- other times


def test_block_gives_its_time_to_every_read():
    config.PRICE = Conditional(60, {"clinic is north": 80})
    config.set("PRICE", 50, apply_at=march(1))
    with config.at(march(2)):
        assert prices() == [80, 50, 50]
        assert read_time() == march(2)
    assert prices() == [80, 60, 60]
    assert config.context(clinic="south").at(march(2)).PRICE == 50


def test_change_within_a_block_is_made_now():
    with config.at(march(2)):
        config.PRICE = 70
    assert config.PRICE == 70


def test_attribute_follows_the_time_of_the_read():
    config.set_rule("CHAT", "hour at least 9 and hour less than 17", True)
    ada = config.context(user="ada")
    assert [ada.at(march(2, hour)).CHAT for hour in (8, 9, 17)] == [False, True, False]


# -- tasks


def test_rule_on_a_link_stops_no_task():
    config.set_rule("CHAT", "trial is chat", True)
    assert config.context(user="ada").CHAT is False
    config.set_rule("PRICE", "clinic is north", 80)
    with pytest.raises(UnavailableError):
        config.context(user="ada").get("PRICE")


# -- one rule


def test_rule_that_meets_another_needs_a_place():
    config.set_rule("PRICE", "clinic is north", 80)
    with pytest.raises(InvalidCommandError):
        config.set_rule("PRICE", "staff", 10)
    config.set_rule("PRICE", "staff", 10, place="above clinic is north")
    run("set-rule", "PRICE", "language is de", "70", "--place", "last")
    assert prices(language="de", staff=False) == [80, 70, 70]
    assert prices(language="de", staff=True) == [10, 10, 10]


def test_named_user_is_kept_out():
    config.set_rule("CHAT", "staff", True)
    config.set_rule("CHAT", "user is eve", False)
    assert [config.context(user=name, staff=True).CHAT for name in ("ada", "eve")] == [True, False]


def test_share_is_resized():
    config.set_rule("CHAT", "10 %", True)
    tenth = users_with_chat()
    config.set_rule("CHAT", "50 %", True)
    assert set() < tenth < users_with_chat()
    with pytest.raises(InvalidCommandError):
        config.remove_rule("CHAT", "10 %")
    config.set_rule("CHAT", "10 %", True)
    assert users_with_chat() == tenth


# -- the schedule


def test_scheduled_value_keeps_later_edits_of_the_rules():
    config.PRICE = Conditional(60, {"clinic is north": 80})
    config.set("PRICE", 62, apply_at=march(1))
    config.set_rule("PRICE", "clinic is south", 70)
    config.remove_rule("PRICE", "clinic is north")
    assert prices(config.at(march(2))) == [62, 70, 62]


def test_edit_during_a_temporary_value_outlasts_it():
    config.set("PRICE", 50, expires_at=march(1))
    config.set_rule("PRICE", "clinic is north", 80)
    assert prices() == [80, 50, 50]
    assert prices(config.at(march(2))) == [80, 60, 60]


def test_scheduled_change_gets_other_rules():
    config.PRICE = Conditional(60, {"clinic is north": 80})
    config.set("PRICE", 62, apply_at=march(1))
    (row,) = json.loads(run("schedule", "--json"))
    run("edit", str(row["id"]), "PRICE=62", "--when", "clinic is south", "70")
    assert prices(config.at(march(2))) == [62, 70, 62]
    (scheduled,) = history.scheduled()
    run("edit", str(scheduled.schedule_id), "PRICE=64", "--for-everybody")
    assert prices(config.at(march(2))) == [64, 64, 64]
    assert prices() == [80, 60, 60]
