"""A program written for 0.2.0 (8a2b8e88): it uses each entry of that version's docs/python.md.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit, and checks that it uses each public name and no other.
"""

import json
import time
from contextvars import Context
from datetime import datetime, timedelta, timezone
from fractions import Fraction
from unittest import mock

import pytest
from asgiref.sync import async_to_sync
from django import forms
from django.apps import apps
from django.contrib.admin import AdminSite
from django.contrib.auth.models import Permission, User
from django.core.exceptions import ValidationError
from django.core.files.base import ContentFile
from django.db import connection, models
from django.db.utils import ConnectionHandler
from django.http import HttpResponse
from django.template import RequestContext, Template
from django.test.utils import isolate_apps
from django.urls import include, path, reverse
from openfeature.evaluation_context import EvaluationContext

from raft_config import (
    Conditional,
    Setting,
    Settings,
    admin,
    approvals,
    config,
    context_processors,
    exceptions,
    exchange,
    from_environment,
    health,
    history,
    metrics,
    middleware,
    permissions,
    proposals,
    pytest_plugin,
    replicate,
    replicated,
    report_failure,
    rollouts,
    signals,
    state_of,
    tasks,
)
from raft_config.apps import RaftConfigConfig
from raft_config.health_check import RaftConfigReady
from raft_config.mail import EmailBackend
from raft_config.openfeature import RaftConfigProvider
from raft_config.schema import Kind, declared, register_kind
from raft_config.status import is_copy
from raft_config.storage import RaftRouter, sqlite_database
from raft_config.testing import override_config

RAFT_CONFIG = {
    "SETTINGS": {
        "SITE_NAME": Setting("My shop", "On every page", public=True, label="Name"),
        "MAX_ITEMS": Setting(20, group="Shop", renamed_from=("LIMIT",)),
        "NEW_CHECKOUT": Setting(False, group="Shop", permanent=True),
        "PRICE": Setting(10, group="Payment", approval=True),
        "TERMS": Setting(None, type="file"),
        "EMAIL_HOST": Setting("localhost", review=True),
        "EMAIL_PORT": Setting(25, env="SHOP_EMAIL_PORT"),
    },
    "STATE_MACHINES": {"total": f"{__name__}.Total"},
}
FRIDAY = datetime(2999, 11, 29, tzinfo=timezone.utc)
KEY = "b8Jr6vUoGkIu0QmUPzJrA2bqk2eYwX3nqfJHWmvXeYk"
DAY = timedelta(days=1)
STAFF = User(pk=1, username="sam", is_staff=True)

office = AdminSite(name="office")
admin.register(office)
urlpatterns = [
    path("office/", office.urls),
    path("raft/", include("raft_config.urls")),
    path("api/", include("raft_config.api.urls")),
    path("ofrep/", include("raft_config.ofrep")),
]

writes = pytest.mark.django_db(transaction=True)
override_raft_config = pytest_plugin.override_raft_config


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {**RAFT_CONFIG, "VERSION_FILE": str(tmp_path / "version")}
    settings.ROOT_URLCONF = __name__


def value_in(encoded):
    return encoded and json.loads(encoded)["value"]


def about_now():
    return pytest.approx(time.time(), abs=600)


# -- declaring


def test_project_registers_a_kind():
    kind = Kind(
        stored="ratio",
        reads={"ratio": Fraction},
        dump=str,
        accepts=(Fraction,),
        field=lambda nullable, **options: forms.CharField(**options),  # noqa: ARG005 - never None
    )
    register_kind("ratio", kind, python_type=Fraction)

    class Recipe(Settings, prefix="RECIPE_"):
        SUGAR = Setting(Fraction(1, 3))

    with override_config(RECIPE_SUGAR="2/4"):
        assert Fraction(1, 2) == Recipe.SUGAR


@writes
def test_app_declares_a_class_with_a_rule():
    class Parcels(Settings, prefix="PARCEL_", group="Shipping"):
        LIGHT = Setting(1)
        HEAVY = Setting(9)

        @classmethod
        def clean(cls, values):
            Settings.clean(values)
            if values["PARCEL_LIGHT"] > values["PARCEL_HEAVY"]:
                raise ValidationError("Light is above heavy.")

    config.PARCEL_LIGHT = 5
    with pytest.raises(ValidationError, match="Light is above heavy"):
        config.PARCEL_LIGHT = 10
    assert (Parcels.LIGHT, declared()["PARCEL_LIGHT"].group) == (5, "Shipping")


