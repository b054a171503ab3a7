"""The admin's paths as a person takes them, in Chromium, on real nodes, under a strict CSP."""

from __future__ import annotations

import re
import uuid
from itertools import count

import pytest

LIST = "raft_config/storedvalue/"
HISTORY = "raft_config/change/"
SCHEDULES = "raft_config/scheduledchange/"
LOOK = "group=Look"
PAYMENT = "group=Payment"
FREE_YEARS = count(2101)
"""The tests share one site, where two plans for the same instant would lead to a review."""

WITHOUT_JAVASCRIPT = pytest.mark.parametrize("javascript", [True, False], ids=["js", "no-js"])


def fresh(word):
    """A text that no other test uses."""
    return f"{word} {uuid.uuid4().hex[:8]}"


def index_of(person):
    """Of the change that the page has just told of, from its link to undo or cancel it."""
    return int(re.search(r"/(\d+)/(?:revert|cancel)/", person.page.content())[1])


@WITHOUT_JAVASCRIPT
def test_edit_preview_and_save(person, demo, javascript):
    ada = person(java_script_enabled=javascript)
    name = fresh("Bakery")
    ada.goto(LIST)
    ada.page.get_by_role("link", name="SHOP_NAME", exact=True).click()
    ada.type(SHOP_NAME=name)
    ada.page.fill("[name=comment]", "A new owner")
    ada.press("Review")
    assert "Nothing is stored yet" in ada.text()
    assert ada.page.locator("ins").inner_text() == name
    ada.press("Back to editing")
    assert ada.value("SHOP_NAME") == name
    ada.press("Review")
    ada.press("Save")
    index = index_of(ada)
    assert ada.value("SHOP_NAME") == name
    demo.wait_for(f"{name} on node b", lambda: demo.shows("b", name))
    ada.goto(HISTORY)
    row = ada.page.locator(f"#index-{index}")
    assert "A new owner" in row.inner_text()
    assert name in row.inner_text()


@WITHOUT_JAVASCRIPT
@pytest.mark.parametrize("other_node", ["a", "c"], ids=["same node", "another node"])
def test_conflict_of_two_people_loses_nothing(person, javascript, other_node):
    ada = person(java_script_enabled=javascript)
    bob = person(other_node, java_script_enabled=javascript)
    base, theirs, yours, banner = map(fresh, ("Base", "Theirs", "Yours", "Banner"))
    ada.save("name=SHOP_NAME", SHOP_NAME=base)
    ada.edit(LOOK)
    ada.type(SHOP_NAME=yours, BANNER=banner)
    bob.edit("name=SHOP_NAME")
    while bob.value("SHOP_NAME") != base:  # until that node has applied it too
        bob.edit("name=SHOP_NAME")
    bob.save("name=SHOP_NAME", SHOP_NAME=theirs)
    ada.press("Save")
    for expected in (base, theirs, yours, "BANNER"):
        assert expected in ada.text()
    ada.page.get_by_label("Yours").check()
    ada.press("Save what I chose")
    assert "Saved:" in ada.text()
    ada.edit(LOOK)
    assert (ada.value("SHOP_NAME"), ada.value("BANNER")) == (yours, banner)


def test_choosing_theirs_keeps_it(person):
    ada, bob = person(), person()
    theirs = fresh("Theirs")
    ada.edit("name=BANNER")
    ada.type(BANNER=fresh("Mine"))
    bob.save("name=BANNER", BANNER=theirs)
    ada.press("Save")
    ada.page.get_by_label("Saved meanwhile").check()
    ada.press("Save what I chose")
    assert "Nothing was changed." in ada.text()
    ada.edit("name=BANNER")
    assert ada.value("BANNER") == theirs


@WITHOUT_JAVASCRIPT
def test_history_revert_and_restore(person, javascript):
    ada = person(java_script_enabled=javascript)
    first, second, third = map(fresh, ("First", "Second", "Third"))
    ada.save("name=BANNER", BANNER=first)
    start = index_of(ada)
    ada.save("name=BANNER", BANNER=second)
    middle = index_of(ada)
    ada.goto(HISTORY)
    ada.page.locator(f"#index-{middle}").get_by_role("link", name="Undo").click()
    assert ada.page.locator("del").inner_text() == second
    assert ada.page.locator("ins").inner_text() == first
    ada.press("Undo")
    assert "Saved:" in ada.text()
    ada.save("name=BANNER", BANNER=third)
    ada.goto(f"{HISTORY}diff/?from={start}&to={middle}")
    assert second in ada.text()
    assert third not in ada.text()
    ada.goto(f"{HISTORY}{middle}/restore/")
    assert second in ada.text()
    ada.press("Restore")
    ada.edit("name=BANNER")
    assert ada.value("BANNER") == second


