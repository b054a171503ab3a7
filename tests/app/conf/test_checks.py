"""Each system check, in both directions: silent where all is well, and an id where it is not."""

import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest
from celery import Celery
from django.contrib.sessions.models import Session
from django.core.checks import WARNING, run_checks
from django.core.management import call_command
from django.db import connection, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.utils import timezone
from django.utils.module_loading import import_string

from raft_config import tasks
from raft_config.checks import database as entry_checks
from raft_config.checks import database_online as live
from raft_config.checks import queues
from raft_config.conf import get_config
from raft_config.core.configuration import Configuration, Member, initial_configuration
from raft_config.core.state import new_node
from raft_config.models import Node
from raft_config.schema import Setting, encryption
from raft_config.storage import RaftRouter, sqlite_database
from raft_config.storage.node_row import encode_state

SECRET = "a secret of the tests, and long enough"
THREE = {name: f"https://{name}.example/raft" for name in "abc"}
CLUSTER = {"NODE_ID": "a", "PEERS": THREE, "SECRETS": [SECRET], "DATABASE": "node"}
ALONE = {"DATABASE": "node"}
ETCD = {"ENDPOINTS": ["https://etcd.example:2379"]}


class NodeRouter(RaftRouter):
    alias = "node"


class ReplicaRouter:
    def db_for_read(self, *_, **__):
        return "replica"


class ForbiddingRouter(NodeRouter):
    def allow_migrate(self, *_, **__):
        return False


@pytest.fixture(autouse=True)
def _routers(settings):
    settings.DATABASE_ROUTERS = [f"{__name__}.NodeRouter"]


@pytest.fixture
def database(monkeypatch, tmp_path):
    """Give the alias "node" another entry; by default a SQLite file as it should be."""

    def enter(**changes):
        entry = {**sqlite_database(tmp_path / "node.sqlite3"), **changes}
        forget()
        configured = connections.configure_settings({**connections.settings, "node": entry})
        monkeypatch.setitem(connections.settings, "node", configured["node"])
        return connections["node"]

    def forget():
        if hasattr(connections._connections, "node"):
            # Django keeps one in memory open, or it would be gone.
            BaseDatabaseWrapper.close(connections["node"])
            del connections["node"]

    enter()
    yield enter
    forget()


@pytest.fixture
def ids(set_raft_config, database, django_db_blocker):
    """Run all checks of the app under a RAFT_CONFIG; with live=True as `check --database node`."""

    def found(config=CLUSTER, *, live=False):
        set_raft_config(config)
        with django_db_blocker.unblock():
            messages = run_checks(tags=["raft_config"], databases=["node"] if live else [])
        for message in messages:
            assert message.msg.strip()
            assert message.hint.strip()
            assert SECRET not in message.msg
            if config == ALONE:
                assert "vote" not in message.msg
        return sorted({message.id.removeprefix("raft_config.") for message in messages})

    return found


def pragmas(text):
    return {"OPTIONS": {"transaction_mode": "IMMEDIATE", "init_command": text}}


def options(**changes):
    return {"OPTIONS": {**sqlite_database("")["OPTIONS"], **changes}}


POSTGRESQL = {"ENGINE": "django.db.backends.postgresql", "NAME": "node", "OPTIONS": {}}

# -- nothing is wrong


def test_connections_that_are_not_kept_are_reported_as_a_hint(database, ids):
    assert "I030" not in ids()
    database(CONN_MAX_AGE=0)
    assert "I030" in ids()
    assert "I030" in ids({**ALONE, "URL": THREE["a"]})  # others may join it
    assert "I030" not in ids(ALONE)  # no peer sends it anything


def test_hint_to_keep_connections_to_a_server_says_how_many_that_takes(database, set_raft_config):
    database(**POSTGRESQL, CONN_MAX_AGE=0)
    set_raft_config(CLUSTER)
    (message,) = entry_checks.check_connections_are_kept(get_config())
    assert "max_connections must be above workers * (threads + 10)" in message.hint
    assert '"pool"' in message.hint


@pytest.mark.parametrize("pool", [True, {"min_size": 2}])
def test_a_pool_keeps_connections_and_allows_no_conn_max_age(database, ids, pool):
    database(**{**POSTGRESQL, "CONN_MAX_AGE": 0, "OPTIONS": {"pool": pool}})
    assert ids() == []