# -- reading and changing


def test_settings_are_read(monkeypatch):
    monkeypatch.setenv("SHOP_EMAIL_PORT", "587")
    assert (config.SITE_NAME, config["MAX_ITEMS"], config.get("NONE", 5)) == ("My shop", 20, 5)
    assert config.get_many("PRICE", "EMAIL_PORT") == {"PRICE": 10, "EMAIL_PORT": 587}
    assert config.all()["TERMS"] is None
    assert config.as_dict("Shop") == {"MAX_ITEMS": 20, "NEW_CHECKOUT": False}
    assert (config.source("PRICE"), config.source("EMAIL_PORT")) == ("default", "environment")


@writes
def test_settings_are_changed():
    seen = config.set("MAX_ITEMS", 30, expected_index=0, timeout_seconds=60)
    assert config.compare_and_set("MAX_ITEMS", 30, 31) is True
    assert config.compare_and_set("MAX_ITEMS", 30, 32) is False
    with pytest.raises(exceptions.ConflictError) as caught:
        config.update({"MAX_ITEMS": 33, "SITE_NAME": "Deli"}, expected={"MAX_ITEMS": seen})
    conflict = caught.value
    assert (conflict.names, config.SITE_NAME, config.MAX_ITEMS) == (("MAX_ITEMS",), "My shop", 31)
    change = {"reset": ["MAX_ITEMS"], "request_id": "deploy-7"}
    index = config.update({"SITE_NAME": "Deli"}, **change)
    assert (config.SITE_NAME, config.source("SITE_NAME")) == ("Deli", "cluster")
    assert config.reset("SITE_NAME") > index
    assert config.update({"SITE_NAME": "Deli"}, **change) == index
    assert (config.SITE_NAME, config.MAX_ITEMS) == ("My shop", 20)
    with pytest.raises(exceptions.InvalidCommandError):
        config.set("MAX_ITEM", 3)
    with pytest.raises(ValidationError) as caught:
        config.set("MAX_ITEMS", "many")
    assert list(caught.value.error_dict) == ["MAX_ITEMS"]


@writes
def test_flag_has_conditions_and_is_switched_off():
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    assert (config.NEW_CHECKOUT, config.context(user=STAFF).NEW_CHECKOUT) == (False, True)
    index = config.switch_off("NEW_CHECKOUT", user="eve", comment="It fails")
    with config.context(user=STAFF):
        assert (config.is_switched_off("NEW_CHECKOUT"), config.NEW_CHECKOUT) == (True, False)
    assert config.resume("NEW_CHECKOUT") > index
    with config.context(user=STAFF):
        assert (config.is_switched_off("NEW_CHECKOUT"), config.NEW_CHECKOUT) == (False, True)
    _, switched_off = history.difference(0, index)["NEW_CHECKOUT"]
    assert json.loads(switched_off).keys() >= {"held", "meanwhile"}


@writes
def test_share_keeps_its_visitors():
    config.NEW_CHECKOUT = Conditional(False, [("30 %", True)], salt="autumn")
    users = [User(pk=number, username=f"user{number}") for number in range(1, 16)]
    chosen = [user.pk for user in users if config.context(user=user).NEW_CHECKOUT]
    assert chosen == [3, 4, 5, 7, 12, 15]


@writes
def test_asynchronous_code_changes_and_reads():
    async def visit():
        await config.aset("MAX_ITEMS", 30)
        assert await config.acompare_and_set("MAX_ITEMS", 30, 31)
        index = await config.aupdate({"NEW_CHECKOUT": True}, comment="Sale")
        assert await config.aread("MAX_ITEMS", at_least=index) == 31
        await config.aswitch_off("NEW_CHECKOUT")
        assert await config.aread("NEW_CHECKOUT", consistency="linearizable") is False
        await config.aresume("NEW_CHECKOUT")
        await config.areset("MAX_ITEMS")

    async_to_sync(visit)()
    assert (config.MAX_ITEMS, config.NEW_CHECKOUT) == (20, True)


