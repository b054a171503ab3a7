"""A program written for 0.4.0 (118770fa): what its manual added to that of 0.3.1.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import json
from datetime import time, timedelta
from decimal import Decimal
from functools import wraps

import pytest
from asgiref.local import Local
from asgiref.sync import async_to_sync
from django.contrib.auth.models import User
from django.core.management import CommandError, call_command
from django.http import HttpResponse
from django.urls import path
from django.utils import timezone
from rest_framework.decorators import api_view
from rest_framework.response import Response
from rest_framework.views import APIView

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.core import Member, RaftSettings, initial_configuration, new_node, next_deadline
from raft_config.core.effects import Accepted
from raft_config.core.events import AddLearner, ChangeAddress, Promote, Propose, Remove, Tick
from raft_config.core.pipeline import perform
from raft_config.exceptions import ConflictError, InvalidCommandError, MembershipError
from raft_config.flags import FlagRequiredMixin, add_to_flag, flag_required, remove_from_flag
from raft_config.memory import MemoryNetwork, MemoryNode, MemoryStorage
from raft_config.transport.wire import decode_envelope, encode_envelope

pytestmark = pytest.mark.django_db(transaction=True)

RAFT_CONFIG = {
    "SETTINGS": {
        "NEW_CHECKOUT": Setting(False),
        "PAYMENTS": Setting(True),
        "MAX_ITEMS": Setting(20, label="Length of a page"),
        "RATES": Setting([], type=list[Decimal], env="SHOP_RATES"),
    },
    "CONTEXT": f"{__name__}.context",
}

current = Local()
charged_tenants = []


def context(request):
    now = timezone.localtime()
    return {
        "time": now.time(),
        "workday": now.isoweekday() <= 5,
        "device": request.COOKIES.get("device"),
        "tenant": request.GET.get("tenant") or getattr(current, "tenant", None),
        "trial": lambda: request.session.get("trial"),
        "can_pay": lambda: config.PAYMENTS,
    }


def checkout(_request):
    return HttpResponse(str(config.NEW_CHECKOUT))


async def async_checkout(_request, tenant):
    current.tenant = tenant
    return HttpResponse(str(config.NEW_CHECKOUT))


def start_trial(request):
    request.session["trial"] = "NEW_CHECKOUT"
    return HttpResponse()


class TenantView(APIView):
    def dispatch(self, request, tenant):
        current.tenant = tenant
        return super().dispatch(request)


class Report(FlagRequiredMixin, TenantView):
    flag_required = "NEW_CHECKOUT"

    def get(self, _request):
        return Response("report")


def costs_a_credit(view):
    @wraps(view)
    def charge(request):
        charged_tenants.append(request.GET["tenant"])
        return view(request)

    return charge


@flag_required("NEW_CHECKOUT")
@api_view()
@costs_a_credit
def forecast(_request):
    return Response("forecast")


urlpatterns = [
    path("checkout/", checkout),
    path("try/", start_trial),
    path("forecast/", forecast),
    path("<tenant>/checkout/", async_checkout),
    path("<tenant>/report/", Report.as_view()),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {**RAFT_CONFIG, "VERSION_FILE": str(tmp_path / "version")}
    settings.ROOT_URLCONF = __name__
    current.tenant = None
    charged_tenants.clear()


def turn_on_if(condition):
    call_command("raft_config", "set", "NEW_CHECKOUT", "off", "--when", condition, "on")


def has_flag(**attributes):
    return config.context(**attributes).NEW_CHECKOUT


# -- the recipes for flags


def test_device_keeps_its_share_after_the_login(client):
    def is_in_share(device):
        client.cookies["device"] = device
        return client.get("/checkout/").text == "True"

    call_command("raft_config", "rollout", "NEW_CHECKOUT", "on", "--step", "50 % of device", "1d")
    assert "".join(filter(is_in_share, "abcdefgh")) == "cef"
    client.force_login(User.objects.create(username="ada"))
    assert "".join(filter(is_in_share, "abcdefgh")) == "cef"


def test_flag_is_on_during_office_hours():
    turn_on_if("workday and time at least 09:00 and time before 17:00")
    hours = [hour for hour in (8, 9, 16, 17) if has_flag(workday=True, time=time(hour))]
    assert hours == [9, 16]
    assert not has_flag(workday=False, time=time(12))


def test_flag_depends_on_another(client):
    config.set("PAYMENTS", Conditional(True, {"user is ada": False}))
    config.set("NEW_CHECKOUT", Conditional(True, {"not can_pay": False}))
    assert client.get("/checkout/").text == "True"
    client.force_login(User.objects.create(username="ada"))
    assert client.get("/checkout/").text == "False"


def test_link_gives_a_tester_the_flag(client):
    turn_on_if("trial is NEW_CHECKOUT")
    assert client.get("/checkout/").text == "False"
    client.get("/try/")
    assert client.get("/checkout/").text == "True"


# -- tenants


def test_async_view_keeps_its_tenant_in_a_local(async_client):
    turn_on_if("tenant is acme")
    get = async_to_sync(async_client.get)
    assert get("/acme/checkout/").text == "True"
    assert get("/other/checkout/").text == "False"


def test_api_view_sets_its_tenant_in_dispatch(client):
    turn_on_if("tenant is acme")
    assert client.get("/acme/report/").json() == "report"
    assert client.get("/other/report/").status_code == 404


def test_decorator_of_the_handler_runs_only_with_the_flag(client):
    turn_on_if("tenant is acme")
    assert client.get("/forecast/?tenant=acme").json() == "forecast"
    assert client.get("/forecast/?tenant=other").status_code == 404
    assert charged_tenants == ["acme"]


def test_tenants_join_and_leave_during_a_rollout():
    rollouts.start("NEW_CHECKOUT", True, [("staff", "1h"), ("50 % of device", "1d")])
    due_at = rollouts.status("NEW_CHECKOUT").due_at
    add_to_flag("NEW_CHECKOUT", "tenant", "acme", "other")
    remove_from_flag("NEW_CHECKOUT", "tenant", "other")
    assert rollouts.status("NEW_CHECKOUT").due_at == due_at

    rollouts.next_step("NEW_CHECKOUT")
    rollouts.take_back("NEW_CHECKOUT")
    assert has_flag(tenant="acme")
    assert not has_flag(tenant="other")


# -- changes


def test_changes_expect_an_index():
    first = async_to_sync(config.aset)("MAX_ITEMS", 30, expected_index=0)
    second = async_to_sync(config.aupdate)({"MAX_ITEMS": 40}, expected={"MAX_ITEMS": first})
    with pytest.raises(ConflictError) as conflict:
        config.reset("MAX_ITEMS", expected={"MAX_ITEMS": first})
    assert list(conflict.value.names) == ["MAX_ITEMS"]
    async_to_sync(config.areset)("MAX_ITEMS", expected={"MAX_ITEMS": second})
    assert config.MAX_ITEMS == 20


def test_request_id_of_a_temporary_change_is_refused_for_a_permanent_one():
    tomorrow = timezone.now() + timedelta(days=1)
    config.set("MAX_ITEMS", 30, expires_at=tomorrow, request_id="sale")
    with pytest.raises(InvalidCommandError):
        config.set("MAX_ITEMS", 30, request_id="sale")


def test_history_is_searched_by_label():
    config.update({"MAX_ITEMS": 30, "PAYMENTS": False})
    (change,) = history.changes(text="Length of")
    assert change.name == "MAX_ITEMS"
    assert json.loads(change.new_text) == {"type": "int", "value": 30}


def test_list_of_numbers_needs_one_meaning():
    with pytest.raises(CommandError):
        call_command("raft_config", "set", "RATES", "7,19")
    call_command("raft_config", "set", "RATES", "7, 19")
    assert config.RATES == [7, 19]


def test_environment_variable_has_decimal_commas(monkeypatch):
    monkeypatch.setenv("SHOP_RATES", "2,50; 3,75")
    assert [Decimal("2.50"), Decimal("3.75")] == config.RATES


# -- Raft without Django


class Total:
    total = 0

    def apply(self, _index, command):
        self.total += int(command)
        return self.total

    def snapshot(self):
        return b"%d" % self.total

    def restore(self, data):
        self.total = int(data or b"0")


class Wire(MemoryNetwork):
    def send(self, envelope):
        super().send(decode_envelope(encode_envelope(envelope)))


def test_nodes_agree_and_change_their_members():
    def result_of(ticket):
        network.run_until(lambda: ticket.is_done)
        return ticket.result()

    network = Wire()
    first = network.add(MemoryNode("a", network, machine=Total()))
    second = network.add(MemoryNode("b", network, members=[], machine=Total()))
    network.run_until(lambda: first.is_leader)
    assert result_of(first.propose(b"40")) == 40

    for change in (AddLearner("b", promote=False), ChangeAddress("b", "elsewhere"), Promote("b")):
        result_of(first.change_members(change))
    assert first.state.configuration.voters == {"a", "b"}
    assert result_of(second.propose(b"2")) == 42

    result_of(first.change_members(Remove("b")))
    with pytest.raises(MembershipError):
        first.change_members(Remove("a"))


def test_program_passes_the_events_to_a_storage():
    state = new_node("a", initial_configuration([Member("a")]))
    storage = MemoryStorage(state, Total())
    surroundings = {"settings": RaftSettings(), "now": next_deadline(state), "jitter": 0.5}
    perform(storage, Tick(), **surroundings)
    effects = perform(storage, Propose((b"42",)), **surroundings)
    (accepted,) = [effect for effect in effects if isinstance(effect, Accepted)]
    assert storage.state.last_applied == accepted.index
    assert storage.machine.total == 42
