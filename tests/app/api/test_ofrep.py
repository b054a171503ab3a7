"""OpenFeature's remote evaluation protocol, also with its clients from PyPI and npm."""

import base64
import json
import os
import shutil
import subprocess
import threading
from decimal import Decimal
from io import BytesIO
from pathlib import Path

import pytest
import requests
from django.contrib.auth.models import Group, Permission, User
from django.db import OperationalError
from django.test import Client
from openfeature import api as sdk
from openfeature.evaluation_context import EvaluationContext

from raft_config import Conditional, Setting, config
from raft_config.live.cache import state
from tests.support.peers import PATIENCE_SECONDS

from .conftest import PREFIX, permission

FLAGS = "/ofrep/v1/evaluate/flags"
SERVICE = {"Authorization": "Basic " + base64.b64encode(b"service:secret").decode()}
SETTINGS = {
    "CHECKOUT": Setting(default=False, public=True),
    "RATE": Setting(1, type=float, public=True),
    "BANNER": Setting("Hello", group="Shop"),
    "LIMIT": Setting(None, type="int", group="Shop"),
    "PRICE": Setting(Decimal("1.50"), group="Shop"),
    "RULES": Setting({"a": 1}, group="Shop"),
    "SENDER": Setting("shop", group="Mail"),
    "TOKEN": Setting("", secret=True, group="Shop"),
}


@pytest.fixture(autouse=True)
def flags(site, update_raft_config):
    update_raft_config(
        SETTINGS=SETTINGS,
        CONTEXT=lambda _request: {"plan": "free", "app_version": None},
    )


@pytest.fixture
def service():
    """It may view the group Shop, and is staff, which says nothing about its visitors."""
    user = User.objects.create_user("service", password="secret", is_staff=True)
    user.user_permissions.add(permission("view_group_shop"))
    return user


def ask(key="", context=None, client=None, headers=None):
    body = {} if context is None else {"context": context}
    url = f"{FLAGS}/{key}" if key else FLAGS
    return (client or Client()).post(url, body, "application/json", headers=headers)


def value(*arguments, **options):
    return ask(*arguments, **options).json()["value"]


def on(*conditions):
    return Conditional(value=False, when=dict.fromkeys(conditions, True))


def test_without_a_login_there_are_only_public_settings():
    assert ask().json() == {
        "flags": [
            {"key": "CHECKOUT", "reason": "STATIC", "variant": "everybody", "value": False},
            {"key": "RATE", "reason": "STATIC", "variant": "everybody", "value": 1.0},
        ]
    }
    for name in ("BANNER", "NONE"):
        assert (ask(name).status_code, ask(name).json()["errorCode"]) == (404, "FLAG_NOT_FOUND")


def test_caller_can_add_to_what_the_site_knows_but_not_replace_it():
    config.CHECKOUT = on(
        *("staff", "authenticated", "user is ada", "group is a", "node is c", "plan is pro"),
        *("app_version at least 2", "language is fr"),
    )
    claims = {"Staff": True, "authenticated": True, "user": "ada", "group": ["a"], "node": "c"}
    found = ask("CHECKOUT", {**claims, "plan": "pro", "targetingKey": "ada"}).json()
    assert found["value"] is False
    assert found["metadata"] == {"ignored": "authenticated, group, node, staff, user"}
    assert value("CHECKOUT", {"language": "fr"}) is True
    found = ask("CHECKOUT", {"app_version": "2.1"}).json()
    assert (found["value"], found["variant"]) == (True, "some visitors")


def test_browser_gets_what_the_pages_show_its_user_without_a_csrf_token():
    browser = Client(enforce_csrf_checks=True)
    browser.force_login(ada := User.objects.create_superuser("ada"))
    config.CHECKOUT = on("staff")
    assert [flag["value"] for flag in ask(client=browser).json()["flags"]] == [True, 1.0]
    config.CHECKOUT = on("50 %")
    found = {value("CHECKOUT", {"targetingKey": key}, browser) for key in "abcdefgh"}
    assert found == {config.context(user=ada).CHECKOUT}


def test_browser_gets_its_own_value_of_a_setting_that_is_not_public():
    browser = Client()
    browser.force_login(User.objects.create_superuser("ada"))
    config.BANNER = Conditional("Hello", {"staff": "Hoi"})
    assert value("BANNER", client=browser) == "Hoi"


