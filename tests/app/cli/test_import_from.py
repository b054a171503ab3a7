"""IMPORT_FROM, and `import_constance` in a project that has removed constance."""

import base64
import datetime as dt
import io
import pickle
import uuid
from decimal import Decimal

import pytest
from constance import settings as constance
from constance.backends.memory import MemoryBackend
from django.apps import apps
from django.core.exceptions import ValidationError
from django.core.management.base import CommandError
from django.db import OperationalError, connection
from django.db.migrations.recorder import MigrationRecorder
from django.test import override_settings

from raft_config import Setting, config, history
from raft_config.admin.cluster.raft_tables import summary
from raft_config.checks import old_values
from raft_config.checks.old_values import imported_names
from raft_config.conf import problems
from raft_config.exceptions import OutcomeUnknownError, UnavailableError
from raft_config.management.cli.moving import constance_table, copied_values, import_after_migrate
from raft_config.management.commands import import_constance
from raft_config.models import Change, LogEntry, Node
from raft_config.writing.sending import delivery

from .conftest import SETTINGS, run
from .old_table import OldTable

KEYS = ["0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"]


@pytest.fixture(autouse=True)
def import_from(old_table, update_raft_config):
    update_raft_config(IMPORT_FROM="constance")


def end_of_migrate(using="default"):
    """Return the lines that it prints. A whole `migrate` takes much longer."""
    out = io.StringIO()
    import_after_migrate.import_after_migrate(using, out)
    return out.getvalue().splitlines()


def by_hand(*options):
    return run(*options, command="import_constance")


def raising(error):
    def fail(*_arguments):
        raise error

    return fail


def test_migrate_copies_the_values_and_lists_the_undeclared_keys(old_table):
    old_table.fill(MAX_ITEMS=30, OPEN=True, TAX=None, OLD=1, GONE=2)
    old_table.fill_with_texts(NOTE=None)

    ended = run(command="migrate")

    change = Change.objects.get()
    assert ended.lines[-4:] == [
        "Copying the values of constance:",
        "MAX_ITEMS: 20 -> 30",
        "Skipped, because not declared: GONE, OLD",
        f"Copied 1 (index {change.index})",
    ]
    assert (ended.code, config.MAX_ITEMS) == (0, 30)
    assert (change.user, change.comment) == ("migrate", "Copied from constance")


def test_flush_and_a_project_without_import_from_copy_nothing(old_table, update_raft_config):
    old_table.fill(MAX_ITEMS=30)
    assert run("--no-input", command="flush").code == 0
    update_raft_config(IMPORT_FROM="")
    assert run(command="migrate").code == 0
    assert config.MAX_ITEMS == 20


def test_only_constance_can_be_named(update_raft_config):
    update_raft_config(IMPORT_FROM="waffle")
    (problem,) = problems()
    update_raft_config(IMPORT_FROM="")
    assert "must be 'constance' or '', not 'waffle'" in str(problem)


def test_each_type_of_constance_is_read(old_table, update_raft_config):
    values = {
        "DAY": dt.date(2024, 2, 29),
        "MOMENT": dt.datetime(2024, 2, 29, 8, tzinfo=dt.timezone.utc),
        "HOUR": dt.time(8, 30),
        "PAUSE": dt.timedelta(seconds=90),
        "TAX": Decimal("0.070"),
        "ID": uuid.uuid4(),
        "LIMITS": {"a": [1, "ä"]},
    }
    declarations = {name: Setting(None, type=type(value)) for name, value in values.items()}
    update_raft_config(SETTINGS=declarations)
    old_table.fill(**values)
    end_of_migrate()
    assert config.all() == values


def test_import_is_not_repeated_even_if_nothing_differed(old_table, update_raft_config):
    old_table.fill(MAX_ITEMS=20)
    assert end_of_migrate()[-1] == "Nothing to copy"
    update_raft_config(SETTINGS={"LIMIT": Setting(50, renamed_from=("MAX_ITEMS",))})
    with old_table.unreadable():
        assert end_of_migrate() == []
    applied = Node.objects.get().last_applied
    assert by_hand().lines[-1] == "Nothing to copy"
    by_hand()
    assert Node.objects.get().last_applied == applied + 1  # the record gets the new name, once
    assert config.LIMIT == 50


