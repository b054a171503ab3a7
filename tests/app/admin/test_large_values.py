"""A value with thousands of parts is parsed once, however often a page needs it."""

import json
from collections import Counter
from unittest import mock

from django.core.validators import EmailValidator

from raft_config import Setting, config
from raft_config.schema import strict_json

from ..cli.conftest import run
from .conftest import EDIT, HISTORY, changed, markup_of, text_of

PRICES = {f"article {number}": number for number in range(1000)}


def test_save_parses_each_long_text_once(editor, update_raft_config):
    update_raft_config(SETTINGS={"PRICES": Setting({"article": 1})})
    config.set("PRICES", PRICES)
    url = f"{EDIT}?name=PRICES"
    new_prices = {**PRICES, "article 1": 99}
    data = changed(editor.form(url), value__PRICES=json.dumps(new_prices))

    with mock.patch.object(strict_json, "parse_unchecked", wraps=json.loads) as parse:
        editor.post(url, data)

    texts = [call.args[0] for call in parse.call_args_list]
    counts = Counter(text for text in texts if "article 999" in text)
    assert set(counts.values()) == {1}
    assert new_prices == config.PRICES


def test_each_caller_gets_its_own_copy():
    text = json.dumps({"prices": PRICES})
    strict_json.parse_json(text)["prices"].clear()
    assert strict_json.parse_json(text) == {"prices": PRICES}


def test_history_shows_the_first_changed_keys_and_their_number(editor, update_raft_config):
    update_raft_config(SETTINGS={"PRICES": Setting({"article": 1})})
    config.set("PRICES", PRICES)
    index = config.set("PRICES", {name: price + 1 for name, price in PRICES.items()})
    for url in (f"{EDIT}?name=PRICES", HISTORY):
        page = editor.get(url)
        assert markup_of(page).count("<del>") <= 21  # one more for the change that set it first
        assert "article 19: 19 20 … and 980 more" in text_of(page)
    assert markup_of(editor.get(f"{HISTORY}{index}/revert/")).count("<del>") == len(PRICES)


def test_django_validates_only_the_unusual_addresses_of_a_list(editor, update_raft_config):
    update_raft_config(SETTINGS={"TESTERS": Setting([], type="list[email]")})
    addresses = ["o'brien@Example.com", *(f"ada.{number}@example.com" for number in range(50))]
    config.set("TESTERS", addresses[1:])
    url = f"{EDIT}?name=TESTERS"
    validate = EmailValidator.__call__

    with mock.patch.object(EmailValidator, "__call__", autospec=True, side_effect=validate) as spy:
        editor.post(url, changed(editor.form(url), value__TESTERS="\n".join(addresses)))
        assert "o'brien" in run("history", "TESTERS").out

    assert {call.args[1] for call in spy.call_args_list} == {addresses[0]}
    assert addresses == config.TESTERS
