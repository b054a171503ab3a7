"""A program written for 2.0.0: fragments and streams with rules, overlaps, typed dicts, files.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that release.
"""

import io
import json
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import pytest
from django import forms
from django.contrib.auth.models import Group, User
from django.core.cache import cache
from django.core.exceptions import ValidationError
from django.core.management import CommandError, call_command
from django.http import HttpResponse, StreamingHttpResponse
from django.template import RequestContext, Template
from django.test import Client
from django.urls import include, path

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.exchange import export

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.urls(__name__)]


class PasswordField(forms.CharField):
    widget = forms.PasswordInput


SETTINGS = {
    "NEW_CHECKOUT": Setting(False),
    "BETA": Setting([], type=list[str], segment=True),
    "PRICE": Setting(30),
    "MIN_ITEMS": Setting(1),
    "MAX_ITEMS": Setting(20),
    "SEATS": Setting({}, type=dict[str, Decimal]),
    "SEASON": Setting({"name": "Winter", "until": date(2030, 1, 31)}),
    "TIMEOUT": Setting(timedelta(minutes=5)),
    "PAYMENT_KEY": Setting("", secret=True),
    "MAIL_PASSWORD": Setting("", type=PasswordField),
}

CART = """{% load cache raft_config %}{% setting "NEW_CHECKOUT" as is_new %}
{% cache 600 cart is_new %}{{ count }}{% flag "NEW_CHECKOUT" %}new{% else %}old{% endflag %}
{% endcache %}"""
MENU = """{% load cache raft_config %}
{% cache 600 menu %}{% flag "NEW_CHECKOUT" %}new{% else %}old{% endflag %}{% endcache %}"""

rendered = []


def clean(values):
    if values["MIN_ITEMS"] > values["MAX_ITEMS"]:
        raise ValidationError("The minimum is above the maximum.")


def fragment(request, source):
    def count():
        rendered.append(request.path)
        return ""

    page = Template(source).render(RequestContext(request, {"count": count}))
    return HttpResponse(page.strip())


def download(_request):
    def lines():
        yield "new" if config.NEW_CHECKOUT else "old"

    return StreamingHttpResponse(lines())


urlpatterns = [
    path("cart/", fragment, {"source": CART}),
    path("menu/", fragment, {"source": MENU}),
    path("download/", download),
    path("api/settings/", include("raft_config.api.urls")),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "NODE_ID": "a",
        "SETTINGS": SETTINGS,
        "CLEAN": clean,
        "CONTEXT": lambda request: {"org": getattr(request, "org", None)},
        "ENCRYPTION_KEYS": ["a key for this program, which is long enough"],
        "VERSION_FILE": str(tmp_path / "version"),
    }
    cache.clear()
    rendered.clear()
    yield
    cache.clear()


def logged_in(username, **fields):
    client = Client()
    client.force_login(User.objects.create(username=username, **fields))
    return client


def run(*words):
    output = io.StringIO()
    call_command("raft_config", *words, stdout=output, stderr=io.StringIO())
    return output.getvalue()


def march(day):
    return datetime(2999, 3, day, tzinfo=timezone.utc)


def timeline(client, name):
    return client.get(f"/api/settings/{name}/timeline/").json()["timeline"]


# -- readers


