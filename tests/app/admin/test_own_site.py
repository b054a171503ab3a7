"""A project with an AdminSite of its own."""

from types import ModuleType

import pytest
from django.contrib import admin
from django.core.checks import run_checks
from django.urls import path

from raft_config import config
from raft_config.admin import register
from raft_config.conf.site import admin_path
from raft_config.models import StoredValue

from .conftest import Browser


@pytest.fixture
def serve(settings):
    def serve(*sites):
        urls = ModuleType("urls")
        urls.urlpatterns = [path(f"{site.name}/", site.urls) for site in sites]
        settings.ROOT_URLCONF = urls

    return serve


@pytest.fixture
def office():
    site = admin.AdminSite(name="office")
    register(site)
    return site


def warnings():
    return [found.msg for found in run_checks(tags=["raft_config"]) if found.id.endswith("W050")]


@pytest.mark.slow
@pytest.mark.parametrize("others", [(), (admin.site,)], ids=["alone", "beside Django's"])
def test_pages_save_and_link_within_the_site(serve, office, admin_user, others):
    serve(office, *others)
    browser = Browser(admin_user)
    browser.send("/office/raft_config/storedvalue/edit/?name=LIMIT", LIMIT="30")
    assert config.LIMIT == 30
    for page in ("storedvalue/", "storedvalue/edit/?name=LIMIT", "change/", "node/", "logentry/"):
        markup = browser.get(f"/office/raft_config/{page}").content.decode()
        assert '"/office/raft_config/' in markup
        assert '"/admin/' not in markup


def test_site_gets_ordinary_model_admins(office):
    assert all(issubclass(type(entry), admin.ModelAdmin) for entry in office._registry.values())
    assert office.check(None) == []


def test_model_that_is_registered_keeps_its_admin():
    site, own = admin.AdminSite(name="office"), type("Own", (admin.ModelAdmin,), {})
    site.register(StoredValue, own)
    register(site)
    assert type(site.get_model_admin(StoredValue)) is own


def test_check_warns_only_if_no_served_site_has_the_settings(serve, office):
    bare = admin.AdminSite(name="bare")
    serve(bare)
    assert warnings() == ["The settings are not on any admin site of this project (bare)."]
    serve(office, bare)
    assert warnings() == []
    serve()
    assert warnings() == []


def test_link_in_a_notification_leads_to_the_site_that_has_the_page(serve, office):
    serve(office, admin.AdminSite(name="admin"))
    path = admin_path("storedvalue_request", number=7)
    assert path == "/office/raft_config/storedvalue/requests/7/"
