"""Apps declare settings as attributes of a class, and read their values there."""

import sys
import types
from typing import ClassVar, Final
from unittest import mock

import pytest
from django.apps import apps
from django.core.checks import run_checks
from django.core.exceptions import ValidationError
from django.template import Context, Template
from django.test import override_settings
from django.utils.module_loading import autodiscover_modules

from raft_config import config
from raft_config.exceptions import ConfigurationError
from raft_config.schema import Setting, Settings, bind, declared, groups, problems
from raft_config.schema.declarative import SettingDescriptor, registry


@pytest.fixture(autouse=True)
def _restored():
    """Forget the classes of the test, and the function that reads them."""
    classes, read = registry.classes, SettingDescriptor.read
    with override_settings(RAFT_CONFIG={}):
        yield
    registry.classes = classes
    bind(read)


def test_template_reads_a_setting_of_a_class():
    class Shop(Settings):
        SIZE = Setting(10)

    assert Template("{{ Shop.SIZE }}").render(Context({"Shop": Shop})) == "10"


def test_plain_value_in_a_class_gets_a_warning_unless_it_is_marked_as_a_constant():
    class Shop(Settings):
        SIZE: int = 10
        width: int
        PAIR = (20, "Help")
        PLANS = (("a", "A"),)
        PLAN: str = Setting("a", choices=PLANS)
        LIMIT: Final = 5
        OTHER: ClassVar[int] = 5
        KIND = int
        _PRIVATE = note = 5

    found = [
        message
        for message in run_checks(tags=["raft_config"], databases=[])
        if message.id.endswith("W058")
    ]
    assert [message.msg.partition("Shop.")[2] for message in found] == [
        f"{name} is not a setting." for name in ("SIZE", "width", "PAIR")
    ]


def test_first_guesses_get_an_answer_that_helps():
    class Shop(Settings):
        SIZE = Setting(10)

    with pytest.raises(TypeError, match=r"no option 'min'.*MinValueValidator"):
        Setting(20, min=1)
    with pytest.raises(TypeError, match=r"no option 'description'.* options are default, help_"):
        Setting(20, description="")
    with pytest.raises(AttributeError, match=r"no method or setting is_enabled.* config\.NAME"):
        config.is_enabled("SHOP_SIZE")
    for typo in ("shop_size", "shop_sise", "SHOP_SISE"):
        with pytest.raises(AttributeError, match="Did you mean 'SHOP_SIZE'"):
            getattr(config, typo)


def test_an_attribute_is_a_setting_named_after_class_and_attribute():
    class ShopFront(Settings):
        MAX_ITEMS = Setting(20)
        TITLE = Setting("Shop", group="Look")

    assert declared()["SHOP_FRONT_MAX_ITEMS"].default == 20
    assert groups()["ShopFront"] == ["SHOP_FRONT_MAX_ITEMS"]
    assert groups()["Look"] == ["SHOP_FRONT_TITLE"]


@pytest.mark.parametrize(
    ("name", "setting"),
    [("Shop", "SHOP_X"), ("HTTPClient", "HTTP_CLIENT_X"), ("Oauth2Login", "OAUTH2_LOGIN_X")],
)
def test_setting_name_begins_with_the_class_name_in_upper_case(name, setting):
    types.new_class(name, (Settings,), exec_body=lambda body: body.update(X=Setting(1)))
    assert setting in declared()


def test_prefix_and_group_may_be_named():
    class Shop(Settings, prefix="", group="Of the shop"):
        OPEN = Setting(default=True)

    assert declared()["OPEN"].group == "Of the shop"


def test_an_attribute_is_read_by_the_function_that_is_bound():
    class Shop(Settings):
        PRICE = Setting("1.50", type=float)

    assert Shop.PRICE == 1.5
    bind(lambda name: f"the value of {name}")
    assert Shop.PRICE == "the value of SHOP_PRICE"


def test_subclass_inherits_settings_without_declaring_them_again():
    class Shop(Settings):
        MAX_ITEMS = Setting(20)

    class Big(Shop):
        EXTRA = Setting(1)

    assert Big.MAX_ITEMS == 20
    assert [name for name in declared() if "MAX_ITEMS" in name] == ["SHOP_MAX_ITEMS"]
    assert "BIG_EXTRA" in declared()