def test_share_goes_by_the_targeting_key_or_else_by_the_cookie():
    config.CHECKOUT = on("50 %")
    found = [value("CHECKOUT", {"targetingKey": key}) for key in "abcdefgh"]
    assert found == [config.context(user=key).CHECKOUT for key in "abcdefgh"]
    assert set(found) == {True, False}
    assert "raft_config_visitor" in ask().cookies


@pytest.mark.usefixtures("service")
def test_account_of_a_service_does_not_decide_a_public_setting_for_its_visitors():
    config.CHECKOUT = on("staff", "50 %")
    found = [value("CHECKOUT", {"targetingKey": key}, headers=SERVICE) for key in "abcdefgh"]
    assert found == [config.context(user=key).CHECKOUT for key in "abcdefgh"]
    assert set(found) == {True, False}


def test_service_names_any_visitor_for_the_settings_that_it_may_view(service):
    User.objects.create_user("ada").groups.add(Group.objects.create(name="testers"))
    config.BANNER = Conditional("Hello", {"staff": "Hoi", "group is testers": "Test"})
    config.CHECKOUT = on("user is ada")
    found = ask("", {"user": "ada", "staff": True}, headers=SERVICE).json()["flags"]
    assert {flag["key"]: flag.get("value", "none") for flag in found} == {
        "CHECKOUT": False,
        "RATE": 1.0,
        "BANNER": "Hoi",
        "LIMIT": "none",
        "PRICE": "1.50",
        "RULES": {"a": 1},
    }
    assert value("BANNER", headers=SERVICE) == "Hello"
    found = ask("BANNER", {"user": "ada"}, headers=SERVICE).json()
    assert (found["value"], found["metadata"]) == ("Hello", {"unknown": "group, staff"})
    service.user_permissions.add(Permission.objects.get(codename="view_user"))
    assert value("BANNER", {"user": "ada"}, headers=SERVICE) == "Test"


def test_etag_changes_only_with_what_the_caller_gets():
    known = {"If-None-Match": ask()["ETag"]}
    config.BANNER = "Sale"
    config.CHECKOUT = on("app_version at least 2")
    assert ask(headers=known).status_code == 304
    assert ask(context={"app_version": "2"}, headers=known).status_code == 200
    config.switch_off("CHECKOUT")
    assert ask(context={"app_version": "2"}, headers=known).status_code == 304


@pytest.mark.parametrize(
    ("body", "status", "code"),
    [
        ("{", 400, "PARSE_ERROR"),
        ("[]", 400, "INVALID_CONTEXT"),
        ('{"context": 5}', 400, "INVALID_CONTEXT"),
        ('{"context": [10, 50]}', 400, "INVALID_CONTEXT"),
        ('{"context": {"targetingKey": 5}}', 400, "INVALID_CONTEXT"),
        (json.dumps({"context": {"plan": "a" * 20_000}}), 413, "GENERAL"),
    ],
    ids=["no JSON", "list", "number", "numbers", "key", "large"],
)
def test_wrong_request_gets_an_error_code(client, body, status, code):
    response = client.post(f"{FLAGS}/CHECKOUT", body, "application/json")
    assert response.json().pop("errorDetails")
    found = response.status_code, response.json()["key"], response.json()["errorCode"]
    assert found == (status, "CHECKOUT", code)


def test_wrong_password_is_refused():
    assert ask(headers=SERVICE).status_code == 403


@pytest.mark.parametrize("headers", [{"Authorization": "Bearer abc"}, {"X-API-Key": "abc"}])
def test_token_that_nobody_checks_is_401(headers):
    response = ask(headers=headers)
    assert (response.status_code, response["WWW-Authenticate"].split()[0]) == (401, "Bearer")
    assert "DEFAULT_AUTHENTICATION_CLASSES" in response.json()["errorDetails"]


def test_token_of_the_project_counts_and_the_password_of_a_proxy_is_ignored(service, token):
    assert value("BANNER", headers=token) == "Hello"
    assert ask(headers={"Authorization": "Bearer wrong"}).status_code == 401
    assert value("CHECKOUT", headers=SERVICE) is False


@pytest.mark.parametrize("user", [7, {"id": 7}])
def test_user_that_is_no_text_is_ignored_from_a_browser_and_refused_from_a_service(service, user):
    config.CHECKOUT = on("user is 7")
    found = ask("CHECKOUT", {"user": user}).json()
    assert (found["value"], found["metadata"]) == (False, {"ignored": "user"})
    editor = Client()
    editor.force_login(service)
    assert value("BANNER", {"user": user}, editor) == "Hello"
    assert ask("", {"user": user}, headers=SERVICE).json()["errorCode"] == "INVALID_CONTEXT"