@writes
def test_reads_are_pinned_or_as_new_as_asked():
    index = config.set("MAX_ITEMS", 30)
    meta = config.meta
    assert (meta.node_id, meta.leader_id) == ("node", "node")
    assert (meta.index, meta.age_seconds) == (index, 0)
    assert 0 <= meta.values_age_seconds < 600
    assert config.read("MAX_ITEMS", consistency="linearizable") == 30
    with pytest.raises(exceptions.StaleReadError):
        config.read("MAX_ITEMS", at_least=index + 99, timeout_seconds=0.01)
    with config.pinned():
        assert config.MAX_ITEMS == 30
        Context().run(config.set, "MAX_ITEMS", 40)  # as another request would
        assert config.MAX_ITEMS == 30
    assert config.MAX_ITEMS == 40


@writes
def test_file_is_stored_and_served(client):
    config.TERMS = ContentFile(b"No refunds.", name="terms.txt")
    file = config.TERMS
    assert (file.name, file.size, file.content_type) == ("terms.txt", 11, "text/plain")
    assert file.read() == client.get(file.url).getvalue() == b"No refunds."


@writes
def test_change_is_scheduled_edited_and_cancelled():
    end = FRIDAY + DAY
    index = config.set("MAX_ITEMS", 99, apply_at=FRIDAY, expires_at=end, user="eve", comment="Sale")
    (scheduled,) = history.scheduled()
    assert (scheduled.schedule_id, value_in(scheduled.values["MAX_ITEMS"])) == (index, 99)
    assert (scheduled.apply_at, scheduled.expires_at) == (FRIDAY.timestamp(), end.timestamp())
    note = scheduled.note
    assert (note.user, note.origin, note.node, note.comment) == ("eve", "python", "node", "Sale")
    assert note.changed_at == about_now()

    edited = proposals.edit_schedule(index, {"MAX_ITEMS": 120}, expires_at=None).index
    spans = history.timeline("MAX_ITEMS").spans
    assert [(span.start, span.end, span.state.in_force) for span in spans] == [
        (None, FRIDAY.timestamp(), 20),
        (FRIDAY.timestamp(), None, 120),
    ]
    cancelled = proposals.cancel_schedule(edited, user="eve", comment="No sale").index
    assert (history.scheduled(), config.MAX_ITEMS) == ([], 20)
    newest, *_, oldest = history.plans(names=["MAX_ITEMS"])
    assert (oldest.index, newest.index, newest.is_cancelled) == (index, cancelled, True)
    with pytest.raises(exceptions.NotPendingError):
        proposals.cancel_schedule(edited)


@writes
def test_temporary_value_is_ended_or_kept():
    config.MAX_ITEMS = 30
    proposals.end_now(config.set("MAX_ITEMS", 40, expires_at=FRIDAY), user="eve")
    assert (config.MAX_ITEMS, history.scheduled()) == (30, [])
    proposals.keep_for_good(config.set("MAX_ITEMS", 50, expires_at=FRIDAY), comment="It sells")
    assert (config.MAX_ITEMS, history.scheduled()) == (50, [])


@writes
def test_history_is_read():
    first = config.set("MAX_ITEMS", 30, user="eve", comment="A busy week")
    last = config.set("MAX_ITEMS", Conditional(30, {"staff": 50}))
    (change,) = history.changes(names=["MAX_ITEMS"], user="eve", origin="python", text="busy")
    assert (change.index, change.name) == (first, "MAX_ITEMS")
    assert [change.index for change in history.changes(before_index=last, limit=1)] == [first]
    assert history.latest()["MAX_ITEMS"].index == last
    old, new = history.difference(first, last)["MAX_ITEMS"]
    assert json.loads(old) == {"type": "int", "value": 30}
    assert json.loads(new)["if"] == [["staff", 50]]
    with pytest.raises(exceptions.HistoryUnavailableError):
        history.difference(first, last + 99)


# -- roll-outs


