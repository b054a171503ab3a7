"""`import_constance` in a project that used django-constance, with the database backend."""

from __future__ import annotations

import json

import pytest

from ...support.project import Project

MEMORY = "constance.backends.memory.MemoryBackend"
NOTE_ON_UTC = (
    "BUILT_AT: here your code gets a datetime in UTC, not in the zone in which it was entered. "
    "Unless it is None, pass it to timezone.localtime() before you use its day or hour."
)


SET = """
from constance import config
import datetime as dt
from decimal import Decimal
config.SITE_NAME = "Käse & Co"
config.MAX_ITEMS                        # read only: constance stores the default
config.TAX = Decimal("0.070")
config.OPEN = False
config.SALE_FROM = dt.date(2025, 3, 1)
config.OPENS_AT = dt.time(9, 0)
config.BUILT_AT = dt.datetime(2025, 3, 1, 12, 0)
config.PAUSE = dt.timedelta(hours=1)
config.FEEDBACK = "no"
"""
CHECK = """
from raft_config import config
import datetime as dt
from decimal import Decimal
assert config.SITE_NAME == "Käse & Co"
assert (config.MAX_ITEMS, config.source("MAX_ITEMS")) == (20, "default")
assert config.TAX == Decimal("0.070")
assert config.OPEN is False
assert config.SALE_FROM == dt.date(2025, 3, 1)
assert config.OPENS_AT == dt.time(9, 0)
assert config.BUILT_AT == dt.datetime(2025, 3, 1, 11, 0, tzinfo=dt.timezone.utc)
assert config.PAUSE == dt.timedelta(hours=1)
assert config.FEEDBACK == "no"
"""


@pytest.mark.slow
def test_values_that_differ_from_their_default_are_moved_as_one_entry(project):
    _, _, dry, moved, _, again, history = project(
        ["migrate", "--verbosity=0"],
        ["!", SET],
        ["import_constance", "--dry-run"],
        ["import_constance", "--user", "eve"],
        ["!", CHECK],
        ["import_constance"],
        ["raft_config", "history", "--json"],
    )
    shown = dry.out.splitlines()
    assert shown[0] == "SITE_NAME: Shop -> Käse & Co"
    assert "PAUSE: 00:05:00 -> 01:00:00" in shown
    assert not any(line.startswith(("MAX_ITEMS", "RATIO")) for line in shown)
    assert shown[-1] == "Nothing was copied: this is a dry run"
    # Only the dry run searches the code, and this repository's benchmarks use constance.
    without_edits = [line for line in shown if not line.startswith("benchmarks/")]
    assert moved.out.splitlines()[:-1] == without_edits[:-1]
    assert moved.out.splitlines()[-1].startswith("Copied 8 (index ")
    assert (again.code, again.out.splitlines()) == (0, [NOTE_ON_UTC, "Nothing to copy"])
    found = json.loads(history.out)
    assert len({change["index"] for change in found}) == 1
    assert {change["origin"] for change in found} == {"import"}


@pytest.mark.long
def test_what_was_changed_here_already_is_left_alone_by_default(project):
    _, _, _, left, value, overwritten, other_value = project(
        ["migrate", "--verbosity=0"],
        ["!", "from constance import config; config.MAX_ITEMS = 30"],
        ["raft_config", "set", "MAX_ITEMS=40"],
        ["import_constance"],
        ["raft_config", "get", "MAX_ITEMS"],
        ["import_constance", "--overwrite"],
        ["raft_config", "get", "MAX_ITEMS"],
    )
    assert left.out.splitlines() == [
        "Skipped, because another value is stored here: MAX_ITEMS: 40 -> 30",
        NOTE_ON_UTC,
        "Nothing was copied",
        "Different here and in constance: MAX_ITEMS. Add --overwrite to copy from constance.",
    ]
    assert (value.out, other_value.out) == ("40\n", "30\n")
    assert overwritten.out.splitlines()[0] == "MAX_ITEMS: 40 -> 30"


