"""A list of addresses has a short cut, which must accept nothing that Django refuses."""

import pytest
from django import forms
from django.core.exceptions import ValidationError
from hypothesis import example, given
from hypothesis import strategies as st

from raft_config import Setting
from raft_config.exceptions import SchemaError
from raft_config.schema.lists import item_types

TESTERS = Setting([], type="list[email]")


@given(st.from_regex(item_types._USUAL_ADDRESS, fullmatch=True))
@example(f"{'a' * 64}{('.' + 'b' * 30) * 3}@{('c' * 20 + '-' + 'd' * 20 + '.') * 3}{'e' * 20}")
def test_django_accepts_each_usual_address_as_it_is(address):
    assert forms.EmailField().clean(address) == address


@pytest.mark.parametrize("wrong", ["a..b@example.com", "a@example", "a@-example.com", "a@b.c"])
def test_wrong_address_among_usual_ones_is_refused_and_named(wrong):
    with pytest.raises(ValidationError, match="Line 2"):
        TESTERS.parse(f"ada@example.com\n{wrong}")
    with pytest.raises(ValidationError, match="Item 2"):
        TESTERS.clean(["ada@example.com", wrong])
    with pytest.raises(SchemaError):
        TESTERS.decode(Setting([]).encode(["ada@example.com", wrong]))
