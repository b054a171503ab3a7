"""The settings page of docs/settings/forms.md in a browser, also with django-crispy-forms."""

import shutil
from importlib.resources import files

import pytest
from django import forms

from raft_config import Setting, config

from ...app.forms.conftest import form_of
from ...app.forms.test_page import HTMX_TEMPLATE, TEMPLATE, shop  # noqa: F401 - a fixture
from .conftest import BINARIES, QUIET, Person
from .test_inputs import AWKWARD, SIZES, changed_since, declare, site, stored, visit  # noqa: F401

# ruff: noqa: F811 - the arguments are those fixtures

STYLES = {
    "plain": "{{ form }}",
    "by hand": "{% for field in form.visible_fields %}{{ field.as_field_group }}{% endfor %}",
    "crispy": "{% load crispy_forms_tags %}{{ form|crispy }}",
    "crispy layout": "{% load crispy_forms_tags %}{% crispy form %}{{ form.shown_input }}",
}


def helper_with_layout(form):
    helper = pytest.importorskip("crispy_forms.helper").FormHelper()
    layout = pytest.importorskip("crispy_forms.layout")
    helper.layout = layout.Layout(layout.Fieldset("Shop", *form.Meta.fields))
    helper.form_tag = False
    return helper


@pytest.fixture(params=STYLES)
def open_page(request, site, shop, visit, settings):
    if request.param.startswith("crispy"):
        pytest.importorskip("crispy_bootstrap5")
        settings.INSTALLED_APPS = [*settings.INSTALLED_APPS, "crispy_forms", "crispy_bootstrap5"]
        settings.CRISPY_ALLOWED_TEMPLATE_PACKS = ["bootstrap5"]
        settings.CRISPY_TEMPLATE_PACK = "bootstrap5"
    html = TEMPLATE.replace("{{ form }}", STYLES[request.param])
    (folder,) = settings.TEMPLATES[0]["DIRS"]
    (folder / "shop/settings.html").write_text(html)

    def open_page(form_class):
        form_class.helper = property(helper_with_layout)
        shop.ShopSettingsView.form_class = form_class
        person = visit()
        person.page.goto(f"{site.url('a')}settings/")
        return person

    return open_page


def save(person):
    person.press("Save")
    return person.page.inner_text("body")


def test_only_what_was_typed_is_saved_even_after_an_error(open_page, declare):
    declare(**{name: setting for name, (setting, _value) in AWKWARD.items()})
    index = config.update({name: stored(value) for name, (_setting, value) in AWKWARD.items()})
    person = open_page(form_of(*config))
    person.page.fill("[name=BANNER]", "Sale")
    person.page.fill("[name=LIMIT]", "many")
    assert "Enter a whole number." in save(person)
    person.page.fill("[name=LIMIT]", "5")
    file = {"name": "new.txt", "mimeType": "text/plain", "buffer": b"new"}
    person.page.set_input_files("[type=file][name=FILE]", file)
    assert "The settings are saved." in save(person)
    assert changed_since(index) == {"BANNER", "LIMIT", "FILE"}


def test_old_tab_with_only_radio_buttons_undoes_nothing_and_shows_a_conflict(open_page, declare):
    size = Setting("s", choices=[*SIZES, ("m", "Medium")])
    declare(CUP=size, BOX=size)
    widgets = {"CUP": forms.RadioSelect, "BOX": forms.RadioSelect}
    person = open_page(form_of(*widgets, meta={"widgets": widgets}))
    config.update({"CUP": "l", "BOX": "l"})
    person.page.check("[name=CUP][value=m]")
    assert "This was changed to “Large” in the meantime." in save(person)
    assert "The settings are saved." in save(person)
    assert (config.CUP, config.BOX) == ("m", "l")


@pytest.fixture
def shop_settings(shop, visit, declare):
    declare(BANNER=Setting(""), MAX_ITEMS=Setting(20), NEW_CHECKOUT=Setting(False))


@pytest.mark.usefixtures("site", "shop_settings")
@pytest.mark.parametrize("keeps_pages", [False, True], ids=["reloading", "back-forward cache"])
def test_value_that_is_typed_again_after_back_is_saved(site, shop, visit, chromium, keeps_pages):
    visit()  # creates the account
    browser = chromium.browser_type.launch(
        executable_path=next(filter(None, map(shutil.which, BINARIES))),
        args=list(QUIET),
        ignore_default_args=["--disable-back-forward-cache"] if keeps_pages else [],
    )
    with browser:
        person = Person(browser, site, "a")
        shop.ShopSettingsView.success_url = "/settings/?saved"
        person.page.goto(f"{site.url('a')}settings/")
        person.page.fill("[name=MAX_ITEMS]", "200")
        save(person)
        person.page.evaluate("history.back()")
        person.page.wait_for_function("!location.search && document.readyState === 'complete'")
        person.page.fill("[name=MAX_ITEMS]", "20")
        assert "was not saved" not in save(person)
    assert config.MAX_ITEMS == 20


@pytest.mark.usefixtures("site", "shop_settings")
@pytest.mark.parametrize("release", [2, 4])
def test_flag_is_ticked_and_unticked_with_htmx(site, shop, visit, settings, release):
    htmx = files(pytest.importorskip("django_htmx")) / f"static/django_htmx/htmx-{release}.min.js"
    (folder,) = settings.TEMPLATES[0]["DIRS"]
    (folder / "shop/settings.html").write_text(HTMX_TEMPLATE)
    page = visit().page
    page.goto(f"{site.url('a')}settings/")
    page.add_script_tag(content=htmx.read_text("utf-8"))
    for is_on in (True, False, True):
        page.evaluate("document.forms[0].isOld = true")
        page.click("[name=NEW_CHECKOUT]")
        page.wait_for_function("!document.forms[0].isOld && !document.querySelector('.htmx-added')")
        assert page.get_by_role("status").all_inner_texts() == ["The settings are saved."]
        assert config.NEW_CHECKOUT is is_on
