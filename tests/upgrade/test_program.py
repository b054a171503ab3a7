"""A program written for 5bdf925, a release before 0.1.0: it uses all that its docs offered.

Never adapt it to a change of the code: if it fails, correct the code.
"""

from __future__ import annotations

import asyncio
import json
import os
from contextvars import Context
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from unittest import mock
from uuid import UUID

import pytest
from django import forms
from django.apps import apps
from django.contrib.auth.models import Permission, User
from django.core.checks import run_checks
from django.core.exceptions import ValidationError
from django.core.management import get_commands, load_command_class
from django.core.validators import MaxValueValidator
from django.http import HttpResponse
from django.template import engines
from django.test import Client, RequestFactory, override_settings
from django.urls import reverse
from django.utils import timezone as django_timezone

from raft_config import (
    Setting,
    Settings,
    config,
    health,
    history,
    metrics,
    proposals,
    pytest_plugin,
)
from raft_config.core import (
    Member,
    RaftSettings,
    initial_configuration,
    new_node,
    next_deadline,
)
from raft_config.core.corridor import perform
from raft_config.core.effects import RoleChanged, must_be_durable
from raft_config.core.events import AddLearner, Propose, Tick
from raft_config.exceptions import (
    ConflictError,
    EntryLostError,
    HistoryUnavailableError,
    InvalidCommandError,
    NotLeaderError,
    OutcomeUnknownError,
    RaftConfigError,
    UnavailableError,
)
from raft_config.memory import (
    MemoryLog,
    MemoryNetwork,
    MemoryNode,
    MemoryStorage,
)
from raft_config.middleware import pinned_settings, read_your_writes
from raft_config.permissions import create_group_permissions
from raft_config.schema import Kind, declared, register_kind
from raft_config.signals import config_changed, leader_changed, membership_changed, role_changed
from raft_config.state_machine import Command, encode_command
from raft_config.storage import RaftRouter, sqlite_database
from raft_config.tasks import beat_schedule, leader_only
from raft_config.testing import override_config
from tests.app.cli.conftest import run

KEY = "b8Jr6vUoGkIu0QmUPzJrA2bqk2eYwX3nqfJHWmvXeYk"
HEARD = []


def forget_pages(*, name, old_value, new_value, **facts):
    HEARD.append((name, old_value, new_value))


def enough_for_a_page(values):
    if values["PAGE_SIZE"] > values["MAX_ITEMS"]:
        raise ValidationError({"PAGE_SIZE": "It is above MAX_ITEMS."})


RAFT_CONFIG = {
    "SETTINGS": {
        "SITE_NAME": Setting("My shop", "Shown at the top of every page", public=True),
        "MAX_ITEMS": Setting(
            20, group="Shop", validators=(MaxValueValidator(100),), on_change=(forget_pages,)
        ),
        "PAGE_SIZE": Setting(10, renamed_from=("ITEMS_PER_PAGE",)),
        "PORT": Setting(80, env="SHOP_PORT"),
        "API_TOKEN": Setting("", "Of the parcel service", secret=True),
    },
    "ENCRYPTION_KEYS": [KEY],
    "CLEAN": enough_for_a_page,
}


@pytest.fixture(autouse=True)
def _project(tmp_path):
    """The project, and nothing of it afterwards."""
    with override_settings(RAFT_CONFIG={**RAFT_CONFIG, "VERSION_FILE": str(tmp_path / "version")}):
        yield
    HEARD.clear()


writes = pytest.mark.django_db(transaction=True)
override_raft_config = pytest_plugin.override_raft_config


# -- declaring


