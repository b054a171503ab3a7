"""An author whose wishes have an order that the app cannot see. It imports nothing from the app.

The author has read the manual, and so expects named users to come first and shares last, except
beside a zero. Every other order is random.
"""

from itertools import product
from typing import NamedTuple

NAMES = {
    "user": ("ada", "bob", "cy", "eve"),
    "group": ("North", "South", "Beta"),
    "country": ("CH", "DE", "FR"),
    "plan": ("free", "pro", "team"),
    "tags": ("new", "late"),
}
LISTS = ("group", "tags")
SIZES = (5, 10, 20)
MOST_WISHES = 7


class Visitor(NamedTuple):
    names: dict
    """The set of this visitor's values, for each attribute."""
    percent: int = 0
    """The least share that includes this visitor."""


class Wish(NamedTuple):
    names: dict
    """For each attribute, a visitor must have one of these values."""
    share: int
    value: int

    @property
    def condition(self):
        parts = [
            f"{attribute} is one of {', '.join(sorted(names))}"
            for attribute, names in sorted(self.names.items())
        ]
        if self.share:
            parts.append(f"{self.share} %")
        return " and ".join(parts)

    @property
    def rank(self):
        if self.share:
            return 2
        return 0 if "user" in self.names else 1

    def includes(self, visitor):
        return all(names & visitor.names[key] for key, names in self.names.items())

    def overlaps(self, other):
        common = self.names.keys() & other.names.keys()
        return all(key in LISTS or self.names[key] & other.names[key] for key in common)

    def covers(self, other):
        if self.share or not self.names.keys() <= other.names.keys():
            return False
        return all(other.names[key] <= names for key, names in self.names.items())

    def conflicts(self, other):
        are_shares = self.share and other.share  # each gets visitors of its own
        return self.value != other.value and self.overlaps(other) and not are_shares

    def resembles(self, other):
        if self.names.keys() != other.names.keys() or bool(self.share) != bool(other.share):
            return False
        return all(names & other.names[key] for key, names in self.names.items())


def random_visitor(chance, username):
    names = {"user": {username}}
    for attribute in ("country", "plan"):
        names[attribute] = {chance.choice(NAMES[attribute])}
    for attribute in LISTS:
        names[attribute] = {name for name in NAMES[attribute] if chance.random() < 0.4}
    return Visitor(names)


def value_for(visitor, wishes, base):
    percent = 0
    for wish in wishes:
        if wish.includes(visitor):
            percent += wish.share
            if not wish.share or visitor.percent <= percent:
                return wish.value
    return base


def is_expected(upper, lower, new):
    """Whether a reader of the manual may mean this order of two wishes that conflict."""
    if upper.rank == lower.rank == 0:  # the later wish for a user wins
        return upper is new or lower.covers(upper) or not upper.value
    return upper.rank <= lower.rank or lower.covers(upper) or not upper.value


class Author:
    def __init__(self, chance, values):
        self.chance = chance
        self.values = values
        self.wishes = []

    def think_of_wish(self):
        """A new wish, or an earlier one with another value, size or list of names."""
        chance = self.chance
        value = chance.choice(self.values)
        if len(self.wishes) >= MOST_WISHES or (self.wishes and chance.random() < 0.3):
            wish = chance.choice(self.wishes)
            if wish.share and chance.random() < 0.7:
                return wish._replace(share=chance.choice(SIZES))
            if len(self.wishes) < MOST_WISHES and chance.random() < 0.3:
                return wish._replace(names=self._names_for(wish.names), value=value)
            return wish._replace(value=value)
        if chance.random() < 0.25 and sum(bool(wish.share) for wish in self.wishes) < 4:
            attributes = chance.sample(["country", "plan", "group"], chance.choice((0, 0, 1)))
            return Wish(self._names_for(attributes), chance.choice(SIZES), value)
        attributes = chance.sample(sorted(NAMES), chance.choice((1, 1, 1, 2)))
        return Wish(self._names_for(attributes), 0, value)

    def _names_for(self, attributes):
        return {
            key: set(self.chance.sample(NAMES[key], self.chance.choice((1, 1, 2))))
            for key in attributes
        }

    def replaced_by(self, new):
        """The wish that the author changes with `new`, if any."""
        alike = [wish for wish in self.wishes if wish.names == new.names]
        resized = [wish for wish in alike if wish.share and new.share and wish.value == new.value]
        same = [wish for wish in alike if wish.share == new.share]
        return (resized or same or [None])[0]

    def wishes_with(self, new):
        """All wishes, with `new` in a random place that makes sense. None if there is none."""
        old = self.replaced_by(new)
        others = [wish for wish in self.wishes if wish is not old]
        orders = []
        for position in range(len(others) + 1):
            pairs = [*product(others[:position], [new]), *product([new], others[position:])]
            if all(self._may_mean(upper, lower, old, new) for upper, lower in pairs):
                orders.append([*others[:position], new, *others[position:]])
        return self.chance.choice(orders) if orders else None

    def _may_mean(self, upper, lower, old, new):
        other = lower if upper is new else upper
        are_shares = upper.share and lower.share
        if upper.covers(lower):
            return False
        if old and (are_shares or old.conflicts(other)):  # that order stays
            was_above = self.wishes.index(old) < self.wishes.index(other)
            return was_above == (upper is new)
        if are_shares:
            return lower is new
        return not upper.conflicts(lower) or is_expected(upper, lower, new)


def place_among(stored, new, wishes):
    """The place that puts `new` among the other `stored` wishes as meant, or None."""
    above = wishes[: wishes.index(new)]

    def matters(wish):
        are_shares = wish.share and new.share
        return are_shares or wish.conflicts(new) or wish.covers(new) or new.covers(wish)

    conditions = [wish.condition for wish in stored]
    for position in range(len(stored) + 1):
        if position < len(stored) and conditions[position] in conditions[:position]:
            continue  # "above" names the first of two equal shares
        if all((wish in stored[:position]) == (wish in above) for wish in filter(matters, stored)):
            if position == len(stored):
                return "last"
            return f"above {stored[position].condition}" if position else "first"
    return None
