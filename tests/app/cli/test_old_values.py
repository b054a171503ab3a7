"""Unusual content of constance's table, and what is said about values that are not copied."""

import io
import sys
from fractions import Fraction

import pytest
from constance import codecs
from django.core.management.base import CommandError
from django.core.validators import MaxValueValidator
from django.db import connection, connections, transaction
from django.test.utils import CaptureQueriesContext
from django.utils.translation import gettext_lazy

from raft_config import Conditional, Setting, config
from raft_config.checks import tenants
from raft_config.checks.old_values import left_in_constance
from raft_config.management.cli.moving import import_after_migrate

from .conftest import SETTINGS
from .old_table import OldTable
from .test_import_from import KEYS, by_hand, end_of_migrate

FIELDS = {
    "one": ["django.forms.ChoiceField", {"choices": [("de", "de")]}],
    "several": ["django.forms.MultipleChoiceField", {"choices": [("de", "de"), ("fr", "fr")]}],
    "mail": ["django.forms.EmailField", {}],
}


def test_tuple_is_copied_as_a_list(old_table):
    old_table.fill(PLANS=("free", "pro"))
    end_of_migrate()
    assert config.PLANS == ["free", "pro"]


@pytest.mark.parametrize(
    ("default", "field", "valid"),
    [
        ("unset", "one", "de"),
        (("it",), "several", ["de"]),
        ((), "several", ["de"]),
        ("nobody", "mail", "a@b.ch"),
    ],
)
def test_default_that_its_field_refuses_stands_for_the_default(
    old_table, update_raft_config, default, field, valid
):
    update_raft_config(SETTINGS={**SETTINGS, "ODD": (default, "", field)}, FIELDS=FIELDS)
    served = config.ODD
    old_table.fill(ODD=default, OPEN=False)
    assert left_in_constance() == ["OPEN"]
    assert end_of_migrate()[-1].startswith("Copied 1")

    config.ODD = valid
    assert "not copied: ODD." in by_hand().out
    assert by_hand("--overwrite", "--dry-run").lines[-1] == "Nothing was copied: this is a dry run"
    assert by_hand("--overwrite").lines[-1].startswith("Copied 1")
    assert config.get("ODD") == served


def test_registered_type_is_read_by_the_decoder_of_the_project(old_table, monkeypatch):
    monkeypatch.setattr(codecs, "_codecs", dict(codecs._codecs))
    codecs.register_type(Fraction, "fraction", str, lambda text: float(Fraction(text)))
    old_table.fill(TAX=Fraction(1, 4))
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "constance.codecs", None)
        assert "keep your call of register_type" in by_hand().out
    end_of_migrate()
    assert str(config.TAX) == "0.25"


def test_unchanged_default_needs_no_decoder(old_table, update_raft_config):
    update_raft_config(SETTINGS={"GREETING": (gettext_lazy("Welcome"), "", str)})
    old_table.fill_with_texts(GREETING='{"__type__": "translated", "__value__": "Welcome"}')
    assert end_of_migrate()[-1] == "Nothing to copy"


def test_pickles_wait_for_the_migrations_of_constance(old_table, monkeypatch, capsys):
    old_table.fill_with_texts(MAX_ITEMS="gAJLHi4=")
    assert "keep constance 4 in INSTALLED_APPS" in by_hand().out
    monkeypatch.setattr(import_after_migrate, "_is_migrated", lambda app, _: app != "constance")
    assert end_of_migrate() == []
    assert "Run `manage.py migrate" in capsys.readouterr().err

    old_table.drop()
    old_table.fill(MAX_ITEMS=30)
    end_of_migrate()
    assert config.MAX_ITEMS == 30


def test_empty_table_does_not_hide_one_with_the_older_name(old_table, request):
    older = OldTable()
    older.name = "constance_config"
    request.addfinalizer(older.drop)
    older.fill(MAX_ITEMS=30)
    old_table.fill()
    end_of_migrate()
    assert config.MAX_ITEMS == 30


def test_empty_table_does_not_hide_one_in_another_database(old_table, second_database):
    other = OldTable()
    other.alias = second_database
    other.fill(MAX_ITEMS=30, OPEN=False)
    old_table.fill()
    config.OPEN = True
    assert "import_constance --database second --overwrite" in "".join(end_of_migrate("second"))
    assert config.MAX_ITEMS == 30


def test_import_that_finds_nothing_points_to_the_other_database(
    old_table, second_database, monkeypatch
):
    monkeypatch.setitem(connections.settings, "second", connections["second"].settings_dict)
    assert by_hand().error.endswith("If another one has them, add --database ALIAS.")
    refusal = by_hand("--database", second_database).error
    assert refusal == "The database second has no values of constance."


def test_unknown_database_is_refused(old_table):
    assert by_hand("--database", "third").error == "DATABASES has no alias third."


def test_refused_query_is_rolled_back_to_a_savepoint(old_table):
    old_table.fill(MAX_ITEMS=30)
    with transaction.atomic(), old_table.unreadable(), CaptureQueriesContext(connection) as queries:
        assert left_in_constance() == []
    assert any("ROLLBACK TO" in str(query["sql"]) for query in queries)


