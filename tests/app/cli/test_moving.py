"""A site follows the numbered steps of waffle.md, constance.md and removing.md.

The commands and the code come from those pages, and the other apps are the real ones.
"""

import json
import re
import shlex

import pytest

from ...support.project import Project
from .test_pages import DOCS, require_same, sessions

pytestmark = pytest.mark.long

REMOVE_THE_APP = "INSTALLED_APPS.remove('raft_config')\ndel RAFT_CONFIG"
ADD_THE_APP = "INSTALLED_APPS += ['raft_config']"


class Site(Project):
    """A project whose developer reads one page from top to bottom."""

    def __init__(self, folder, page):
        super().__init__(folder)
        self.commands = list(sessions(page))
        self.snippets = re.findall(r"```python\n(.*?)```", (DOCS / page).read_text(), re.DOTALL)
        self.write("manage.py", "")  # marks the folder that a dry run searches

    def add_settings(self, *lines):
        present = (self.folder / "site_settings.py").read_text()
        self.write("site_settings.py", "\n".join([present, *lines]))

    def shell(self, program, code=0):
        return self.run("django", "shell", "-v0", "-c", program, code=code).strip()

    def next_command(self, *options):
        """Run the page's next command, and compare the output with the page."""
        command, expected = self.commands.pop(0)
        printed = self.manage(*shlex.split(command)[1:], *options)
        require_same(command, expected, printed)
        return printed

    def paste_declarations(self):
        _title, *lines = self.next_command().splitlines()
        self.add_settings(*lines)

    def tables(self):
        return self.shell(
            "from django.db import connection as c; print(c.introspection.table_names())"
        )


# -- from waffle

FLAGS = """
ada = User.objects.create(username="ada")
bob = User.objects.create(username="bob")
eve = User.objects.create(username="eve")
Flag.objects.create(name="new-checkout", note="Pay on one page").users.add(ada)
Switch.objects.create(name="check-access", active=True)
ada.user_permissions.add(Permission.objects.get(codename="view_switch"))
bob.user_permissions.add(Permission.objects.get(codename="change_switch"))
eve.groups.create(name="Editors").permissions.set(Permission.objects.filter(codename="change_flag"))
"""

PRINT_EDITORS = """
from raft_config.permissions import changeable
print(*[user for user in User.objects.order_by("pk") if changeable(user)])
"""

PRINT_USERS_WITH_THE_FLAG = """
from django.test import RequestFactory
from shop.views import checkout
for user in User.objects.all():
    request = RequestFactory().get("/")
    request.user = user
    if checkout(request).text == "Pay on one page":
        print(user)
"""

OWN_MODEL = """
from waffle.models import AbstractUserFlag

class Flag(AbstractUserFlag):
    pass
"""

MIGRATION = """
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = %r
    operations = [migrations.RunSQL("CREATE TABLE orders (id int)", "DROP TABLE orders")]
"""

DELETE_ADA = "User.objects.get(username='ada').delete()"


@pytest.fixture
def waffle_site(tmp_path):
    site = Site(tmp_path, "start/waffle.md")
    site.write("shop/__init__.py", "")
    site.write("shop/migrations/__init__.py", "")
    site.add_settings(
        REMOVE_THE_APP,
        "INSTALLED_APPS += ['shop', 'waffle']",
        "DEFAULT_AUTO_FIELD = 'django.db.models.AutoField'",
    )
    site.write("shop/migrations/0001_orders.py", MIGRATION % [("waffle", "0001_initial")])
    return site


def declare_and_import_flags(site):
    """Store the flags in waffle, and follow steps 1 to 3."""
    site.manage("migrate")
    site.shell(FLAGS)
    site.add_settings(ADD_THE_APP)
    site.paste_declarations()
    site.next_command()
    site.next_command()


def drop_waffle(site):
    """Follow step 6."""
    site.write("shop/migrations/0001_orders.py", MIGRATION % [])
    assert "shop." not in site.next_command()
    site.next_command()
    site.add_settings("INSTALLED_APPS.remove('waffle')")


