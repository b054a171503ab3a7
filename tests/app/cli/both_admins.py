"""A project with constance and raft_config, which enters each case in both admins.

Its arguments are its folder, and optionally a pattern for the titles of the cases. It prints a
line of JSON for each default and each input: the title, and the value that each app then reads.
"""

import copy
import datetime as dt
import json
import re
import sys
from importlib.util import find_spec
from pathlib import Path

import django
from django.conf import settings  # noqa: TID251 - it is the project
from django.core.management import call_command
from django.test import Client, override_settings

from raft_config.storage import sqlite_database

from ... import settings as usual
from ...support.html_forms import read_form
from .constance_cases import CASES

WIDGETS = ["django_json_widget", "tinymce", "colorfield", "django_ace"]
FAILURES = {200: "refused", 500: "crashed"}


def configure(folder):
    names = ("SECRET_KEY", "MIDDLEWARE", "TEMPLATES", "STATIC_URL", "ROOT_URLCONF")
    settings.configure(
        **{name: getattr(usual, name) for name in names},
        ALLOWED_HOSTS=["testserver"],
        TIME_ZONE="Europe/Berlin",
        INSTALLED_APPS=[*usual.INSTALLED_APPS, "constance", *filter(find_spec, WIDGETS)],
        DATABASES={"default": sqlite_database(folder / "db.sqlite3")},
        CONSTANCE_BACKEND="constance.backends.database.DatabaseBackend",
        RAFT_CONFIG={"VERSION_FILE": str(folder / "version"), "WRITE_TIMEOUT_SECONDS": 60},
    )
    django.setup()
    call_command("migrate", verbosity=0)


def described(value):
    """The value with its type. Two datetimes are the same if they are the same moment."""
    if isinstance(value, dt.datetime) and value.tzinfo:
        value = value.astimezone(dt.timezone.utc)
    return repr(value)


def form_at(client, url):
    return read_form(client.get(url).content.decode())


def enter(client, url, shown, key, typed):
    """Replace the controls of the setting in the form, and save. Return the status."""
    if isinstance(typed, dict) and key in shown:  # one control for the date and the time
        typed = "T".join(typed.values())
    data = {name: text for name, text in shown.items() if name != key}
    controls = typed if isinstance(typed, dict) else {"": typed}
    data |= {key + suffix: text for suffix, text in controls.items() if text is not None}
    return client.post(url, data).status_code


def in_constance(client, name, declaration, fields, inputs):
    from constance import config, forms  # noqa: PLC0415 - after the settings
    from constance import settings as declared  # noqa: PLC0415
    from constance.models import Constance  # noqa: PLC0415

    declared.CONFIG, declared.ADDITIONAL_FIELDS = {name: declaration}, fields
    forms.FIELDS.update(forms.parse_additional_fields(copy.deepcopy(fields)))
    getattr(config, name)  # the first read stores the default
    yield described(getattr(config, name))
    url = "/admin/constance/config/"
    shown = form_at(client, url)
    for typed in inputs:
        status = enter(client, url, shown, name, typed)
        yield described(getattr(config, name)) if status == 302 else FAILURES[status]
        Constance.objects.all().delete()


def in_raft_config(client, name, declaration, fields, inputs):
    from raft_config import config, schema  # noqa: PLC0415 - after the settings

    declared = {**settings.RAFT_CONFIG, "SETTINGS": {name: declaration}, "FIELDS": fields}
    with override_settings(RAFT_CONFIG=declared):
        if schema.problems():
            yield from ["not declared"] * (1 + len(inputs))
            return
        yield described(config[name])
        url, shown = f"/admin/raft_config/storedvalue/edit/?name={name}", None
        for typed in inputs:
            if config.source(name) != "default":
                config.reset(name)
                shown = None
            shown = shown or form_at(client, url)
            status = enter(client, url, shown, f"value-{name}", typed)
            yield described(config[name]) if status == 302 else FAILURES[status]


def compare(pattern=""):
    from django.contrib.auth.models import User  # noqa: PLC0415 - after the settings

    client = Client(raise_request_exception=False)
    client.force_login(User.objects.create_superuser("editor"))
    for number, (title, case) in enumerate(CASES.items()):
        if not re.search(pattern, title):
            continue
        fields = {"own": [case.field, case.options]} if case.field else {}
        given = client, f"S{number}", (case.default, "", *fields), fields, case.inputs
        results = list(in_constance(*given)), list(in_raft_config(*given))
        for typed, *both in zip(["default", *map(repr, case.inputs)], *results, strict=True):
            yield f"{title}: {typed}", *both


if __name__ == "__main__":
    configure(Path(sys.argv[1]))
    for result in compare(*sys.argv[2:]):
        print(json.dumps(result), flush=True)  # noqa: T201 - the answer
