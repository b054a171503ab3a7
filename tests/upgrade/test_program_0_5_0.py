"""A program written for 0.5.0 (4feb6508): what its manual added to that of 0.4.0.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import json
import time
from datetime import timedelta

import pytest
from asgiref.sync import async_to_sync
from django.contrib.auth.models import User
from django.core.management import call_command
from django.http import JsonResponse, StreamingHttpResponse
from django.urls import path
from django.utils import timezone
from django.views import View
from rest_framework.authentication import BaseAuthentication
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.views import APIView

from raft_config import Conditional, Setting, config, exchange, health, history, rollouts
from raft_config.exceptions import ConflictError
from raft_config.flags import FlagRequiredMixin, add_to_flag, switch_is_active
from raft_config.testing import override_flag, override_switch

pytestmark = pytest.mark.django_db(transaction=True)

SETTINGS = {
    "NEW_CHECKOUT": Setting(False),
    "MAX_ITEMS": Setting(20),
    "SITE_NAME": Setting("Shop"),
    "API_KEY": Setting("", secret=True),
}


class ByToken(BaseAuthentication):
    def authenticate(self, request):
        name = request.headers.get("Token")
        if name == "expired":
            raise AuthenticationFailed
        return (User(username=name), name) if name else None

    def authenticate_header(self, _request):
        return "Token"


class LikeGraphene(View):
    def dispatch(self, request):
        return JsonResponse(json.loads(request.body))


class Graph(FlagRequiredMixin, LikeGraphene, APIView):
    flag_required = "NEW_CHECKOUT"
    authentication_classes = (ByToken,)


async def ticker(_request):
    is_new = config.NEW_CHECKOUT
    return StreamingHttpResponse([f"data: {is_new}\n\n"], content_type="text/event-stream")


urlpatterns = [path("graph/", Graph.as_view()), path("ticker/", ticker)]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "SETTINGS": SETTINGS,
        "ENCRYPTION_KEYS": ["for the tests only, and long enough for that"],
        "VERSION_FILE": str(tmp_path / "version"),
    }
    settings.ROOT_URLCONF = __name__


# -- undoing


def test_change_is_reverted_by_its_index():
    config.MAX_ITEMS = 30
    index = config.set("MAX_ITEMS", 40)
    assert config.revert(index, user="eve", comment="Too many") > index
    assert config.MAX_ITEMS == 30
    assert history.changes(names=["MAX_ITEMS"])[0].user == "eve"


def test_revert_of_an_overtaken_change_needs_force():
    index = config.set("MAX_ITEMS", 30)
    config.MAX_ITEMS = 40
    with pytest.raises(ConflictError):
        config.revert(index)
    async_to_sync(config.arevert)(index, force=True)
    assert config.MAX_ITEMS == 20


def test_some_settings_are_restored():
    index = config.update({"MAX_ITEMS": 30, "SITE_NAME": "Bakery"})
    config.update({"MAX_ITEMS": 40, "SITE_NAME": "Florist"})
    assert config.restore(index, names=["MAX_ITEMS"]) > index
    assert (config.MAX_ITEMS, config.SITE_NAME) == (30, "Florist")
    assert config.restore(index, names=iter(["MAX_ITEMS"])) is None


def test_reset_expects_an_index():
    index = config.set("MAX_ITEMS", 30)
    with pytest.raises(ConflictError):
        config.reset("MAX_ITEMS", expected={"MAX_ITEMS": index - 1})
    config.reset("MAX_ITEMS", expected={"MAX_ITEMS": index})
    assert config.MAX_ITEMS == 20


# -- the history


def test_history_has_python_values_and_seconds():
    config.MAX_ITEMS = 30
    config.API_KEY = "sesame"
    key, items = history.changes()
    assert (items.old_value, items.new_value, items.was_set, items.is_set) == (20, 30, False, True)
    assert history.decode("MAX_ITEMS", items.new_text) == 30
    assert key.new_value == "********"
    assert json.loads(json.dumps(items.changed_at)) == pytest.approx(time.time(), abs=3600)


def test_scheduled_change_has_encoded_values_and_seconds():
    start = (timezone.now() + timedelta(days=1)).replace(microsecond=0)
    index = config.set("MAX_ITEMS", 30, apply_at=start)
    (change,) = history.scheduled()
    assert (change.apply_at, change.expires_at, change.end_of) == (start.timestamp(), None, 0)
    assert history.decode("MAX_ITEMS", change.values["MAX_ITEMS"]) == 30
    config.revert(index)
    assert not history.scheduled()


def test_preview_of_an_import_has_encoded_values():
    config.MAX_ITEMS = 30
    exported = exchange.export(["MAX_ITEMS"])
    config.reset("MAX_ITEMS")
    (difference,) = exchange.plan_import(exported).differences()
    assert (difference.name, difference.old) == ("MAX_ITEMS", None)
    assert history.decode("MAX_ITEMS", difference.new) == 30


# -- flags


def test_value_is_explained():
    assert add_to_flag("new-checkout", "user", "ada", user="eve", comment="She asked") is True
    assert add_to_flag("new-checkout", "user", "ada") is False
    explanation = config.explain("NEW_CHECKOUT", user=User(username="ada"))
    assert (explanation.value, explanation.condition) == (True, "user is one of ada")
    assert [verdict.decides for verdict in explanation.verdicts] == [True]


def test_switch_off_has_an_origin():
    config.NEW_CHECKOUT = True
    async_to_sync(config.aswitch_off)("NEW_CHECKOUT", origin="monitor")
    change = history.changes()[0]
    assert (change.origin, change.is_switched_off, change.new_value) == ("monitor", True, False)


def test_overrides_take_the_arguments_of_waffle():
    with override_flag("new-checkout", active=True):
        assert switch_is_active("new-checkout")
        with override_switch("new-checkout", active=False):
            assert not switch_is_active("new-checkout")


def test_rollout_may_have_an_end():
    end = timezone.now() + timedelta(days=3)
    rollouts.start("MAX_ITEMS", 30, [("staff", "1d")], expires_at=end)
    assert config.context(user=User(username="ada", is_staff=True)).MAX_ITEMS == 30
    assert [change.apply_at for change in history.scheduled()] == [pytest.approx(end.timestamp())]


def test_setting_wins_over_a_method_of_the_same_name(settings):
    names = {"restore": Setting(1), "explain": Setting(2)}
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "SETTINGS": names}
    assert (config.restore, config.context(user="ada").explain) == (1, 2)


# -- views and tasks


def ask_graph(client, **headers):
    return client.post("/graph/", {"query": "{ cart }"}, "application/json", headers=headers)


def test_graphql_view_is_for_the_user_of_a_token(client):
    config.NEW_CHECKOUT = Conditional(False, {"user is ada": True})
    assert ask_graph(client, Token="ada").json() == {"query": "{ cart }"}
    assert ask_graph(client, Token="bob").status_code == 404
    assert ask_graph(client, Token="expired").status_code == 401


def test_public_graphql_view_answers_any_token_by_itself(client):
    config.NEW_CHECKOUT = Conditional(True, {"user is bob": False})
    for token in ("", "ada", "expired"):
        assert ask_graph(client, Token=token).json() == {"query": "{ cart }"}


def test_event_stream_sees_the_logged_in_user(async_client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    async_client.force_login(User.objects.create(username="ada", is_staff=True))
    response = async_to_sync(async_client.get)("/ticker/", headers={"Accept": "text/event-stream"})
    assert response.getvalue() == b"data: True\n\n"


def test_worker_waits_for_the_values():
    config.MAX_ITEMS = 30
    call_command("raft_config", "wait", "--timeout=30")
    health.require_values()
    assert config.MAX_ITEMS == 30
