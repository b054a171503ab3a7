"""The usernames of a long list are checked with few queries, however many accounts there are."""

import pytest
from django.contrib.auth.models import User
from django.db import connection
from django.test.utils import CaptureQueriesContext

from raft_config.live.inspecting.account_lists import Accounts
from raft_config.live.inspecting.visible_accounts import limited_to
from raft_config.writing.checking import accounts

USERS = [f"user{number}" for number in range(100)]


@pytest.fixture(autouse=True)
def many_users(deploy, monkeypatch):
    monkeypatch.setattr(accounts, "_MAX_LOOKED_UP", 10)
    monkeypatch.setattr(accounts, "_NAMES_PER_QUERY", 5)
    User.objects.bulk_create(User(username=name) for name in USERS)


@pytest.mark.parametrize(("length", "reads_all"), [(5, False), (15, False), (50, True)])
def test_table_is_read_whole_only_if_the_list_covers_much_of_it(length, reads_all):
    names = [*USERS[:length], "USER99", "nobody"]
    with CaptureQueriesContext(connection) as queries:
        assert accounts.existing_names("user", names) & set(names) == set(USERS[:length])
    assert any(" IN (" in query["sql"] for query in queries) != reads_all


def test_reading_all_names_finds_none_that_the_user_admin_hides():
    reader = User.objects.create(username="ada", is_superuser=True)
    shown = User.objects.filter(username__endswith="7").order_by("email").distinct()
    with limited_to(lambda: Accounts([shown])):
        assert accounts.existing_names("user", USERS, reader) == set(USERS[7::10])