@pytest.mark.parametrize("config", [CLUSTER, ALONE])
@pytest.mark.parametrize("live", [False, True])
def test_nothing_is_said_of_a_node_as_it_should_be(ids, config, live):
    assert ids(config, live=live) == []


def test_the_database_is_asked_only_when_it_may_be(ids, database, monkeypatch):
    monkeypatch.setattr(live, "_fetch_value", lambda *_: pytest.fail("asked"))
    assert ids() == []


# -- RAFT_CONFIG


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({"JION": ""}, ["E001"]),
        ({"DATABASE": "nod"}, ["E001"]),
        ({"VERSION_FILE": "relative"}, ["E001"]),
        ({"SETTINGS": 5}, ["E001"]),
        ({"SNAPSHOT_ENTRIES": -5}, ["E001"]),
        ({"JOIN_SECONDS": 5}, ["E001"]),
        ({"SECRETS": []}, ["E002"]),
        ({"SECRETS": ["short"]}, ["E002"]),
        ({"SECRETS": SECRET}, ["E002"]),
        ({"ELECTION_TIMEOUT_SECONDS": 0.3}, ["E003"]),
        ({"TICK_INTERVAL_SECONDS": 0}, ["E003"]),
        ({"NODE_ID": "d"}, ["E004"]),
        ({"PEERS": {**THREE, "b": "b.example"}}, ["E004"]),
        ({"CLUSTER_ID": "a b"}, ["E004"]),
        ({"JOIN": THREE["b"], "PEERS": {}}, ["E004"]),
        ({"SETTINGS": {"A": 5}}, ["E005"]),
        ({"SECRETS": ["short"], "NODE_ID": "", "JION": 1}, ["E001", "E002", "E004"]),
        ({"ENGINE": "zookeeper"}, ["E028"]),
        ({"ENGINE": "etcd"}, ["E028"]),
        ({"ETCD": {"ENDPOINTS": []}}, ["E028"]),
        ({"ENGINE": "etcd", "ETCD": ETCD}, []),
        ({"ENGINE": "etcd", "ETCD": ETCD, "JOIN": THREE["b"]}, ["E004"]),
    ],
)
def test_each_fault_of_raft_config_has_an_id(ids, changes, found):
    assert ids({**CLUSTER, **changes}) == found


KEY = "a key of the tests, and long enough too"
A_SECRET = {"A": Setting("", secret=True)}


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({"ENCRYPTION_KEYS": ["short"]}, ["E019"]),
        ({"ENCRYPTION_KEYS": KEY}, ["E019"]),
        ({"SETTINGS": A_SECRET}, ["E019"]),
        ({"SETTINGS": A_SECRET, "ENCRYPTION_KEYS": [KEY]}, []),
        ({"SETTINGS": {"A": Setting("", secret=True, env="RAFT_CONFIG_TEST_5")}}, []),
        ({"SETTINGS": {"A": Setting(1, env="RAFT_CONFIG_TEST_5")}}, []),
        ({"SETTINGS": {"A": Setting(default=True, env="RAFT_CONFIG_TEST_5")}}, ["E024"]),
        ({"SETTINGS": {"A": Setting(1, env="RAFT_CONFIG_TEST_UNSET")}}, []),
        ({"SETTINGS": {"A": Setting(1, on_change="no.such")}}, ["E025"]),
        ({"SETTINGS": {"A": Setting(1, on_change=print)}}, []),
        ({"CLEAN": "no.such"}, ["E026"]),
        ({"CLEAN": "builtins.print"}, []),
        ({"CLEAN": 5}, ["E001"]),
        ({"CONTEXT": lambda _request: {"Node": "leaf"}}, ["E072"]),
        ({"CONTEXT": lambda _request: {"site": None, "tree_node": None}}, []),
        ({"CONTEXT": lambda request: {"tenant": request.tenant}}, []),
        ({"CONTEXT": "no.such"}, []),
        ({"WITHOUT_REQUEST": {"trial": None}}, []),
        ({"WITHOUT_REQUEST": {"Site": "shop.example"}}, ["E072"]),
        ({"WITHOUT_REQUEST": ["trial"]}, ["E001"]),
        ({"SESSION": "no.such"}, ["E033"]),
        ({"SESSION": "requests.Session"}, []),
        ({"SESSION": 5}, ["E001"]),
        ({"STATE_MACHINES": {"stock": "no.such", "old": None}}, ["E037", "W039"]),
        ({"STATE_MACHINES": {"stock": "builtins.dict"}}, ["E037", "W039"]),
        ({"STATE_MACHINES": {"stock": "tests.app.writing.test_replicate.Journal"}}, ["W039"]),
        ({"STATE_MACHINES": {"stock": 5}}, ["E001"]),
        ({"FIELDS": 5}, ["E001"]),
        ({"FIELDSETS": 5}, ["E001"]),
        ({"SETTINGS": {"A": (1,), "B": (1,)}, "FIELDSETS": {"x": ["A"]}}, ["W027"]),
        ({"SETTINGS": {"A": (1,)}, "FIELDSETS": {"x": ["A"]}}, []),
        ({"SETTINGS": {"A": (1,)}, "FIELDSETS": {"x": ["A", "B"]}}, ["E005"]),
    ],
)
def test_each_fault_of_a_declaration_has_an_id(ids, monkeypatch, changes, found):
    monkeypatch.setenv("RAFT_CONFIG_TEST_5", "5")
    assert ids({**CLUSTER, **changes}) == found


