"""The advice for a project's own views and tasks, followed to the letter."""

import pytest
from celery import Celery
from django.contrib import admin
from django.contrib.auth.models import Group
from django.core.exceptions import ValidationError
from django.db import connection, transaction
from django.http import HttpResponse
from django.urls import path
from django.utils import translation
from django.views import View
from rest_framework.decorators import api_view
from rest_framework.routers import SimpleRouter
from rest_framework.views import APIView
from rest_framework.viewsets import ViewSet

from raft_config import Conditional, Setting, compat, config, history
from raft_config.exceptions import InvalidCommandError
from raft_config.middleware import settings_for_visitor


def change(_request):
    config.set("LIMIT", 3)
    return HttpResponse()


@transaction.non_atomic_requests
def exempt(request):
    return change(request)


class ShopView(View):
    @transaction.non_atomic_requests  # has no effect here
    def post(self, request):
        return change(request)


class ShopAPIView(APIView):
    post = ShopView.post


class ShopViewSet(ViewSet):
    @classmethod
    def as_view(cls, *args, **kwargs):
        return transaction.non_atomic_requests(super().as_view(*args, **kwargs))

    def create(self, request):
        return change(request)


class GroupAdmin(admin.ModelAdmin):
    def save_model(self, request, group, *args):
        super().save_model(request, group, *args)
        if group.name == "on commit":
            transaction.on_commit(lambda: config.set("LIMIT", 3))
        else:
            config.set("LIMIT", 3)


site = admin.AdminSite(name="shop")
site.register(Group, GroupAdmin)
router = SimpleRouter()
router.register("viewset", ShopViewSet, basename="shop")
urlpatterns = [
    path("plain/", change),
    path("below/", api_view(["POST"])(exempt)),
    path("method/", ShopView.as_view()),
    path("api-method/", ShopAPIView.as_view()),
    path("function/", exempt),
    path("above/", transaction.non_atomic_requests(api_view(["POST"])(change))),
    path("class/", transaction.non_atomic_requests(ShopView.as_view())),
    path("api-class/", transaction.non_atomic_requests(ShopAPIView.as_view())),
    path("admin/", site.urls),
    *router.urls,
]


@pytest.fixture(autouse=True)
def _project_with_atomic_requests(db, settings, set_raft_config, monkeypatch):
    settings.ROOT_URLCONF = __name__
    set_raft_config(SETTINGS={"LIMIT": Setting(20)})
    monkeypatch.setitem(connection.settings_dict, "ATOMIC_REQUESTS", value=True)
    monkeypatch.setattr(compat, "notices_tests", True)


@pytest.mark.parametrize("view", ["plain", "below", "method", "api-method"])
def test_view_is_refused_unless_the_exemption_is_outermost(client, view):
    with pytest.raises(
        InvalidCommandError, match="above @api_view, or around the result of as_view"
    ):
        client.post(f"/{view}/")


@pytest.mark.parametrize("view", ["function", "above", "class", "api-class", "viewset"])
def test_view_that_follows_the_advice_changes_the_setting(client, view):
    client.post(f"/{view}/")
    assert config.LIMIT == 3


def test_save_model_changes_a_setting_on_commit(admin_client, django_capture_on_commit_callbacks):
    with pytest.raises(InvalidCommandError, match="save_model"):
        admin_client.post("/admin/auth/group/add/", {"name": "at once"})
    with django_capture_on_commit_callbacks(execute=True):
        admin_client.post("/admin/auth/group/add/", {"name": "on commit"})
    assert config.LIMIT == 3


def test_history_does_not_take_the_author_from_the_request(admin_client):
    admin_client.post("/function/")
    assert [record.note.user for record in history.changes()] == [""]


def test_eager_task_has_the_visitor_unless_the_view_is_called_directly(rf):
    config.set("LIMIT", Conditional(20, {"site is testserver": 50}))
    app = Celery(set_as_current=False, fixups=[])

    @app.task(shared=False)
    def task():
        return config.LIMIT

    def view(_request):
        return HttpResponse(str(task.apply().get()))

    assert settings_for_visitor(view)(rf.get("/")).text == "50"
    assert view(rf.get("/")).text == "20"


def test_task_follows_the_active_language():
    config.set("LIMIT", Conditional(20, {"language is de": 50}))
    with translation.override("de"):
        assert config.LIMIT == 50
    assert config.LIMIT == 20
    assert config.context(language="de").LIMIT == 50


@pytest.mark.parametrize("key", ["CONTEXT", "USER_CONTEXT"])
def test_attribute_that_some_visitors_lack_is_accepted_once_it_is_none(update_raft_config, key):
    def refusal(condition):
        with pytest.raises(ValidationError) as caught:
            config.set("LIMIT", Conditional(20, {condition: 50}))
        return caught.value.messages[0]

    assert "every visitor" not in refusal("plan is pro")
    update_raft_config({key: lambda _visitor: {}})
    assert "every visitor, even an anonymous one. Use None" in refusal("plan is pro")
    update_raft_config({key: lambda _visitor: {"plan": None}})
    assert "every visitor" not in refusal("plans is pro")
    config.set("LIMIT", Conditional(20, {"plan is pro": 50}))
    assert config.context(plan="pro").LIMIT == 50