@WITHOUT_JAVASCRIPT
def test_scheduled_change_is_listed_and_cancelled(person, javascript):
    ada = person(java_script_enabled=javascript)
    comment = fresh("New year")
    ada.edit("name=GOODS_SHOWN")
    ada.type(GOODS_SHOWN=str(int(ada.value("GOODS_SHOWN")) + 1))
    ada.page.get_by_label("When?").select_option("later")
    ada.page.fill("[name=apply_at]", f"{next(FREE_YEARS)}-01-01T00:00:00")
    ada.page.fill("[name=comment]", comment)
    ada.press("Save")
    assert "Scheduled:" in ada.text()
    ada.edit("name=GOODS_SHOWN")
    assert ada.page.locator(".raft-plan-bar").is_visible()
    assert ada.page.locator(".raft-verbs").get_by_role("link", name="Edit").count()
    ada.goto(SCHEDULES)
    row = ada.page.locator("tr", has_text=comment)
    row.get_by_role("link", name="Cancel").click()
    ada.press("Cancel the scheduled change")
    assert "Cancelled the scheduled change of GOODS_SHOWN." in ada.text()
    assert comment not in ada.text()


def test_change_is_made_when_its_time_has_come(person, demo):
    ada = person()
    name = fresh("At noon")
    ada.edit("name=SHOP_NAME")
    ada.type(SHOP_NAME=name)
    ada.page.get_by_label("When?").select_option("later")
    for seconds in (3, 10):  # a busy machine may answer only when the first time has passed
        if "Scheduled:" not in ada.text():
            soon = f"new Date(Date.now() + {seconds}000).toISOString().slice(0, 19)"
            ada.page.fill("[name=apply_at]", ada.page.evaluate(soon))
            ada.press("Save")
    assert "Scheduled:" in ada.text()
    for node_id in "abc":
        demo.wait_for(f"{name} on {node_id}", lambda node_id=node_id: demo.shows(node_id, name))


def test_secret_typed_stays_out_of_every_page(person):
    ada = person()
    secret = f"s3cret-{uuid.uuid4().hex}"
    ada.save("name=CARD_KEY", CARD_KEY=secret)
    for path in (LIST, f"{LIST}edit/?{PAYMENT}", HISTORY):
        ada.goto(path)
        assert secret not in ada.page.content()
    ada.edit(PAYMENT)
    assert ada.value("CARD_KEY") == ""


def test_uploaded_picture_stays_when_other_settings_are_saved(person):
    ada = person(viewport={"width": 390, "height": 800})
    picture = (
        b'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 1"><path d="M0 0h1v1z"/></svg>'
    )
    upload = {"name": "new.svg", "mimeType": "image/svg+xml", "buffer": picture}
    ada.edit("name=LOGO")
    ada.page.set_input_files("[name='value-LOGO'][type=file]", upload)
    ada.press("Save")
    ada.save(LOOK, SHOP_NAME=fresh("Logo"))
    assert "new.svg" in ada.page.locator("[data-raft-row=LOGO]").inner_text()
    assert ada.page.evaluate("document.documentElement.scrollWidth") == 390


# -- better with JavaScript


def test_list_filters_as_one_types(person):
    ada = person()
    ada.goto(LIST)
    rows = ada.page.locator("[data-raft-row]")
    total = rows.count()
    ada.page.locator("[name=q]").fill("banner")
    assert ada.page.locator("[data-raft-row]:visible").count() == 1
    assert f"1 of {total}" in ada.text()
    ada.page.locator("[name=q]").fill("nothing like it")
    assert "No setting matches." in ada.text()
    ada.page.locator("[name=q]").fill("")
    assert ada.page.locator("[data-raft-row]:visible").count() == total