def test_site_moves_from_waffle_in_six_steps(waffle_site):
    site = waffle_site
    give_permissions, view, *_special_cases = site.snippets
    declare_and_import_flags(site)

    assert site.shell(PRINT_EDITORS) == ""
    site.shell(give_permissions)
    assert site.shell(PRINT_EDITORS) == "bob eve"

    # The previous code still works, so there is a way back.
    site.write("shop/views.py", view.replace("raft_config.flags", "waffle"))
    assert site.shell(PRINT_USERS_WITH_THE_FLAG) == "ada"
    site.write("shop/views.py", view)

    # The two dangers that step 6 warns of.
    assert "shop.0001_orders" in site.manage("migrate", "waffle", "zero", "--plan")
    site.add_settings("INSTALLED_APPS.remove('waffle')")
    assert "IntegrityError" in site.shell(DELETE_ADA, code=1)
    site.add_settings("INSTALLED_APPS += ['waffle']")

    drop_waffle(site)
    assert site.shell(PRINT_USERS_WITH_THE_FLAG) == "ada"
    site.shell(DELETE_ADA)
    tables = site.tables()
    assert "waffle" not in tables
    assert "orders" in tables


def test_site_with_its_own_flag_model_can_delete_users_after_the_move(waffle_site):
    site = waffle_site
    site.write("shop/models.py", OWN_MODEL)
    site.add_settings("WAFFLE_FLAG_MODEL = 'shop.Flag'")
    site.manage("makemigrations", "shop")
    declare_and_import_flags(site)

    site.write("shop/models.py", "")
    site.add_settings("del WAFFLE_FLAG_MODEL")
    site.manage("makemigrations", "shop")
    site.manage("migrate")
    drop_waffle(site)

    site.shell(DELETE_ADA)
    assert "flag" not in site.tables()


PRINT_PUBLIC_FLAGS = """
from rest_framework.test import APIClient
client = APIClient()
client.force_authenticate(User.objects.get(username="lovelace"))
print(client.get("/public/").text)
"""


def test_special_cases_of_the_move_from_waffle(waffle_site):
    site = waffle_site
    _give_permissions, view, name_in_variable, public_flag, user_context = site.snippets
    declare_and_import_flags(site)
    site.write("shop/views.py", view)
    site.shell(name_in_variable)

    del site.commands[:2]  # step 6
    site.add_settings(user_context)
    site.next_command()
    site.shell("User.objects.filter(username='ada').update(username='lovelace')")
    site.shell("User.objects.create(username='ada')")
    assert site.shell(PRINT_USERS_WITH_THE_FLAG) == "lovelace"

    site.add_settings(
        public_flag, "ROOT_URLCONF = 'raft_config.api.urls'", "ALLOWED_HOSTS = ['testserver']"
    )
    assert json.loads(site.shell(PRINT_PUBLIC_FLAGS)) == {"settings": {"NEW_CHECKOUT": True}}
    assert len(site.commands) == 1  # the next test runs it


MODEL_WITH_SITES = """
from django.db import models
from waffle.models import AbstractUserFlag

class Flag(AbstractUserFlag):
    sites = models.ManyToManyField("sites.Site")

    def is_active(self, request, read_only=False):
        is_on_site = self.sites.filter(domain=request.get_host()).exists()
        return is_on_site and super().is_active(request, read_only)
"""

FLAGS_OF_ONE_SITE = """
one = Site.objects.create(domain="one.example")
Site.objects.create(domain="two.example")
Flag.objects.create(name="sso", staff=True, superusers=False).sites.add(one)
Flag.objects.create(name="chat", everyone=True).sites.add(one)
User.objects.create(username="ada", is_staff=True)
User.objects.create(username="bob")
"""

PRINT_WHO_HAS_THEM = """
from itertools import product
from django.test import RequestFactory
from %s import flag_is_active
for flag, host, user in product(["sso", "chat"], ["one", "two"], User.objects.order_by("pk")):
    request = RequestFactory().get("/", HTTP_HOST=f"{host}.example")
    request.user = user
    if flag_is_active(request, flag):
        print(flag, host, user)
"""