def test_what_was_set_or_reset_here_is_kept_unless_it_is_overwritten(old_table):
    old_table.fill(SITE_NAME="Corner shop", MAX_ITEMS=30, OPEN=False)
    config.SITE_NAME = "Kiosk"
    Change.objects.all().delete()
    config.MAX_ITEMS = 40
    config.reset("MAX_ITEMS")

    lines = end_of_migrate()

    assert "Skipped, because already imported, set or reset: SITE_NAME, MAX_ITEMS" in lines
    assert (config.SITE_NAME, config.MAX_ITEMS, config.OPEN) == ("Kiosk", 20, False)
    by_hand("--overwrite")
    assert (config.SITE_NAME, config.MAX_ITEMS) == ("Corner shop", 30)


def test_renamed_setting_gets_its_value(old_table, update_raft_config):
    update_raft_config(SETTINGS={"LIMIT": Setting(20, renamed_from=("MAX_ITEMS",))})
    old_table.fill(MAX_ITEMS=30)
    end_of_migrate()
    assert config.LIMIT == 30


def test_new_database_passes_in_silence_but_only_with_the_database_backend(settings, capsys):
    assert (end_of_migrate(), capsys.readouterr().err) == ([], "")
    assert by_hand().error == "The default database has no values of constance."
    del settings.CONSTANCE_BACKEND
    with pytest.raises(CommandError, match="set CONSTANCE_BACKEND = "):
        end_of_migrate()


def test_empty_table_is_reported_and_not_recorded(old_table, capsys):
    old_table.fill()
    assert (end_of_migrate(), imported_names()) == ([], set())
    assert "constance_constance is empty" in capsys.readouterr().err
    assert by_hand().error == "The default database has no values of constance."


def test_unreadable_table_fails(old_table):
    old_table.fill(MAX_ITEMS=30)
    with old_table.unreadable(), pytest.raises(CommandError, match="read: permission denied"):
        end_of_migrate()


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (base64.b64encode(pickle.dumps(30)).decode(), "it is a pickle"),
        ('{"__type__": "default", "__value__": 101}', "Ensure this value is less"),
        ('{"__type__": "money", "__value__": 1}', "it is damaged"),
        ('{"__type__": "decimal", "__value__": "x"}', "it is damaged"),
        ('{"__type__": "date", "__value__": 1}', "it is damaged"),
        ('{"__type__": "uuid", "__value__": 1}', "it is damaged"),
        ("{", "it is damaged"),
    ],
)
def test_bad_value_stops_the_whole_import_until_it_is_entered(old_table, capsys, text, problem):
    old_table.fill(OPEN=False)
    old_table.fill_with_texts(MAX_ITEMS=text)
    with pytest.raises(CommandError, match="cannot be copied"):
        import_after_migrate.import_after_migrate("default", None)
    printed = capsys.readouterr().out
    assert f"MAX_ITEMS: cannot be copied: {problem}" in printed
    assert "Enter these values with" in printed
    assert config.OPEN is True

    config.MAX_ITEMS = 30
    end_of_migrate()
    assert config.OPEN is False


def test_values_that_do_not_fit_together_stop_the_import(old_table, update_raft_config, capsys):
    def clean(values):
        if not (values["OPEN"] or values["NOTE"]):
            raise ValidationError("Say why the shop is closed.")

    update_raft_config(CLEAN=clean)
    old_table.fill(OPEN=False)
    with pytest.raises(CommandError, match="Say why"):
        end_of_migrate()
    assert "Enter valid ones with" in capsys.readouterr().err

    config.NOTE = "Holidays"
    end_of_migrate()
    assert config.OPEN is False


def test_scheduled_change_and_switch_off_outlast_the_import(old_table):
    old_table.fill(MAX_ITEMS=30, OPEN=True)
    run("set", "MAX_ITEMS=40", "--apply-at", "+1d")
    config.switch_off("OPEN")
    end_of_migrate()
    assert (config.MAX_ITEMS, config.OPEN, len(history.scheduled())) == (30, False, 1)