def test_typing_finds_values_and_not_the_words_around_them(person):
    ada = person()
    ada.goto(LIST)
    ada.page.fill("[name=q]", "default")
    assert ada.page.locator("[data-raft-row]:visible").count() == 0


def test_typing_searches_beyond_the_rows_of_the_page(person):
    ada = person()
    ada.goto(f"{LIST}?group=Sale")
    ada.page.fill("[name=q]", "shop_name")
    ada.page.get_by_text("but 1 of all settings does").wait_for()
    ada.page.select_option("[name=group]", "")
    ada.type(SHOP_NAME=fresh("Found"))
    ada.press("Save")
    assert "Saved: SHOP_NAME " in ada.text()
    assert "1 of 14" in ada.text()


def test_bar_says_what_will_happen(person):
    ada = person()
    ada.goto(LIST)
    before = ada.value("SALE_PERCENT")
    ada.type(SALE_PERCENT="99")
    ada.page.get_by_label("When?").select_option("temporarily")
    ada.page.fill("[name=expires_at]", "2101-01-01T08:00")
    ada.page.get_by_text(f"08:00. Then back to {before}.").wait_for()


def test_value_that_the_browser_spells_differently_is_no_change(person):
    ada = person()
    ada.save("name=SUPPORT_EMAIL", SUPPORT_EMAIL="help@bücher.example")
    assert ada.value("SUPPORT_EMAIL") == "help@bücher.example"
    ada.page.locator("[data-raft-row=SALE] td").first.evaluate(
        """cell => { cell.innerHTML += '<input type=datetime-local value=2030-01-01T08:00:00>'; }"""
    )
    ada.type(SHOP_NAME=fresh("Alone"))
    assert ada.page.locator("[data-raft-changes]").inner_text() == "Changed (1): SHOP_NAME"


def test_three_settings_of_three_groups_are_one_save_and_one_undo(person):
    ada = person()
    name = fresh("Three")
    ada.goto(LIST)
    goods = int(ada.value("GOODS_SHOWN"))
    bar = ada.page.locator("[data-raft-bar]")
    assert not bar.is_visible()
    ada.type(SHOP_NAME=name, GOODS_SHOWN=str(goods + 1))
    ada.page.get_by_label("CURRENCY").select_option("£")
    assert "Changed (3): SHOP_NAME, GOODS_SHOWN, CURRENCY" in bar.inner_text()
    ada.press("Save")
    assert ada.value("GOODS_SHOWN") == str(goods + 1)
    ada.page.get_by_role("link", name="Undo", exact=True).click()
    ada.press("Undo")
    ada.goto(LIST)
    assert (name in ada.text(), ada.value("GOODS_SHOWN")) == (False, str(goods))


def test_leaving_with_unsaved_changes_is_warned_of(person):
    ada = person()
    warned = []
    ada.page.on("dialog", lambda dialog: (warned.append(dialog.type), dialog.accept()))
    ada.edit("name=SHOP_NAME")
    ada.goto(LIST)
    assert warned == []
    ada.edit("name=SHOP_NAME")
    ada.page.locator("[name='value-SHOP_NAME']").press_sequentially("x")
    ada.goto(LIST)
    assert warned == ["beforeunload"]


def test_editor_is_used_with_the_keyboard_alone(person):
    ada = person()
    name = fresh("Keys")
    ada.edit("name=SHOP_NAME")
    field = ada.page.locator("[name='value-SHOP_NAME']")
    field.focus()
    ada.page.keyboard.press("Control+A")
    ada.page.keyboard.type(name)
    with ada.page.expect_event("load"):
        ada.page.keyboard.press("Enter")
    assert "Saved:" in ada.text()


# -- for everybody