@writes
def test_rollout_is_paused_continued_and_finished():
    assert rollouts.status("MAX_ITEMS") is None
    rollouts.start("MAX_ITEMS", 50, [("staff", "1h"), ("50 %", DAY)], comment="Fewer clicks")
    assert (config.MAX_ITEMS, config.context(user=STAFF).MAX_ITEMS) == (20, 50)
    rollout = rollouts.status("MAX_ITEMS")
    assert isinstance(rollout, rollouts.RolloutStatus)
    assert (rollout.name, rollout.state, rollout.value) == ("MAX_ITEMS", "running", "50")
    assert (rollout.is_over, rollout.is_held) == (False, False)
    assert (rollout.waiting_for, rollout.advice) == ("", "")
    assert rollout.due_at - 3600 == about_now()

    rollouts.pause("MAX_ITEMS", user="eve")
    rollout = rollouts.status("MAX_ITEMS")
    assert (rollout.state, rollout.due_at) == ("paused", None)
    rollouts.unpause("MAX_ITEMS")
    rollouts.next_step("MAX_ITEMS")
    rollout = rollouts.status("MAX_ITEMS")
    expected = {"name": "MAX_ITEMS", "value": 50, "state": "running", "step": 2, "guard": True}
    assert rollout.as_data().items() >= expected.items()
    rollouts.next_step("MAX_ITEMS")
    rollout = rollouts.status("MAX_ITEMS")
    assert (rollout.state, rollout.is_over, config.MAX_ITEMS) == ("finished", True, 50)


@writes
def test_rollout_is_taken_back(rf):
    def checkout(_request):
        is_new = config.NEW_CHECKOUT
        report_failure()
        return HttpResponse(str(is_new))

    request = rf.get("/")
    request.user = STAFF
    site = middleware.settings_for_visitor(checkout)
    rollouts.start("NEW_CHECKOUT", True, [("staff", "1h")], guard=False)
    assert site(request).content == b"True"
    rollouts.take_back("NEW_CHECKOUT", comment="It fails")
    assert site(request).content == b"False"
    assert rollouts.status("NEW_CHECKOUT").state == "taken back"


# -- approval


@pytest.fixture
def _team(transactional_db):
    for name in ("ada", "bob"):
        User.objects.create_superuser(name)


def ask_for(price):
    with pytest.raises(exceptions.AwaitingApprovalError) as caught:
        config.set("PRICE", price, user="ada", comment="Butter too")
    awaiting = caught.value
    return awaiting.number


@pytest.mark.usefixtures("_team")
def test_second_person_approves():
    number = ask_for(14)
    (request,) = approvals.open_requests()
    assert isinstance(request, approvals.ChangeRequest)
    assert (request.number, list(request.names), request.status) == (number, ["PRICE"], "open")
    assert (request.note.user, request.note.comment, request.answer) == ("ada", "Butter too", None)
    assert request.deadline - 7 * DAY.total_seconds() == about_now()
    assert (approvals.why_outdated(request), config.PRICE) == ("", 10)
    with pytest.raises(exceptions.ApprovalRefusedError):
        approvals.approve(number, user="ada")
    index = approvals.approve(number, user="bob", comment="Fine")
    request = approvals.find_request(number)
    assert (request.status, request.answer.user, config.PRICE) == ("approved", "bob", 14)
    assert history.latest()["PRICE"].index == index


@pytest.mark.usefixtures("_team")
def test_request_is_declined_overtaken_or_withdrawn():
    declined = ask_for(14)
    approvals.decline(declined, user="bob", comment="Too much")
    overtaken = ask_for(12)
    with approvals.without_approval("We sell below cost"):
        config.set("PRICE", 15, user="eve")
    assert "PRICE" in approvals.why_outdated(approvals.find_request(overtaken))
    with pytest.raises(exceptions.StaleRequestError):
        approvals.approve(overtaken, user="bob")
    approvals.withdraw(overtaken, user="ada")
    found = [approvals.find_request(number).status for number in (declined, overtaken)]
    assert (found, approvals.open_requests(), config.PRICE) == (["declined", "withdrawn"], [], 15)


# -- export and import


@writes
def test_export_is_imported():
    config.MAX_ITEMS = 30
    exported = json.dumps(exchange.export(["MAX_ITEMS"])).encode()
    config.update({"MAX_ITEMS": 40, "SITE_NAME": "Deli"})
    plan = exchange.plan_import(exchange.read_settings(exported, "shop.json"), prune=True)
    assert isinstance(plan, exchange.ChangePlan)
    found = {name: (value_in(old), value_in(new)) for name, old, new in plan.differences()}
    assert found == {"MAX_ITEMS": (40, 30), "SITE_NAME": ("Deli", None)}
    assert plan.propose(user="eve").index == history.changes(user="eve")[0].index
    assert (config.MAX_ITEMS, config.SITE_NAME) == (30, "My shop")
    with pytest.raises(exceptions.InvalidImportError):
        exchange.plan_import({"format": 1, "settings": {"PRICE": {"type": "int", "value": "x"}}})


