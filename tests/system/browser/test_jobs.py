"""What the usual jobs cost: page loads and clicks, from the list of settings on."""

from __future__ import annotations

import re

from ...support.demos import ROOT
from .test_admin import LIST, fresh

COST = re.compile(r"^\| (.+?) \| (\d+) \| (\d+) \|$", re.MULTILINE)
"""A row of the table in docs/design/benchmarks.md: the job, page loads, clicks."""


class Counter:
    """Somebody whose clicks and page loads are counted, from the list of settings on."""

    def __init__(self, person):
        self.page = person.page
        person.goto(LIST)
        self.loads = self.clicks = 0
        self.page.on("load", self._count)

    def _count(self, _page):
        self.loads += 1

    def click(self, target):
        self.clicks += 1
        target.click()

    def type(self, name, value):
        field = self.page.get_by_label(name, exact=True)
        self.click(field)
        field.fill(value)

    def choose(self, name, label):
        self.clicks += 2  # one opens the list
        self.page.get_by_label(name).last.select_option(label=label)

    def press(self, role, name):
        with self.page.expect_event("load"):
            self.click(self.page.get_by_role(role, name=name, exact=True).first)

    def cost(self):
        """Of the job that ends now; the next one begins."""
        found = self.loads, self.clicks
        self.loads = self.clicks = 0
        return found


def test_usual_jobs_cost_what_the_docs_say(person):
    somebody = person()
    somebody.goto("auth/group/add/")
    somebody.page.fill("[name=name]", "Testers")
    somebody.press("Save")
    ada = Counter(somebody)
    measured = {}

    def reset_sale():
        somebody.edit("name=SALE")
        somebody.page.get_by_label("Back to the default").check()
        somebody.press("Save")
        ada.cost()

    reset_sale()
    ada.click(ada.page.get_by_label("SALE", exact=True))
    ada.press("button", "Save")
    measured["Switch a flag"] = ada.cost()

    reset_sale()
    ada.press("link", "SALE")
    ada.click(ada.page.get_by_role("button", name="Add a rule"))
    ada.choose("Attribute", "Testers")
    ada.press("button", "Save")
    measured["Give a flag to a group"] = ada.cost()
    assert "On for Testers" in ada.page.locator("[data-raft-row=SALE]").inner_text()

    goods = int(ada.page.get_by_label("GOODS_SHOWN").input_value())
    ada.type("GOODS_SHOWN", str(goods + 1))
    ada.press("button", "Save")
    measured["Change a number"] = ada.cost()

    ada.press("link", "Undo")
    ada.press("button", "Undo")
    measured["Undo what you just saved"] = ada.cost()
    assert ada.page.get_by_label("GOODS_SHOWN").input_value() == str(goods)

    assert "admin" in ada.page.locator("[data-raft-row=GOODS_SHOWN] .raft-last").inner_text()
    measured["See who changed a setting last"] = ada.cost()

    ada.type("SHOP_NAME", fresh("Jobs"))
    ada.type("GOODS_SHOWN", str(goods + 2))
    ada.type("SUPPORT_EMAIL", "jobs@example.com")
    ada.press("button", "Save")
    measured["Change three settings of three groups, in one save"] = ada.cost()

    documented = COST.findall((ROOT / "docs/design/benchmarks.md").read_text(encoding="utf-8"))
    assert measured == {job: (int(loads), int(clicks)) for job, loads, clicks in documented}
