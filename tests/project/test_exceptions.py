"""The errors of the package."""

import pickle

import pytest

from raft_config.exceptions import ConflictError, EntryLostError, OutcomeUnknownError


@pytest.mark.parametrize(
    "error", [ConflictError(["LIMIT"]), EntryLostError(7, 2), OutcomeUnknownError("request")]
)
def test_error_reaches_another_process_unchanged(error):
    found = pickle.loads(pickle.dumps(error))  # noqa: S301 - our own bytes
    assert (type(found), str(found), vars(found)) == (type(error), str(error), vars(error))
