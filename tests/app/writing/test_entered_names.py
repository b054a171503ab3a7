"""A list in a condition's text is stored as it was meant, or there is a warning or a refusal."""

import pytest

from raft_config import Conditional
from raft_config.writing.checking.advice import warnings_about

from ...support.entered_names import COMPARISONS, ENTRIES, wrong_results

pytestmark = pytest.mark.django_db


def warnings(condition):
    return warnings_about(Conditional(False, {condition: True}))


@pytest.mark.parametrize("comparison", COMPARISONS)
@pytest.mark.parametrize("way", ["text", "program"])
def test_names_are_stored_as_meant_or_reported(way, comparison):
    sent = {title: f"customer {comparison} {entry.text}" for title, entry in ENTRIES.items()}
    assert wrong_results(way, comparison, sent) == {}


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ('is not "101,102,103"', "is not 101, 102, 103"),
        ('is "9,5", "2001, 2002", Acme (UK)', 'is "9,5", 2001, 2002, Acme (UK)'),
        ('starts with "801,802"', "starts with 801, 802"),
        ("ends with .ch\t.de", "ends with .ch, .de"),
        ("ends with .ch\t\t.de", "ends with .ch, .de"),  # an empty ending would match everybody
        ('is one of ann, ", bob"', "is one of ann, bob"),
        ('is one of "ann,", bob', "is one of ann, bob"),
        ("""is "ann, 'Doe, John', bob" """, 'is ann, "Doe, John", bob'),
        ("is ann, 'Doe, John', bob", 'is ann, "Doe, John", bob'),
        (r'is "[\"ann\"", "\"bob\"]"', "is one of ann, bob"),
        (r'is "\"ann", "bob\""', "is ann, bob"),
    ],
)
def test_value_that_looks_like_a_list_gets_a_suggestion_that_is_accepted(typed, meant):
    (warning,) = warnings(f"customer {typed}")
    assert warning.endswith(f"Did you mean “customer {meant}”?")
    assert warnings(f"customer {meant}") == []


@pytest.mark.parametrize(
    "typed",
    [
        'contains "Linux; Android"',
        'contains "KHTML, like Gecko"',
        'contains ",5,"',
        r'contains "\"admin\""',
        'is "9,5", "1234,50", "1.234,56", "1,234.56", "2,500", "100,000", "1,000,000", "9,99 €"',
        'is "iPhone14,2", "1,234,567", "3,1416", "Müller,Hans", "Acme,Inc."',
        'is "Main Street 5, 3000 Bern"',
        'is "cn=ann,dc=example"',
        'is ","',
        "is 's-Gravenhage, 't Zand",
        "is Rock 'n' Roll",
    ],
)
def test_value_with_its_own_commas_or_quotes_gets_no_warning(typed):
    assert warnings(f"customer {typed}") == []


@pytest.mark.parametrize(
    ("position", "excerpt"),
    [
        (0, "{}, 0, 1, …, 4999"),
        (70, "…, {}, 70, 71, …, 4999"),
        (4997, "…, {}, 4997, 4998, 4999"),
        (5000, "…, {}"),
    ],
)
def test_warning_about_a_long_list_quotes_only_the_mistake(position, excerpt):
    ids = [str(number) for number in range(5000)]
    ids.insert(position, '"7001,7002"')
    (warning,) = warnings(f"customer is {', '.join(ids)}")
    typed = excerpt.format('"7001,7002"')
    meant = excerpt.format("7001, 7002")
    assert warning == (
        f"“customer is {typed}” compares with the text “7001,7002”. "
        f"Did you mean “customer is {meant}”? "
        "This is only a part of the list, so keep its other values."
    )


def test_warning_about_a_long_pasted_row_is_cut():
    row = "\t".join(f"abo{number}" for number in range(5000))
    (warning,) = warnings(f"customer is {row}")
    assert "Did you mean “customer is abo0, abo1, " in warning
    assert "abo200" not in warning
    assert warning.endswith("so keep its other values.")
