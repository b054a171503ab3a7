"""Two versions of a list: who joins, who leaves, and what only moves."""

import random
from collections import Counter
from itertools import combinations

import pytest

from raft_config.schema.lists.list_changes import ListChange


def random_versions(seed):
    chance = random.Random(seed)
    items = chance.choice([range(9), "abcd", [1, True, 1.0, "1", [1], {"a": 1}, None]])
    old = chance.choices(items, k=chance.randrange(7))
    new = list(old)
    for _ in range(chance.randrange(4)):
        if new and chance.random() < 0.5:
            del new[chance.randrange(len(new))]
        else:
            new.insert(chance.randint(0, len(new)), chance.choice(items))
    return old, new


def counts(items):
    return Counter(map(repr, items))


def test_difference_is_that_of_counting_every_item():
    for seed in range(2000):
        old, new = random_versions(seed)
        before, after = counts(old), counts(new)
        change = ListChange(old, new)
        inserted = [new[place] for place in change.inserted_places]
        assert counts(inserted) == after - before, seed
        assert counts(change.added) == Counter(after.keys() - before.keys()), seed
        assert counts(change.removed) == Counter(before.keys() - after.keys()), seed
        repeated = [key for key in after - before if after[key] > 1]
        assert counts(change.added_duplicates) == Counter(repeated), seed
        still_listed = [key for key in before - after if key in after]
        assert counts(change.removed_duplicates) == Counter(still_listed), seed
        assert change.is_empty == (repr(old) == repr(new)), seed
        assert change.is_only_reordered == (before == after and not change.is_empty), seed


def test_fewest_items_count_as_moved():
    old = list(range(6))
    for seed in range(100):
        new = random.Random(seed).sample(old, len(old))
        moved = ListChange(old, new).moved_places
        unmoved = [item for place, item in enumerate(new) if place not in moved]
        assert unmoved == sorted(unmoved)
        assert all(list(more) != sorted(more) for more in combinations(new, len(unmoved) + 1))


@pytest.mark.parametrize(
    ("old", "new", "moved"),
    [("abcd", "dabc", "d"), ("abcd", "bcda", "a"), ("abcd", "xacdy", ""), ("abac", "bac", "")],
)
def test_insertion_or_deletion_moves_nothing(old, new, moved):
    change = ListChange(list(old), list(new))
    assert [new[place] for place in change.moved_places] == list(moved)