@pytest.mark.long
def test_value_that_cannot_be_moved_is_named_and_nothing_is_moved_without_partial(
    project,
):
    spoil = """
from constance.models import Constance
from constance import config
config.SITE_NAME = "Deli"
Constance.objects.create(key="MAX_ITEMS", value='{"__type__": "default", "__value__": "many"}')
Constance.objects.create(key="TAX", value="{")
"""
    _, _, refused, value, partial, other_value = project(
        ["migrate", "--verbosity=0"],
        ["!", spoil],
        ["import_constance"],
        ["raft_config", "get", "SITE_NAME"],
        ["import_constance", "--partial", "--json"],
        ["raft_config", "get", "SITE_NAME"],
    )
    assert refused.code == 1
    assert "MAX_ITEMS: cannot be copied: Enter a whole number." in refused.out
    assert "TAX: cannot be copied: constance cannot read it" in refused.out
    assert refused.out.splitlines()[-1].startswith("Nothing was copied. ")
    assert value.out == "Shop\n"
    assert partial.code == 0
    assert json.loads(partial.out)["problems"].keys() == {"MAX_ITEMS", "TAX"}
    assert other_value.out == "Deli\n"


@pytest.mark.long
def test_what_the_environment_decides_is_left_alone_and_the_rest_is_moved(project):
    declare = """
import os
from raft_config.schema import Setting, declared
from tests.app.cli.constance_project import CONFIG
from django.conf import settings
os.environ["SHOP_MAX_ITEMS"] = "33"
given = {**CONFIG, "MAX_ITEMS": Setting(20, env="SHOP_MAX_ITEMS")}
settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "SETTINGS": given}
from django.test.signals import setting_changed
setting_changed.send(None, setting="RAFT_CONFIG", value=None, enter=True)
"""
    *_, moved = project(
        ["migrate", "--verbosity=0"],
        ["!", "from constance import config\nconfig.SITE_NAME, config.MAX_ITEMS = 'x', 40"],
        ["!", declare],
        ["import_constance"],
    )
    assert moved.out.splitlines()[:2] == [
        "SITE_NAME: Shop -> x",
        "MAX_ITEMS: set by an environment variable of this node, skipped",
    ], moved.error


@pytest.mark.long
def test_undeclared_settings_are_reported_with_what_to_paste(project):
    _, _, refused = project(
        ["migrate", "--verbosity=0"],
        ["import_constance", "--dry-run"],
        ["import_constance"],
        declared=False,
    )
    assert refused.code == 1
    lines = refused.out.splitlines()
    assert lines[0].startswith("Not declared yet: SITE_NAME, MAX_ITEMS, ")
    assert lines[2:] == [
        "# Declare keys and passwords with secret=True, or the import will show them.",
        "RAFT_CONFIG = {",
        '    "SETTINGS": CONSTANCE_CONFIG,',
        '    "FIELDS": CONSTANCE_ADDITIONAL_FIELDS,',
        '    "FIELDSETS": CONSTANCE_CONFIG_FIELDSETS,',
        "}",
    ]


@pytest.mark.long
def test_missing_table_is_an_error_and_not_an_empty_one(project):
    _, refused = project(["migrate", "raft_config", "--verbosity=0"], ["import_constance"])
    assert refused.code == 1
    assert "constance cannot read SITE_NAME: no such table: constance_constance." in refused.error


@pytest.mark.long
def test_other_backends_are_read_through_constance_too(project):
    _, _, moved = project(
        ["migrate", "raft_config", "--verbosity=0"],
        ["!", "from constance import config; config.MAX_ITEMS = 30"],
        ["import_constance"],
        backend=MEMORY,
    )
    assert moved.out.splitlines()[0] == "MAX_ITEMS: 20 -> 30"


@pytest.mark.long
def test_backend_that_is_not_there_is_named(project):
    (refused,) = project(["import_constance"], backend="shop.backends.Backend")
    assert (refused.code, refused.out) == (1, "")
    assert refused.error.startswith("The backend shop.backends.Backend cannot be used: ")


@pytest.mark.long
def test_fields_are_taken_after_constance_has_put_classes_into_them_as_well(project):
    _, _, moved = project(
        ["migrate", "raft_config", "--verbosity=0"],
        ["!", "import constance.forms; constance.forms.config.FEEDBACK = 'no'"],
        ["import_constance"],
        backend=MEMORY,
    )
    assert moved.out.splitlines()[0] == "FEEDBACK: yes -> no"


