"""The search behind the suggestions of users."""

import pytest
from django.contrib import admin
from django.contrib.auth.models import AbstractUser, Group, User

from .conftest import LIMIT, LIST

USERS = f"{LIST}users/"


@pytest.fixture
def user_admin(configured):
    User.objects.create(username="ann", email="ann@north.example", last_name="Rossi")
    User.objects.create(username="joann@north.example", email="joann@north.example")
    return admin.site.get_model_admin(User)


def found(reader, search):
    return reader.post(USERS, {"search": search}, 200).json()["users"]


def test_search_finds_what_the_list_of_users_finds(editor, user_admin, monkeypatch):
    ann = ["ann", "ann · Rossi · ann@north.example"]
    assert found(editor, "north") == [ann, ["joann@north.example"] * 2]
    assert found(editor, "Ann@north.example") == [ann]

    for name in ("Panel 1", "Panel 2"):
        Group.objects.create(name=name).user_set.set(User.objects.all())
    monkeypatch.setattr(user_admin, "search_fields", ["groups__name"])
    monkeypatch.setattr(user_admin, "get_queryset", lambda _: User.objects.exclude(last_name=""))
    assert found(editor, "panel") == [ann]


def test_complete_name_bad_input_and_a_url_find_nobody(editor, user_admin):
    for search in ("ann", " ann ", "", "a\0", "a " * 60):
        assert found(editor, search) == []
    assert editor.get(f"{USERS}?search=north").json() == {"users": []}


def test_at_most_20_users_are_suggested(editor):
    User.objects.bulk_create(User(username=f"kim{number}") for number in range(21))
    assert len(found(editor, "kim")) == 20


def test_only_those_who_can_search_the_list_of_users_get_suggestions(
    editor, staff, user_admin, monkeypatch
):
    def assert_refused(reader):
        reader.post(USERS, {"search": "north"}, 403)
        assert "user_search.js" not in reader.get(LIMIT).text

    assert "user_search.js" in editor.get(LIMIT).text
    assert "user_search.js" not in editor.get(LIST).text  # there is no named list
    assert_refused(staff("change_storedvalue"))
    for method in ("has_view_permission", "get_search_fields"):
        with monkeypatch.context() as patch:
            patch.setattr(user_admin, method, lambda *_: False)
            assert_refused(editor)


def test_inactive_account_is_marked(editor, user_admin):
    user_admin.model.objects.create(username="gone", is_active=False)
    assert found(editor, "gon") == [["gone", "gone · inactive account"]]


def test_account_without_a_name_is_not_suggested(editor, user_admin):
    User.objects.create(username="", last_name="Rossi")
    assert [name for name, _label in found(editor, "rossi")] == ["ann"]


def test_user_model_needs_neither_a_full_name_nor_an_address(editor, user_admin, monkeypatch):
    monkeypatch.delattr(AbstractUser, "get_full_name")
    monkeypatch.setattr(User, "EMAIL_FIELD", "missing")
    assert found(editor, "rossi") == [["ann", "ann"]]


def test_admin_without_a_list_of_users_suggests_nobody(editor, user_admin, monkeypatch):
    editor.get(LIMIT)  # loads the URLs, which other tests need whole
    monkeypatch.delitem(admin.site._registry, User)
    assert "user_search.js" not in editor.get(LIMIT).text


def test_open_list_of_users_does_not_replace_the_permission(staff, user_admin, monkeypatch):
    monkeypatch.setattr(user_admin, "has_view_permission", lambda *_: True)
    refusal = staff("change_storedvalue").post(USERS, {"search": "north"}, 403)
    assert "Rossi" not in refusal.text