@pytest.mark.parametrize(("command", "calls"), [("migrate", 1), ("clearsessions", 0), ("test", 0)])
def test_context_is_called_only_by_some_commands_and_leaves_no_trace(
    ids, monkeypatch, command, calls
):
    requests = []

    def context(request):
        requests.append(request)
        timezone.activate("Asia/Tokyo")
        return {}

    monkeypatch.setattr("sys.argv", ["manage.py", command])
    assert ids({**CLUSTER, "CONTEXT": context}) == []
    assert len(requests) == calls
    assert timezone.get_current_timezone_name() != "Asia/Tokyo"


def test_files_need_the_urls_of_the_app(ids, settings):
    declared = {**CLUSTER, "SETTINGS": {"LOGO": Setting(None, type="image")}}
    assert ids(declared) == []
    settings.ROOT_URLCONF = "tests.support.no_urls"
    assert ids(declared) == ["W038"]
    del settings.ROOT_URLCONF
    assert ids(declared) == ["W038"]


def test_a_variable_that_cannot_be_read_is_named_and_a_secret_in_it_is_not_shown(
    set_raft_config, database, monkeypatch
):
    monkeypatch.setenv("RAFT_CONFIG_TEST_DAY", "hunter2")
    day = Setting(None, type="date", env="RAFT_CONFIG_TEST_DAY", secret=True)
    set_raft_config(CLUSTER, SETTINGS={"DAY": day}, ENCRYPTION_KEYS=[KEY])
    (message,) = run_checks(tags=["raft_config"], databases=[])
    assert "RAFT_CONFIG_TEST_DAY" in message.msg
    assert "DAY" in message.msg
    assert "Enter a date like" in message.msg
    assert "hunter2" not in message.msg


def test_without_cryptography_a_secret_is_refused(ids, monkeypatch):
    monkeypatch.setattr(encryption, "find_spec", lambda _: None)
    assert ids({**CLUSTER, "SETTINGS": A_SECRET, "ENCRYPTION_KEYS": [KEY]}) == ["E019"]


def test_check_of_a_first_secret_names_all_that_is_missing(set_raft_config, database, monkeypatch):
    monkeypatch.setattr(encryption, "find_spec", lambda _: None)
    set_raft_config(CLUSTER, SETTINGS={"TOKEN": Setting("", secret=True)})
    (message,) = run_checks(tags=["raft_config"], databases=[])
    assert "pip install 'raft_config[secrets]'. It also needs" in message.msg
    assert "ENCRYPTION_KEYS" in message.msg
    assert "raft_config set TOKEN - <file" in message.hint


def test_raft_config_as_a_whole_may_be_wrong(settings, database):
    settings.RAFT_CONFIG = ["NODE_ID"]
    (message,) = run_checks(tags=["raft_config"], databases=[])
    assert message.id == "raft_config.E001"
    assert "must be a dict" in message.msg
    assert message.hint.strip()