def test_fragment_is_cached_for_each_value_in_its_key(client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    visitors = [client, logged_in("ada", is_staff=True), logged_in("bob", is_staff=True), client]
    pages = [visitor.get("/cart/").content for visitor in visitors]
    assert pages == [b"old", b"new", b"new", b"old"]
    assert len(rendered) == 2


def test_fragment_without_the_value_in_its_key_is_right_for_each_visitor(client, admin_client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    pages = [visitor.get("/menu/").content for visitor in (admin_client, client)]
    assert pages == [b"new", b"old"]


def test_download_has_the_value_of_its_visitor(client, admin_client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    files = [visitor.get("/download/").getvalue() for visitor in (admin_client, client)]
    assert files == [b"new", b"old"]


# -- rules


def test_number_in_a_rule_is_the_id_of_a_model():
    bakery = Group.objects.create(pk=7, name="Bakery")
    named_seven = Group.objects.create(pk=8, name="7")
    config.NEW_CHECKOUT = Conditional(False, {"org is 7": True})
    assert config.context(org=bakery).NEW_CHECKOUT is True
    assert config.context(org=named_seven).NEW_CHECKOUT is False


def test_empty_item_of_a_named_list_matches_nobody():
    config.BETA = ["bakery", ""]
    config.NEW_CHECKOUT = Conditional(False, {"org listed in BETA": True})
    assert config.context(org="bakery").NEW_CHECKOUT is True
    assert config.context(org="").NEW_CHECKOUT is False


def test_rule_that_would_compare_with_the_name_of_a_list_is_refused():
    with pytest.raises(CommandError):
        run("set", "NEW_CHECKOUT", "off", "--when", "user not in BETA", "on")
    assert config.source("NEW_CHECKOUT") == "default"


def test_visitor_is_named_by_user_and_not_by_username():
    config.NEW_CHECKOUT = Conditional(False, {"user is ada": True})
    assert config.context(user="ada").NEW_CHECKOUT is True
    with pytest.raises(TypeError):
        config.context(username="ada")


# -- schedules and roll-outs


def test_short_temporary_value_interrupts_a_long_one(admin_client):
    config.set("PRICE", 25, apply_at=march(1), expires_at=march(8))
    config.set("PRICE", 20, apply_at=march(3), expires_at=march(4))
    prices = [part["value"] for part in timeline(admin_client, "PRICE")]
    assert prices == [30, 25, 20, 25, 30]


def test_scheduled_value_keeps_a_rule_that_is_added_later(admin_client):
    config.set("PRICE", 35, apply_at=march(1))
    config.PRICE = Conditional(30, {"staff": 10})
    later = timeline(admin_client, "PRICE")[-1]
    assert later["value"] == 35
    assert later["when"] == [{"if": "staff", "value": 10}]


def test_value_must_fit_those_that_are_scheduled():
    config.set("MAX_ITEMS", 5, apply_at=march(1))
    with pytest.raises(ValidationError):
        config.MIN_ITEMS = 10
    config.MIN_ITEMS = 5
    assert config.MIN_ITEMS == 5


def test_set_turns_a_flag_off_for_the_visitors_of_its_rollout():
    config.NEW_CHECKOUT = Conditional(False, {"user is ada": True})
    rollouts.start("NEW_CHECKOUT", True, [("staff", "1d")])
    bob = User(username="bob", is_staff=True)
    assert config.context(user=bob).NEW_CHECKOUT is True
    run("set", "NEW_CHECKOUT", "off")
    assert config.context(user=bob).NEW_CHECKOUT is False
    assert config.context(user=User(username="ada")).NEW_CHECKOUT is True


def test_history_of_a_period_is_complete():
    for price in range(51):
        config.PRICE = price
    since = datetime(2000, 1, 1, tzinfo=timezone.utc)
    assert len(history.changes(since=since)) == 51
    assert len(history.changes()) == 50


# -- values and files


def test_dict_has_the_declared_type_of_its_values():
    run("set", "SEATS", '{"stalls": 49.90}')
    assert config.get("SEATS") == {"stalls": Decimal("49.90")}
    with pytest.raises(ValidationError):
        config.SEATS = {"stalls": "free"}


def test_dict_without_a_type_has_the_types_of_its_default():
    run("set", "SEASON", '{"name": "Spring", "until": "2030-05-31"}')
    assert config.get("SEASON") == {"name": "Spring", "until": date(2030, 5, 31)}
    assert json.loads(run("get", "SEASON")) == {"name": "Spring", "until": "2030-05-31"}


def test_api_asks_for_the_unit_of_a_duration(admin_client):
    def put(value):
        return admin_client.put("/api/settings/TIMEOUT/", {"value": value}, "application/json")

    assert put(5000).status_code == 400
    assert put("5000s").status_code == 200
    assert config.TIMEOUT.total_seconds() == 5000


def test_file_of_plain_values_keeps_the_rules(tmp_path):
    config.PRICE = Conditional(30, {"user is ada": 10})
    file = tmp_path / "settings.env"
    file.write_text("PRICE=35\n")
    run("import", str(file))
    assert config.PRICE == 35
    assert config.context(user="ada").PRICE == 10


def test_misspelt_name_stops_an_import_that_prunes(tmp_path):
    config.PRICE = 35
    file = tmp_path / "settings.env"
    file.write_text("PRIZE=35\nMAX_ITEMS=30\n")
    with pytest.raises(CommandError):
        run("import", str(file), "--prune")
    assert config.get_many("PRICE", "MAX_ITEMS") == {"PRICE": 35, "MAX_ITEMS": 20}


def test_password_is_exported_only_with_the_secrets():
    config.MAIL_PASSWORD = "open sesame"
    assert export()["settings"] == {}
    assert export(with_secrets=True)["settings"]["MAIL_PASSWORD"]["value"] == "open sesame"


def test_mask_does_not_replace_a_secret():
    config.PAYMENT_KEY = "open sesame"
    with pytest.raises(ValidationError):
        config.PAYMENT_KEY = "********"
    assert config.PAYMENT_KEY == "open sesame"