def test_partial_import_lets_migrate_pass_and_a_dry_run_does_not(old_table):
    old_table.name = "constance_config"
    old_table.fill(OPEN=False, MAX_ITEMS=101)
    assert (by_hand("--partial", "--dry-run").code, imported_names()) == (0, set())
    assert by_hand("--partial").code == 0
    (note,) = end_of_migrate()
    assert "not copied: MAX_ITEMS. " in note
    assert (config.OPEN, config.MAX_ITEMS) == (False, 20)
    assert old_values.left_in_constance() == ["MAX_ITEMS"]


def test_pickles_that_a_partial_import_left_out_are_copied_once_they_are_converted(old_table):
    old_table.fill_with_texts(SITE_NAME=base64.b64encode(pickle.dumps("Deli")).decode())
    refusal = by_hand().out
    assert "serves the defaults" in refusal
    assert "--partial" not in refusal
    by_hand("--partial")
    assert old_values.left_in_constance() == ["SITE_NAME"]

    old_table.drop()
    old_table.fill(SITE_NAME="Deli")
    end_of_migrate()
    assert config.SITE_NAME == "Deli"


def test_lost_prefix_fails(old_table, settings, monkeypatch):
    old_table.fill(**{"shop:MAX_ITEMS": 30})
    assert "CONSTANCE_DATABASE_PREFIX" in by_hand().error
    with monkeypatch.context() as patch:
        patch.setattr(old_values, "HISTORY_ENTRIES", 0)
        with pytest.raises(CommandError, match="is a declared setting: shop:MAX_ITEMS"):
            end_of_migrate()

    settings.CONSTANCE_DATABASE_PREFIX = "shop:"
    old_table.fill(OPEN=False)
    end_of_migrate()
    assert (config.MAX_ITEMS, config.OPEN) == (30, True)


def test_secret_is_masked_and_no_approval_is_asked(old_table, update_raft_config):
    secret = Setting("", secret=True, approval=True)
    update_raft_config(SETTINGS={**SETTINGS, "KEY": secret}, ENCRYPTION_KEYS=KEYS)
    old_table.fill(KEY="open sesame", OPEN=True)

    printed = " ".join(end_of_migrate())

    change = Change.objects.get()
    assert config.KEY == "open sesame"
    assert "sesame" not in printed + change.new_text
    assert "constance_constance has KEY in plain text" in printed
    assert change.comment == "Without approval: Copied from constance"


def test_invalid_secret_is_not_printed(old_table, update_raft_config):
    secrets = {
        "KEY": Setting("a", secret=True, choices=[("a", "A")]),
        "PIN": Setting(1, secret=True),
    }
    update_raft_config(SETTINGS=secrets, ENCRYPTION_KEYS=KEYS)
    old_table.fill(KEY="sesame", PIN="sesame")
    ended = by_hand()
    assert ended.out.count("cannot be copied") == 2
    assert "sesame" not in ended.out


def test_uploads_are_copied(old_table, settings, update_raft_config, tmp_path):
    settings.MEDIA_ROOT = tmp_path
    (tmp_path / "terms.txt").write_text("Terms")
    upload = ("terms.txt", "", "upload")
    settings.CONSTANCE_CONFIG = {"BY_DEFAULT": upload, "RESET": upload}
    names = ("BY_DEFAULT", "RESET", "STORED", "CLEARED")
    update_raft_config(
        SETTINGS={**dict.fromkeys(names, Setting(None, type="file")), "PATH": upload},
        FIELDS={"upload": ["django.forms.FileField", {"required": False}]},
    )
    config.RESET = None
    config.reset("RESET")
    old_table.fill(STORED="terms.txt", CLEARED=False, PATH=False)

    assert "after the import, upload the file again" in "".join(end_of_migrate())

    assert (config.BY_DEFAULT.name, config.STORED.name) == ("terms.txt", "terms.txt")
    assert (config.RESET, config.CLEARED, config.PATH) == (None, None, "")


