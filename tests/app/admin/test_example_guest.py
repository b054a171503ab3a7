"""The admin asks before a setting's first rule on an attribute that fails for our example guest."""

import pytest
from django.core.exceptions import ImproperlyConfigured

from raft_config import Conditional, config

from .conftest import LIMIT, text_of

QUESTION = "CONTEXT raises ImproperlyConfigured for an example guest"
RULE = {"if-0": "tenant is north", "then-0": "7"}


def needs_middleware():
    raise ImproperlyConfigured("The tenant's middleware has not seen this request.")


@pytest.fixture(autouse=True)
def _tenants(configured, update_raft_config):
    update_raft_config(CONTEXT=lambda _request: {"tenant": needs_middleware, "country": None})


def test_first_rule_is_stored_once_the_editor_has_answered(editor):
    review = editor.send(LIMIT, 200, **RULE)
    assert QUESTION in text_of(review)
    assert config.context(tenant="north").LIMIT == 10
    editor.send_again(review)
    assert config.context(tenant="north").LIMIT == 7


def test_later_edit_asks_nothing(editor):
    config.LIMIT = Conditional(10, {"tenant is south": 5})
    assert QUESTION not in text_of(editor.send(LIMIT, **RULE))
    assert config.context(tenant="north").LIMIT == 7


def test_rule_on_another_attribute_asks_nothing(editor):
    assert QUESTION not in text_of(editor.send(LIMIT, **RULE | {"if-0": "country is CH"}))
    assert config.context(country="CH").LIMIT == 7


def test_removal_of_the_last_rule_can_be_undone():
    config.LIMIT = Conditional(10, {"tenant is north": 7})
    config.revert(config.set("LIMIT", Conditional(10)))
    assert config.context(tenant="north").LIMIT == 7
