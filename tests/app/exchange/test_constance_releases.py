"""Each release of constance fills its table, and the site leaves it as constance.md says.

`.ci/more moving` installs those releases.
"""

import json

import pytest

from ...support.project import Project
from ...support.releases import ROOT
from ...system.installed.site import blocks

pytestmark = pytest.mark.long

DECLARATIONS = """
import datetime, decimal, sys
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_ADDITIONAL_FIELDS = {
    "one": ["django.forms.ChoiceField", {"choices": [("light", "Day")]}],
    "several": ["django.forms.MultipleChoiceField", {"choices": [("de", "de"), ("fr", "fr")]}],
    "json": ["django.forms.JSONField", {}],
}
CONSTANCE_CONFIG = {
    "TEAM": ("Staff", ""),
    "THEME": ("unset", "", "one"),
    "SPOKEN": (("de", "fr"), "", "several"),
    "WRITTEN": (["de"], "", "several"),
    "LIMITS": ({"a": 1}, "", "json"),
    "TAX": (decimal.Decimal("0.19"), ""),
    "DAY": (datetime.date(2030, 1, 1), ""),
}
RAFT_CONFIG = {"SETTINGS": CONSTANCE_CONFIG, "FIELDS": CONSTANCE_ADDITIONAL_FIELDS}
RAFT_CONFIG["IMPORT_FROM"] = "constance"
"""

FILL = """
import datetime, decimal
from constance import config
config.TEAM = "Bäcker"
config.WRITTEN = ["fr"]
config.TAX = decimal.Decimal("0.07")
config.DAY = datetime.date(2031, 2, 3)
for name in {*dir(config)} - {"LIMITS"}:
    getattr(config, name)  # this stores the default
config.LIMITS = {"b": [2]}
"""

VALUES = ["Bäcker", "unset", ["de", "fr"], ["fr"], {"b": [2]}, "0.07", "2031-02-03"]

REMOVED = "sys.modules['constance'] = None"
KEPT = "INSTALLED_APPS += ['constance']"

MIGRATION = """
from django.db import migrations
from raft_config import config

class Migration(migrations.Migration):
    dependencies = [("constance", "0001_initial")]
    operations = [migrations.RunPython(lambda *_: print("The team is", config.TEAM))]
"""


class Site(Project):
    def __init__(self, folder, release, *lines):
        super().__init__(folder)
        apps = ["constance", "constance.backends.database"] if release < "3" else ["constance"]
        self.deploy(using(release), f"INSTALLED_APPS[-1:] = {apps}", *lines)
        self.migrate_everywhere()
        self.manage("shell", "-c", FILL)

    def deploy(self, *lines):
        self.configure("\n".join([DECLARATIONS, *lines]))

    def migrate_everywhere(self):
        program = (
            "from django.core.management import call_command; from django.db import connections\n"
            "for alias in connections: call_command('migrate', database=alias)"
        )
        self.manage("shell", "-c", program)

    def values(self):
        program = (
            "import json; from raft_config import config; "
            "print(json.dumps([*config.all().values()], default=str))"
        )
        return json.loads(self.manage("shell", "-v0", "-c", program))


def using(release):
    folder = ROOT / f".nox/constance-{release}"
    if not folder.exists():
        pytest.skip(f"constance {release} is not installed")
    return f"sys.path.insert(0, {str(folder)!r})"


@pytest.mark.parametrize("release", ["4.0.2", "4.1.3", "4.2.0", "4.3.5", "4.4.0", "4.5.0"])
def test_table_of_constance_4_is_read_without_it(tmp_path, release):
    site = Site(tmp_path, release)
    site.deploy(REMOVED)
    assert "Copied 5" in site.manage("migrate")
    assert site.values() == VALUES
    assert "constance" not in site.manage("migrate")


@pytest.mark.parametrize("release", ["2.9.1", "3.1.0"])
def test_pickles_leave_in_one_release_if_constance_4_stays(tmp_path, release):
    site = Site(tmp_path, release)
    site.deploy(using("4.5.0"), KEPT)
    assert "Copied 5" in site.manage("migrate")
    assert site.values() == VALUES


def test_following_the_error_about_pickles_and_the_advice_for_a_data_migration(tmp_path):
    site = Site(tmp_path, "2.9.1")
    site.deploy(REMOVED)
    assert "keep constance 4 in INSTALLED_APPS" in site.manage("migrate", code=1)

    site.write("shop/migrations/__init__.py", "")
    site.write("shop/migrations/0001_team.py", MIGRATION)
    site.deploy(using("4.5.0"), KEPT, "INSTALLED_APPS += ['shop']")
    assert "Nothing was copied from constance yet" in site.manage("migrate", "raft_config")
    site.manage("migrate", "constance")
    site.manage("migrate", "raft_config")
    assert "The team is Bäcker" in site.manage("migrate")


def test_values_are_found_where_a_router_has_kept_them(tmp_path):
    second = "DATABASES['old'] = sqlite_database(HERE / 'old.sqlite3')"
    router = """
class Router:
    def db_for_read(self, model, **hints):
        return "old" if model._meta.app_label == "constance" else None
    db_for_write = db_for_read
DATABASE_ROUTERS = [Router()]
"""
    site = Site(tmp_path, "4.5.0", second, router)
    site.deploy(REMOVED, second)
    assert "is empty" in site.manage("migrate")
    assert "add --database ALIAS" in site.manage("import_constance", code=1)
    assert "-> Bäcker" in site.manage("import_constance", "--database", "old", "--dry-run")
    site.manage("migrate", "--database", "old")
    assert site.values() == VALUES


def test_derived_key_needs_no_action_and_can_be_replaced(tmp_path):
    (derived_key,) = blocks("docs/settings/secrets.md", "Software that others install", "python")
    secret = "from raft_config import Setting; CONSTANCE_CONFIG['TEAM'] = Setting('', secret=True)"
    site = Site(tmp_path, "4.5.0")
    site.deploy(REMOVED, secret, derived_key)
    assert "Bäcker" not in site.manage("migrate")
    assert site.values() == VALUES

    site.environment["RAFT_KEY"] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"
    site.manage("raft_config", "reencrypt")
    site.deploy(REMOVED, secret, "SECRET_KEY = 'another'", derived_key)
    assert site.values() == VALUES
