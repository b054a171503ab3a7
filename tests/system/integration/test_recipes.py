"""A project made of the snippets of recipes.md and three other pages does what they say."""

import json
import re
import shlex
import shutil
import sys
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

import django
import pytest

from ...support.project import ROOT, Project
from ..installed.site import eventually, stop

pytestmark = pytest.mark.long

PAGES = (
    "settings/recipes.md",
    "flags/flagged-views.md",
    "flags/front-ends.md",
    "deploy/staging.md",
)
PAGE = "".join((ROOT / "docs" / page).read_text() for page in PAGES)
FILES = re.findall(r"^```python\n# (\S+\.py)(.*?)\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
DEBUG, FOR_PLAN, FOR_LIST, EXPORT, TRY_IMPORT, IMPORT = map(
    shlex.split, re.findall(r"^(?:\$ )?manage.py (.*)", PAGE, re.MULTILINE)
)
COPY_OPTIONS = "options/management/commands/copy_options.py"
HAS_WAGTAIL = find_spec("wagtail") is not None

SITE = """
from tests.settings import INSTALLED_APPS, MIDDLEWARE, STATIC_URL, TEMPLATES
INSTALLED_APPS += ["shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
ROOT_URLCONF = "recipes_in_project" if "test" in __import__("sys").argv else "tests.support.no_urls"
"""
KEY = 'RAFT_CONFIG["ENCRYPTION_KEYS"] = ["for the tests only, and long enough for that"]\n'
ORG = """
class Org(models.Model):
    plan = models.CharField(max_length=20, default="free")
"""
WAGTAIL = """
INSTALLED_APPS += ["django.contrib.staticfiles", "taggit", "wagtail"]
INSTALLED_APPS += [f"wagtail.{app}" for app in ("admin", "documents", "users", "search")]
WAGTAIL_SITE_NAME, WAGTAILADMIN_BASE_URL = "Shop", "http://testserver"
WAGTAIL_ENABLE_UPDATE_CHECK = False
"""


@pytest.fixture(scope="module")
def migrated(tmp_path_factory):
    project = Project(tmp_path_factory.mktemp("recipes"))
    other_django = "before" if django.VERSION >= (6, 1) else "from"
    lines = SITE
    for name, remark, code in FILES:
        if name == COPY_OPTIONS:
            continue  # it has a test of its own
        if name != "settings.py":
            project.write(name, code + ORG if name == "shop/models.py" else code)
        elif other_django not in remark:
            lines += code
    project.configure(lines + KEY + (WAGTAIL if HAS_WAGTAIL else ""))
    project.write("shop/__init__.py", "import logging; logging.getLogger('shop').info('Imported')")
    project.run("django", "makemigrations", "shop")
    project.run("django", "migrate")
    return project.folder


@pytest.fixture
def copy(migrated, tmp_path):
    """A function that makes another site with the same code."""

    def make(name="site"):
        project = Project(tmp_path / name)
        shutil.copytree(migrated, project.folder, dirs_exist_ok=True)
        return project

    return make


def test_recipes_for_mail_pages_flags_models_and_menus(copy):
    site = copy()
    shutil.copy(Path(__file__).parents[2] / "support/recipes_in_project.py", site.folder)
    site.write("org_rules.json", json.dumps([FOR_PLAN, FOR_LIST]))
    said = site.run("django", "test", "recipes_in_project")
    assert "Ran 15 tests" in said
    assert ("skipped=3" in said) is not HAS_WAGTAIL


def test_log_level_holds_in_a_new_process_until_it_ends(copy):
    site = copy()
    program = """
import logging, time
from unittest import mock
from raft_config import config, history
log = logging.getLogger("shop.orders")
log.debug("first")
(end,) = history.scheduled()
with mock.patch.object(get_node(), "clock", lambda: time.time() + 3601):
    config.read("LOG_LEVEL", consistency="linearizable")
log.debug("second")
log.warning("third")
"""
    site.run("django", *DEBUG)
    program = f"from raft_config.node.node import get_node{program}"
    assert site.run("django", "shell", "-v0", "-c", program) == "first\nthird\n"


def test_settings_of_staging_reach_production_and_the_others_stay(copy):
    staging, production = copy("staging"), copy("production")
    staging.run("django", "raft_config", "set", "WARRANTY_MONTHS=36", "MAINTENANCE=true")
    staging.run("django", "raft_config", "set", 'SIZES=["XL"]', "--expires-at", "+2d")
    production.run("django", "raft_config", "set", "API_RATE=5")
    (warning,) = re.findall(r"^The file .*\n", PAGE, re.MULTILINE)
    assert warning in staging.run("django", *EXPORT)
    shutil.copy(staging.folder / "release.json", production.folder)
    assert "WARRANTY_MONTHS" in production.run("django", *TRY_IMPORT)
    production.run("django", *IMPORT)
    program = "import json, raft_config; print(json.dumps(raft_config.config.as_dict()))"
    found = json.loads(production.run("django", "shell", "-v0", "-c", program))
    wanted = {"WARRANTY_MONTHS": 36, "SIZES": ["XL"], "MAINTENANCE": False, "API_RATE": 5}
    assert {name: found[name] for name in wanted} == wanted


def test_review_app_gets_the_rules_and_lists_of_organisations(copy):
    production, review = copy("production"), copy("review")
    production.run("django", *FOR_LIST)
    production.run("django", "raft_config", "add", "LARGE_ORGS", "7")
    production.run("django", "raft_config", "export", "--output", "../settings.json")
    review.run("django", "raft_config", "import", "../settings.json", "--prune")
    said = review.run("django", "raft_config", "explain", "MAX_SEATS", "--with", "org=7")
    assert said.startswith("MAX_SEATS = 50 ")


CELERY_APP = """
from celery import Celery
from celery.signals import after_task_publish

app = Celery("shop", broker="memory://")
app.config_from_object("django.conf:settings", namespace="CELERY")
app.conf.beat_schedule["other"] = {"task": "other", "schedule": 1}
app.conf.beat_sync_every = 3  # beat then reads its jobs back from its file

@after_task_publish.connect
def record(sender, **kwargs):
    with open("sent", "a") as sent:
        print(sender, file=sent)
"""
SYNC = "shop.tasks.sync_stock"


@contextmanager
def running_beat(site):
    command = [sys.executable, "-m", "celery", "-A", "shop.celery", "beat", "--loglevel=debug"]
    site.write("beat.log", "")
    log = site.folder / "beat.log"
    process = site.start_process(command, log=log, start_new_session=True)
    try:
        eventually(lambda: "Waking up" in log.read_text(), "Beat did not start.")
        yield
    finally:
        stop(process)


def test_beat_follows_a_live_interval_and_goes_on_with_its_other_jobs(copy):
    def sent():
        return (site.folder / "sent").read_text().split()

    def tasks_until(task, count):
        """What beat sends from now on, until it has sent `task` that often."""
        start = len(sent())
        eventually(lambda: sent()[start:].count(task) >= count, f"Beat does not send {task}.")
        return sent()[start:]

    site = copy()
    site.write("shop/celery.py", CELERY_APP)
    site.write("sent", "")
    with running_beat(site):
        assert SYNC not in tasks_until("other", 8)
        site.run("django", "raft_config", "set", "SYNC_SECONDS=1")
        assert "other" in tasks_until(SYNC, 3)
        site.run("django", "raft_config", "set", "SYNC_SECONDS=3600")
        tasks_until("other", 2)
        assert SYNC not in tasks_until("other", 8)

    # After a restart, and without another job that wakes beat up.
    site.write("shop/celery.py", CELERY_APP + 'del app.conf.beat_schedule["other"]')
    with running_beat(site):
        site.run("django", "raft_config", "set", "SYNC_SECONDS=1")
        assert "other" not in tasks_until(SYNC, 2)


OPTIONS = """
from django.db import models
class SiteOptions(models.Model):
    warranty = models.IntegerField()
    is_closed = models.BooleanField()
"""
ADD_OPTIONS = "SiteOptions.objects.create(warranty=36, is_closed=True)"

EARLIER_RECIPE = """
from contextlib import suppress

from django.db import migrations

from raft_config import config
from raft_config.exceptions import ConflictError

FIELDS = {"WARRANTY_MONTHS": "warranty", "MAINTENANCE": "is_closed"}


def copy_values(apps, schema_editor):
    model = apps.get_model("options", "SiteOptions")
    rows = model.objects.using(schema_editor.connection.alias)
    if row := rows.first():
        for name, field in FIELDS.items():
            value = getattr(row, field)
            with suppress(ConflictError):  # expected_index=0: only if it is not set
                config.set(name, value, expected_index=0, comment="From SiteOptions")


class Migration(migrations.Migration):
    atomic = False  # a setting cannot be changed within a transaction
    dependencies = [("options", "0001_initial"), ("raft_config", "0015_node_role_lag")]
    operations = [migrations.RunPython(copy_values, migrations.RunPython.noop)]
"""
"""The recipe up to 1.0.0rc2. Projects have copied it, so never adapt it to a later migration."""


@pytest.fixture
def site_with_options(copy):
    """A site that has the model, and gets raft_config's tables with its next `migrate`."""
    site = copy()
    settings = (site.folder / "site_settings.py").read_text()
    site.write("site_settings.py", f'{settings}\nINSTALLED_APPS += ["options"]\n')
    site.write("options/models.py", OPTIONS)
    site.run("django", "makemigrations", "options")
    site.run("django", "migrate", "raft_config", "zero")
    site.run("django", "migrate", "options")
    return site


def copied_values(site):
    program = "from raft_config import config; print(config.WARRANTY_MONTHS, config.MAINTENANCE)"
    return site.run("django", "shell", "-v0", "-c", program).split()


def test_command_copies_the_values_of_a_model_but_not_over_a_newer_one(site_with_options):
    site = site_with_options
    (code,) = [code for name, _remark, code in FILES if name == COPY_OPTIONS]
    site.write(COPY_OPTIONS, code)
    site.run("django", "migrate")
    assert site.run("django", "copy_options") == "There are no options to copy\n"

    site.run("django", "shell", "-c", ADD_OPTIONS)
    assert "Copied WARRANTY_MONTHS" in site.run("django", "copy_options")
    assert copied_values(site) == ["36", "True"]

    site.run("django", "raft_config", "set", "WARRANTY_MONTHS=12")
    assert "WARRANTY_MONTHS is already set" in site.run("django", "copy_options")
    assert copied_values(site) == ["12", "True"]


def test_data_migration_of_the_earlier_recipe_still_works(site_with_options):
    site = site_with_options
    site.run("django", "shell", "-c", ADD_OPTIONS)
    site.write("options/migrations/0002_to_live_settings.py", EARLIER_RECIPE)
    site.run("django", "migrate")
    assert copied_values(site) == ["36", "True"]

    site.run("django", "raft_config", "set", "WARRANTY_MONTHS=12")
    site.run("django", "migrate", "options", "0001")
    site.run("django", "migrate")
    assert copied_values(site) == ["12", "True"]
