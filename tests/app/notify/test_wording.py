"""A message shows what has changed, within the size that its receiver takes."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from datetime import datetime, timedelta, timezone

import pytest
from django.contrib.auth.models import User

from raft_config import Conditional, Setting, config
from raft_config.conf import get_config
from raft_config.exceptions import AwaitingApprovalError
from raft_config.notify.messages import Message, messages
from raft_config.notify.wording import changed_value, coming_value
from raft_config.schema import brief, declared
from raft_config.state_machine import Note
from raft_config.writing.planning.plan import ChangePlan

from .conftest import SETTINGS, send

DOMAINS = [f"spam-{number}.example.com" for number in range(20)]
IDS = list(range(1000, 1500))
SIZES = [100, 200, 300, 400, 500]
TERMS = "We ship to all of Europe. " * 20
LIMITS = {f"plan_{number}": {"seats": number} for number in range(30)}


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        (DOMAINS, [*DOMAINS[1:], "a.org"], "Added a.org; removed spam-0.example.com"),
        (DOMAINS, [*DOMAINS[:-2], *DOMAINS[:-3:-1]], "Changed only the order"),
        (
            f"{TERMS}It takes 3 days.",
            f"{TERMS}It takes 5 working days.",
            "… We ship to all of Europe. It takes [3 → 5 working] days.",
        ),
        (
            LIMITS,
            LIMITS | {"plan_29": {"seats": 50}, "trial": 1},
            "plan_29.seats: [29 → 50]; trial: [+ 1]",
        ),
        ("a" * 400 + "b", "a" * 400 + "c", "…aaaaaaaaaab (default) → …aaaaaaaaaac"),
        ("one line", "one\nline", "one line (default) → one↵line"),
    ],
    ids=["items", "order", "words", "keys", "one word", "line break"],
)
def test_long_values_are_shown_by_what_differs(set_raft_config, old, new, said):
    kind = {str: "text", list: list[str], dict: "json"}[type(old)]
    set_raft_config(SETTINGS={"VALUE": Setting(old, type=kind)})
    assert changed_value("VALUE", None, declared()["VALUE"].encode(new), 300) == said


@pytest.mark.parametrize(
    ("old", "new", "counts"),
    [
        ([], IDS, [500]),
        (IDS, IDS[:100], [400]),
        (IDS[:200], IDS[200:], [300, 200]),
        (IDS, IDS, [500]),
        (IDS, sorted(IDS, reverse=True), []),
        (None, IDS, [500]),
        ([], Conditional([], {"staff": IDS}), [500]),
        (Conditional([], {"user is a": IDS}), Conditional([], {"user is one of a, b": IDS}), [500]),
        ([], Conditional([], {f"group is {size}": IDS[:size] for size in SIZES}), SIZES),
        (IDS, IDS[1:], []),
    ],
    ids=["added", "removed", "both", "same", "order", "null", "rule", "edit", "rules", "not cut"],
)
def test_list_that_is_cut_has_its_count(configure, hook, old, new, counts):
    configure(hook.target, declared={"IDS": Setting([0], type=list[int] | None)})
    old_text, new_text = (ChangePlan({"IDS": value}).differences()[0].new for value in (old, new))
    for describe in (changed_value, coming_value):
        line = describe("IDS", old_text, new_text, 300)
        assert re.findall(r"\((\d+) in all\)", line) == list(map(str, counts))


def test_value_of_an_edited_rule_is_cut_sooner_and_has_its_count_too(configure, hook):
    configure(hook.target, declared={"IDS": Setting([0])})
    old, new = (Conditional([], {rule: IDS[:30]}) for rule in ("user is a", "user is one of a, b"))
    old_text, new_text = (ChangePlan({"IDS": value}).differences()[0].new for value in (old, new))
    assert "(30 in all)" in changed_value("IDS", old_text, new_text, 300)


def test_long_line_about_texts_uses_all_its_room(configure, hook):
    configure(hook.target, declared={"TERMS": Setting("")})
    with_rules = Conditional("", {f"group is {size}": f"{size} {TERMS}" for size in SIZES})
    new_text = ChangePlan({"TERMS": with_rules}).differences()[0].new
    assert TERMS[:200] in changed_value("TERMS", None, new_text, 300)


def test_list_that_is_cut_in_a_consequence_has_its_count():
    assert brief(Setting([], type=list[int]), IDS, 20) == "1000, 1001, 1002, 10… (500 in all)"
    assert "500" not in brief(Setting([], type=list[int], secret=True), IDS, 2)


def test_long_value_that_is_scheduled_is_compared_with_the_one_of_that_time(hook, configure):
    configure(hook.target, declared={"BLOCKED": Setting([])})
    config.set("BLOCKED", DOMAINS)
    config.set("BLOCKED", [*DOMAINS, "a.org"], apply_at=datetime(2100, 1, 1, tzinfo=timezone.utc))
    config.set("BLOCKED", [])
    send()
    assert hook.taken[1]["data"]["text"].splitlines()[1] == "BLOCKED: Added a.org"


@pytest.mark.parametrize("letter", ["x", "&", "\N{ROCKET}"])
def test_chat_gets_2000_characters_at_most_and_who_made_the_change(hook, configure, letter):
    names = [f"TEXT_{number}" for number in range(40)]
    configure({"SLACK": hook.url}, declared={name: Setting("") for name in names})
    config.update(dict.fromkeys(names, letter * 500), user="ada", comment=letter * 1000)
    send()
    (text,) = (message["text"] for message in hook.taken)
    assert 500 < len(text.encode("utf-16-le")) // 2 <= 2000
    assert all(
        f"\n{start}" in text for start in ("TEXT_0: ", "More settings: ", "Who: ada", "When")
    )


@pytest.mark.slow
@pytest.mark.parametrize(("count", "kept"), [(3, [1]), (1000, [])])
def test_body_that_is_too_large_loses_its_largest_values_and_says_so(set_raft_config, count, kept):
    texts = {f"TEXT_{number}": Setting("é" * 5000) for number in range(count)}
    set_raft_config(SETTINGS={"FEE": Setting(1), **texts})
    note = Note(0, "ada", comment="é" * 1000)
    message = Message("setting.changed", 7, note, dict.fromkeys(declared(), (None, None)))
    body = message.as_json(20_000)
    data = json.loads(body)["data"]
    assert (len(body) <= 20_000, data["is_shortened"], data["user"]) == (True, True, "ada")
    assert [change["new"] for change in data["changes"] if "new" in change] == kept
    assert data["changes"][1] == {"name": "TEXT_0", "group": "", "is_reset": True}


def test_message_about_a_request_links_to_it_if_the_address_is_known(
    hook, configure, settings, update_raft_config
):
    User.objects.create_superuser("ada")
    configure(hook.target, declared={"FEE": replace(SETTINGS["FEE"], approval=True)})
    with pytest.raises(AwaitingApprovalError) as raised:
        config.set("FEE", 2, user="ada", comment="Contract")
    page = f"/admin/raft_config/storedvalue/requests/{raised.value.number}/"
    settings.ALLOWED_HOSTS = ["localhost", "10.0.0.7", "shop.example.com"]
    send()
    (data,) = (message["data"] for message in hook.taken)
    assert data["request"]["url"] == data["text"].split()[-1] == f"https://shop.example.com{page}"

    def url():
        message = next(messages(get_config().notify[0], 0, raised.value.number))
        return message.as_data()["data"]["request"]["url"]

    settings.CSRF_TRUSTED_ORIGINS = ["https://pay.example.org", "http://shop.example.com:8000"]
    settings.FORCE_SCRIPT_NAME = "/shop/"
    assert url() == f"http://shop.example.com:8000/shop{page}"
    settings.ALLOWED_HOSTS, settings.CSRF_TRUSTED_ORIGINS = ["*"], []
    assert url() is None
    update_raft_config(SITE_URL="https://office.example.com/")
    assert url() == f"https://office.example.com{page}"


def test_text_has_the_label_and_data_the_name(hook, configure):
    configure(hook.target, declared={"CART_HOLD": Setting(timedelta(1), label="Cart reservation")})
    config.CART_HOLD = timedelta(14)
    send()
    data = hook.taken[0]["data"]
    subject, line = data["text"].splitlines()[:2]
    assert subject.endswith("Changed: Cart reservation")
    assert line == "Cart reservation: 1 day (default) → 14 days"
    assert data["changes"][0]["name"] == "CART_HOLD"
