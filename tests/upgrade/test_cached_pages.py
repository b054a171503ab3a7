"""During a deployment, the last release and this one serve pages from the same cache."""

import pytest

from ..support.project import Project
from ..support.releases import code_of

pytestmark = pytest.mark.long

SETTINGS = """
ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "urls"
RAFT_CONFIG["CONTEXT"] = lambda request: {"country": request.headers.get("Country")}
BACKEND = "django.core.cache.backends.filebased.FileBasedCache"
CACHES = {"default": {"BACKEND": BACKEND, "LOCATION": HERE / "cache"}}
"""
URLS = """
import os
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.cache import cache_page
from raft_config import config

@cache_page(600)
def page(request, name):
    return HttpResponse(f"{config[name]}:{os.environ['RELEASE']}")

urlpatterns = [path("<name>/<anything>", lambda request, name, anything: page(request, name))]
"""
VISIT = """
from django.test import Client
for url, country in %r:
    print(Client().get(url, headers={"Country": country}).text)
"""


def test_each_release_serves_the_pages_that_the_other_has_cached(tmp_path, tmp_path_factory):
    site = Project(tmp_path)
    site.configure(SETTINGS)
    site.write("urls.py", URLS)
    site.manage("migrate")
    site.manage("raft_config", "set", "MAX_ITEMS", "20", "--when", "country is CH", "99")
    old_code = code_of("f4f7ad33", tmp_path_factory.mktemp("old"))
    paths = {"new": site.environment["PYTHONPATH"], "old": f"{old_code}:{tmp_path}"}

    def visit(release, *visits):
        """Each page has its value, and the release that rendered it."""
        site.environment |= {"PYTHONPATH": paths[release], "RELEASE": release}
        return site.manage("shell", "-v0", "-c", VISIT % (visits,)).split()

    plain, first, second = "/SITE_NAME/1", "/MAX_ITEMS/1", "/MAX_ITEMS/2"
    assert visit("new", (plain, "DE"), (first, "DE"), (first, "CH")) == [
        "Shop:new",
        "20:new",
        "99:new",
    ]
    # The old release knows only the first copy.
    assert visit("old", (plain, "DE"), (first, "CH"), (second, "DE")) == [
        "Shop:new",
        "20:new",
        "20:old",
    ]
    assert visit("new", (second, "DE"), (first, "CH")) == ["20:old", "99:new"]