@pytest.mark.parametrize(
    ("setting", "given", "value"),
    [
        (Setting(True), "no", False),
        (Setting(20), "30", 30),
        (Setting(0.5), "0.25", 0.25),
        (Setting(Decimal("1.50")), "2.50", Decimal("2.50")),
        (Setting("x"), "y", "y"),
        (Setting("x", type="str"), "y", "y"),
        (Setting("a\nb", type="text"), "c\nd", "c\nd"),
        (Setting("a@example.com", type="email"), "b@example.com", "b@example.com"),
        (Setting("https://example.com", type="URL"), "https://a.test", "https://a.test"),
        (Setting("#1f6f50", type="colour"), "#000000", "#000000"),
        (Setting("s", choices=[("s", "Small"), ("l", "Large")]), "l", "l"),
        (Setting("s", type="choice", choices=[("s", "Small"), ("l", "Large")]), "l", "l"),
        (Setting(["s"], choices=[("s", "Small"), ("l", "Large")]), ["l"], ["l"]),
        (Setting(date(2024, 2, 29)), "2024-03-01", date(2024, 3, 1)),
        (Setting(None, type="date"), "2024-03-01", date(2024, 3, 1)),
        (Setting(time(8, 30)), "09:00", time(9)),
        (
            Setting(datetime(2024, 2, 29, tzinfo=timezone.utc)),
            "2024-03-01T00:00Z",
            datetime(2024, 3, 1, tzinfo=timezone.utc),
        ),
        (Setting(timedelta(minutes=5)), "00:06:00", timedelta(minutes=6)),
        (Setting(None, type=UUID), f"{UUID(int=1)}", UUID(int=1)),
        (Setting(None, type=int), None, None),
        (Setting([1, 2]), [3], [3]),
        (Setting({"a": 1}), {"b": 2}, {"b": 2}),
        (Setting(None, type="JSON"), [1, {"a": None}], [1, {"a": None}]),
        (Setting("127.0.0.1", type=forms.GenericIPAddressField), "::1", "::1"),
        (Setting(2, type=lambda: forms.IntegerField(min_value=1, max_value=8)), "3", 3),
    ],
)
def test_type_takes_a_value_and_stores_it(setting, given, value):
    assert setting.clean(given) == value
    assert setting.decode(setting.encode(value)) == value


def fraction_field(*, nullable, **options):
    return forms.CharField(**options)


def test_project_registers_a_kind():
    kind = Kind(
        stored="fraction",
        reads={"fraction": Fraction, "int": Fraction},
        dump=str,
        accepts=(Fraction, int),
        refuses=(bool,),
        field=fraction_field,
        may_be_blank=False,
    )
    register_kind("fraction", kind, python_type=Fraction)
    assert Setting(Fraction(1, 3)).clean("2/4") == Fraction(1, 2)


@writes
def test_app_declares_a_class():
    class Prices(Settings, prefix="PRICE_", group="Money"):
        LOW = Setting(1)
        HIGH: Setting[int] = Setting(9)

        @classmethod
        def clean(cls, values):
            if values["PRICE_LOW"] > values["PRICE_HIGH"]:
                raise ValidationError("The low price is above the high one.")

    config.set("PRICE_LOW", 5)
    assert (Prices.LOW, config.PRICE_LOW, declared()["PRICE_LOW"].group) == (5, 5, "Money")
    with pytest.raises(ValidationError) as caught:
        config.update({"PAGE_SIZE": 30, "PRICE_LOW": 10})
    assert caught.value.message_dict == {
        "PAGE_SIZE": ["It is above MAX_ITEMS."],
        "__all__": ["The low price is above the high one."],
    }


def test_constance_dicts_are_pasted_as_they_are():
    given = {
        "SETTINGS": {"THEME": ("dark", "Of all pages", "theme"), "LIMIT": (5, "At most", int)},
        "FIELDS": {
            "theme": [
                "django.forms.fields.ChoiceField",
                {
                    "widget": "django.forms.Select",
                    "choices": (("dark", "Dark"), ("light", "Light")),
                },
            ]
        },
        "FIELDSETS": {"Look": {"fields": ("THEME",), "collapse": True}, "Orders": ("LIMIT",)},
    }
    with override_settings(RAFT_CONFIG=given):
        assert (config.THEME, declared()["THEME"].group) == ("dark", "Look")


