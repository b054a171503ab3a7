"""What JSON cannot hold is refused with its cause."""

import pytest
from django.utils.safestring import mark_safe

from raft_config.schema import SchemaError, Setting
from raft_config.schema.strict_json import require_json, require_text


def test_number_as_a_key_is_refused_with_the_remedy():
    with pytest.raises(SchemaError, match="put the key in quotes"):
        require_json([{1: "one"}])


def test_number_is_not_taken_for_text():
    with pytest.raises(SchemaError, match="must be text"):
        require_text(1)


def test_subclass_of_a_plain_type_is_stored_and_checked_like_that_type():
    class Weight(float):
        pass

    setting = Setting({})
    assert setting.decode(setting.encode({"a": mark_safe("b")})) == {"a": "b"}
    with pytest.raises(SchemaError, match="finite"):
        require_json(Weight("inf"))
