"""A read at import time never changes, so a hint names it."""

import sys
from importlib import import_module

import pytest
from django.core.checks import INFO

from raft_config.testing import override_config

from .conftest import hints, places, write

IMPORT = "from raft_config import config, flags; import raft_config\n"
READ = f"{IMPORT}SIZE = config.MAX_ITEMS\n"
DECLARATION = """
from raft_config import Setting, Settings
class Store(Settings):
    LIMIT = Setting(5)
    PLAIN = 3
"""


@pytest.fixture(autouse=True)
def _values_without_a_database(_project):
    with override_config(MAX_ITEMS=20, OPEN=True):
        yield


@pytest.mark.parametrize(
    "code",
    [
        "SIZE = config.MAX_ITEMS",
        "class Page: paginate_by = config.MAX_ITEMS",
        "def page(size=config.MAX_ITEMS): ...",
        "async def page(*, size=config.MAX_ITEMS): ...",
        "page = lambda size=config.MAX_ITEMS: size",
        "@cache_page(config.MAX_ITEMS)\ndef page(): ...",
        "if config.OPEN: urlpatterns += []",
        "if __name__ != '__main__': config.OPEN",
        "config['MAX_ITEMS']",
        "config.get('MAX_ITEMS')",
        "getattr(config, 'MAX_ITEMS', 5)",
        "config.context(plan='pro').OPEN",
        "raft_config.config.MAX_ITEMS.bit_length()",
        "from raft_config import config as live; live.MAX_ITEMS",
        "flags.switch_is_active('open')",
        "from raft_config.flags import flag_is_active as is_on; is_on(None, 'open')",
    ],
)
def test_read_at_import_is_named_with_its_line(code):
    write("store/views.py", IMPORT + code)
    assert places("I066") == ["store/views.py:2"]


@pytest.mark.parametrize(
    "code",
    [
        "def page(): return config.MAX_ITEMS",
        "def page():\n  class Page: size = config.MAX_ITEMS",
        "class App:\n  def ready(self): config.MAX_ITEMS",
        "choices = lambda: config.MAX_ITEMS",
        "if __name__ == '__main__': print(config.MAX_ITEMS)",
        "@flags.flag_required('OPEN')\n@config.pinned()\ndef page(): ...",
        "size = partial(config.get, 'MAX_ITEMS')",
        "config.MAX_ITEMS = 3",
        "other.MAX_ITEMS, other['MAX_ITEMS'], other.get('MAX_ITEMS')",
        "from constance import config as old; old.MAX_ITEMS",
        "from waffle import switch_is_active; switch_is_active('open')",
        "import django; django.setup(); print(config.MAX_ITEMS)",
        "config.MAX_ITEMS is not Python at all",
    ],
)
def test_other_code_gets_no_hint(code):
    write("store/views.py", IMPORT + code)
    assert places("I066") == []


def test_scripts_commands_migrations_and_tests_get_no_hint():
    for package in ("management/commands", "migrations", "scripts", "tests", "unit_tests"):
        write(f"store/{package}/__init__.py")
        write(f"store/{package}/first.py", READ)
    for module in ("__main__", "factories", "tests_api", "views_test", "testimonials"):
        write(f"store/{module}.py", READ)
    write("for_the_shell.py", READ)
    assert places("I066") == ["store/testimonials.py:2"]


def test_module_that_the_urls_import_is_searched_whatever_it_looks_like(settings):
    write("store_ab_tests.py", READ + "import django; django.setup")
    write("store/urls.py", "import store_ab_tests; urlpatterns = []")
    settings.ROOT_URLCONF = "store.urls"
    assert places("I066") == ["store_ab_tests.py:2"]


def test_running_script_gets_no_hint():
    write("store_script.py", READ)
    import_module("store_script").__name__ = "__main__"
    assert places("I066") == []


def test_app_without_an_init_file_is_searched(settings):
    write("store_app/tasks.py", READ)
    settings.INSTALLED_APPS = [*settings.INSTALLED_APPS, "store_app"]
    assert places("I066") == ["store_app/tasks.py:2"]


def test_alias_from_another_module_of_the_project_is_followed():
    write("store/options.py", f"{IMPORT}live = config")
    write("store/views.py", "from .options import live\nSIZE = live.MAX_ITEMS")
    import_module("store.views")
    assert places("I066") == ["store/views.py:2"]


@pytest.mark.parametrize(
    ("code", "is_read"),
    [
        ("from store.raft_settings import Store; Store.LIMIT", True),
        ("from .raft_settings import Store as Live; Live.LIMIT", True),
        ("from . import raft_settings; raft_settings.Store.LIMIT", True),
        ("from .raft_settings import Store; Store.PLAIN", False),
        ("from . import models, raft_settings; models.Store.LIMIT", False),
        ("from . import raft_settings\nclass Store: LIMIT = 3\nStore.LIMIT", False),
    ],
)
def test_setting_of_a_class_is_told_from_a_constant(code, is_read):
    write("store/raft_settings.py", DECLARATION)
    import_module("store.raft_settings")
    write("store/tasks.py", code)
    assert places("I066") == (["store/tasks.py:1"] if is_read else [])


def test_lazy_modules_of_other_packages_are_left_alone(monkeypatch):
    monkeypatch.setitem(sys.modules, "store_lazy", object())
    write("store/views.py", READ)
    assert places("I066") == ["store/views.py:2"]


def test_only_runserver_and_the_deployment_checks_give_the_hint(monkeypatch):
    write("store/views.py", READ)
    for command in ("check", "migrate", "clearsessions"):
        monkeypatch.setattr(sys, "argv", ["manage.py", command])
        assert hints("I066", deploy=False) == []
    monkeypatch.setattr(sys, "argv", ["manage.py", "runserver", "8001"])
    (hint,) = hints("I066", deploy=False)
    assert hint.level == INFO
    assert hint.msg.startswith("config.MAX_ITEMS is read only once")


@pytest.mark.parametrize("wrong", [{"NO_KEY": 1}, {"SETTINGS": {"MAX_ITEMS": (None,)}}])
def test_wrong_configuration_is_left_to_the_other_checks(settings, monkeypatch, wrong):
    write("store/views.py", READ)
    monkeypatch.setattr(sys, "argv", ["manage.py", "runserver"])
    settings.RAFT_CONFIG = wrong
    assert hints("I066", deploy=False) == []