def test_every_key_of_raft_config_passes_the_checks(tmp_path):
    urls = {each: f"https://{each}.example.com/raft" for each in "abc"}
    keys = {
        "NODE_ID": "a",
        "CLUSTER_ID": "shop",
        "PEERS": urls,
        "LEARNER": False,
        "URL": urls["a"],
        "SECRETS": ["a secret of the tests, and long enough"],
        "DATABASE": "default",
        "TICK_INTERVAL_SECONDS": 1.0,
        "RPC_TIMEOUT_SECONDS": 0.8,
        "WRITE_TIMEOUT_SECONDS": 5.0,
        "MAX_CLOCK_SKEW_SECONDS": 30.0,
        "WATCH_MAX_WAITERS": 32,
        "ENGINE": "raft",
        "HEARTBEAT_INTERVAL_SECONDS": 0.2,
        "ELECTION_TIMEOUT_SECONDS": 0.8,
        "APPEND_RETRY_SECONDS": 0.5,
        "MAX_BATCH_ENTRIES": 256,
        "MAX_BATCH_BYTES": 512 * 1024,
        "MAX_COMMAND_BYTES": 256 * 1024,
        "MAX_UNCOMMITTED_ENTRIES": 1024,
        "MAX_APPLY_ENTRIES": 1024,
        "SNAPSHOT_ENTRIES": 10_000,
        "SNAPSHOT_BYTES": 16 * 1024 * 1024,
        "TRAILING_ENTRIES": 200,
        "SNAPSHOT_CHUNK_BYTES": 512 * 1024,
    }
    etcd = {"ENDPOINTS": ["https://127.0.0.1:2379"], "PREFIX": "/shop", "USER": "", "PASSWORD": ""}
    files = {"CA": "", "CERT": "", "KEY": ""}
    without_peers = {key: value for key, value in keys.items() if key != "PEERS"}
    for given in (
        keys,
        {**without_peers, "JOIN": urls["b"], "NODE_ID": "d", "URL": "https://d.example.com/raft"},
        {**without_peers, "ENGINE": "etcd", "ETCD": {**etcd, **files}},
    ):
        with override_settings(RAFT_CONFIG={**given, "VERSION_FILE": str(tmp_path / "version")}):
            found = run_checks(tags=["raft_config"], databases=[])
            assert [each for each in found if each.is_serious()] == []


def test_databases_of_a_site_that_shares_one(tmp_path):
    entry = sqlite_database(tmp_path / "raft.sqlite3")
    assert entry["ENGINE"].startswith("django.db.backends")
    with override_settings(RAFT_CONFIG={"DATABASE": "raft_config"}):
        assert RaftRouter().db_for_write(Permission) is None


# -- using


def test_settings_are_read(monkeypatch):
    monkeypatch.setitem(os.environ, "SHOP_PORT", "8000")
    assert (config.SITE_NAME, config["MAX_ITEMS"], config.PORT) == ("My shop", 20, 8000)
    assert config.get("NO_SUCH_SETTING", 5) == 5
    assert "MAX_ITEMS" in config
    assert config.get_many("SITE_NAME", "MAX_ITEMS") == {"SITE_NAME": "My shop", "MAX_ITEMS": 20}
    assert config.all()["PAGE_SIZE"] == 10
    assert config.as_dict()["API_TOKEN"] == "********"
    assert config.as_dict("Shop") == {"MAX_ITEMS": 20}
    assert (config.source("MAX_ITEMS"), config.source("PORT")) == ("default", "environment")


@writes
def test_settings_are_changed():
    seen = config.set("MAX_ITEMS", 30, user="eve", comment="A busy week", timeout_seconds=5)
    assert HEARD == [("MAX_ITEMS", 20, 30)]
    config.set("MAX_ITEMS", 31, expected_index=seen)
    with pytest.raises(ConflictError) as caught:
        config.set("MAX_ITEMS", 32, expected_index=seen)
    assert caught.value.names == ("MAX_ITEMS",)
    assert config.compare_and_set("MAX_ITEMS", 31, 40)
    config.update({"SITE_NAME": "Bakery"}, reset=["MAX_ITEMS"], expected={"SITE_NAME": 0})
    config.MAX_ITEMS = 50
    first = config.update({"API_TOKEN": "hunter2"}, request_id="deploy-7")
    assert config.update({"API_TOKEN": "hunter2"}, request_id="deploy-7") == first
    assert (config.SITE_NAME, config.MAX_ITEMS, config.API_TOKEN) == ("Bakery", 50, "hunter2")
    config.reset("SITE_NAME", "MAX_ITEMS", comment="The week is over")
    assert (config.SITE_NAME, config.source("API_TOKEN")) == ("My shop", "cluster")


