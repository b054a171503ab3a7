"""A node that is a cluster of one, people with permissions, and their browsers."""

from __future__ import annotations

import re
from datetime import datetime, timedelta

import pytest
from django.apps import apps
from django.contrib.auth.models import Permission
from django.test import Client
from django.utils import timezone

from raft_config import config
from raft_config.permissions import create_group_permissions
from raft_config.schema import Setting
from raft_config.writing.planning.plan import ChangePlan

from ...support.html_forms import read_form

TIME = r"\d\d:\d\d"
"""A time of day as the pages write it."""

LIST = "/admin/raft_config/storedvalue/"
EDIT = f"{LIST}edit/"
LIMIT = f"{EDIT}?name=LIMIT"
ORDERS = f"{EDIT}?group=Orders"
LOOK = f"{EDIT}?group=Look"
HISTORY = "/admin/raft_config/change/"
DIFF = f"{HISTORY}diff/"
SCHEDULES = "/admin/raft_config/scheduledchange/"

SETTINGS = {
    "SITE_NAME": Setting("Shop", "Shown at the top.", group="Look"),
    "COLOUR": Setting("#000000", type="colour", group="Look"),
    "NOTE": Setting("", "Shown below.", type="text", group="Look"),
    "OPEN": Setting(default=True, help_text="Whether orders are taken.", group="Orders"),
    "LIMIT": Setting(10, "Orders an hour.", group="Orders"),
    "LOOSE": Setting(1, "In no group."),
}


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS=SETTINGS,
        VERSION_FILE=str(tmp_path / "version"),
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )
    create_group_permissions(apps.get_app_config("raft_config"), apps)


class Browser:
    """Somebody who is logged in: reads pages, and sends their last form with what they change."""

    def __init__(self, user):
        self.client = Client()
        self.client.force_login(user)

    def get(self, url, status=200):
        return self._checked(self.client.get(url), status)

    def text(self, url, status=200):
        return text_of(self.get(url, status))

    def form(self, url):
        return read_form(self.get(url).content.decode())

    def post(self, url, data, status=302, follow=False):
        response = self.client.post(url, data, follow=follow)
        return self._checked(response, 200 if follow and status == 302 else status)

    def send(self, url, status=302, **changes):
        """Open the page, change some of its fields, and press its button."""
        return self.post(url, changed(self.form(url), **changes), status, follow=status == 302)

    def send_again(self, response, status=302, **changes):
        """Press the button of the page in this response."""
        data = changed(read_form(response.content.decode()), **changes)
        return self.post(response.wsgi_request.get_full_path(), data, status, follow=status == 302)

    def send_reviewed(self, url, **changes):
        """Send the page, and confirm the review page that follows."""
        return self.send_again(self.send(url, 200, **changes))

    def _checked(self, response, status):
        url = response.wsgi_request.get_full_path()
        assert response.status_code == status, f"{url}: {text_of(response)}"
        return response


def changed(data, **changes):
    """The fields of a form with some changed; None leaves one out, as an empty box is."""
    names = {"LIMIT", "SITE_NAME", "COLOUR", "NOTE", "OPEN", "LOOSE", "KEY", "PINNED"}
    merged = dict(data)
    if changes.get("apply_at") or changes.get("expires_at"):
        changes.setdefault("when", "temporarily" if changes.get("expires_at") else "later")
    for name, value in changes.items():
        key = f"value-{name}" if name in names else name.replace("__", "-")
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = value
    return merged


def without_token(data):
    return {name: value for name, value in data.items() if name != "csrfmiddlewaretoken"}


def moment(**later):
    """A time to come, as a browser sends it: in the site's time zone."""
    now = datetime.now(timezone.get_current_timezone())
    return (now + timedelta(**later)).strftime("%Y-%m-%dT%H:%M:%S")


def text_of(response):
    """The page without markup, in one line."""
    page = re.sub(r'<span class="raft-date">(.*?)</span>', r"\1", response.content.decode())
    page = re.sub(r"</(?:span|ins|del)></bdi>(?=[:;,])", "", page)
    page = re.sub(r"<[^>]*>", " ", page)
    return " ".join(page.split())


def markup_of(response):
    """The page in one line, without the indentation at the start and the end of each element."""
    page = re.sub(r"\s+>", ">", response.content.decode())
    page = re.sub(r"(<\w[^>]*>)\n\s*", r"\1", page)
    page = re.sub(r"\n\s*</", "</", page)
    return " ".join(page.split())


@pytest.fixture
def editor(admin_user):
    return Browser(admin_user)


@pytest.fixture
def staff(django_user_model):
    def make(*codenames, name="eve"):
        user = django_user_model.objects.create_user(name, is_staff=True)
        found = Permission.objects.filter(
            content_type__app_label="raft_config", codename__in=codenames
        )
        assert len(found) == len(codenames)
        user.user_permissions.set(found)
        return Browser(user)

    return make


@pytest.fixture
def elsewhere():
    """Somebody else's change: returns its index."""

    def change(*, reset=(), user="bob", **values):
        return config.update(values, reset=reset, user=user, origin="api")

    return change


@pytest.fixture
def failing(monkeypatch):
    """Let the next proposals raise what a cluster in trouble would; None lets them through."""
    make = ChangePlan.make
    calls = []
    state = {"error": None}

    def attempt(plan, author):
        others = {"expected": plan.expected, "request_id": author.request_id}
        calls.append((dict(plan.values), others))
        if state["error"]:
            raise state["error"]
        return make(plan, author)

    monkeypatch.setattr(ChangePlan, "make", attempt)

    class Failing:
        def __call__(self, error):
            state["error"] = error

        @property
        def calls(self):
            return calls

    return Failing()