def test_a_setting_cannot_be_assigned_deleted_or_added_to_a_class():
    class Shop(Settings):
        MAX_ITEMS = Setting(20)

    class Big(Shop):
        pass

    for owner in (Shop, Big):
        with pytest.raises(AttributeError, match=r'config\.set\("SHOP_MAX_ITEMS"'):
            owner.MAX_ITEMS = 3
    with pytest.raises(AttributeError, match="read-only"):
        del Shop.MAX_ITEMS
    with pytest.raises(AttributeError, match="in the body"):
        Shop.MORE = Setting(5)
    with pytest.raises(TypeError, match="no instances"):
        Shop()
    assert Shop.MAX_ITEMS == 20


def test_other_attributes_are_the_classs_own():
    class Shop(Settings):
        note = "x"

    Shop.note = "y"
    assert Shop.note == "y"


def test_a_class_that_is_declared_later_is_noticed():
    before = declared()

    class Shop(Settings):
        MAX_ITEMS = Setting(20)

    assert "SHOP_MAX_ITEMS" not in before
    assert "SHOP_MAX_ITEMS" in declared()
    assert declared() is declared()


def test_a_module_that_is_loaded_again_declares_nothing_twice():
    def load():
        class Shop(Settings):
            MAX_ITEMS = Setting(20)

    load()
    load()
    assert problems() == []


def test_a_name_declared_twice_names_both_places():
    class Shop(Settings):
        MAX_ITEMS = Setting(20)

    class Other(Settings, prefix="SHOP_"):
        MAX_ITEMS = Setting(21)

    twice = {"SETTINGS": {"SHOP_MAX_ITEMS": Setting(1)}}
    with override_settings(RAFT_CONFIG=twice), pytest.raises(ConfigurationError) as caught:
        declared()
    assert "Shop.MAX_ITEMS" in str(caught.value)
    assert "RAFT_CONFIG[\"SETTINGS\"]['SHOP_MAX_ITEMS']" in str(caught.value)
    (problem,) = problems()
    assert "Shop.MAX_ITEMS" in str(problem)
    assert "Other.MAX_ITEMS" in str(problem)


def test_a_wrong_declaration_names_its_class():
    class Shop(Settings):
        MAX_ITEMS = Setting("x", type=int)

    with pytest.raises(
        ConfigurationError, match=r"test_declarative.*Shop\.MAX_ITEMS has a default"
    ):
        declared()


def test_setting_cannot_be_named_clean():
    with pytest.raises(TypeError, match="choose another name"):

        class Shop(Settings):
            clean = Setting(1)


@pytest.fixture
def app_with_settings(tmp_path, monkeypatch):
    """Install an app whose raft_settings.py holds the text."""
    name = "app_of_the_settings_tests"

    def install(text):
        package = tmp_path / name
        package.mkdir()
        (package / "__init__.py").touch()
        (package / "raft_settings.py").write_text(text)
        monkeypatch.syspath_prepend(tmp_path)
        apps.set_installed_apps(["raft_config", name])  # as django.setup() does

    yield install
    apps.unset_installed_apps()
    for module in (name, f"{name}.raft_settings"):
        sys.modules.pop(module, None)


def test_the_raft_settings_of_every_app_are_found(app_with_settings):
    app_with_settings(
        "from raft_config.schema import Setting, Settings\n"
        "class Found(Settings):\n    X = Setting(5)\n"
    )
    autodiscover_modules("raft_settings")  # once more, which changes nothing
    assert declared()["FOUND_X"].default == 5


@pytest.mark.parametrize(
    ("text", "error"), [("import no_such_module", ImportError), ("1 / 0", ZeroDivisionError)]
)
def test_raft_settings_that_cannot_be_loaded_fail_loudly(app_with_settings, text, error):
    with pytest.raises(error):
        app_with_settings(text)


def test_mock_replaces_a_setting_for_the_class_and_for_config():
    class Shop(Settings):
        PAGE = Setting(20)

    class Outlet(Shop): ...

    with mock.patch.object(Shop, "PAGE", 3):
        with mock.patch.object(Outlet, "PAGE", "4"):
            assert (Shop.PAGE, Outlet.PAGE, config.SHOP_PAGE) == (4, 4, 4)
        with pytest.raises(ValidationError), mock.patch.object(Shop, "PAGE", "many"):
            pass
        with pytest.raises(AttributeError, match="read-only"):
            Shop.PAGE = 5
        assert (Shop.PAGE, config.SHOP_PAGE) == (3, 3)
    assert (Shop.PAGE, Outlet.PAGE, config.SHOP_PAGE) == (20, 20, 20)
