"""What JSON cannot hold is refused with its cause."""

import pytest

from raft_config.schema import SchemaError
from raft_config.schema.strict_json import require_json, require_text


def test_number_as_a_key_is_refused_with_the_remedy():
    with pytest.raises(SchemaError, match="put the key in quotes"):
        require_json([{1: "one"}])


def test_number_is_not_taken_for_text():
    with pytest.raises(SchemaError, match="must be text"):
        require_text(1)