def test_every_wrong_setting_is_reported(set_raft_config, ids):
    set_raft_config(CLUSTER, SETTINGS={"A": 5, "B": 6, "C": (7, "")})
    messages = run_checks(tags=["raft_config"], databases=[])
    assert [message.id for message in messages] == ["raft_config.E005"] * 2


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({"RPC_TIMEOUT_SECONDS": 1.5}, ["W020"]),
        ({"RPC_TIMEOUT_SECONDS": 0.8}, []),
        ({"WRITE_TIMEOUT_SECONDS": 1.5}, ["W020"]),
        ({"WRITE_TIMEOUT_SECONDS": 2}, []),
    ],
)
def test_waits_that_make_no_sense_are_reported(ids, changes, found):
    assert ids({**CLUSTER, **changes}) == found


def test_short_write_timeout_is_compared_with_the_time_of_an_election(ids):
    assert ids({**CLUSTER, "HEARTBEAT_INTERVAL_SECONDS": 1}) == ["W020"]
    (found,) = run_checks(tags=["raft_config"], databases=[])
    assert "(5) is below the 8 seconds that an election may take" in found.msg
    assert "HEARTBEAT_INTERVAL_SECONDS" in found.hint


def test_alone_there_is_no_election_to_wait_for(ids):
    assert ids({**ALONE, "WRITE_TIMEOUT_SECONDS": 1}) == []


@pytest.mark.parametrize(
    ("url", "found"),
    [
        ("http://10.0.0.2/raft", ["W021"]),
        ("http://node-b.example/raft", ["W021"]),
        ("http://localhost.example/raft", ["W021"]),
        ("https://10.0.0.2/raft", []),
        ("http://127.0.0.1:8001/raft", []),
        ("http://127.8.8.8:8001/raft", []),
        ("http://localhost:8001/raft", []),
        ("http://[::1]:8001/raft", []),
    ],
)
def test_peers_beyond_loopback_need_https(ids, url, found):
    assert ids({**CLUSTER, "PEERS": {**THREE, "b": url}}) == found


def test_a_url_that_is_not_what_peers_says_is_reported(ids):
    assert ids({**CLUSTER, "URL": "https://elsewhere.example/raft"}) == ["W022"]
    assert ids({**CLUSTER, "URL": THREE["a"] + "/"}) == []


# -- DATABASES


def test_build_without_any_database_is_not_refused(ids, database, monkeypatch):
    database(ENGINE="django.db.backends.dummy")
    assert ids(ALONE) == ["E006"]  # the project has another database, which it may have meant
    for entry in connections.settings.values():
        monkeypatch.setitem(entry, "ENGINE", "django.db.backends.dummy")
    assert ids(ALONE) == []


@pytest.mark.parametrize("vendor", ["oracle", "microsoft", "unknown"])
@pytest.mark.parametrize("config", [CLUSTER, ALONE])
def test_databases_that_were_never_proved_are_refused(ids, database, monkeypatch, vendor, config):
    monkeypatch.setattr(connections["node"], "vendor", vendor)
    assert ids(config) == ["E006"]


@pytest.mark.parametrize(
    ("changes", "number"),
    [
        (options(transaction_mode=None), "007"),
        (options(transaction_mode="DEFERRED"), "007"),
        (pragmas("PRAGMA synchronous=FULL"), "008"),
        (pragmas("PRAGMA journal_mode=DELETE; PRAGMA synchronous=FULL"), "008"),
        (pragmas("PRAGMA journal_mode=WAL; PRAGMA synchronous=2; pragma synchronous = 0"), "009"),
        (pragmas("PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF"), "009"),
        ({"NAME": ":memory:"}, "010"),
        ({"NAME": "file:shared?mode=memory&cache=shared"}, "010"),
    ],
)
def test_a_sqlite_entry_that_could_lose_votes_is_refused_in_a_cluster(
    ids, database, changes, number
):
    database(**changes)
    assert ids(CLUSTER) == [f"E{number}"]
    assert ids({"DATABASE": "node", "URL": THREE["a"]}) == [f"E{number}"]
    assert ids(ALONE) == ([] if number in ("007", "008") else [f"W{number}"])


def test_plain_sqlite_as_startproject_writes_it_is_right_for_a_node_alone(ids, database):
    database(OPTIONS={})
    assert ids(ALONE, live=True) == []
    assert ids(CLUSTER) == ["E007", "E008"]


