"""What differs between two values, as the history and the review mark it."""

from __future__ import annotations

import json
import random
import re

import pytest
from django.utils.safestring import mark_safe

from raft_config.admin.review.differences import inline_difference
from raft_config.schema.showing.differences import difference, items_in, shortened

OLD = "Good morning. We open at eight, and the bread is warm until nine. Ask for the rolls."
NEW = "Good morning. We open at seven, and the bread is warm until nine. Ask for the cakes."


def marked(parts):
    brackets = {"same": "{}", "old": "[-{}-]", "new": "[+{}+]"}
    return "".join(brackets[part.kind].format(part.text) for part in parts)


def test_long_texts_are_compared_by_word():
    assert marked(difference(OLD, NEW)) == (
        "Good morning. We open at [-eight-][+seven+], and the bread is warm until nine. "
        "Ask for the [-rolls-][+cakes+]."
    )


def test_arrow_leads_to_a_replacement_and_does_not_follow_a_removed_word():
    shorter = OLD.replace("Good morning", "Good")
    assert inline_difference(difference(OLD, NEW)).count("→") == 2
    assert inline_difference(difference(OLD, shorter)).count("→") == 0


def test_words_that_follow_each_other_are_one_difference():
    new = OLD.replace("at eight", "before noon").replace("Good morning", "Good")
    assert marked(difference(OLD, new)).startswith(
        "Good[- morning-]. We open [-at eight-][+before noon+], and the bread"
    )


def test_line_of_a_list_keeps_the_difference_at_the_end_of_a_long_text():
    long = "word " * 500
    found = marked(shortened(difference(f"{long}until Friday", f"{long}until Monday")))
    assert found.endswith("until [-Friday-][+Monday+]")
    assert len(found) < 100


def test_line_of_a_list_keeps_both_ends_of_a_long_value():
    (old, new) = shortened(difference("x", "a" * 500 + "b" * 500))
    assert old == ("old", "x")
    assert new == ("new", f"{'a' * 200} … {'b' * 200}")


def test_objects_are_compared_by_key():
    old = '{"open": {"monday": "8 to 18", "saturday": "8 to 12"}, "closed": ["sunday"]}'
    new = '{"open": {"monday": "8 to 18", "saturday": "8 to 14"}, "until": null}'
    assert marked(difference(old, new)) == (
        'open.saturday: [-"8 to 12"-][+"8 to 14"+]\nclosed: [-["sunday"]-]\nuntil: [+null+]'
    )


def test_short_or_quite_different_values_are_shown_whole():
    assert marked(difference("Corner shop", "Corner bakery")) == "[-Corner shop-][+Corner bakery+]"
    other = "Nothing of this stands in the other text, be it ever so long."
    assert marked(difference(OLD, other)) == f"[-{OLD}-][+{other}+]"
    rules = "For staff: on. For 10 % of visitors: on. Else: off."
    assert marked(difference(rules, "on")) == f"[-{rules}-][+on+]"


def test_value_of_a_megabyte_is_compared_in_a_moment():
    old, new = (" ".join(str(number * step) for number in range(100_000)) for step in (1, 2))
    assert len(difference(old, new)) == 2


def test_objects_that_python_calls_equal_still_differ():
    old = '{"a long key that makes it a long text": 0, "on": 1}'
    assert marked(difference(old, old.replace("1", "true"))) == "on: [-1-][+true+]"
    reordered = '{"on": 1, "a long key that makes it a long text": 0}'
    key = "a long key that makes it a long text"
    assert marked(difference(old, reordered)) == f"order: [-{key}, on-][+on, {key}+]"
    nested = difference(f'{{"a": {old}, "b": 1}}', f'{{"a": {reordered}, "b": 2}}')
    assert marked(nested) == f"order of a: [-{key}, on-][+on, {key}+]\nb: [-1-][+2+]"


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        (OLD, OLD, f"[-{OLD}-][+{OLD}+]"),
        (f"{OLD} Bye. Bye.", f"{OLD} Bye.", f"{OLD} Bye.[- Bye.-]"),
    ],
    ids=["equal", "repeated"],
)
def test_only_what_differs_is_marked(old, new, shown):
    assert marked(difference(old, new)) == shown


def test_objects_that_differ_only_in_their_spelling_are_shown_whole():
    old, new = json.dumps({"text": OLD}), json.dumps({"text": OLD}, separators=(",", ":"))
    assert marked(difference(old, new)) == f"[-{old}-][+{new}+]"


def test_line_of_a_list_keeps_a_few_words_around_each_difference():
    long = "word " * 30
    found = marked(shortened(difference(f"{long}one {long}", f"{long}two {long}")))
    assert found == (
        "… word word word word word word word [-one-][+two+] word word word word word word word …"
    )


def test_line_of_a_list_does_not_cut_the_preview_of_a_file():
    preview = mark_safe(f'<img src="{"x" * 500}">')  # noqa: S308 - our own
    assert [part.text for part in shortened(difference("none", preview))] == ["none", preview]


def test_short_phrase_that_grows_into_a_long_text_is_marked_as_kept():
    assert marked(difference("Good morning.", OLD)) == f"Good morning.[+{OLD[13:]}+]"


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("a, one", "a two", "a[-,-] [-one-][+two+]"),
        ("a one", "a, two", "a[+,+] [-one-][+two+]"),
    ],
)
def test_space_after_a_mere_removal_or_addition_is_not_marked(old, new, shown):
    assert marked(difference(f"{OLD} {old}", f"{OLD} {new}")) == f"{OLD} {shown}"


@pytest.mark.parametrize("seed", range(20))
def test_long_lists_are_compared_item_by_item(seed):
    chance = random.Random(seed)
    old = [f"c{number}" for number in range(600)]
    removed = {old[0], *chance.sample(old, 5)}
    new = [name for name in old if name not in removed]
    added = [f"n{number}" for number in range(5)]
    for name in added:
        new.insert(chance.choice([0, 7, 8, 300, len(new)]), name)
    moved = new.pop(200)
    new.insert(chance.choice([0, 100, 400, len(new)]), moved)
    new.append("last")

    parts = difference(", ".join(old), ", ".join(new), items_in)

    def text_of(*kinds):
        return "".join(part.text for part in parts if part.kind in kinds)

    def names_in(kind):
        return set(re.findall(r"\w+", " ".join(part.text for part in parts if part.kind == kind)))

    assert (text_of("same", "old"), text_of("same", "new")) == (", ".join(old), ", ".join(new))
    assert (names_in("old"), names_in("new")) == ({*removed, moved}, {*added, moved, "last"})
