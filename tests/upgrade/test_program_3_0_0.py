"""A program written for 3.0.0: values at other times, single rules, and unknown visitors.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that release.
"""

import io
from datetime import date, datetime, timezone
from decimal import Decimal

import pytest
from django.core.cache import cache
from django.core.exceptions import ValidationError
from django.core.management import call_command
from django.db import OperationalError
from django.http import HttpResponse
from django.urls import include, path
from django.views.decorators.cache import cache_page

from raft_config import Conditional, Setting, config
from raft_config.exceptions import HistoryUnavailableError, UnavailableError

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.urls(__name__)]

SETTINGS = {"PRICE": Setting(60), "CHAT": Setting(True), "FEE": Setting(2.5)}


def context(request):
    if request.headers.get("Clinic") == "unreachable":
        raise OperationalError("The table of clinics is locked.")
    return {"clinic": request.headers.get("Clinic")}


urlpatterns = [
    path("price/", lambda _request: HttpResponse(config.PRICE)),
    path("chat/", cache_page(600)(lambda _request: HttpResponse(config.CHAT))),
    path("api/settings/", include("raft_config.api.urls")),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "NODE_ID": "a",
        "SETTINGS": SETTINGS,
        "CONTEXT": context,
        "VERSION_FILE": str(tmp_path / "version"),
    }
    cache.clear()
    yield
    cache.clear()


def run(*words):
    output = io.StringIO()
    call_command("raft_config", *words, stdout=output, stderr=io.StringIO())
    return output.getvalue()


def march(day):
    return datetime(2999, 3, day, tzinfo=timezone.utc)


def prices(reader=config):
    return [reader.context(clinic=clinic).PRICE for clinic in ("north", "south", "east")]


# -- other times


def test_booking_gets_the_price_of_its_day():
    config.PRICE = Conditional(60, {"clinic is north": 80})
    config.set("PRICE", 50, apply_at=march(1), expires_at=march(8))
    assert prices(config.at(march(2))) == [80, 50, 50]
    assert config.at(march(9)).get_many("PRICE", "CHAT") == {"PRICE": 60, "CHAT": True}
    assert run("get", "PRICE", "--at", "2999-03-02T00:00Z") == "50\n"


def test_invoice_gets_the_price_of_its_day():
    config.PRICE = 70
    invoiced_at = datetime.now(timezone.utc)
    config.PRICE = 75
    assert config.at(invoiced_at).PRICE == 70
    with pytest.raises(HistoryUnavailableError):
        config.at(datetime(2000, 1, 1, tzinfo=timezone.utc)).get("PRICE")


def test_time_must_be_a_datetime_that_is_given_to_at():
    with pytest.raises(TypeError):
        config.at(date(2999, 3, 1))
    with pytest.raises(TypeError):
        config.context(at=march(1))


# -- rules


def test_each_interface_changes_one_rule(admin_client):
    assert config.set_rule("PRICE", "clinic is north", 80)
    run("set-rule", "PRICE", "clinic is south", "70")
    rule = {"if": "clinic is east", "value": 65}
    assert (
        admin_client.post("/api/settings/PRICE/rules/", rule, "application/json").status_code == 200
    )
    assert prices() == [80, 70, 65]
    assert config.remove_rule("PRICE", "Clinic is North")
    run("remove-rule", "PRICE", "clinic is east")
    assert prices() == [60, 70, 60]


def test_rule_that_nobody_would_reach_is_refused():
    config.set_rule("PRICE", "clinic is one of north, south", 80)
    with pytest.raises(ValidationError):
        config.set_rule("PRICE", "clinic is north", 85)


def test_only_a_plain_scheduled_value_follows_an_edit_of_the_rules():
    config.PRICE = Conditional(60, {"clinic is north": 80})
    config.set("PRICE", 62, apply_at=march(1))
    config.set("PRICE", Conditional(64, {"clinic is north": 80}), apply_at=march(8))
    config.PRICE = Conditional(60, {"clinic is south": 70})
    assert prices(config.at(march(2))) == [62, 70, 62]
    assert prices(config.at(march(9))) == [80, 64, 64]


# -- readers


def test_visitor_who_cannot_be_looked_up_gets_an_error(client):
    config.set_rule("PRICE", "clinic is north", 80)
    with pytest.raises(UnavailableError):
        client.get("/price/", headers={"Clinic": "unreachable"})


def test_task_must_give_the_attribute_that_decides():
    config.set_rule("PRICE", "clinic is north", 80)
    with pytest.raises(UnavailableError):
        config.context(user="ada").get("PRICE")
    assert config.context(user="ada", clinic=None).PRICE == 60


def test_switch_off_reaches_a_cached_page(client):
    assert client.get("/chat/").content == b"True"
    config.switch_off("CHAT")
    assert client.get("/chat/").content == b"False"


def test_float_survives_as_a_decimal(settings):
    config.FEE = 4.9
    declared = {**SETTINGS, "FEE": Setting(Decimal("2.50"))}
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "SETTINGS": declared}
    assert config.get("FEE") == Decimal("4.9")
