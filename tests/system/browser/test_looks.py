"""Every page in each look of the admin: light, dark, on a phone, and in the themes people use.

`RAFT_CONFIG_TEST_PYTHON` names the Python that serves the pages, for one with another Django.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from contextlib import suppress
from importlib.util import find_spec
from types import SimpleNamespace

import pytest
import requests

from benchmarks.nodes import free_ports

from ...support.demos import ROOT, demo_environment
from .conftest import Person
from .test_admin import pages

PYTHON = os.environ.get("RAFT_CONFIG_TEST_PYTHON") or sys.executable


LOOKS = [
    *(("", "light", 1200), ("", "dark", 1200), ("", "light", 390), ("", "dark", 390)),
    *(("unfold", "light", 1200), ("unfold", "dark", 390)),
    *(("jazzmin", "light", 1200), ("jazzmin", "dark", 390)),
]


@pytest.fixture(scope="module")
def site(request, tmp_path_factory):
    """A cluster of one, whose admin has this theme."""
    if request.param and not find_spec(request.param):
        pytest.skip(f"django-{request.param} is not installed")
    port = free_ports(1)
    environment = demo_environment(
        tmp_path_factory.mktemp("look"),
        PORT=str(port),
        THEME=request.param,
        DJANGO_SETTINGS_MODULE="tests.system.browser.look_settings",
        DJANGO_SUPERUSER_PASSWORD="admin",
    )

    def manage(*arguments):
        command = [PYTHON, "manage.py", *arguments]
        return subprocess.Popen(command, cwd=ROOT, env=environment)  # noqa: S603 - our own

    assert manage("migrate", "-v0").wait(120) == 0
    user = ("--username", "admin", "--email", "", "--noinput")
    assert manage("createsuperuser", "-v0", *user).wait(60) == 0
    server = manage("runserver", "--noreload", f"127.0.0.1:{port}")
    try:
        url = f"http://127.0.0.1:{port}/"
        wait_until_it_answers(url)
        # What a theme puts around our pages is not ours.
        yield SimpleNamespace(url=lambda _: url, part="#content-main" if request.param else "html")
    finally:
        server.terminate()
        server.wait(20)


def wait_until_it_answers(url):
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with suppress(requests.RequestException):
            if requests.get(url, timeout=30).ok:
                return
        time.sleep(0.1)
    pytest.fail(f"nobody answers at {url}")


@pytest.mark.parametrize(
    ("site", "scheme", "width"),
    LOOKS,
    ids=[f"{theme or 'django'}-{scheme}-{width}" for theme, scheme, width in LOOKS],
    indirect=["site"],
)
def test_axe_finds_nothing_and_nothing_is_wider_than_the_window(site, chromium, axe, scheme, width):
    ada = Person(chromium, site, "a", color_scheme=scheme, viewport={"width": width, "height": 800})
    ada.page.on("dialog", lambda dialog: dialog.accept())
    found = {}
    for name, visit in pages(ada).items():
        visit()
        found[name] = axe(ada, site.part)
        if ada.page.evaluate("document.documentElement.scrollWidth") > width:
            found[name].append("wider than the window")
        if ada.page.locator("h1:visible").count() == 0:
            found[name].append("no heading")
    ada.close()
    assert {name: problems for name, problems in found.items() if problems} == {}


IS_UNCOVERED = """element => {
    const box = element.getBoundingClientRect();
    const found = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
    return element.contains(found);
}"""


@pytest.mark.parametrize(
    ("site", "scheme", "width"),
    LOOKS,
    ids=[f"{theme or 'django'}-{scheme}-{width}" for theme, scheme, width in LOOKS],
    indirect=["site"],
)
def test_message_and_saved_row_are_both_in_view_after_a_save(site, chromium, scheme, width):
    ada = Person(chromium, site, "a", color_scheme=scheme, viewport={"width": width, "height": 700})
    ada.edit("name=GOODS_SHOWN")
    ada.save("name=GOODS_SHOWN", GOODS_SHOWN="4" if ada.value("GOODS_SHOWN") == "3" else "3")
    ada.page.wait_for_function("document.querySelector('.raft-tabs').getBoundingClientRect().y < 0")
    for seen in (".raft-undo", "#row-GOODS_SHOWN a"):
        element = ada.page.locator(seen).first.element_handle()
        ada.page.wait_for_function(IS_UNCOVERED, arg=element)
    if site.part == "html":  # a theme may have no background colour that we know, so we blur
        messages = ada.page.locator(".raft-messages")
        before = messages.screenshot()
        ada.page.evaluate("document.getElementById('raft-list').style.filter = 'invert(1)'")
        assert messages.screenshot() == before, "rows show between the messages"
    ada.page.evaluate("document.body.classList.add('fixed-header')")  # Jazzmin's navbar_fixed
    ada.page.wait_for_function(IS_UNCOVERED, arg=ada.page.locator(".raft-undo").element_handle())
    ada.close()
