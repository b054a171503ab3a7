"""The pages of a shop whose settings are in every state, also in German and from right to left.

`RAFT_CONFIG_KEEP_PICTURES=1` keeps some as pictures for README.md and docs/.
"""

from __future__ import annotations

from . import every_state
from .test_admin import HISTORY, LIST
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

LOOKS = (("en", "light", 1240), ("de", "dark", 375), ("ar", "light", 1000))
NAMES = ("NEW_CHECKOUT", "NEW_SEARCH", "RECOMMENDATIONS", "LOYALTY_POINTS", "VAT", "CREDIT_LIMIT")
PAGES = (LIST, HISTORY, "raft_config/request/", *(f"{LIST}edit/?name={name}" for name in NAMES))

CUT_OFF = """() => [...document.querySelectorAll(".raft-action, .raft-config [type=submit]")]
    .filter(part => part.checkVisibility())
    .filter(part => {
        const [own, around] = [part, part.parentElement].map(it => it.getBoundingClientRect());
        return part.scrollWidth > part.clientWidth || own.right > around.right + 1;
    })
    .map(part => part.outerHTML)"""
NUMBER_BEFORE_SIGN = """step => {
    const left = at => {
        const range = new Range();
        range.setStart(step.firstChild, at);
        range.setEnd(step.firstChild, at + 1);
        return range.getBoundingClientRect().left;
    };
    return left(0) < left(3);
}"""


def test_pages_pass_axe_and_fit_in_each_language(visit, settings, update_raft_config, axe):
    update_raft_config(SETTINGS=every_state.SETTINGS)
    every_state.fill()
    found = {}
    for language, scheme, width in LOOKS:
        settings.LANGUAGE_CODE = language
        ada = visit(color_scheme=scheme, viewport={"width": width, "height": 900})
        for path in PAGES:
            ada.goto(path)
            ada.page.locator("#content details").evaluate_all("all => all.forEach(d => d.open = 1)")
            found[language, path] = axe(ada, "#content") + ada.page.evaluate(CUT_OFF)
            if ada.page.evaluate("document.documentElement.scrollWidth") > width:
                found[language, path].append("wider than the window")
        ada.edit("name=NEW_SEARCH")
        assert ada.page.locator("[aria-current=step] bdi").evaluate(NUMBER_BEFORE_SIGN)
        if language == "en":
            keep_pictures(ada)
        ada.page.goto("about:blank")
    assert {page: problems for page, problems in found.items() if problems} == {}


def keep_pictures(ada):
    ada.goto(LIST)
    ada.keep_picture("admin", height=960)
    ada.edit("name=NEW_CHECKOUT")
    ada.keep_picture("setting")
    ada.edit("name=RECOMMENDATIONS")
    ada.keep_picture("rollout", part=".raft-rollout", margin=16)