@pytest.mark.parametrize(
    "changes",
    [
        options(transaction_mode="immediate"),
        options(transaction_mode="EXCLUSIVE"),
        pragmas("PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL"),
        pragmas("pragma journal_mode = wal ;PRAGMA main.synchronous(extra)"),
        pragmas("PRAGMA journal_mode='WAL';PRAGMA synchronous=NORMAL;PRAGMA synchronous=2"),
    ],
)
def test_other_spellings_of_the_right_sqlite_entry_are_taken(ids, database, changes):
    database(**changes)
    assert ids() == []


def test_member_on_macos_needs_a_full_flush(ids, database, monkeypatch):
    monkeypatch.setattr(entry_checks, "sys", SimpleNamespace(platform="darwin"))
    database(**pragmas("PRAGMA journal_mode=WAL"))
    assert (ids(), ids(ALONE)) == (["W041"], [])
    database(**pragmas("PRAGMA journal_mode=WAL; PRAGMA fullfsync=1"))
    assert ids() == []


def test_the_test_runners_own_database_in_memory_is_accepted(ids, database):
    database(NAME="file:memorydb_node?mode=memory&cache=shared")
    assert ids(live=True) == []


@pytest.mark.parametrize(
    ("given", "number"),
    [
        ({"options": "-c synchronous_commit=off"}, "013"),
        ({"options": "-c statement_timeout=5 -c synchronous_commit='off'"}, "013"),
        ({"options": "-c synchronous_commit=local"}, ""),
        ({"options": "-c synchronous_commit=on"}, ""),
        ({}, ""),
    ],
)
def test_postgresql_options_that_could_lose_votes_are_refused(ids, database, given, number):
    database(**{**POSTGRESQL, "OPTIONS": given})
    assert ids(CLUSTER) == ([f"E{number}"] if number else [])
    assert ids(ALONE) == ([f"W{number}"] if number else [])


def test_a_router_that_reads_elsewhere_is_refused(ids, settings):
    settings.DATABASE_ROUTERS = [f"{__name__}.ReplicaRouter"]
    assert ids() == ["E015"]
    settings.DATABASE_ROUTERS = []
    assert ids() == ["E015"]
    settings.DATABASE_ROUTERS = [f"{__name__}.NodeRouter", f"{__name__}.ReplicaRouter"]
    assert ids() == []


@pytest.mark.parametrize("alias", ["default", "node"])
def test_the_router_that_the_hint_names_ends_the_error(ids, settings, alias):
    settings.DATABASE_ROUTERS = [f"{__name__}.ReplicaRouter"]
    assert "E015" in ids({"DATABASE": alias})
    settings.DATABASE_ROUTERS = ["raft_config.storage.RaftRouter", f"{__name__}.ReplicaRouter"]
    assert not {"E015", "E016"} & {*ids({"DATABASE": alias})}
    assert RaftRouter().allow_migrate(alias, "auth") is None


@pytest.mark.parametrize(
    ("given", "found"),
    [
        ({"TENANT_APPS": ["shop"]}, []),
        ({"TENANT_APPS": ["raft_config"]}, ["E045"]),
        ({"TENANT_APPS": ["raft_config.apps.RaftConfigConfig"]}, ["E045"]),
        ({"TENANT_TYPES": {"public": {"APPS": ["raft_config"]}, "shop": {"APPS": []}}}, []),
        ({"TENANT_TYPES": {"shop": {"APPS": ["raft_config"]}}}, ["E045"]),
    ],
)
def test_app_is_refused_in_the_schemas_of_tenants(ids, settings, monkeypatch, given, found):
    monkeypatch.setattr("django.apps.apps.is_installed", lambda name: name == "django_tenants")
    for name, value in given.items():
        setattr(settings, name, value)
    assert ids(ALONE) == found


def test_only_a_cluster_is_refused_on_windows(ids, monkeypatch):
    monkeypatch.delattr("os.fork")
    assert (ids(ALONE), ids(CLUSTER)) == ([], ["E046"])


def test_without_routers_the_default_database_is_right(ids, settings, set_raft_config):
    settings.DATABASE_ROUTERS = []
    set_raft_config()
    messages = run_checks(tags=["raft_config"], databases=[])
    assert "raft_config.E015" not in {message.id for message in messages}


