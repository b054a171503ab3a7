"""A tab of Chromium or of Firefox, with the few actions that tests of both browsers need.

Playwright cannot drive Debian's Firefox, so Mozilla's Marionette does.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import warnings
from contextlib import contextmanager, suppress

import pytest

from benchmarks.nodes import free_ports, wait_for

PATIENCE_SECONDS = 90
QUIET_FIREFOX = {
    "app.normandy.enabled": False,
    "app.update.disabledForTesting": True,
    "browser.startup.homepage_override.mstone": "ignore",
    "browser.startup.page": 0,
    "datareporting.healthreport.uploadEnabled": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "extensions.update.enabled": False,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.dns.disabled": True,  # only localhost is found
    "network.proxy.type": 0,
    "toolkit.telemetry.enabled": False,
}


class Tab:
    """Elements are given as CSS selectors. A subclass has `open`, `evaluate`, `click`, `keys`."""

    def wait_for(self, expression):
        def holds():
            with suppress(self.script_error):  # the page is being replaced
                return self.evaluate(expression)
            return False

        wait_for(holds, PATIENCE_SECONDS)

    @contextmanager
    def loading(self):
        origin = self.evaluate("String(performance.timeOrigin)")
        yield
        self.wait_for(f"performance.timeOrigin != {origin} && document.readyState == 'complete'")

    def navigate(self, script):
        with self.loading():
            self.evaluate(f"setTimeout(() => {script}, 100)")

    def follow(self, selector):
        with self.loading():
            self.click(selector)

    def on(self, selector, script):
        return self.evaluate(f"document.querySelector({json.dumps(selector)}).{script}")

    def type(self, selector, text):
        self.on(selector, "select()")
        self.keys(selector, text)

    def pick(self, selector, value):
        """Choose from a list or a calendar."""
        self.on(selector, f"value = {json.dumps(value)}")
        self.on(selector, "dispatchEvent(new Event('input', {bubbles: true}))")


class ChromiumTab(Tab):
    def __init__(self, page):
        self.script_error = pytest.importorskip("playwright.sync_api").Error
        self.page = page
        page.on("dialog", lambda dialog: dialog.accept())

    def open(self, url):
        self.page.goto(url)

    def evaluate(self, expression):
        return self.page.evaluate(expression)

    def click(self, selector):
        self.page.click(selector)

    def keys(self, selector, text):
        self.page.focus(selector)
        self.page.keyboard.type(text)


class FirefoxTab(Tab):
    def __init__(self, client):
        self.script_error = pytest.importorskip("marionette_driver.errors").JavascriptException
        self.client = client

    def open(self, url):
        self.client.navigate(url)

    def evaluate(self, expression):
        return self.client.execute_script(f"return {expression}", sandbox=None)

    def click(self, selector):
        self.on(selector, "scrollIntoView({block: 'center'})")
        self.client.find_element("css selector", selector).click()

    def keys(self, selector, text):
        self.on(selector, "focus()")
        self.client.actions.sequence("key", "keyboard").send_keys(text).perform()


@contextmanager
def running_firefox(profile):
    """Start a headless Firefox with this empty folder as its profile, and yield its tab."""
    marionette = pytest.importorskip("marionette_driver.marionette")
    binary = shutil.which("firefox-esr") or shutil.which("firefox")
    if binary is None:
        pytest.skip("Firefox is not installed")
    port = free_ports(1)
    preferences = {**QUIET_FIREFOX, "marionette.port": port}
    lines = [f'user_pref("{name}", {json.dumps(value)});' for name, value in preferences.items()]
    (profile / "user.js").write_text("\n".join(lines), encoding="utf-8")
    command = [binary, "--headless", "--marionette", "--no-remote", "--profile", profile]
    with subprocess.Popen(command) as process:  # noqa: S603 - our own arguments
        try:
            client = marionette.Marionette("127.0.0.1", port=port)
            with warnings.catch_warnings():
                # While the client waits for Firefox, it leaves the socket of a failed attempt open.
                warnings.simplefilter("ignore", ResourceWarning)
                client.start_session(timeout=PATIENCE_SECONDS)
            yield FirefoxTab(client)
            client.delete_session()
        finally:
            process.terminate()