def test_flags_that_the_model_limits_to_a_site_get_their_limit_again(waffle_site):
    site = waffle_site
    site.write("shop/models.py", MODEL_WITH_SITES)
    site.add_settings(
        "INSTALLED_APPS += ['django.contrib.sites', 'raft_config']",
        "ALLOWED_HOSTS = ['.example']",
        "WAFFLE_FLAG_MODEL = 'shop.Flag'",
        "RAFT_CONFIG = {'SETTINGS': {'SSO': (False, ''), 'CHAT': (False, '')}}",
    )
    site.manage("makemigrations", "shop")
    site.manage("migrate")
    site.shell(FLAGS_OF_ONE_SITE)
    in_waffle = site.shell(PRINT_WHO_HAS_THEM % "waffle")
    assert in_waffle.splitlines() == ["sso one ada", "chat one ada", "chat one bob"]

    printed = site.manage("raft_config", "import_waffle", "--relation", "sites=")
    assert re.search(r"CHAT: it is now on for everybody, .* limited .*: sites\n", printed)
    assert "chat two bob" in site.shell(PRINT_WHO_HAS_THEM % "raft_config.flags")

    del site.commands[:-1]
    site.next_command()
    site.manage("raft_config", "set", "CHAT", "off", "--when", "site is one.example", "on")
    assert site.shell(PRINT_WHO_HAS_THEM % "raft_config.flags") == in_waffle


# -- from constance

CONSTANCE = """
INSTALLED_APPS += ["constance"]
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_CONFIG = {"SITE_NAME": ("Shop", ""), "MAX_ITEMS": (20, ""), "CLOSES_ON": ("", "", "day")}
CONSTANCE_CONFIG["PAYMENT_KEY"] = ("", "")
CONSTANCE_ADDITIONAL_FIELDS = {"day": ["django.forms.DateField", {"required": False}]}
CONSTANCE_CONFIG_FIELDSETS = {"Shop": list(CONSTANCE_CONFIG)}
"""

VALUES = """
from constance import config
config.SITE_NAME = "Corner shop"
config.MAX_ITEMS = 30
config.CLOSES_ON = ""
config.PAYMENT_KEY = "open sesame"
"""

ENCRYPTION_KEYS = 'RAFT_CONFIG["ENCRYPTION_KEYS"] = ["0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"]'

PRINT_VALUES = (
    "from %s import config; print([config.SITE_NAME, config.MAX_ITEMS, config.CLOSES_ON])"
)


def test_site_moves_from_constance(tmp_path):
    site = Site(tmp_path, "start/constance.md")
    site.add_settings(REMOVE_THE_APP, CONSTANCE)
    site.manage("migrate")
    site.shell(VALUES)

    site.add_settings(ADD_THE_APP)
    del site.commands[0]  # the move in one release
    site.paste_declarations()
    _import_from, declare_secret, _tasks = site.snippets
    site.add_settings(declare_secret, ENCRYPTION_KEYS)
    site.next_command()
    assert "sesame" not in site.next_command()
    assert "sesame" not in site.manage("raft_config", "history")
    assert site.shell("from raft_config import config; print(config.PAYMENT_KEY)") == "open sesame"
    assert site.shell(PRINT_VALUES % "constance") == "['Corner shop', 30, '']"

    assert "IrreversibleError" in site.run("django", "migrate", "constance", "zero", code=1)
    site.add_settings("INSTALLED_APPS.remove('constance')", "del CONSTANCE_BACKEND")
    assert site.shell(PRINT_VALUES % "raft_config") == "['Corner shop', 30, None]"
    assert site.commands == []


def test_site_moves_from_constance_in_one_release(tmp_path):
    site = Site(tmp_path, "start/constance.md")
    site.add_settings(REMOVE_THE_APP, CONSTANCE)
    site.manage("migrate")
    site.shell(VALUES)
    import_from, declare_secret, _tasks = site.snippets
    migrate, dry_run, *_other_steps = site.commands
    site.commands = [dry_run, migrate]

    site.add_settings(ADD_THE_APP)
    site.paste_declarations()
    site.add_settings(declare_secret, ENCRYPTION_KEYS, import_from)
    site.add_settings("INSTALLED_APPS.remove('constance')")

    assert "sesame" not in site.next_command()
    assert site.shell(PRINT_VALUES % "raft_config") == "['Corner shop', 30, None]"