# -- permissions, pages and routes


@writes
def test_editor_sees_and_changes_what_the_permissions_say(client):
    editor = User.objects.create_user("eve", is_staff=True)
    model = Permission.objects.get(codename="view_storedvalue").content_type
    for codename in ("change_group_shop", "view_group_payment"):
        permission, _ = Permission.objects.get_or_create(codename=codename, content_type=model)
        editor.user_permissions.add(permission)
    assert list(permissions.viewable(editor)) == ["MAX_ITEMS", "NEW_CHECKOUT", "PRICE"]
    assert list(permissions.changeable(editor)) == ["MAX_ITEMS", "NEW_CHECKOUT"]
    price = declared()["PRICE"]
    assert permissions.may_view(editor, price)
    assert not permissions.may_change(editor, price)
    client.force_login(editor)
    page = client.get(reverse("office:raft_config_storedvalue_changelist")).content
    assert (b"MAX_ITEMS" in page, b"EMAIL_HOST" in page) == (True, False)


@writes
def test_routes_answer(client):
    config.SITE_NAME = "Deli"
    assert client.get("/raft/health/ready").status_code == 200
    assert client.get("/api/public/").json()["settings"] == {"SITE_NAME": "Deli"}
    answer = client.post("/ofrep/v1/evaluate/flags/SITE_NAME", {"context": {}}, "application/json")
    assert answer.json()["value"] == "Deli"


def test_template_shows_a_setting(rf):
    page = Template('{{ config.SITE_NAME }}: {% load raft_config %}{% setting "MAX_ITEMS" 5 %}')
    context = RequestContext(rf.get("/"), processors=[context_processors.settings])
    assert page.render(context) == "My shop: 20"


@writes
def test_middleware_lets_people_see_what_they_saved(rf):
    def save(_request):
        config.MAX_ITEMS = 30
        return HttpResponse(str(config.MAX_ITEMS))

    response = middleware.read_your_writes(middleware.pinned_settings(save))(rf.post("/"))
    assert (response.content, response["X-Raft-Config-Index"]) == (b"30", str(config.meta.index))


# -- tests, and Django's settings


@override_config(MAX_ITEMS=3)
def test_values_are_overridden(override_raft_config):
    assert config.MAX_ITEMS == 3
    override_raft_config(MAX_ITEMS=4, NEW_CHECKOUT=Conditional(False, {"staff": True}))
    assert (config.MAX_ITEMS, config.context(user=STAFF).NEW_CHECKOUT) == (4, True)


def test_node_is_described_by_the_environment():
    urls = {name: f"https://{name}.example.com/raft" for name in "abc"}
    peers = ",".join(f"{name}={url}" for name, url in urls.items())
    given = {"RAFT_NODE_ID": "a", "RAFT_PEERS": peers, "RAFT_SECRET": KEY}
    keys = from_environment(given)
    assert (keys["NODE_ID"], keys["PEERS"]) == ("a", urls)
    with pytest.raises(exceptions.ConfigurationError):
        from_environment({**given, "RAFT_SECRET": "too short"})


def test_settings_have_a_database_of_their_own(tmp_path):
    entry = sqlite_database(tmp_path / "raft.sqlite3")
    database = ConnectionHandler({"default": entry})["default"]
    assert (database.vendor, str(entry["NAME"])) == ("sqlite", str(tmp_path / "raft.sqlite3"))
    router = RaftRouter()
    assert (router.db_for_write(Item), router.db_for_write(User)) == ("default", None)


@pytest.mark.parametrize("is_wanted", [True, False])
def test_app_adds_its_middleware_unless_told_not_to(settings, is_wanted):
    class Project(RaftConfigConfig):
        adds_middleware = RaftConfigConfig.adds_middleware and is_wanted

    added = "raft_config.middleware.settings_for_visitor"
    installed = apps.get_app_config("raft_config")
    project = Project(installed.name, installed.module)
    project.apps, project.models = apps, installed.models
    with mock.patch("django.conf.settings.MIDDLEWARE", []):
        project.ready()
        assert (added in settings.MIDDLEWARE) == is_wanted


@pytest.mark.filterwarnings("ignore:Directly creating EmailBackend")  # Django 6.1
@override_config(EMAIL_HOST="mail.example.com", EMAIL_PORT=587)
def test_mail_uses_the_live_settings():
    backend = EmailBackend()
    assert (backend.host, backend.port) == ("mail.example.com", 587)