CONTEXT = b'{"context": {"app_version": "2"}}'


def test_context_in_chunks_counts_under_asgi(server):
    config.CHECKOUT = on("app_version at least 2")
    url = f"{server.removesuffix(PREFIX)}{FLAGS}/CHECKOUT"
    pieces, headers = iter([CONTEXT[:9], CONTEXT[9:]]), {"Content-Type": "application/json"}
    assert requests.post(url, pieces, headers=headers, timeout=20).json()["value"] is True


@pytest.mark.parametrize(
    "sent", [{"HTTP_TRANSFER_ENCODING": "chunked"}, {"SERVER_PROTOCOL": "HTTP/2"}], ids=["1", "2"]
)
def test_context_without_a_length_counts_or_is_refused_under_wsgi(client, sent):
    def answer(body, **environ):
        environ |= {**sent, "CONTENT_LENGTH": "", "wsgi.input": BytesIO(body)}
        return client.post(f"{FLAGS}/CHECKOUT", body, "application/json", **environ)

    config.CHECKOUT = on("app_version at least 2")
    as_gunicorn = {"wsgi.input_terminated": True}
    assert answer(CONTEXT, **as_gunicorn).json()["value"] is True
    assert answer(b" " * 20_000 + CONTEXT, **as_gunicorn).status_code == 413
    assert (answer(CONTEXT).status_code, answer(CONTEXT).json()["errorCode"]) == (411, "GENERAL")


def test_node_that_cannot_read_its_settings_serves_no_defaults(monkeypatch):
    def fail(*_):
        raise OperationalError

    monkeypatch.setattr("raft_config.storage.queries.stored_settings", fail)
    state.forget()
    for key in ("", "CHECKOUT"):
        assert (ask(key).status_code, ask(key).json()["errorCode"]) == (500, "GENERAL")


def test_node_without_values_answers_a_client_that_may_see_none(monkeypatch, update_raft_config):
    def fail(*_):
        raise OperationalError

    update_raft_config(SETTINGS={"SENDER": SETTINGS["SENDER"]})
    monkeypatch.setattr("raft_config.storage.queries.stored_settings", fail)
    state.forget()
    assert ask().json() == {"flags": []}


@pytest.mark.slow
@pytest.mark.usefixtures("service")
def test_python_client_reads_each_type(server, request):
    provider = pytest.importorskip("openfeature.contrib.provider.ofrep").OFREPProvider(
        server.removesuffix(PREFIX), headers_factory=lambda: SERVICE, timeout=PATIENCE_SECONDS
    )
    request.addfinalizer(provider.session.close)
    request.addfinalizer(sdk.clear_providers)
    sdk.set_provider_and_wait(provider)
    client = sdk.get_client()
    config.BANNER = Conditional("Hello", {"staff": "Hoi"})
    found = client.get_string_details("BANNER", "", EvaluationContext("7", {"staff": True}))
    assert (found.value, found.reason, found.variant) == ("Hoi", "TARGETING_MATCH", "staff")
    assert client.get_boolean_value("CHECKOUT", default_value=True) is False
    assert client.get_float_value("RATE", 0.0) == 1.0
    assert client.get_object_value("RULES", {}) == {"a": 1}
    found = client.get_integer_details("LIMIT", 7)
    assert (found.value, found.error_code) == (7, None)
    assert client.get_string_details("SENDER", "").error_code.value == "FLAG_NOT_FOUND"


@pytest.mark.skipif(not os.environ.get("RAFT_CONFIG_TEST_NPM"), reason="see CONTRIBUTING.md")
def test_web_client_polls_and_hears_of_a_change(server):
    config.CHECKOUT = on("staff", "app_version at least 2")
    script = Path(__file__).with_name("ofrep_web") / "client.mjs"
    command = [shutil.which("node"), script, server.removesuffix(PREFIX)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603
        deadline = threading.Timer(120, process.kill)
        deadline.start()
        try:
            seen = [json.loads(process.stdout.readline()) for _ in range(2)]
            config.RATE = 2.5
            seen.append(json.loads(process.stdout.readline()))
        finally:
            deadline.cancel()
            process.kill()
    assert seen == [
        {"checkout": False, "rate": 1, "banner": "FLAG_NOT_FOUND"},
        {"checkout": True, "rate": 1, "banner": "FLAG_NOT_FOUND"},
        {"checkout": True, "rate": 2.5, "banner": "FLAG_NOT_FOUND"},
    ]