WORKER = """
import sys, constance
from raft_config import config
from shop.tasks import rebuild_pages
print(config.MAX_ITEMS, flush=True)
for index in sys.stdin:
    rebuild_pages(index)
    print(constance.config.MAX_ITEMS, flush=True)
"""

WEB_PROCESS = """
import os, subprocess, sys, constance
from shop.tasks import change_limit
with subprocess.Popen(
    [sys.executable, "-m", "django", "shell", "-v0", "-c", "import worker"],
    env=os.environ | {"MACHINE": "other"}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
) as worker:
    worker.stdout.readline()
    for limit in range(1, 11):
        constance.config.MAX_ITEMS = limit
        change_limit(limit, lambda index: print(index, file=worker.stdin, flush=True))
        print(worker.stdout.readline().strip(), "of", worker.stdout.readline().strip())
"""

TWO_MACHINES = """
import os
RAFT_CONFIG["VERSION_FILE"] = str(HERE / os.environ.get("MACHINE", "web"))
"""


@pytest.mark.parametrize("option", ["at_least=index", 'consistency="linearizable"'])
def test_task_on_another_machine_reads_the_new_value_as_it_did_with_constance(tmp_path, option):
    site = Site(tmp_path, "start/constance.md")
    _import_from, _declare_secret, tasks = site.snippets
    site.add_settings(CONSTANCE, TWO_MACHINES)
    site.write("shop/tasks.py", tasks.replace("at_least=index", option))
    site.write("worker.py", WORKER)
    site.manage("migrate")

    printed = site.shell(WEB_PROCESS).splitlines()

    assert printed == [f"Rebuilding with {limit} items of {limit}" for limit in range(1, 11)]


# -- removing the app

DECLARATIONS = """
from raft_config import Setting
ROOT_URLCONF = "site_urls"
RAFT_CONFIG["ENCRYPTION_KEYS"] = ["0123456789abcdefghijklmnopqrstuvwxyzABCDEFG="]
RAFT_CONFIG["SETTINGS"] |= {
    "PRICE": Setting(10),
    "API_KEY": Setting("", secret=True),
    "OPEN": Setting(False),
    "LOGO": Setting(None, type="file"),
}
"""

URLS = """
from django.urls import include, path
urlpatterns = [path("raft/", include("raft_config.urls"))]
"""

CHANGES = """
from django.core.files.base import ContentFile
from raft_config import Conditional, config
config.PRICE = 12
config.API_KEY = "not-a-real-key"
config.LOGO = ContentFile(b"A loaf", name="logo.txt")
config.OPEN = Conditional(True, {"staff": False})
config.switch_off("OPEN")
"""

PRINT_APPS_WITH_PERMISSIONS = """
print(*sorted({permission.content_type.app_label for permission in Permission.objects.all()}))
"""


def test_removing_the_app_saves_the_values_and_leaves_nothing_in_the_database(tmp_path):
    site = Site(tmp_path, "deploy/removing.md")
    site.write("site_urls.py", URLS)
    site.add_settings(DECLARATIONS)
    site.manage("migrate")
    site.shell(CHANGES)
    site.manage("raft_config", "set", "PRICE=5", "--expires-at", "+1d")

    while "remove_stale_contenttypes" not in site.commands[0][0]:
        site.next_command()

    exported = json.loads((tmp_path / "settings.json").read_text())["settings"]
    assert exported.keys() == {"PRICE", "OPEN", "LOGO"}
    assert exported["LOGO"]["type"] == "file"
    switched_off = {"value": True, "if": [["staff", False]], "switched_off": True}
    assert {key: exported["OPEN"][key] for key in switched_off} == switched_off

    site.add_settings(REMOVE_THE_APP)
    site.write("site_urls.py", "urlpatterns = []")
    assert "raft_config" in site.shell(PRINT_APPS_WITH_PERMISSIONS)
    site.next_command("--no-input")
    assert site.shell(PRINT_APPS_WITH_PERMISSIONS) == "auth contenttypes"
    assert "raft" not in site.tables()
    assert site.commands == []
