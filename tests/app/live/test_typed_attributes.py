"""A typed attribute, as in `explain --with total=49.20`, gets the answer that the site gives."""

import datetime as dt
from decimal import Decimal
from uuid import UUID

import pytest

from raft_config import Conditional, Setting
from raft_config.exceptions import InvalidCommandError
from raft_config.live.explanation import described_visitor, explain_conditions


@pytest.fixture
def explained(db, set_raft_config):
    def explain(example, typed, condition):
        set_raft_config(SETTINGS={"FREE": Setting(False)}, CONTEXT=lambda _request: {"x": example})
        visitor = described_visitor(None, [typed])
        return explain_conditions("FREE", Conditional(False, {condition: True}), visitor)

    return explain


@pytest.mark.parametrize(
    ("example", "typed", "condition", "holds"),
    [
        (Decimal(0), "x=49.20", "x at least 49.5", False),
        (0, "x=49,6", "x at least 49.50", True),
        (0.0, "x=49.20", "x is 49.2", True),
        (lambda: Decimal(0), "x=49.20", "x at least 49.5", False),
        ([1.5], "x=49.20", "x at least 49.5", False),
        ("", "x=49.20", "x at least 49.5", True),  # a version
        (False, "x=true", "x is yes", True),
        (dt.date.min, "x=2030-03-01", "x is 2030", True),
        (dt.time(), "x=9:30", "x is 09:30", True),
        (dt.timedelta(), "x=36h", "x at least 2", False),
        (UUID(int=0), f"x={UUID(int=1).hex}", "x starts with 00000000-", True),
        (0, "x=", "x has no value", True),
        (None, "x=50.20", "x at least 49.5", True),  # as a number and as a version
        (None, "x=01234", "x starts with 0", True),
    ],
)
def test_value_has_the_type_of_the_example(explained, example, typed, condition, holds):
    explanation = explained(example, typed, condition)
    assert (explanation.value, explanation.is_certain) == (holds, True)


@pytest.mark.parametrize("example", [None, False, [], lambda: 1 / 0])
@pytest.mark.parametrize("condition", ["x at least 49.5", "x is 49.2"])
def test_answer_is_open_if_it_depends_on_an_unknown_type(explained, example, condition):
    explanation = explained(example, "x=49.20", condition)
    assert not explanation.is_certain
    assert "whether x is a number or a text" in explanation.verdicts[0].reason


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("x=much", "x is of type Decimal, and “much” is not"),
        ("x=1,000", "two meanings"),
        ("language=German", "like language=de"),
    ],
)
def test_value_that_no_visitor_has_gets_a_hint(explained, typed, hint):
    with pytest.raises(InvalidCommandError, match=hint):
        explained(Decimal(0), typed, "x at least 5")


@pytest.mark.parametrize("code", ["de", "DE", "de-li", "de_CH"])
def test_any_spelling_of_a_language_code_gets_an_answer(explained, settings, code):
    settings.LANGUAGES = [("en", "English")]
    assert explained(None, f"language={code}", "language is de").value is True
