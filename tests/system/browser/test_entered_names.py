"""The rule builder stores the names that the editor meant, and that its page showed."""

from __future__ import annotations

import random

import pytest

from raft_config import Conditional, config
from raft_config.history.states import current_state
from raft_config.schema import Setting
from raft_config.schema.conditions import parse_condition

from ...support.entered_names import COMPARISONS, ENTRIES, wrong_results
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

NAMES = ["ann", "anna", "bob", "1007", "1008", "O'Brien", "Doe, John", '"Roma" Pizza, Bern', "Zoë"]
SELECT_INPUT = """row => {
    row.querySelector(".raft-long-list")?.toggleAttribute("open", true);
    const input = row.querySelector(".raft-clause input[type=text]");
    input.focus();
    input.select();
}"""


@pytest.fixture
def ada(visit, declare, update_raft_config):
    declare(PRESALE=Setting(default=False))
    update_raft_config(CONTEXT=lambda _request: {"customer": None})
    return visit(permissions=["clipboard-read", "clipboard-write"])


def open_rules(ada, *conditions):
    config.PRESALE = Conditional(False, dict.fromkeys(conditions, True))
    ada.edit("name=PRESALE")


def paste(page, text):
    page.evaluate("text => navigator.clipboard.writeText(text)", text)
    page.keyboard.press("Control+V")


def stored_clause():
    ((condition, _value),) = current_state("PRESALE").cases
    (clause,) = parse_condition(condition).clauses
    return clause


@pytest.mark.parametrize("comparison", COMPARISONS)
@pytest.mark.parametrize("way", ["short", "long"])
def test_pasted_names_are_stored_as_meant_or_reported(ada, way, comparison):
    known = list("uvwxyz") if way == "long" else []
    first_clause = f"customer {comparison} {', '.join(known) or 'replaced'}"
    open_rules(
        ada, *(f"{first_clause} and user contains {place:02}" for place in range(len(ENTRIES)))
    )
    # Drawing all rows again after each paste would take most of the time.
    ada.page.add_style_tag(content="[data-raft-rules] tr + tr { display: none !important }")
    sent = {}
    for title, entry in ENTRIES.items():
        row = ada.page.locator("[data-raft-rules] tr").first
        row.evaluate(SELECT_INPUT)
        paste(ada.page, entry.text)
        sent[title] = row.locator("[name^=if-]").input_value()
        row.evaluate("row => row.remove()")
    assert wrong_results(way, comparison, sent, known) == {}


def test_short_input_keeps_a_decimal_comma_also_under_another_comparison(ada):
    open_rules(ada, "customer is not 1")
    ada.page.get_by_label("Compared with").fill("9,5")
    ada.page.get_by_label("Comparison").select_option("is one of")
    assert ada.page.get_by_label("Compared with").input_value() == '"9,5"'
    ada.press("Save")
    assert stored_clause().operands == ("9,5",)


@pytest.mark.parametrize("others", ["", ", 1, 2, 3, 4, 5"])
def test_stored_value_with_semicolons_stays_one_value(ada, others):
    open_rules(ada, f'customer is one of "a@x.org; b@x.org"{others}')
    before = stored_clause().operands
    ada.page.locator("[data-raft-rules] tr").first.evaluate(SELECT_INPUT)
    ada.page.keyboard.press("End")
    ada.page.keyboard.type(", ann")
    ada.press("Save")
    assert stored_clause().operands == (*before, "ann")


def test_removed_name_leaves_the_add_box_and_other_typed_names_stay(ada):
    open_rules(ada, "customer is one of 1, 2, 3, 4, 5, 6")
    ada.page.get_by_text("(6 in all)").click()
    ada.page.get_by_placeholder("Add a value").fill('7, 2, "Doe, John"')
    ada.page.get_by_role("button", name="Remove 2").click()
    ada.press("Save")
    assert stored_clause().operands == ("1", "3", "4", "5", "6", "7", "Doe, John")


def test_folded_list_counts_what_was_typed_but_not_added(ada):
    open_rules(ada, "customer is one of 1, 2, 3, 4, 5, 6")
    summary = ada.page.locator(".raft-long-list summary")
    summary.click()
    ada.page.get_by_placeholder("Add a value").fill("7")
    summary.click()
    assert summary.inner_text() == "1, 2, 3, … (7 in all)"


