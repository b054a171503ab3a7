"""The frozen programs may use only public names, so they cannot clean up after themselves."""

from unittest import mock

import pytest

from raft_config.schema import declarative
from raft_config.schema.value_types import registry


@pytest.fixture(autouse=True)
def _declarations_are_forgotten():
    classes = declarative.registry.classes
    with mock.patch.dict(registry._kinds), mock.patch.dict(registry._types):
        yield
    declarative.registry.classes = classes


@pytest.fixture(autouse=True)
def _database_is_a_file(django_db_setup):
    """The programs run the system checks, which refuse the placeholder ":memory:"."""
