"""The settings page of docs/settings/forms.md in a browser, also with django-crispy-forms."""

import pytest
from django import forms

from raft_config import Setting, config

from ...app.forms.conftest import form_of
from ...app.forms.test_page import TEMPLATE, shop  # noqa: F401 - a fixture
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
    assert "Somebody else has changed this to “Large”." in save(person)
    assert "The settings are saved." in save(person)
    assert (config.CUP, config.BOX) == ("m", "l")
