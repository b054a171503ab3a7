"""An editor rolls out the demo's breaking change, and its guard takes it back."""

from __future__ import annotations

import re

import requests

from raft_config.live.visitor.visitors import VISITOR_COOKIE

BREAD, EGGS = 1, 2


def shop(demo, article, visitors):
    for visitor in visitors:
        page = f"{demo.url('abc'[visitor % 3])}goods/{article}/"
        requests.get(page, cookies={VISITOR_COOKIE: str(visitor)}, timeout=30)


def test_editor_starts_a_rollout_and_sees_it_taken_back(person, demo, axe):
    ada = person("b")
    ada.edit("name=PRICE_PER_KILO")
    ada.page.get_by_text("Roll out a new value").click()
    ada.page.get_by_label("Percent").first.fill("30")
    assert axe(ada, "#content") == []
    ada.press("Review the roll-out")
    ada.press("Start the roll-out")
    ada.press("Next step")
    ada.press("Pause")
    ada.press("Continue")
    assert "Running. Step 2 of 3: 30 %." in ada.text()
    shop(demo, BREAD, range(60))
    ada.page.get_by_text("Failed requests since the step began").wait_for()  # without a reload
    assert axe(ada, "#content") == []
    shop(demo, EGGS, range(60))
    ada.page.get_by_text("Taken back by the guard · Off for everybody").wait_for()


def test_page_does_not_reload_itself_during_a_slow_save(person):
    ada = person("a")
    ada.edit("name=SHOP_NAME")
    ada.page.get_by_text("Roll out a new value").click()
    ada.page.fill("[name=value]", "Another name")
    ada.press("Review the roll-out")
    ada.press("Start the roll-out")
    methods = []

    def answer_after_two_refreshes(route):
        methods.append(route.request.method)
        response = route.fetch(max_redirects=0)
        if route.request.method == "POST":
            for _refresh in range(2):
                ada.page.wait_for_event("requestfinished", lambda sent: "/progress/" in sent.url)
            methods.append("answered")
        route.fulfill(response=response)

    ada.page.route(re.compile(r"/(rollout|edit)/\?"), answer_after_two_refreshes)
    ada.press("Pause")
    assert methods[:2] == ["POST", "answered"]
    assert "Roll-out paused" in ada.text()

    ada.page.unroute_all()
    ada.press("Take back")  # other tests use this setting of the same demo