def test_a_router_that_forbids_the_tables_is_refused(ids, settings):
    settings.DATABASE_ROUTERS = [f"{__name__}.ForbiddingRouter"]
    assert ids() == ["E016"]


class StockRouter(NodeRouter):
    def db_for_read(self, model, **_hints):
        return self.alias


def test_state_machine_without_a_model_in_the_nodes_database_is_warned_of(ids, settings):
    machines = {"stock": "raft_config.storage.machines.file_contents.FileContents"}
    assert ids({**CLUSTER, "STATE_MACHINES": machines}) == ["W039"]
    assert ids({**CLUSTER, "STATE_MACHINES": {"stock": None}}) == []
    settings.DATABASE_ROUTERS = [f"{__name__}.StockRouter"]
    assert ids({**CLUSTER, "STATE_MACHINES": machines}) == []


def test_state_machine_without_tables_needs_no_model_there(ids):
    machines = {"total": "tests.app.storage.test_machine_state.Total"}
    assert ids({**CLUSTER, "STATE_MACHINES": machines}) == []


def test_replicated_model_needs_no_other_router_and_must_have_its_table(
    ids, settings, monkeypatch, django_db_blocker
):
    config = {**CLUSTER, "STATE_MACHINES": {"stock": "tests.app.writing.test_replicate.Journal"}}

    def migrate(*arguments, **options):
        with django_db_blocker.unblock():
            call_command("migrate", "sessions", *arguments, database="node", verbosity=0, **options)

    migrate()  # while the router keeps its table out
    monkeypatch.setattr(Session, "is_replicated_by_raft", True, raising=False)
    assert ids(config, live=True) == ["W040"]
    migrate("zero", fake=True)
    assert ids(config, live=True) == []  # `migrate` is about to make it
    migrate()
    assert ids(config, live=True) == []
    with django_db_blocker.unblock():
        assert Session.objects.db == "node"
        assert not Session.objects.exists()
    settings.DATABASE_ROUTERS = []
    assert "W039" in ids(config)


def test_a_replica_is_refused(ids, database):
    database(TEST={"MIRROR": "default"})
    assert ids() == ["E017"]
    database(TEST={"MIRROR": None})
    assert ids() == []


def test_a_database_without_autocommit_is_refused(ids, database):
    database(AUTOCOMMIT=False)
    assert ids() == ["E031"]


@pytest.fixture
def deployment_ids(set_raft_config, database, monkeypatch, tmp_path):
    """Run `check --deploy`, by default with a SQLite that has the WAL-reset fault."""
    monkeypatch.chdir(tmp_path)  # other deployment checks search the project's code

    def found(sqlite_version=(3, 40, 1)):
        set_raft_config(ALONE)
        monkeypatch.setattr("sqlite3.sqlite_version_info", sqlite_version)
        messages = run_checks(tags=["raft_config"], databases=[], include_deployment_checks=True)
        return [message.id.removeprefix("raft_config.") for message in messages]

    return found


@pytest.mark.parametrize(
    ("version", "found"),
    [
        *(((3, 40, 1), ["W035"]), ((3, 44, 6), []), ((3, 45, 1), ["W035"]), ((3, 50, 6), ["W035"])),
        *(((3, 50, 7), []), ((3, 51, 2), ["W035"]), ((3, 51, 3), []), ((3, 53, 0), [])),
    ],
)
def test_sqlite_with_the_wal_reset_fault_is_named_for_a_deployment(deployment_ids, version, found):
    assert deployment_ids(version) == found


@pytest.mark.parametrize(
    ("init_command", "mode_of_file", "found"),
    [
        ("", "DELETE", []),
        ("", "WAL", ["W035"]),
        ("PRAGMA journal_mode = wal", "DELETE", ["W035"]),
        ("PRAGMA journal_mode = delete", "WAL", []),
    ],
)
def test_wal_reset_fault_is_named_only_for_a_database_in_wal_mode(
    deployment_ids, database, tmp_path, *, init_command, mode_of_file, found
):
    path = tmp_path / "node.sqlite3"
    with closing(sqlite3.connect(path)) as file:
        file.executescript(f"PRAGMA journal_mode={mode_of_file}; CREATE TABLE orders (id)")
    database(OPTIONS={"init_command": init_command})
    assert deployment_ids() == found
    assert list(tmp_path.iterdir()) == [path]