@writes
def test_settings_are_changed_and_read_from_asynchronous_code():
    async def change():
        await config.aset("MAX_ITEMS", 30)
        await config.aupdate({"MAX_ITEMS": 31}, comment="Sale")
        assert await config.acompare_and_set("MAX_ITEMS", 31, 32)
        assert await config.aread("MAX_ITEMS", consistency="linearizable") == 32
        await config.areset("MAX_ITEMS")
        return config.MAX_ITEMS

    assert asyncio.run(change()) == 20


@writes
def test_reads_are_pinned_or_as_new_as_asked():
    index = config.set("MAX_ITEMS", 30)
    assert config.meta.leader_id == config.meta.node_id == "node"
    assert (config.meta.index, config.meta.age_seconds) == (index, 0)
    assert config.read("MAX_ITEMS", at_least=index, timeout_seconds=5) == 30
    assert config.read("MAX_ITEMS", consistency="linearizable") == 30

    def read_around_a_change(value):
        before = config.MAX_ITEMS
        Context().run(config.set, "MAX_ITEMS", value)  # as another request would
        return before, config.MAX_ITEMS

    @config.pinned()
    def twice(value):
        return read_around_a_change(value)

    assert twice(40) == (30, 30)
    with config.pinned():
        assert read_around_a_change(50) == (40, 40)
        assert twice(60) == (40, 40)
    assert config.MAX_ITEMS == 60


def test_errors_have_the_names_and_facts_that_programs_use():
    for error in (InvalidCommandError, ConflictError, NotLeaderError, UnavailableError):
        assert issubclass(error, RaftConfigError)
    assert issubclass(EntryLostError, RaftConfigError)
    assert OutcomeUnknownError("deploy-7").request_id == "deploy-7"
    with pytest.raises(InvalidCommandError, match="Did you mean 'MAX_ITEMS'"):
        override_config(MAX_ITEM=3).__enter__()


@writes
def test_changes_wait_and_the_history_is_read():
    friday = django_timezone.now() + timedelta(days=3)
    config.set("MAX_ITEMS", 99, apply_at=friday, expires_at=friday + timedelta(days=2))
    (planned,) = history.scheduled()
    proposals.cancel_schedule(planned.schedule_id, user="eve", comment="No sale")
    first = proposals.propose({"MAX_ITEMS": 30}, user="eve", comment="Sale", origin="api").index
    last = config.set("MAX_ITEMS", 31)
    (change,) = history.changes(
        names=["MAX_ITEMS"],
        user="eve",
        origin="api",
        since=friday - timedelta(days=4),
        until=friday,
        text="sale",
        before_index=last,
        after_index=first - 1,
        limit=5,
    )
    assert (change.index, change.name, change.old, change.note.comment) == (
        *(first, "MAX_ITEMS", None),
        "Sale",
    )
    assert declared()["MAX_ITEMS"].decode(change.new) == 30
    assert history.latest(["MAX_ITEMS"])["MAX_ITEMS"].index == last
    assert history.oldest_index() == 0
    assert history.difference(first, last) == {
        "MAX_ITEMS": (history.texts_at(first)["MAX_ITEMS"], history.texts_at(last)["MAX_ITEMS"])
    }
    texts, reset, expected = history.undoing(last)
    assert (texts, reset, expected) == (history.texts_at(first), (), {"MAX_ITEMS": last})
    assert history.restoring(0) == ({}, ("MAX_ITEMS",), {"MAX_ITEMS": last})
    with pytest.raises(HistoryUnavailableError):
        history.texts_at(last + 1)


