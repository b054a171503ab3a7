"""The same declaration and the same input give the same value in constance and here.

The exceptions are listed below, under the sentence of docs/start/constance.md that explains them.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys

import pytest

from .both_admins import WIDGETS
from .conftest import ROOT
from .constance_cases import CASES, ID

EXCEPTIONS = {
    # the sentence: {the case and its input: (in constance, here)}
    "A default has the type that its form field gives.": {
        "CharField, number: default": ("5", "'5'"),
        "IntegerField, text: default": ("'20'", "20"),
        "FloatField, int: default": ("1", "1.0"),
        "DecimalField, float: default": ("0.5", "Decimal('0.5')"),
        "UUIDField, text: default": (repr(str(ID)), repr(ID)),
        "ChoiceField, int: default": ("1", "'1'"),
        "ChoiceField, float: default": ("0.5", "'0.5'"),
        "ChoiceField, Decimal: default": ("Decimal('0.50')", "'0.50'"),
        "ChoiceField, bool: default": ("True", "'True'"),
        "ChoiceField, date: default": ("datetime.date(2024, 2, 29)", "'2024-02-29'"),
        "MultipleChoiceField, int: default": ("[1]", "['1']"),
        "MultipleChoiceField, text: default": ("''", "[]"),
        "MultipleChoiceField, one key: default": ("'a'", "['a']"),
    },
    "A setting keeps the type of its default.": {
        """CharField, list: '["b", "c"]'""": ("""'["b", "c"]'""", "['b', 'c']"),
        "JSONField, dict: '[1, 2]'": ("[1, 2]", "refused"),
        "JSONField, dict: '5'": ("5", "refused"),
        """JSONField, dict: '"text"'""": ("'text'", "refused"),
        "JSONField, list: '{}'": ("{}", "refused"),
        "JSONField, text: '[1, 2]'": ("[1, 2]", "refused"),
    },
    "An Enum gives its members.": {
        "ChoiceField, TextChoices: default": ("'s'", "Size.SMALL"),
        "ChoiceField, TextChoices: 'l'": ("'l'", "Size.LARGE"),
    },
    "An empty input can be `None`.": {
        "NullBooleanField: 'unknown'": ("True", "None"),
        "CharField, None: ''": ("''", "None"),
        "IntegerField, optional: ''": ("20", "None"),
        "JSONField, list: 'null'": ("['a']", "None"),
        "JSONField, list: ''": ("['a']", "None"),
        "ChoiceField, None: ''": ("''", "None"),
        "TypedChoiceField, optional: ''": ("''", "None"),
        "DateField, empty: default": ("''", "None"),
        "TypedChoiceField, empty: default": ("''", "None"),
    },
    "A text keeps the spaces around it.": {
        "str: '  padded  '": ("'padded'", "'  padded  '"),
        r"lines: 'c\r\n'": ("'c'", r"'c\n'"),
    },
    "A list of texts has one item on each line.": {"JSONField, list: '5'": ("5", "['5']")},
    "A duration has a unit.": {
        f"{case}: '45'": ("datetime.timedelta(seconds=45)", "datetime.timedelta(seconds=2700)")
        for case in ("timedelta", "DurationField")
    },
    "Input with two meanings is refused.": {
        "float: '1.500'": ("1.5", "refused"),
        "FloatField: '1.500'": ("1.5", "refused"),
        "Decimal: '1.500'": ("Decimal('1.500')", "refused"),
        "DecimalField: '1.500'": ("Decimal('1.500')", "refused"),
        "float: '1,5'": ("refused", "1.5"),
        "FloatField: '1,5'": ("refused", "1.5"),
        "Decimal: '1,5'": ("refused", "Decimal('1.5')"),
        "DecimalField: '1,5'": ("refused", "Decimal('1.5')"),
        "date: '01/02/2030'": ("datetime.date(2030, 1, 2)", "refused"),
        "DateField: '01/02/2030'": ("datetime.date(2030, 1, 2)", "refused"),
        "timedelta: '1:30'": ("datetime.timedelta(seconds=90)", "refused"),
        "DurationField: '1:30'": ("datetime.timedelta(seconds=90)", "refused"),
    },
    "A `datetime` is timezone-aware.": {
        "DateTimeField, naive: default": (
            "datetime.datetime(2024, 2, 29, 8, 0)",
            "datetime.datetime(2024, 2, 29, 7, 0, tzinfo=datetime.timezone.utc)",
        ),
    },
    "An integer has 64 bits, and the keys of a dict are strings.": {
        f"IntegerField, huge: '{2**63}'": (str(2**63), "refused"),
        "JSONField, number keys: default": ("{'20': 'a', '5': 'b'}", "not declared"),
    },
}


def test_each_exception_is_in_the_manual():
    page = (ROOT / "docs/start/constance.md").read_text()
    table = page.partition("| difference |")[2].partition("\n\n")[0]
    assert re.findall(r"^\| (.*?) \|", table, re.MULTILINE) == list(EXCEPTIONS)


def compare(folder, pattern):
    command = [sys.executable, "-m", "tests.app.cli.both_admins", str(folder), pattern]
    ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)  # noqa: S603 - our own
    assert ended.returncode == 0, ended.stderr
    results = {title: tuple(both) for title, *both in map(json.loads, ended.stdout.splitlines())}
    cases = {title: case for title, case in CASES.items() if re.search(pattern, title)}
    assert len(results) == sum(1 + len(case.inputs) for case in cases.values())
    assert [title for title, both in results.items() if "crashed" in both] == []
    # A form that the test fills in wrongly would be refused, or change nothing, in both admins.
    changed = {
        title.partition(": ")[0]
        for title, (_theirs, ours) in results.items()
        if ours not in ("refused", results[f"{title.partition(': ')[0]}: default"][1])
    }
    assert changed == {title for title, case in cases.items() if case.inputs}
    return {title: both for title, both in results.items() if both[0] != both[1]}


@pytest.mark.long
def test_fields_of_django_give_the_same_values_except_where_the_manual_says(tmp_path):
    expected = {title: both for cases in EXCEPTIONS.values() for title, both in cases.items()}
    assert compare(tmp_path, "^(?!django-)") == expected


@pytest.mark.long
def test_widgets_of_other_packages_give_the_same_values(tmp_path):
    for package in WIDGETS:
        pytest.importorskip(package)
    assert compare(tmp_path, "^django-") == {}