def test_check_for_the_wal_reset_fault_creates_no_database(deployment_ids, database, tmp_path):
    database(OPTIONS={})
    assert deployment_ids() == []
    assert list(tmp_path.iterdir()) == []


def test_wal_reset_fault_is_named_if_the_mode_cannot_be_read(deployment_ids, database, tmp_path):
    (tmp_path / "node.sqlite3").write_text("encrypted, for example")
    database(OPTIONS={})
    assert deployment_ids() == ["W035"]


# -- what the database itself says


def test_sqlite_is_asked_for_the_journal_mode_in_use(ids, django_db_blocker):
    """As on a network file system: the entry asks for WAL, and SQLite stays where it is."""
    assert ids(live=True) == []
    with django_db_blocker.unblock(), connections["node"].cursor() as cursor:
        cursor.execute("PRAGMA journal_mode=DELETE")
    assert ids(live=True) == ["E011"]
    assert ids(ALONE, live=True) == ["W011"]


def test_sqlite_is_asked_for_the_level_in_use(ids, django_db_blocker):
    """As after a receiver of connection_created that makes SQLite fast."""
    for level, found in (("NORMAL", []), ("OFF", ["E012"]), ("EXTRA", []), ("FULL", [])):
        with django_db_blocker.unblock(), connections["node"].cursor() as cursor:
            cursor.execute(f"PRAGMA synchronous={level}")
        assert ids(live=True) == found


@pytest.mark.parametrize(
    ("answers", "found"),
    [
        ({}, []),
        ({"synchronous_commit": "off"}, ["E013"]),
        ({"synchronous_commit": "local"}, []),
        ({"fsync": "off"}, ["E014"]),
        ({"full_page_writes": "off"}, ["E014"]),
        ({"fsync": "off", "full_page_writes": "off"}, ["E014"]),
    ],
)
def test_postgresql_is_asked_what_it_does(ids, database, monkeypatch, answers, found):
    node = database(**POSTGRESQL)
    monkeypatch.setattr(live, "_fetch_value", lambda _, question: answers.get(question[5:], "on"))
    monkeypatch.setattr(node.introspection, "table_names", list)
    assert ids(live=True) == found
    assert ids(ALONE, live=True) == [check_id.replace("E", "W") for check_id in found]


MYSQL_VARIABLES = {
    **{f"character_set_{scope}": "utf8mb4" for scope in ("client", "connection", "results")},
    "innodb_flush_log_at_trx_commit": "1",
    "log_bin": "OFF",
    "sql_log_bin": "ON",
    "binlog_format": "MIXED",
    "sync_binlog": "0",
    "tx_isolation": "READ-COMMITTED",
    "max_allowed_packet": "16777216",
}


@pytest.mark.parametrize(
    ("answers", "found"),
    [
        ({}, []),
        ({"innodb_flush_log_at_trx_commit": "2"}, ["E014"]),
        ({"binlog_format": "STATEMENT"}, []),  # but there is no binary log
        ({"log_bin": "ON"}, ["E014"]),
        ({"log_bin": "ON", "sync_binlog": "1"}, []),
        ({"max_allowed_packet": "4194304"}, ["E044"]),
    ],
)
def test_mysql_is_asked_what_it_does(ids, monkeypatch, answers, found):
    monkeypatch.setattr(connections["node"], "vendor", "mysql")
    monkeypatch.setattr(live, "select", lambda *_: (MYSQL_VARIABLES | answers).items())
    assert ids(live=True) == found
    assert ids(ALONE, live=True) == [check_id.replace("E", "W") for check_id in found]


def grave_ids():
    """What is found; a mere hint (I030, connections that do not persist) is none of it."""
    found = run_checks(tags=["raft_config"], databases=["default"])
    return [message.id for message in found if message.level >= WARNING]


@pytest.mark.skipif(connection.vendor != "postgresql", reason="asks a real PostgreSQL")
@pytest.mark.django_db
def test_a_real_postgresql_says_whether_it_waits_for_the_disk(settings, set_raft_config):
    set_raft_config(CLUSTER, DATABASE="default")
    settings.DATABASE_ROUTERS = []
    for value, found in (("off", ["raft_config.E013"]), ("on", [])):
        with connection.cursor() as cursor:
            cursor.execute(f"SET synchronous_commit TO {value}")
        assert grave_ids() == found