def test_datetime_is_named_without_its_old_declaration(old_table, settings, update_raft_config):
    settings.TIME_ZONE = "Europe/Zurich"
    update_raft_config(SETTINGS=dict.fromkeys(("OLD", "NEW"), Setting(None, type=dt.datetime)))
    old_table.fill(OLD=dt.datetime.now(dt.timezone.utc))
    assert [line[:3] for line in end_of_migrate() if "localtime" in line] == ["OLD"]


def test_import_waits_for_our_last_migration(old_table, capsys):
    old_table.fill(MAX_ITEMS=30)
    last = MigrationRecorder(connection).migration_qs.filter(app="raft_config").latest("name")
    last.delete()
    try:
        assert end_of_migrate() == []
    finally:
        last.save()
    assert "Run `manage.py migrate --database default`" in capsys.readouterr().err


def test_import_waits_for_settings_that_were_left_behind(old_table, monkeypatch, capsys):
    old_table.fill(MAX_ITEMS=30)
    monkeypatch.setattr(import_after_migrate, "check_values_were_brought_along", lambda _: ["W056"])
    assert end_of_migrate() == []
    assert "has newer settings" in capsys.readouterr().err


def test_full_history_leaves_the_choice_to_the_operator(old_table, monkeypatch, capsys):
    old_table.fill(MAX_ITEMS=30, OPEN=True)
    monkeypatch.setattr(old_values, "HISTORY_ENTRIES", 1)
    config.NOTE = "Closed on Monday"

    assert (end_of_migrate(), config.MAX_ITEMS) == ([], 20)
    assert "another value there: MAX_ITEMS. " in capsys.readouterr().err
    by_hand()
    assert config.MAX_ITEMS == 30


def test_import_that_failed_before_its_record_is_completed(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=30)
    with monkeypatch.context() as patch:
        patch.setattr(constance_table, "record_import", raising(UnavailableError("Away.")))
        with pytest.raises(CommandError, match="Away"):
            end_of_migrate()
    assert end_of_migrate() == ["Nothing is left to copy from constance."]
    assert imported_names() == {"MAX_ITEMS"}


@pytest.mark.parametrize(
    ("module", "step", "value"), [(copied_values, "write", 30), (delivery, "send", 20)]
)
def test_another_migrate_may_be_faster(old_table, monkeypatch, module, step, value):
    old_table.fill(MAX_ITEMS=value)
    original = getattr(module, step)

    def after_the_other(*arguments):
        monkeypatch.setattr(module, step, original)
        end_of_migrate()
        return original(*arguments)

    monkeypatch.setattr(module, step, after_the_other)
    assert "Nothing is left to copy from constance." not in end_of_migrate()
    assert (config.MAX_ITEMS, Change.objects.count()) == (value, int(value != 20))


def test_import_by_hand_succeeds_if_migrate_has_just_recorded_it(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=20)
    send = delivery.send

    def after_migrate(*arguments):
        monkeypatch.setattr(delivery, "send", send)
        end_of_migrate()
        return send(*arguments)

    monkeypatch.setattr(delivery, "send", after_migrate)
    assert (by_hand().code, imported_names()) == (0, {"MAX_ITEMS"})


def test_editor_may_be_faster(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=30, OPEN=False)
    write = copied_values.write

    def after_the_editor(*arguments):
        config.MAX_ITEMS = 40
        return write(*arguments)

    monkeypatch.setattr(copied_values, "write", after_the_editor)
    end_of_migrate()
    assert (config.MAX_ITEMS, config.OPEN) == (40, False)


@pytest.mark.parametrize(
    ("cluster", "error"),
    [
        ({"URL": "http://a.invalid/raft", "SECRETS": KEYS}, UnavailableError("No leader.")),
        ({"ENGINE": "etcd", "ETCD": {"ENDPOINTS": ["http://e.invalid"]}}, OutcomeUnknownError("1")),
    ],
)
def test_cluster_that_cannot_write_may_start(old_table, monkeypatch, capsys, cluster, error):
    old_table.fill(MAX_ITEMS=30)
    with override_settings(RAFT_CONFIG={"SETTINGS": SETTINGS, **cluster}):
        monkeypatch.setattr(import_after_migrate, "catch_up", raising(error))
        end_of_migrate()
        assert "the defaults are served until" in capsys.readouterr().err

        monkeypatch.setattr(import_after_migrate, "catch_up", raising(CommandError("Refused")))
        with pytest.raises(CommandError, match="Refused"):
            end_of_migrate()


