"""A program written for 0.3.1 (dab8e77f): what its manual added to the recipes of 0.3.0.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
from datetime import timedelta
from decimal import Decimal
from uuid import uuid4

import pytest
from django.contrib.auth.models import User
from django.core.cache import cache
from django.core.management import call_command
from django.template import Context, Template
from django.urls import path
from django.utils import timezone
from django.views.decorators.cache import cache_page
from rest_framework.authentication import TokenAuthentication
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.permissions import IsAuthenticated
from rest_framework.response import Response
from rest_framework.views import APIView

from raft_config import Conditional, Setting, config
from raft_config.exceptions import InvalidCommandError
from raft_config.flags import add_to_flag, flag_is_active, flag_required, remove_from_flag

pytestmark = [pytest.mark.slow, pytest.mark.django_db(transaction=True)]

RAFT_CONFIG = {
    "SETTINGS": {
        "NEW_CHECKOUT": Setting(False, "Pay on one page.", public=True),
        "BANNER": Setting("off"),
        "RATES": Setting([], type=list[Decimal]),
        "PORTS": Setting([], type=list[int], env="SHOP_PORTS"),
    },
    "CONTEXT": f"{__name__}.context",
}


def context(request):
    return {"beta": getattr(request, "is_beta", None)}


class ByName(TokenAuthentication):
    def authenticate_credentials(self, key):
        if key == "expired":
            raise AuthenticationFailed
        return User(username=key), key


class Report(APIView):
    """Not announced yet."""

    authentication_classes = (ByName,)
    permission_classes = (IsAuthenticated,)

    def initial(self, request):
        super().initial(request)
        request.is_beta = request.user.username == "ada"

    def get(self, _request):
        return Response(uuid4())


behind_flag = flag_required("NEW_CHECKOUT")
urlpatterns = [
    path("report/", behind_flag(Report.as_view())),
    path("cached/", behind_flag(cache_page(600, key_prefix="report")(Report.as_view()))),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {**RAFT_CONFIG, "VERSION_FILE": str(tmp_path / "version")}
    settings.ROOT_URLCONF = __name__
    call_command("raft_config", "set", "NEW_CHECKOUT", "off", "--when", "beta", "on")
    yield
    cache.clear()


def token(key):
    return {"Authorization": f"Token {key}"}


@pytest.mark.parametrize("url", ["/report/", "/cached/"])
def test_api_view_is_only_for_tenants_in_the_beta(client, url):
    assert client.get(url, headers=token("ada")).status_code == 200
    assert client.get(url, headers=token("bob")).status_code == 404
    assert client.get(url, headers=token("expired")).status_code == 401
    without_credentials = client.get(url, headers={"Accept": "text/html"})
    assert without_credentials.status_code == 404
    assert "Not announced" not in without_credentials.text


def test_cache_inside_the_flag_serves_a_client_with_a_token(client):
    first = client.get("/cached/", headers=token("ada"))
    second = client.get("/cached/", headers=token("ada"))
    assert second.json() == first.json()
    assert "private" in second["Cache-Control"]


def test_cached_fragment_has_the_flag_in_its_key():
    page = Template(
        '{% load cache raft_config %}{% setting "NEW_CHECKOUT" as is_new %}'
        "{% cache 600 cart is_new %}{{ is_new }}{% endcache %}"
    )
    for is_beta in (True, False):
        with config.context(beta=is_beta):
            assert page.render(Context()) == str(is_beta)


def test_string_that_says_off_is_off():
    assert not flag_is_active(None, "banner")


def test_edit_is_refused_if_a_scheduled_change_would_bring_back_the_old_list():
    add_to_flag("NEW_CHECKOUT", "user", "ada", "bob")
    later = Conditional(False, {"user is one of ada, bob": True, "10 %": True})
    config.set("NEW_CHECKOUT", later, apply_at=timezone.now() + timedelta(days=1))
    with pytest.raises(InvalidCommandError):
        remove_from_flag("NEW_CHECKOUT", "user", "ada")


@pytest.mark.parametrize("text", ["2,50\n3,75", "2,50; 3,75"])
def test_list_has_decimal_commas(text):
    call_command("raft_config", "set", "RATES", text)
    assert [Decimal("2.50"), Decimal("3.75")] == config.RATES


def test_commas_separate_the_items_of_an_environment_variable(monkeypatch):
    monkeypatch.setenv("SHOP_PORTS", "80,443")
    assert config.PORTS == [80, 443]


def test_export_says_on_standard_error_that_it_leaves_out_an_end():
    config.set("BANNER", "Sale", expires_at=timezone.now() + timedelta(days=1))
    errors = io.StringIO()
    call_command("raft_config", "export", "BANNER", stderr=errors)
    assert "BANNER" in errors.getvalue()