# -- monitoring, and other libraries


@writes
def test_site_is_monitored():
    index = config.set("MAX_ITEMS", 30)
    readiness = health.check()
    assert isinstance(readiness, health.Readiness)
    assert (readiness.is_ready, readiness.problems, readiness.warnings) == (True, (), ())
    assert async_to_sync(RaftConfigReady().get_result)().error is None
    assert metrics.registry().get_sample_value("raft_config_last_applied") == index
    assert is_copy() is False


@writes
def test_openfeature_evaluates_a_flag():
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    visitor = EvaluationContext(attributes={"staff": True})
    found = RaftConfigProvider().resolve_boolean_details("NEW_CHECKOUT", False, visitor)
    assert (found.value, found.reason, found.variant) == (True, "TARGETING_MATCH", "staff")


@writes
def test_leader_does_a_periodic_task():
    config.MAX_ITEMS = 30
    assert tasks.leader_only(lambda: "done")() == "done"
    (entry,) = tasks.beat_schedule().values()
    assert (entry["task"], entry["schedule"].seconds) == ("raft_config.tick", 1.0)


@writes
def test_signals_report_an_election_and_a_change():
    heard = {}

    def note(signal, **arguments):
        heard[signal] = arguments

    of_node = (signals.role_changed, signals.leader_changed, signals.membership_changed)
    for signal in (signals.config_changed, *of_node):
        signal.connect(note)
    index = config.set("MAX_ITEMS", 30, user="eve", comment="Sale")
    for signal in (signals.config_changed, *of_node):
        signal.disconnect(note)
    role, leader, membership = (heard[signal] for signal in of_node)
    assert (role["role"], role["term"]) == ("leader", 1)
    assert (leader["leader_id"], leader["term"]) == ("node", 1)
    assert len(membership["configuration"].members) == 1
    values = {"name": "MAX_ITEMS", "old_value": 20, "new_value": 30, "index": index}
    author = {"user": "eve", "comment": "Sale", "origin": "python"}
    assert heard[signals.config_changed].items() >= (values | author).items()


# -- commands of your own


class Total:
    def __init__(self):
        self.total = 0

    def apply(self, _index, command):
        if command["add"] < 0:
            raise ValueError("It only goes up.")
        self.total += command["add"]
        return self.total

    def snapshot(self):
        return b"%d" % self.total

    def restore(self, data):
        self.total = int(data or b"0")


class ItemQuerySet(replicated.ReplicatedQuerySet):
    def sell_out(self):
        return self.update(left=0)


with isolate_apps("django.contrib.sessions"):

    class Item(replicated.ReplicatedModel):
        left = models.IntegerField(default=12)
        objects = ItemQuerySet.as_manager()

        class Meta:
            app_label = "sessions"


@writes
def test_state_machine_applies_each_command_once():
    assert replicate("total", {"add": 2}) == 2
    assert [replicate("total", {"add": 3}, request_id="order-7") for _ in range(2)] == [5, 5]
    with pytest.raises(exceptions.CommandFailedError) as caught:
        replicate("total", {"add": -1})
    failure = caught.value
    assert "It only goes up." in failure.problem
    assert state_of("total", consistency="linearizable").total == 5


@writes
def test_replicated_table_is_read_only(request):
    def drop_table():
        with connection.schema_editor() as editor:
            editor.delete_model(Item)

    with connection.schema_editor() as editor:
        editor.create_model(Item)
    request.addfinalizer(drop_table)
    with replicated.writable():
        item = Item.objects.create()
    for write in (item.save, Item.objects.sell_out):
        with pytest.raises(replicated.ReadOnlyModelError):
            write()
    assert Item.objects.get().left == 12


# -- errors


def test_errors_of_a_cluster_and_of_tests_are_caught_with_the_others():
    errors = (
        *(exceptions.NotLeaderError, exceptions.UnavailableError, exceptions.EntryLostError),
        *(exceptions.UnsupportedCommandError, exceptions.NoTestDatabaseError),
    )
    assert [error for error in errors if not issubclass(error, exceptions.RaftConfigError)] == []
    unknown = exceptions.OutcomeUnknownError("deploy-7")
    assert unknown.request_id == "deploy-7"