@pytest.mark.parametrize(("own", "is_refused"), [(30, False), (20, True), (50, True)])
def test_tenant_must_have_the_values_that_all_would_get(old_table, monkeypatch, own, is_refused):
    """tests/system/e2e/test_tenants.py has real tenants."""
    old_table.fill(MAX_ITEMS=30)
    table = import_after_migrate.read_table()._replace(values={"MAX_ITEMS": own, "OPEN": True})
    monkeypatch.setattr(
        import_after_migrate, "constance_tables_of_tenants", lambda _: [("deli", table)]
    )
    if is_refused:
        with pytest.raises(CommandError, match="of their own: deli"):
            end_of_migrate()
    else:
        assert end_of_migrate()[-1].startswith("Copied 1")


def test_tenant_with_values_is_refused_if_the_public_schema_has_no_table(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=30)
    tables = [("deli", import_after_migrate.read_table())]
    old_table.drop()
    monkeypatch.setattr(import_after_migrate, "constance_tables_of_tenants", lambda _: tables)
    with pytest.raises(CommandError, match="of their own: deli"):
        end_of_migrate()


def test_database_without_schemas_is_not_searched_for_tenants(old_table, monkeypatch):
    monkeypatch.setattr(tenants, "tenant_model_label", lambda: "auth.Group")
    old_table.fill(MAX_ITEMS=30)
    assert end_of_migrate()[-1].startswith("Copied 1")


# -- values that are skipped


def test_equal_value_is_not_named_if_a_later_declaration_refuses_it(old_table, update_raft_config):
    old_table.fill(MAX_ITEMS=30)
    config.MAX_ITEMS = 30
    update_raft_config(SETTINGS={"MAX_ITEMS": Setting(20, validators=[MaxValueValidator(25)])})
    assert config.MAX_ITEMS == 30
    assert "not copied" not in "".join(end_of_migrate())


def test_first_import_names_only_the_skipped_values_that_differ(old_table):
    old_table.fill(SITE_NAME="Deli", MAX_ITEMS=30, TAX="0.07", OPEN=None, NOTE=None)
    old_table.fill_with_texts(PLANS="gAJLHi4=")
    config.update({"SITE_NAME": "Kiosk", "TAX": "0.07", "OPEN": False, "NOTE": "", "PLANS": ["a"]})
    config.MAX_ITEMS = Conditional(30, {"staff": 40})
    assert "not copied: SITE_NAME, OPEN. " in "".join(end_of_migrate())


@pytest.mark.parametrize("value", [77, 20, 101], ids=["another", "the default", "invalid"])
@pytest.mark.parametrize("is_edited_here", [False, True])
def test_change_in_constance_after_a_rollback_is_named(old_table, value, is_edited_here):
    old_table.fill(MAX_ITEMS=30, SITE_NAME="Deli")
    end_of_migrate()
    if is_edited_here:
        config.MAX_ITEMS = 40
    old_table.drop()
    old_table.fill(MAX_ITEMS=value, SITE_NAME="Deli")

    assert "not copied: MAX_ITEMS. " in "".join(end_of_migrate())
    dry_run = by_hand("--dry-run").out
    assert "not copied: MAX_ITEMS. " in dry_run
    assert "`manage.py import_constance --overwrite --dry-run`" in dry_run
    quiet = io.StringIO()
    import_after_migrate.import_after_migrate("default", quiet, verbosity=0)
    assert quiet.getvalue() == ""
    old_table.drop()
    assert end_of_migrate() == []


def test_daily_work_after_the_move_keeps_migrate_quiet(old_table, update_raft_config, monkeypatch):
    monkeypatch.setenv("SHOP_HOST", "b.test")
    more = {"KEY": Setting("", secret=True), "HOST": Setting("", env="SHOP_HOST")}
    update_raft_config(SETTINGS={**SETTINGS, **more}, ENCRYPTION_KEYS=KEYS)
    old_table.fill(MAX_ITEMS=30, SITE_NAME="Shop", OPEN=True, NOTE="Hi", KEY="a", HOST="a.test")
    end_of_migrate()
    config.update({"MAX_ITEMS": 40, "SITE_NAME": "Deli", "KEY": "b"})
    config.reset("NOTE")
    config.switch_off("OPEN")
    assert end_of_migrate() == []

    renamed = {"LIMIT": Setting(20, renamed_from="MAX_ITEMS"), **more}
    update_raft_config(SETTINGS=renamed, ENCRYPTION_KEYS=[KEYS[0].upper()])
    assert end_of_migrate() == []


def test_upload_is_compared_by_its_name(old_table, update_raft_config, settings, tmp_path):
    settings.MEDIA_ROOT = tmp_path.parent
    (tmp_path / "terms.txt").write_text("Terms")
    update_raft_config(SETTINGS=dict.fromkeys(("TERMS", "LOGO"), Setting(None, type="file")))
    old_table.fill(TERMS=f"{tmp_path.name}/terms.txt", LOGO=False)
    end_of_migrate()
    assert end_of_migrate() == []
    old_table.drop()
    old_table.fill(TERMS="new.txt", LOGO="")
    assert "not copied: TERMS. " in "".join(end_of_migrate())