@writes
def test_signals_tell_of_changes():
    heard = []

    def rebuild(sender, *, name, old_value, new_value, index, user, comment, origin, **facts):
        heard.append((name, old_value, new_value, index, user, comment, origin))

    def note(sender, **facts):
        heard.append(sorted(facts.keys() - {"signal"}))

    config_changed.connect(rebuild)
    for signal in (role_changed, leader_changed, membership_changed):
        signal.connect(note)
    index = config.set("SITE_NAME", "Deli", user="eve", comment="New owner")
    assert heard.pop() == ("SITE_NAME", "My shop", "Deli", index, "eve", "New owner", "python")
    assert sorted(heard) == [["configuration"], ["leader_id", "term"], ["role", "term"]]
    for signal in (role_changed, leader_changed, membership_changed):
        signal.disconnect(note)


@override_config(MAX_ITEMS=3)
def test_values_are_overridden(override_raft_config):
    with override_config(SITE_NAME="Deli"):
        assert (config.MAX_ITEMS, config.SITE_NAME) == (3, "Deli")
    override_raft_config(MAX_ITEMS=4)
    assert config.MAX_ITEMS == 4


@writes
def test_only_the_leader_does_a_task_that_beat_starts():
    config.set("MAX_ITEMS", 30)

    @leader_only
    def nightly():
        return "done"

    assert nightly() == "done"
    assert all("task" in each and "schedule" in each for each in beat_schedule().values())


# -- pages, routes and commands


def test_templates_show_a_setting():
    path = "raft_config.context_processors.settings"
    options = {"context_processors": [path]}
    backend = {"BACKEND": "django.template.backends.django.DjangoTemplates", "OPTIONS": options}
    text = '{{ config.SITE_NAME }}{% load raft_config %}{% setting "SITE_NAME" "My site" %}'
    with override_settings(TEMPLATES=[{**backend, "APP_DIRS": True}]):
        page = engines["django"].from_string(text).render({}, RequestFactory().get("/"))
    assert page == "My shopMy shop"


@writes
def test_middleware_lets_people_see_what_they_saved():
    def save(request):
        config.MAX_ITEMS = 30
        return HttpResponse(str(config.MAX_ITEMS))

    response = read_your_writes(pinned_settings(save))(RequestFactory().post("/"))
    assert response.content == b"30"
    assert int(response["X-Raft-Config-Index"]) == config.meta.index


@writes
def test_routes_answer():
    config.set("MAX_ITEMS", 30)
    assert health.check().problems == ()
    assert metrics.registry()
    client = Client()
    client.force_login(User.objects.create_superuser("ada"))
    api = "/api/settings/"
    paths = ["", "MAX_ITEMS/", "public/", "meta/", "history/", "diff/?from=0", "schedules/"]
    asked = [
        "?group=Shop&changed=true",
        "?consistency=linearizable&at_least=1",
        "export/",
        "watch/",
    ]
    found = [
        *("/raft/health/live", "/raft/health/ready", "/raft/metrics/"),
        *(f"{api}{path}" for path in (*paths, *asked)),
        reverse("admin:raft_config_storedvalue_changelist"),
    ]
    assert [path for path in found if client.get(path).status_code != 200] == []