SELECTED_FLAGS = """
INSTALLED_APPS += ["constance"]
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_ADDITIONAL_FIELDS = {
    "select": ["django.forms.ChoiceField", {"choices": [(True, "Yes"), (False, "No")]}],
    "digit": ["django.forms.ChoiceField", {"choices": [(1, "Yes"), (0, "No")]}],
}
CONSTANCE_CONFIG = {
    "SALE": (0, "A number that serves as a flag", "digit"),
    "CLOSED": (False, "A flag in a select", "select"),
    "OPEN": (True, "Likewise", "select"),
    "WORD": ("False", "Always was a string", "select"),
}
RAFT_CONFIG = {"SETTINGS": dict(CONSTANCE_CONFIG), "FIELDS": CONSTANCE_ADDITIONAL_FIELDS}
"""


@pytest.mark.long
def test_flag_that_becomes_a_string_is_named_and_the_advice_keeps_it_a_flag(tmp_path):
    site = Project(tmp_path)
    site.configure(SELECTED_FLAGS)
    site.run("django", "migrate")
    site.run("django", "shell", "-c", "from constance import config; config.OPEN = 'False'")

    notes = json.loads(site.run("django", "import_constance", "--dry-run", "--json"))["notes"]
    named = [note.split()[0] for note in notes if "is a string here" in note]
    assert named == ["SALE", "CLOSED", "OPEN"]

    without_field = (
        'RAFT_CONFIG["SETTINGS"] |= {"SALE": (0, ""), "CLOSED": (False, ""), "OPEN": (True, "")}'
    )
    site.configure(SELECTED_FLAGS + without_field)
    assert "is a string here" not in site.run("django", "import_constance")
    read = "from raft_config import config; print([config.SALE, config.CLOSED, config.OPEN])"
    assert site.run("django", "shell", "-v0", "-c", read).strip() == "[0, False, False]"


DATETIMES = """
from datetime import date, datetime
INSTALLED_APPS += ["constance"]
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_ADDITIONAL_FIELDS = {
    "optional": ["django.forms.DateTimeField", {"required": False}],
    "split": ["django.forms.SplitDateTimeField", {"required": False}],
}
CONSTANCE_CONFIG = {
    "OPENS": (datetime(2030, 7, 1, 18), ""),
    "REPAIRS": (None, "", datetime),
    "CLOSES": (None, "", "optional"),
    "MOVES": (None, "", "split"),
    "TOURS": ({"town": [datetime.fromisoformat("2030-07-01T18:00+02:00")]}, ""),
    "HOLIDAY": (date(2030, 8, 1), ""),
}
RAFT_CONFIG = {
    "SETTINGS": CONSTANCE_CONFIG | {"ONLY_HERE": (None, "", datetime)},
    "FIELDS": CONSTANCE_ADDITIONAL_FIELDS,
}
"""
WITH_DATETIMES = ["OPENS", "REPAIRS", "CLOSES", "MOVES", "TOURS"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("TIME_ZONE = 'Europe/London'", WITH_DATETIMES),
        ("TIME_ZONE = 'UTC'", []),
        ("TIME_ZONE = 'Etc/UTC'", []),
        ("USE_TZ = False", []),
    ],
)
def test_each_datetime_is_named_if_its_hour_can_differ(tmp_path, line, expected):
    site = Project(tmp_path)
    site.configure(DATETIMES + line)
    site.run("django", "migrate")

    notes = json.loads(site.run("django", "import_constance", "--dry-run", "--json"))["notes"]

    assert [note.partition(":")[0] for note in notes if "in UTC" in note] == expected


ENTER_REPAIRS = """
from datetime import datetime
from constance import config
from django.utils import timezone
config.REPAIRS = timezone.make_aware(datetime(2030, 7, 10, 18))
"""
PRINT_HOURS = """
import constance
from django.template import Context, Engine
from django.utils import timezone
from raft_config import config
print(constance.config.REPAIRS.hour, timezone.localtime(config.REPAIRS).hour)
print(Engine().from_string("{{ config.REPAIRS|date:'H' }}").render(Context({"config": config})))
print(config.REPAIRS.hour, config.OPENS.hour, config.TOURS["town"][0].hour)
"""


@pytest.mark.long
def test_advice_for_a_datetime_gives_the_hour_that_constance_gave(tmp_path):
    site = Project(tmp_path)
    site.configure(DATETIMES + "TIME_ZONE = 'Europe/Zurich'")
    site.run("django", "migrate")
    site.run("django", "shell", "-c", ENTER_REPAIRS)

    assert "timezone.localtime()" in site.run("django", "import_constance")

    hours = site.run("django", "shell", "-v0", "-c", PRINT_HOURS).splitlines()
    assert hours == ["18 18", "18", "16 16 16"]
