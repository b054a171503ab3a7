"""A flag that names a list, and single items of that list, among the other features.

These are not among the steps of the other tests, because nodes of earlier releases take those too.
"""

import random
from collections import Counter
from contextlib import closing

import pytest

from .comparison import ComparisonOfStates, seconds
from .interfaces import VISITORS
from .local import LocalNode, LocalSteps
from .model import Declared, Model
from .short_stories import needs
from .test_short_stories import ALL_INTERFACES, _site, pytestmark  # noqa: F401 - the same site

USERS = [visitor.username for visitor in VISITORS[:3]]
PERIODS = [(None, None), (None, None), (None, 1), (1, None), (1, 2)]


class ComparisonOfLists(ComparisonOfStates):
    def check(self, nodes):
        super().check(nodes)
        flag = self.model.in_force("flag")
        items = self.model.listed("testers")
        expected = dict.fromkeys(USERS, flag.plain)
        if flag.when and items is not None:
            ((condition, value),) = flag.when
            is_negated = " not " in condition
            expected |= {user: value for user in USERS if (user in items) != is_negated}
        found = nodes[0].read_setting(self.model.settings["flag"].name)["visitors"]
        assert dict(zip(USERS, found, strict=False)) == expected

    def _check_python(self, found):
        expected = {declared.name: value.plain for declared, value in self._in_force()}
        assert found["everybody"] == expected


class ListSteps(LocalSteps):
    def __init__(self, node, seed):
        model = Model()
        model.settings = {
            "flag": Declared("FLAG", "bool"),
            "testers": Declared("BETA", "list[str]"),
        }
        super().__init__(node, model)
        self.comparison = ComparisonOfLists(model)
        self.chance = random.Random(seed)
        self.edits = Counter()
        """How many edits of one item were accepted (True), and how many refused."""

    @needs(lambda _steps: True)
    def name_the_list(self, interface, node, operator, period):
        plain = self._new_value("flag", interface)
        when = ((f"user {operator} {self.model.settings['testers'].name}", not plain),)
        at, until = self._period(*period)
        if self._needs_editor(["flag"], at, until, when):
            interface = "admin"
        name = self.model.settings["flag"].name
        self._node(node).set_conditions(interface, name, (plain, when), seconds(at), seconds(until))
        self._plan({"flag": self.model.value_for("flag", plain, when)}, at, until)

    @needs(lambda _steps: True)
    def edit_item(self, interface, node, user, adds):
        name = self.model.settings["testers"].name
        is_accepted = self.model.edit_item("testers", user, adds=adds)
        is_refused = self._node(node).is_refused("edit_item", interface, name, user, adds)
        assert is_refused != is_accepted
        self.edits[is_accepted] += 1

    @needs(lambda steps: not steps.model.settings["testers"].former_names)
    def deploy_without_the_list(self):
        """Nothing is pruned while a rule names the list, and the flag goes on following it."""
        self.remove_or_declare_again("testers")
        values = [self.model.when_on("flag"), *self.model.later_values("flag")]
        if any(value.when for value in values):
            self.nodes[0].manage("raft_config", "stale", "--prune", accepted=(0, 6))
        self._check()
        self.remove_or_declare_again("testers")

    def _new_value(self, setting, interface):
        if setting == "flag":
            return super()._new_value(setting, interface)
        return [*self.chance.sample(USERS, 2), f"guest{next(self.numbers)}"]

    def draw(self):
        choice = self.chance.choice
        through = (choice(ALL_INTERFACES), 0)
        settings = choice([["testers"], ["testers"], ["flag"], ["flag", "testers"]])
        weights = [
            (("edit_item", *through, choice(USERS), choice([True, False])), 8),
            (
                (
                    "name_the_list",
                    *through,
                    choice(["listed in", "not listed in"]),
                    choice(PERIODS),
                ),
                2,
            ),
            (("set", *through, settings, choice(PERIODS)), 3),
            (("reset", *through, ["testers"], None), 1),
            (("switch", *through, "flag"), 1),
            (("request", *through, ["testers"], choice(PERIODS)), 1),
            (("answer", *through, 0, "approve"), 2),
            (("go_back", *through, choice(["revert", "restore"]), choice(range(3))), 2),
            (("cancel", *through, 0), 1),
            (("export", *through), 1),
            (("import_file", *through, 0, False), 1),
            (("time_passes",), 4),
            (("rename", settings), 1),
            (("deploy_without_the_list",), 2),
        ]
        return choice([step for step, weight in weights for _ in range(weight)])


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(1, 30))]
)
def test_flag_and_items_agree_with_the_model(tmp_path, seed):
    with closing(LocalNode(tmp_path)) as node:
        steps = ListSteps(node, seed)
        steps.follow([("name_the_list", "python", 0, "not listed in", PERIODS[0])])
        steps.follow([steps.draw() for _ in range(80)])
    assert steps.edits[True] > 0