ENTRY = {"index", "request_id"}
CHANGE = {"index", "name", "old", "new", "changed_at", "user", "origin", "node", "comment"}
SETTING = {
    *("name", "type", "group", "help_text", "value", "default", "choices", "source", "index"),
    *("is_secret", "is_public", "can_change", "last_change"),
}
LATER = "2999-12-24T18:00:00Z"
# A request as the page on the API shows it: method, path, body; the status and keys of its answer.
REQUESTS = [
    ("GET", "MAX_ITEMS/", None, 200, SETTING),
    ("PUT", "MAX_ITEMS/", {"value": 30, "comment": "Sale"}, 200, ENTRY),
    ("PATCH", "MAX_ITEMS/", {"value": 31, "request_id": "r", "expires_at": LATER}, 200, ENTRY),
    ("PATCH", "MAX_ITEMS/", {"value": 32, "apply_at": LATER}, 202, ENTRY),
    ("PATCH", "", {"values": {"SITE_NAME": "Deli"}, "reset": ["PAGE_SIZE"]}, 200, ENTRY),
    ("PATCH", "", {"values": {"PAGE_SIZE": "many"}}, 400, {"type", "title", "code", "errors"}),
    ("PUT", "SITE_NAME/", {"value": "x", "expected": 1}, 409, {"names", "expected", "actual"}),
    ("DELETE", "SITE_NAME/?expected=1&comment=No&request_id=s", None, 409, {"code", "detail"}),
    ("GET", "history/?name=MAX_ITEMS&limit=1", None, 200, {"oldest_index", "changes", "next"}),
    ("GET", "diff/?from=0", None, 200, {"from_index", "to_index", "changes"}),
    ("POST", "restore/", {"index": 0, "names": ["MAX_ITEMS"], "dry_run": True}, 200, {"overtaken"}),
    ("POST", "revert/", {"index": 3, "force": True, "dry_run": True}, 200, {"dry_run", "changes"}),
    ("GET", "schedules/", None, 200, {"schedules"}),
    ("GET", "export/", None, 200, {"format", "cluster_id", "index", "secrets", "settings"}),
    (
        *("POST", "import/?dry_run=true&prune=true"),
        {"format": 1, "settings": {"MAX_ITEMS": {"type": "int", "value": 50}}},
        *(200, {"dry_run", "changes", "unchanged", "unknown", "from_environment"}),
    ),
    ("GET", "watch/?index=0&name=MAX_ITEMS&timeout=1", None, 200, {"index", "changes"}),
    ("GET", "public/", None, 200, {"settings"}),
    ("GET", "meta/", None, 200, {"index"}),
    ("DELETE", "MAX_ITEMS/", None, 200, ENTRY),
]


@pytest.mark.slow
@writes
def test_client_of_the_api_gets_the_answers_that_it_expects():
    client = Client()
    client.force_login(User.objects.create_superuser("ada"))
    config.set("PAGE_SIZE", 5)
    for method, path, body, status, keys in REQUESTS:
        content = "" if body is None else json.dumps(body)
        url = f"/api/settings/{path}"
        answer = client.generic(method, url, content, content_type="application/json")
        assert (path, answer.status_code) == (path, status), answer.content
        assert keys <= answer.json().keys(), path
    (newest, *_) = client.get("/api/settings/history/").json()["changes"]
    assert newest.keys() >= CHANGE
    old = {"If-Match": '"1"'}
    assert client.delete("/api/settings/SITE_NAME/", headers=old).status_code == 412


@writes
def test_permissions_have_their_names():
    names = {"view_storedvalue", "change_storedvalue", "view_node", "operate_cluster"}
    names |= {"view_group_shop", "change_group_shop"}
    create_group_permissions(apps.get_app_config("raft_config"), using="default")
    found = Permission.objects.filter(content_type__app_label="raft_config")
    assert names <= set(found.values_list("codename", flat=True))


WHO = "--user eve --comment Sale --request-id deploy-7 --timeout 5"
COMMANDS = f"""
raft_config list --changed --group Shop --json
raft_config get MAX_ITEMS --linearizable --json
raft_config set MAX_ITEMS 30 {WHO} --json
raft_config set SITE_NAME=Deli MAX_ITEMS=40 --expected-index MAX_ITEMS=4
raft_config set MAX_ITEMS=5 --apply-at 2999-12-24T18:00Z --expires-at 2999-12-31T00:00Z
raft_config set SITE_NAME -
raft_config reset SITE_NAME TAX {WHO} --json
raft_config diff settings.json --json
raft_config diff 4 7
raft_config export MAX_ITEMS --output settings.json --with-secrets
raft_config import settings.json --dry-run --prune {WHO} --json
raft_config history MAX_ITEMS --by eve --origin api --since 2024-01-01 --until 2025-01-01 --json
raft_config history --before 9 --after 4 --limit 2
raft_config revert 13 --force --dry-run {WHO} --json
raft_config restore 4 --dry-run {WHO} --json
raft_config schedule --json
raft_config cancel 11 {WHO} --json
raft_config stale --prune --json
raft_config reencrypt --json
raft_config stubs --output live.pyi
raft_config move --to etcd --dry-run --yes --json
raft_config move --cancel --confirm words
import_constance --dry-run --overwrite --partial --comment Moved
raft_backup settings.backup --local
raft_restore settings.backup --replace --yes --confirm words
raft_recover --join http://b.test/raft --confirm words
raft_recover --plan
raft_doctor --json
raft_status --json
raft_status --watch
raft_verify --local
raft_snapshot b
raft_transfer b --yes --timeout 5
raft_drain b --off --force --yes
raft_members
raft_members add d http://d.test/raft --learner --yes
raft_members promote d --force --yes
raft_members set-url c http://c2.test/raft --force --yes
raft_members remove c --yes
raft_tick --seconds 5
raft_node
"""


