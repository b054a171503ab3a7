"""A program written for 0.3.0 (4f8a133b): the recipes of its manual, its flags and its lists.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
import json
import logging
import socket
from contextlib import suppress
from datetime import timedelta
from decimal import Decimal

import pytest
from django import forms
from django.contrib.admin import AdminSite
from django.contrib.auth.models import Permission, User
from django.core.cache import cache
from django.core.exceptions import ValidationError
from django.core.management import call_command
from django.db import models, transaction
from django.db.migrations.loader import MigrationLoader
from django.http import HttpResponse
from django.template import Context, Template
from django.urls import path, reverse
from django.utils import timezone
from django.utils.html import json_script
from django.views import View
from jinja2 import Environment
from rest_framework.response import Response
from rest_framework.throttling import UserRateThrottle
from rest_framework.views import APIView

from raft_config import Conditional, Setting, config, exchange, history
from raft_config.admin import register
from raft_config.exceptions import ConflictError
from raft_config.flags import (
    FlagRequiredMixin,
    add_to_flag,
    flag_is_active,
    flag_required,
    remove_from_flag,
)
from raft_config.mail import EmailBackend
from raft_config.permissions import viewable
from raft_config.schema import declared

pytestmark = [pytest.mark.slow, pytest.mark.django_db(transaction=True)]

RAFT_CONFIG = {
    "SETTINGS": {
        "EMAIL_HOST": Setting("localhost", type=forms.CharField, group="Mail"),
        "EMAIL_HOST_PASSWORD": Setting("", secret=True, group="Mail"),
        "LOG_LEVEL": Setting("WARNING", choices=[("DEBUG", "DEBUG"), ("WARNING", "WARNING")]),
        "API_RATE": Setting(60, type=lambda: forms.IntegerField(min_value=1, required=False)),
        "MAINTENANCE": Setting(False, "Only staff can use the site."),
        "NEW_CHECKOUT": Setting(False, "Pay on one page.", public=True),
        "WARRANTY_MONTHS": Setting(24),
        "SIZES": Setting(["S", "M", "L"]),
        "SEASON": Setting("", choices=[("", "No banner"), ("winter", "Winter")]),
        "RATES": Setting([], type=list[Decimal]),
    },
    "CONTEXT": f"{__name__}.context",
    "ENCRYPTION_KEYS": ["for the tests only, and long enough for that"],
}


def context(request):
    return {"customer": getattr(request, "customer", None)}


def set_beta(customer, *, is_on):
    change = add_to_flag if is_on else remove_from_flag
    transaction.on_commit(lambda: change("NEW_CHECKOUT", "customer", customer))


def maintenance(get_response):
    def respond(request):
        if config.MAINTENANCE and not request.user.is_staff:
            return HttpResponse("We will be back soon.", status=503)
        return get_response(request)

    return respond


@flag_required("NEW_CHECKOUT", redirect_to="/cart/")
def checkout(_request):
    return HttpResponse("Pay here")


class Receipt(FlagRequiredMixin, View):
    flag_required = "NEW_CHECKOUT"

    def get(self, _request):
        return HttpResponse("Paid")


class LiveRate(UserRateThrottle):
    def get_rate(self):
        rate = config.API_RATE
        return None if rate is None else f"{rate}/minute"


class Prices(APIView):
    throttle_classes = (LiveRate,)

    def get(self, _request):
        return Response([])


class OfCustomer(APIView):
    def dispatch(self, request, customer):
        request.customer = customer
        return super().dispatch(request)


class Report(FlagRequiredMixin, OfCustomer):
    flag_required = "NEW_CHECKOUT"

    def get(self, _request):
        return Response("The report")


class SettingsSite(AdminSite):
    """The site of the recipe for Wagtail, whose editors are not staff."""

    def has_permission(self, request):
        return request.user.is_active


site = SettingsSite(name="live")
register(site)
urlpatterns = [
    path("checkout/", checkout),
    path("receipt/", Receipt.as_view()),
    path("prices/", Prices.as_view()),
    path("report/<int:customer>/", Report.as_view()),
    path("live/", site.urls),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path, monkeypatch):
    settings.RAFT_CONFIG = {**RAFT_CONFIG, "VERSION_FILE": str(tmp_path / "version")}
    settings.ROOT_URLCONF = __name__
    settings.MIDDLEWARE = [*settings.MIDDLEWARE, f"{__name__}.maintenance"]
    monkeypatch.chdir(tmp_path)
    yield
    cache.clear()


def manage(line):
    output = io.StringIO()
    call_command("raft_config", *line.split(), stdout=output)
    return output.getvalue()


def customers_with_the_flag():
    return [customer for customer in (1, 2, 3) if config.context(customer=customer).NEW_CHECKOUT]


# -- the recipes


@pytest.mark.filterwarnings("ignore:Directly creating EmailBackend")  # Django 6.1
def test_mail_server_is_edited():
    config.update({"EMAIL_HOST": "mail.example.com", "EMAIL_HOST_PASSWORD": "sesame"})
    backend = EmailBackend()
    assert (backend.host, backend.password) == ("mail.example.com", "sesame")


def test_log_level_is_changed_for_an_hour():
    manage("set LOG_LEVEL=DEBUG --expires-at +1h")
    assert getattr(logging, config.LOG_LEVEL) == logging.DEBUG
    assert len(history.scheduled()) == 1


def test_throttle_follows_its_rate(client):
    config.API_RATE = 1
    assert [client.get("/prices/").status_code for _ in range(2)] == [200, 429]
    manage("set API_RATE=")
    assert client.get("/prices/").status_code == 200


def test_site_is_closed_for_maintenance(client):
    assert client.get("/prices/").status_code == 200
    manage("set MAINTENANCE on")
    assert client.get("/prices/").status_code == 503


def test_views_are_behind_a_flag(client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    assert client.get("/checkout/")["Location"] == "/cart/"
    assert client.get("/receipt/").status_code == 404
    client.force_login(User.objects.create(username="sam", is_staff=True))
    assert client.get("/checkout/").text == "Pay here"
    assert client.get("/receipt/").text == "Paid"


def test_customers_join_and_leave_a_beta():
    with transaction.atomic():
        set_beta(1, is_on=True)
        set_beta(2, is_on=True)
    set_beta(1, is_on=False)
    assert customers_with_the_flag() == [2]


def test_jinja_reads_a_flag():
    environment = Environment(autoescape=True)
    environment.globals["config"] = config
    template = environment.from_string("{{ 'new' if config.NEW_CHECKOUT else 'old' }}")
    assert template.render() == "old"
    config.NEW_CHECKOUT = True
    assert template.render() == "new"


def test_public_flags_are_embedded_for_a_front_end():
    public = [name for name, setting in declared().items() if setting.public]
    assert '>{"NEW_CHECKOUT": false}<' in json_script(config.get_many(*public), "flags")


def test_default_of_a_model_and_choices_of_a_form_follow_their_settings():
    warranty = models.IntegerField(default=lambda: config.WARRANTY_MONTHS)
    size = forms.ChoiceField(choices=lambda: [(size, size) for size in config.SIZES])
    config.update({"WARRANTY_MONTHS": 36, "SIZES": ["XL"]})
    assert (warranty.get_default(), list(size.choices)) == (36, [("XL", "XL")])


def test_data_migration_copies_a_value_unless_one_is_stored():
    assert ("raft_config", "0015_node_role_lag") in MigrationLoader(None).graph
    for months in (36, 12):
        with suppress(ConflictError):
            config.set("WARRANTY_MONTHS", months, expected_index=0, comment="From SiteOptions")
    assert config.WARRANTY_MONTHS == 36


def test_settings_are_exported_tried_and_imported():
    config.WARRANTY_MONTHS = 36
    manage("export WARRANTY_MONTHS SIZES --output release.json")
    config.WARRANTY_MONTHS = 12
    assert "WARRANTY_MONTHS" in manage("import release.json --dry-run")
    assert config.WARRANTY_MONTHS == 12
    manage("import release.json --comment Tried")
    assert config.WARRANTY_MONTHS == 36


def test_editor_who_is_not_staff_uses_another_admin_site(client):
    editor = User.objects.create(username="eve")
    editor.user_permissions.set(Permission.objects.filter(content_type__app_label="raft_config"))
    client.force_login(editor)
    assert "MAINTENANCE" in viewable(editor)
    assert "MAINTENANCE" in client.get(reverse("live:raft_config_storedvalue_changelist")).text


# -- flags, lists and dry runs


def test_optional_choice_is_read_as_a_flag():
    page = Template('{% load raft_config %}{% flag "SEASON" %}on{% else %}off{% endflag %}')
    assert (page.render(Context()), flag_is_active(None, "season")) == ("off", False)
    config.SEASON = "winter"
    assert (page.render(Context()), flag_is_active(None, "season")) == ("on", True)


def test_customers_join_and_leave_a_beta_whose_launch_is_scheduled():
    add_to_flag("NEW_CHECKOUT", "customer", 1, 2)
    config.set("NEW_CHECKOUT", True, apply_at=timezone.now() + timedelta(days=30))
    set_beta(1, is_on=False)
    set_beta(3, is_on=True)
    assert customers_with_the_flag() == [2, 3]


def test_customer_that_an_api_view_finds_in_dispatch_has_the_flag(client):
    set_beta(1, is_on=True)
    assert client.get("/report/1/").status_code == 200
    assert client.get("/report/2/").status_code == 404


def test_list_with_two_meanings_is_refused():
    manage("set RATES=0,7,19")
    with pytest.raises(ValidationError, match="two meanings"):
        declared()["RATES"].parse("7,19")
    assert config.RATES == [0, 7, 19]


@pytest.fixture
def _no_majority(settings):
    with socket.socket() as closed:  # it does not listen, and keeps others from using its port
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        settings.RAFT_CONFIG = {
            **settings.RAFT_CONFIG,
            "NODE_ID": "a",
            "PEERS": {node: f"http://127.0.0.1:{port}/{node}/" for node in "abc"},
            "SECRETS": ["b8Jr6vUoGkIu0QmUPzJrA2bqk2eYwX3nqfJHWmvXeYk"],
            "WRITE_TIMEOUT_SECONDS": 0.1,
        }
        yield


@pytest.mark.usefixtures("_no_majority")
def test_dry_run_needs_no_majority(tmp_path):
    release = {"WARRANTY_MONTHS": 36}
    (tmp_path / "release.json").write_text(json.dumps(release))
    assert "WARRANTY_MONTHS" in manage("import release.json --dry-run")
    assert "WARRANTY_MONTHS" in manage("set WARRANTY_MONTHS=36 --dry-run")
    assert exchange.plan_import(release).names == ["WARRANTY_MONTHS"]