def typed(name):
    escaped = name.replace('"', '\\"')
    return f'"{escaped}"' if "," in name else name


def names_in(text):
    """Read an input as a person would, without the code that is being tested."""
    names = []
    while text:
        with_commas = [name for name in NAMES if "," in name and text.startswith(typed(name))]
        name = with_commas[0] if with_commas else text.partition(", ")[0]
        names.append(name)
        text = text.removeprefix(typed(name)).removeprefix(", ")
    return names


class RandomEditor:
    """Edits the only rule of a page, and checks that each step has the effect that it promises."""

    def __init__(self, page, chance):
        self.page = page
        self.chance = chance
        self.long_list = page.locator("[data-raft-rules] .raft-long-list")
        self.inputs = page.locator("[data-raft-rules] .raft-clause input[type=text]")
        self.finder = page.get_by_placeholder("Find a value")
        self.comparison = page.get_by_label("Comparison")

    def is_long(self):
        return self.long_list.count() > 0

    def shown(self):
        """The names in the list and in its inputs."""
        names = []
        if self.is_long():
            if self.long_list.get_attribute("open") is None:
                self.long_list.locator("summary").click()
            self.finder.fill("")
            names += self.long_list.locator("li bdi").all_inner_texts()
        for text in self.inputs.evaluate_all("inputs => inputs.map(input => input.value)"):
            names += names_in(text)
        return list(dict.fromkeys(names))

    def step(self):
        before = set(self.shown())
        action = self.chance.choice([self.type, self.paste, self.add, self.remove, self.compare])
        expected = action(before)
        assert set(self.shown()) == expected, action.__name__

    def go_to_the_end_of(self, field):
        field.press("End")
        if field.input_value():
            self.page.keyboard.type(", ")

    def type(self, before):
        names = self.chance.sample(NAMES, self.chance.randint(1, 3))
        self.go_to_the_end_of(self.chance.choice(self.inputs.all()))
        self.page.keyboard.insert_text(", ".join(map(typed, names)))
        return before | set(names)

    def paste(self, before):
        names = self.chance.sample(NAMES, self.chance.randint(2, 3))
        spellings = ["\r\n".join(names), "\t".join(names), ",\n".join(map(typed, names))]
        self.go_to_the_end_of(self.chance.choice(self.inputs.all()))
        paste(self.page, self.chance.choice(spellings))
        return before | set(names)

    def add(self, before):
        if self.is_long():
            self.page.get_by_role("button", name="Add to the list").click()
            return before
        plus = self.page.get_by_role("button", name="Add a value")
        if plus.count() == 0:
            return before
        plus.click()
        name = self.chance.choice(NAMES)
        self.page.keyboard.insert_text(typed(name))
        return before | {name}

    def remove(self, before):
        if self.is_long():
            return self.find_and_remove(before)
        texts = [field.input_value() for field in self.inputs.all()]
        if len(texts) > 1:
            place = self.chance.randrange(len(texts))
            self.page.get_by_role("button", name="Remove this value").nth(place).click()
            del texts[place]
        return set(names_in(", ".join(texts)))

    def find_and_remove(self, before):
        listed = self.long_list.locator("li bdi").all_inner_texts()
        if len(set(listed)) == 1:
            return before
        name = self.chance.choice(listed)
        if self.chance.random() < 0.5:  # the editor tries the wrong input first
            self.go_to_the_end_of(self.inputs)
            self.page.keyboard.insert_text(typed(name))
        self.finder.fill(name)
        self.long_list.locator("li button").first.click()
        assert f"Removed: {name}." in self.long_list.inner_text()
        return before - {name}

    def compare(self, before):
        self.comparison.select_option(self.chance.choice(COMPARISONS))
        return before


@pytest.mark.parametrize("seed", range(12))
def test_save_stores_what_the_page_showed_after_random_edits(ada, seed):
    chance = random.Random(seed)
    names = chance.sample(NAMES, chance.choice([1, 2, 5, 7]))
    open_rules(ada, f"customer is one of {', '.join(map(typed, names))}")
    editor = RandomEditor(ada.page, chance)
    for _step in range(10):
        editor.step()
    shown = (editor.comparison.input_value(), editor.shown())
    ada.press("Save")
    clause = stored_clause()
    assert (clause.operator, list(dict.fromkeys(clause.operands))) == shown