def pages(ada):
    """Name -> how to come to each page; the history is not empty then."""
    ada.save("name=SHOP_NAME", SHOP_NAME=fresh("Axe"))
    index = index_of(ada)
    ada.edit("name=GOODS_SHOWN")
    ada.type(GOODS_SHOWN=str(int(ada.value("GOODS_SHOWN")) + 1))
    ada.page.get_by_label("When?").select_option("later")
    ada.page.fill("[name=apply_at]", f"{next(FREE_YEARS)}-01-01T00:00:00")
    ada.press("Save")
    scheduled = index_of(ada)

    def preview():
        ada.edit(LOOK)
        ada.type(SHOP_NAME=fresh("Axe"))
        ada.press("Review")

    def bar():
        ada.goto(LIST)
        ada.type(SHOP_NAME=fresh("Axe"))
        ada.page.get_by_label("When?").select_option("temporarily")
        ada.page.fill("[name=expires_at]", "2101-01-01T08:00")
        ada.page.get_by_text("Then back to").wait_for()
        ada.page.get_by_role("link", name="Export").focus()  # there the bar covers no row

    def wrong():
        ada.edit(LOOK)
        ada.type(SHOP_NAME="")
        ada.press("Save")

    def conflict():
        ada.edit(LOOK)
        ada.type(SHOP_NAME=fresh("Axe"))
        other = ada.context.new_page()
        other.goto(f"{ada.admin}{LIST}edit/?name=SHOP_NAME")
        other.fill("[name='value-SHOP_NAME']", fresh("Other"))
        with other.expect_event("load"):
            other.click("[name=_save]")
        other.close()
        ada.press("Save")

    def conflict_in_editor():
        conflict()
        ada.press("Back to editing")

    def logged_out():
        ada.edit(LOOK)
        ada.context.clear_cookies(name=re.compile("sessionid"))
        ada.press("Save")
        assert "your session has ended" in ada.text()

    addresses = {
        "list": LIST,
        "nothing found": f"{LIST}?q=nothing",
        "editor": f"{LIST}edit/?{LOOK}",
        "secret": f"{LIST}edit/?{PAYMENT}",
        "one setting": f"{LIST}edit/?name=SHOP_NAME",
        "visitors": f"{LIST}visitors/?name=BANNER",
        "import": f"{LIST}import/",
        "history": HISTORY,
        "diff": f"{HISTORY}diff/?from={index - 1}&to={index}",
        "revert": f"{HISTORY}{index}/revert/",
        "restore": f"{HISTORY}{index - 1}/restore/",
        "problem": f"{HISTORY}999999/restore/",
        "schedules": SCHEDULES,
        "cancel": f"{SCHEDULES}{scheduled}/cancel/",
        "edit a plan": f"{SCHEDULES}{scheduled}/edit/",
        "setting with a plan": f"{LIST}edit/?name=GOODS_SHOWN",
        "cluster": "raft_config/node/",
    }
    return {
        **{name: lambda path=path: ada.goto(path) for name, path in addresses.items()},
        "preview": preview,
        "bar": bar,
        "wrong": wrong,
        "conflict": conflict,
        "conflict in editor": conflict_in_editor,
        "logged out": logged_out,
    }


HEADINGS_THAT_OVERFLOW = """() => {
  const headings = [...document.querySelectorAll("#content thead th")];
  headings.forEach((heading) => { heading.textContent = "Dernière modification"; });
  return headings.filter((heading) => heading.scrollWidth > heading.clientWidth).length;
}"""


def test_name_that_is_an_address_stays_within_the_list(person):
    ada = person()
    ada.goto(LIST)
    cell = ada.page.locator(".raft-list td:last-child").first
    cell.evaluate("(cell) => { cell.textContent = 'somebody@shop.example.com'; }")
    assert cell.evaluate("(cell) => cell.scrollWidth <= cell.clientWidth")


def test_pages_are_laid_out_as_the_admin_of_this_django(person):
    ada = person()

    def box(selector):
        return ada.page.locator(selector).first.bounding_box()

    ada.goto("auth/group/")
    bar = box(".breadcrumbs")
    ada.goto(LIST)
    assert box(".breadcrumbs") == bar
    assert box("#raft-list")["y"] >= box("#toolbar")["y"] + box("#toolbar")["height"]
    ada.edit("name=GOODS_SHOWN")
    field, help_text = box("[name='value-GOODS_SHOWN']"), box(".raft-control .help")
    assert help_text["y"] >= field["y"] + field["height"]
    assert abs(help_text["x"] - field["x"]) < 10


def test_headings_of_the_list_have_room_for_the_words_of_other_languages(person):
    ada = person(viewport={"width": 1100, "height": 800})
    ada.goto(LIST)
    assert ada.page.evaluate(HEADINGS_THAT_OVERFLOW) == 0