def test_table_is_found_in_the_database_that_is_migrated(old_table, second_database):
    table = OldTable()
    table.alias = second_database
    table.fill(MAX_ITEMS=30)
    end_of_migrate(second_database)
    assert config.MAX_ITEMS == 30


def test_table_is_found_in_the_default_database_too(old_table, second_database):
    old_table.fill(MAX_ITEMS=30)
    end_of_migrate(second_database)
    assert config.MAX_ITEMS == 30


# -- while constance is installed


@pytest.fixture
def installed(monkeypatch):
    is_installed = apps.is_installed
    monkeypatch.setattr(apps, "is_installed", lambda app: app == "constance" or is_installed(app))
    monkeypatch.setattr(constance, "CONFIG", {"MAX_ITEMS": (20, "")})
    monkeypatch.setattr(constance, "BACKEND", "constance.backends.memory.MemoryBackend")
    monkeypatch.setattr(MemoryBackend, "_storage", {"MAX_ITEMS": 30})


def test_only_a_finished_import_from_the_table_is_recorded(installed, monkeypatch):
    by_hand("--dry-run")
    with override_settings(CONSTANCE_BACKEND="constance.backends.redisd.RedisBackend"):
        by_hand()
    monkeypatch.setattr(MemoryBackend, "_storage", {"MAX_ITEMS": 101})
    assert (by_hand().code, imported_names()) == (1, set())
    constance.CONFIG["UNDECLARED"] = (1, "")
    constance.CONFIG["TAX"] = (Decimal("0.19"), "")
    MemoryBackend._storage["TAX"] = "much"
    assert (by_hand("--partial").code, imported_names()) == (0, {"MAX_ITEMS"})


@pytest.mark.parametrize("error", [UnavailableError("Away."), OperationalError("Away.")])
def test_copy_succeeds_even_if_it_cannot_be_recorded(installed, monkeypatch, capsys, error):
    monkeypatch.setattr(import_constance, "record_import", raising(error))
    assert (by_hand().code, config.MAX_ITEMS) == (0, 30)
    assert "could not be recorded: Away." in capsys.readouterr().err


def test_log_in_the_admin_names_the_record_of_the_import(old_table):
    old_table.fill(MAX_ITEMS=30)
    end_of_migrate()
    assert summary(LogEntry.objects.latest("index"), None) == "records the import from constance"


@pytest.mark.parametrize(("zone", "has_note"), [("Europe/Zurich", True), ("UTC", False)])
def test_datetime_in_a_list_gets_a_note_unless_the_site_is_in_utc(
    old_table, settings, update_raft_config, zone, has_note
):
    settings.TIME_ZONE = zone
    update_raft_config(SETTINGS={"OPENINGS": Setting([], type=list[dt.datetime])})
    old_table.fill(OPENINGS=[dt.datetime(2030, 7, 1, 16, tzinfo=dt.timezone.utc)])
    assert ("timezone.localtime()" in by_hand().out) == has_note


def test_refusal_with_constance_installed_advises_to_correct_the_value_there(installed):
    MemoryBackend._storage["MAX_ITEMS"] = 101
    assert "Correct these values in constance" in by_hand().out


@pytest.mark.parametrize("kind", [int, float, Decimal])
def test_cleared_number_names_the_declaration_that_accepts_it(old_table, update_raft_config, kind):
    others = {"WRONG": (2, "A number"), "DAY": (dt.date(2030, 1, 1), "Not a number")}
    update_raft_config(SETTINGS={"RATE": (kind(2), "A rate"), **others})
    old_table.fill(RATE="", WRONG="two", DAY="")
    ended = run(command="migrate")
    assert ended.out.count("| None") == 1
    assert f"declare it as Setting(..., type={kind.__name__} | None)." in ended.out
    update_raft_config(SETTINGS={"RATE": Setting(kind(2), "A rate", type=kind | None)})
    end_of_migrate()
    assert config.RATE is None