@pytest.mark.django_db
def test_tables_of_another_node_are_refused(settings, set_raft_config):
    set_raft_config(CLUSTER, DATABASE="default")
    settings.DATABASE_ROUTERS = []
    assert grave_ids() == []
    Node.objects.create(**encode_state(new_node("a", Configuration())))
    assert grave_ids() == []
    Node.objects.update(node_id="b")
    assert grave_ids() == ["raft_config.E018"]


@pytest.mark.django_db
def test_lone_node_whose_id_follows_the_host_name_is_named_once_others_can_join(
    settings, set_raft_config, update_raft_config
):
    set_raft_config(NODE_ID="new-host", DATABASE="default")
    settings.DATABASE_ROUTERS = []
    configuration = initial_configuration([Member("old-host")])
    Node.objects.create(**encode_state(new_node("old-host", configuration)))
    assert not list(live.check_tables_are_our_own(get_config()))
    update_raft_config(URL=THREE["a"], SECRETS=[SECRET])
    [found] = live.check_tables_are_our_own(get_config())
    assert (found.id, found.is_serious()) == ("raft_config.W018", False)
    assert "Set NODE_ID to 'old-host' before other nodes join it" in found.hint


@pytest.mark.django_db
@pytest.mark.parametrize(
    ("voters", "engine", "found"),
    [
        ("a", "raft", []),
        ("a", "etcd", ["E029"]),
        (["etcd"], "etcd", []),
        (["etcd"], "raft", ["E029"]),
        ("", "etcd", []),
    ],
)
def test_tables_of_another_engine_are_refused(settings, set_raft_config, voters, engine, found):
    settings.DATABASE_ROUTERS = []
    members = Configuration(tuple(map(Member, voters)))
    Node.objects.create(**encode_state(new_node("a", members)))
    set_raft_config(NODE_ID="a", ENGINE=engine, ETCD=ETCD)
    findings = live.check_tables_are_of_the_engine(get_config())
    assert [message.id.removeprefix("raft_config.") for message in findings] == found


def test_a_database_that_does_not_answer_is_a_warning(ids, database, tmp_path):
    """As in a build, where Django 6.1 asks every database for `check --tag raft_config`."""
    database(NAME=tmp_path / "no such folder" / "node.sqlite3")
    assert ids(live=True) == ["W034"]


# -- Celery


@pytest.fixture
def celery(monkeypatch):
    def configure(broker="redis://127.0.0.1/0", routes=None, default="celery", **options):
        app = Celery("of the tests", broker=broker, set_as_current=False)
        app.conf.update(task_routes=routes, task_default_queue=default)
        app.conf.beat_schedule = {
            "tick": {"task": "raft_config.tick", "schedule": 1, "options": options},
            "other": {"task": "shop.clean", "schedule": 1},
        }
        monkeypatch.setattr("celery.current_app", app)

    return configure


def test_ticks_in_a_queue_of_all_nodes_are_reported(ids, celery):
    celery()
    assert ids() == ["W023"]
    celery(queue="raft.b")
    assert ids() == ["W023"]
    celery(routes={"raft_config.tick": {"queue": "ticks"}}, default="raft.a")
    assert ids() == ["W023"]


def test_ticks_in_a_queue_of_the_nodes_own_are_fine(ids, celery):
    celery(queue="raft.a")
    assert ids() == []
    celery(default="raft.a")
    assert ids() == []
    celery(routes={"raft_config.tick": {"queue": "raft.a"}})
    assert ids() == []
    celery(routes={"raft_config.tick": "raft.a"})
    assert ids() == []


def test_one_beat_may_tick_for_all_nodes(ids, celery):
    celery(queue="raft.b")
    current_app = import_string("celery.current_app")
    current_app.conf.beat_schedule["own"] = {
        "task": "raft_config.tick",
        "options": {"queue": "raft.a"},
    }
    assert ids() == []


def test_a_broker_inside_the_node_and_a_node_alone_share_no_queue(ids, celery):
    celery(broker="memory://")
    assert ids() == []
    celery()
    assert ids(ALONE) == []


def test_the_name_of_the_task_is_that_of_tasks():
    assert tasks.tick.name == queues.TICK
