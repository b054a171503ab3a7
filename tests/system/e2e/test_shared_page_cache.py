"""A cluster whose nodes share one page cache is upgraded node by node, and goes back."""

from contextlib import ExitStack, suppress

import pytest
import requests

from benchmarks.nodes import wait_for

from ...support.releases import code_of
from .growing import Writer, growing
from .test_earlier_releases import code_in, deploy, manage
from .test_growth import check_all

pytestmark = [pytest.mark.e2e, pytest.mark.long]

BEFORE_COPIES_OF_PAGES = "f4f7ad33"

SETTINGS = """
from pathlib import Path
from demo_site.settings import *

ROOT_URLCONF = "cached_urls"
RAFT_CONFIG["CONTEXT"] = lambda request: {"country": request.headers.get("Country")}
BACKEND = "django.core.cache.backends.filebased.FileBasedCache"
CACHES = {"default": {"BACKEND": BACKEND, "LOCATION": Path(__file__).with_name("cache")}}
"""
URLS = """
import uuid
from django.http import JsonResponse
from django.urls import path
from django.views.decorators.cache import cache_page
from demo_site.urls import urlpatterns
from raft_config import config

@cache_page(3600)
def page(request, name):
    return JsonResponse({"value": config[name], "rendering": uuid.uuid4().hex})

urlpatterns += [path("cached/<name>", page)]
"""


def visit(nodes, node_id, name, country):
    """As through a load balancer: the host, and so the cache key, is the same on each node."""
    url = f"{nodes.cluster.node(node_id).site_url.rstrip('/')}/cached/{name}"
    headers = {"Host": "localhost", "Country": country}

    def answers():
        with suppress(requests.ConnectionError):
            return [requests.get(url, headers=headers, timeout=60)]

    (answer,) = wait_for(answers)
    answer.raise_for_status()
    return answer.json()


def test_both_releases_serve_from_one_cache(tmp_path, tmp_path_factory, monkeypatch):
    release = code_of(BEFORE_COPIES_OF_PAGES, tmp_path_factory.mktemp("release"))
    (tmp_path / "cached_settings.py").write_text(SETTINGS)
    (tmp_path / "cached_urls.py").write_text(URLS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))

    def check_pages(upgraded):
        """The earlier release gives the first copy to everybody, as it always did."""
        for node_id in "abc":
            assert visit(nodes, node_id, "SALE_PERCENT", "CH") == plain
            assert visit(nodes, node_id, "GOODS_SHOWN", "DE") == first
            expected = second if node_id in upgraded else first
            assert visit(nodes, node_id, "GOODS_SHOWN", "CH") == expected

    with ExitStack() as stack:
        with code_in(release):
            nodes = stack.enter_context(growing(3, room=3, settings_module="cached_settings"))
            rule = ("--when", "country is CH", "9")
            manage(nodes, "a", "raft_config", "set", "GOODS_SHOWN", "4", *rule)
            writer = stack.enter_context(Writer(nodes, "a"))
        plain = visit(nodes, "a", "SALE_PERCENT", "DE")
        deploy(nodes, "b")
        first = visit(nodes, "b", "GOODS_SHOWN", "DE")
        second = visit(nodes, "b", "GOODS_SHOWN", "CH")
        assert (first["value"], second["value"]) == (4, 9)
        check_pages("b")
        deploy(nodes, "c")
        check_pages("bc")
        deploy(nodes, "a")
        check_pages("abc")
        with code_in(release):
            for node_id, upgraded in ("a", "bc"), ("b", "c"), ("c", ""):
                deploy(nodes, node_id)
                check_pages(upgraded)
        writer.ends()
        check_all(nodes, writer)
