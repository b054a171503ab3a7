"""How much of the screen a page gives to its inputs, and to the bar with Save."""

from __future__ import annotations

import pytest

from raft_config import Conditional, Setting, config

from .test_admin import LIST
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

PHONE = {"width": 375, "height": 667}
LAPTOP = {"width": 1366, "height": 768}


@pytest.mark.parametrize("language", ["en", "de"])
def test_bar_of_three_scheduled_settings_takes_a_third_of_a_phone(
    visit, settings, update_raft_config, axe, language
):
    settings.LANGUAGE_CODE = language
    update_raft_config(STANDBY_DRIVER=True)
    ada = visit(viewport=PHONE)
    ada.goto(LIST)
    ada.type(LIMIT="20", FEE="0", BANNER="Buses replace trains")
    ada.page.select_option("[name=when]", "temporarily")
    ada.page.fill("[name=apply_at]", "2100-03-28T00:00")
    ada.page.fill("[name=expires_at]", "2100-03-28T12:00")
    bar = ada.page.locator("[data-raft-bar]")
    bar.get_by_text("12:00").wait_for()
    assert bar.bounding_box()["height"] <= PHONE["height"] / 3
    assert bar.evaluate("bar => bar.scrollHeight <= bar.clientHeight")
    assert ada.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    assert axe(ada, "[data-raft-bar]") == []


def test_text_input_uses_the_width_of_its_column(visit):
    config.set("BANNER", "No trains run between the airport and the old town until Monday morning.")
    ada = visit(viewport={"width": 1440, "height": 900})
    ada.goto(LIST)
    field = ada.page.locator("[name=value-BANNER]")
    assert field.is_visible()
    assert field.evaluate("field => field.scrollWidth <= field.clientWidth")
    assert field.bounding_box()["width"] > 500


def test_long_list_leaves_save_in_view_and_its_review_fits_on_a_laptop(visit, declare, axe):
    declare(BETA=Setting([], "Our testers", type=list[str], segment=True), CHAT=Setting(False))
    names = [f"customer{number}@example.org" for number in range(400)]
    config.update({"BETA": names[:200], "CHAT": Conditional(False, {"site listed in BETA": True})})
    ada = visit(viewport=LAPTOP)
    ada.goto(LIST)
    assert axe(ada, "#row-CHAT") == []
    ada.page.locator("#row-CHAT").get_by_role("link", name="BETA").click()
    ada.page.fill("[name=value-BETA]", "\n".join(names[100:]))
    ada.page.locator(".raft-effect").get_by_text("200 in all").wait_for()
    save = ada.page.locator("[name=_save]").bounding_box()
    assert save["y"] + save["height"] <= LAPTOP["height"]
    ada.page.click("[name=_preview]")
    table = ada.page.locator(".raft-steps")
    assert table.bounding_box()["height"] < LAPTOP["height"] / 2
    assert axe(ada, ".raft-steps") == []
