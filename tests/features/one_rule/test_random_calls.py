"""After each random call, some hundred visitors get what the author of `author.py` meant.

For other stories, and their counts:

    RULE_SEEDS=1000-1200 pytest -s tests/features/one_rule/test_random_calls.py
"""

import os
import random
from collections import Counter

from django.core.exceptions import ValidationError

from raft_config import Conditional, config
from raft_config.exceptions import InvalidCommandError
from raft_config.history.states import current_state

from .author import NAMES, Author, place_among, random_visitor, value_for

SEEDS = range(*map(int, os.environ.get("RULE_SEEDS", "0-5").split("-")))
CALLS = 14
REFUSALS = (InvalidCommandError, ValidationError)


def read(visitor):
    names = {attribute: sorted(names) for attribute, names in visitor.names.items()}
    single = {attribute: names[attribute][0] for attribute in ("user", "country", "plan")}
    return config.context(**names | single).LIMIT


def some_visitors():
    """Their place in a share is observed, so that the model needs no hash."""
    chance = random.Random(0)
    usernames = [*NAMES["user"] * 25, *(f"user{number}" for number in range(100))]
    visitors = [random_visitor(chance, username) for username in usernames]
    config.LIMIT = Conditional(100, [("5 %", percent) for percent in range(5, 100, 5)])
    return [visitor._replace(percent=read(visitor)) for visitor in visitors]


class Story:
    def __init__(self, seed, visitors):
        self.chance = random.Random(seed)
        self.visitors = visitors
        self.base, values = self.chance.choice([(0, (0, 1)), (1, (0, 1)), (9, (0, 1, 2, 3))])
        self.author = Author(self.chance, values)
        self.store_wishes()

    def store_wishes(self):
        rules = [(wish.condition, wish.value) for wish in self.author.wishes]
        config.LIMIT = Conditional(self.base, rules)

    def call(self):
        """Make one call, and return what came of it."""
        outcome = self.remove() if self.chance.random() < 0.2 else self.set()
        meant = [value_for(visitor, self.author.wishes, self.base) for visitor in self.visitors]
        if outcome == "silently wrong" or list(map(read, self.visitors)) != meant:
            self.store_wishes()  # so that one fault counts once
            return "silently wrong"
        return outcome

    def set(self):
        author = self.author
        wishes = None
        while wishes is None:
            new = author.think_of_wish()
            wishes = author.wishes_with(new)
        others = [wish for wish in wishes if wish is not new]
        same_value = [wish for wish in others if wish.value == new.value]
        adds_up = new.share and any(wish.share and wish.overlaps(new) for wish in same_value)
        namesakes = [wish.value for wish in author.wishes if wish.condition == new.condition]
        may_mean_another = any(wish.condition == new.condition for wish in others)
        is_ambiguous = may_mean_another and new.value not in namesakes
        try:
            config.set_rule("LIMIT", new.condition, new.value)
        except REFUSALS as refusal:
            if is_ambiguous:
                return "refused"
            if adds_up or (new.share and any(wish.covers(new) for wish in same_value)):
                return "refused"  # the share would reach more visitors than it says
            self.answer(new, wishes)
            is_question = "place" in str(refusal) and any(map(new.conflicts, others))
            return "asked" if is_question else "needlessly refused"
        if adds_up or is_ambiguous:
            return "silently wrong"
        author.wishes = wishes
        return "done"

    def answer(self, new, wishes):
        others = {(wish.condition, wish.value): wish for wish in wishes if wish is not new}
        stored = [others[case] for case in current_state("LIMIT").cases if case in others]
        place = place_among(stored, new, wishes)
        self.author.wishes = wishes
        if place:
            config.set_rule("LIMIT", new.condition, new.value, place=place)
        else:  # other rules have to move too
            self.store_wishes()

    def remove(self):
        wishes = self.author.wishes
        unwanted = self.author.think_of_wish()
        same = [wish for wish in wishes if wish.condition == unwanted.condition]
        is_unclear = len(same) != 1 and any(map(unwanted.resembles, wishes))
        try:
            was_there = config.remove_rule("LIMIT", unwanted.condition)
        except REFUSALS:
            return "refused" if is_unclear else "needlessly refused"
        self.author.wishes = [wish for wish in wishes if wish not in same]
        return "silently wrong" if is_unclear or was_there != bool(same) else "done"


def test_visitors_get_what_the_author_meant():
    visitors = some_visitors()
    counts = Counter()
    failed_seeds = set()
    for seed in SEEDS:
        story = Story(seed, visitors)
        outcomes = [story.call() for _ in range(CALLS)]
        counts.update(outcomes)
        if not {"done", "asked", "refused"}.issuperset(outcomes):
            failed_seeds.add(seed)
    print(dict(counts))  # noqa: T201 - for a run with -s
    assert failed_seeds == set()
    assert counts.keys() == {"done", "asked", "refused"}