@pytest.mark.parametrize("line", COMMANDS.strip().splitlines())
def test_command_takes_its_words(line):
    name, *words = line.split()
    command = load_command_class(get_commands()[name], name)
    with mock.patch("sys.stderr"):
        command.create_parser("manage.py", name).parse_args(words)


# What a script runs, how the command ends, and its line of JSON, if it expects one.
SCRIPT = [
    ("set MAX_ITEMS=30 SITE_NAME=Deli --request-id r --json", 0, {"index", "MAX_ITEMS"}),
    ("get MAX_ITEMS", 0, None),
    ("get MAX_ITEMS --json", 0, {"name", "value", "default", "type", "group", "source", "index"}),
    ("diff --json", 6, {"SITE_NAME", "MAX_ITEMS"}),
    ("set MAX_ITEMS=many", 1, None),
    ("set MAX_ITEMS=40 --expected-index 1", 5, None),
    ("cancel 1", 5, None),
    ("history MAX_ITEMS --limit 1", 0, None),
    ("reset SITE_NAME MAX_ITEMS", 0, None),
    ("diff", 0, None),
    ("stale", 0, None),
]


@pytest.mark.slow
@writes
def test_script_finds_the_exit_codes_and_the_json_that_it_expects():
    config.set("PAGE_SIZE", 5)
    config.reset("PAGE_SIZE")
    for line, code, found in SCRIPT:
        ended = run(*line.split())
        assert (line, ended.code) == (line, code), ended
        if found is not None:
            assert set(found) <= {*ended.json, *ended.json.get("values", ())}, line
    assert run("set", "SITE_NAME=Deli", "MAX_ITEMS=30", "--request-id=r").code == 0
    assert config.SITE_NAME == "My shop"  # the request was made before


# -- the core without Django


def test_three_nodes_in_memory_agree():
    heard = []
    network = MemoryNetwork()
    first = network.add(
        MemoryNode("a", network, listener=lambda node_id, news: heard.append((node_id, news)))
    )
    network.run_until(lambda: first.is_leader)
    assert ("a", RoleChanged("leader", 1)) in heard
    for node_id in "bc":
        network.add(MemoryNode(node_id, network, members=[]))
        first.change_members(AddLearner(node_id))
        network.run_until(lambda added=node_id: added in first.state.configuration.voters)
        network.run(1)
    ticket = network.nodes["c"].propose(encode_command(Command("request-1", {"X": "1"})))
    network.run_until(lambda: ticket.is_done)
    network.run(1)
    assert ticket.result().conflicts == ()
    assert {each.storage.machine.values["X"].text for each in network.nodes.values()} == {"1"}


class Total:
    """A state machine that adds up."""

    def __init__(self):
        self.total = 0

    def apply(self, index, command):
        self.total += int(command)
        return self.total

    def snapshot(self):
        return b"%d" % self.total

    def restore(self, data):
        self.total = int(data or b"0")


def test_runtime_of_ones_own_takes_events_through_a_storage():
    settings = RaftSettings(election_timeout_seconds=2.0)
    storage = MemoryStorage(new_node("a", initial_configuration([Member("a")])), Total())
    assert isinstance(storage.log, MemoryLog)
    before = storage.state
    now = next_deadline(before)
    effects = perform(storage, Tick(), settings=settings, now=now, jitter=0.0)
    assert storage.state.is_leader
    assert must_be_durable(before, storage.state, effects)
    perform(storage, Propose((b"2", b"40")), settings=settings, now=now, jitter=0.0)
    assert storage.machine.total == 42
