"""One client is one visitor, with or without a cookie, and one request counts once."""

from __future__ import annotations

import pytest
from django.contrib.auth.models import User
from django.http import HttpResponse
from django.test import RequestFactory

from raft_config import config, rollouts
from raft_config.live.visitor.visitors import VISITOR_COOKIE
from raft_config.middleware import settings_for_visitor
from raft_config.rollouts.clients import client_of
from raft_config.rollouts.rates import visitors
from raft_config.schema import Setting

from ...support.rollouts import Supervisor, visit

HOUR = 3600


@pytest.fixture
def supervisor(set_raft_config, tmp_path, transactional_db):
    declared = {"CART": Setting(default=False)}
    set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))
    rollouts.start("CART", True, [("50 %", "1h")], min_requests=20)
    return Supervisor()


def get(view=lambda _request: HttpResponse(config.CART), **meta):
    return settings_for_visitor(view)(RequestFactory().get("/", **meta))


def visitors_counted():
    tally = rollouts.status("CART").tally.by_client
    return visitors(tally.new), visitors(tally.old)


@pytest.mark.slow
def test_health_check_is_one_visitor_and_passes_no_step(supervisor):
    for _ in range(200):
        get(HTTP_USER_AGENT="kube-probe/1.31")
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert found.obstacle == (
        "Too few visitors: 1 with the new value and 1 with the old one. Each value needs 5. "
        "A client without cookies, such as a health check, counts once."
    )
    assert found.figures[0][2:4] == ("1", "1")
    visit("CART", range(200))
    supervisor.poll()
    assert rollouts.status("CART").state == "finished"


@pytest.mark.slow
def test_many_clients_without_cookies_pass_it_also_behind_a_proxy(supervisor):
    for number in range(200):
        get(HTTP_X_FORWARDED_FOR=f"192.0.2.{number // 2}, 10.0.0.1")
    supervisor.poll(HOUR)
    assert rollouts.status("CART").state == "finished"


def test_one_client_without_cookies_can_show_harm_because_it_gets_both_values(supervisor):
    for _ in range(80):
        get(lambda _request: HttpResponse(status=500 if config.CART else 200))
    supervisor.poll()
    assert rollouts.status("CART").state == "taken back"


def test_browser_is_one_visitor_before_and_after_it_gets_its_cookie(supervisor):
    first = get()
    for _ in range(3):
        get(HTTP_COOKIE=f"{VISITOR_COOKIE}={first.cookies[VISITOR_COOKIE].value}")
    supervisor.poll()
    assert sum(visitors_counted()) == 1


@pytest.mark.parametrize("cookie", ["", f"{VISITOR_COOKIE}=kept"])
def test_token_client_counts_once_although_middleware_has_read_before_its_login(supervisor, cookie):
    def view(request):
        config.CART  # noqa: B018 - the middleware's read
        request.user = User(username="ada")
        return HttpResponse(config.CART)

    for _ in range(20):
        get(view, HTTP_COOKIE=cookie)
    supervisor.poll()
    tally = rollouts.status("CART").tally
    expected = (20, 0) if config.context(user="ada").CART else (0, 20)
    assert ((tally.new.requests, tally.old.requests), sum(visitors_counted())) == (expected, 1)


@pytest.mark.slow
def test_harm_of_the_value_that_the_middleware_has_read_is_still_found(supervisor):
    def view(request):
        is_broken = config.CART
        request.user = User(username=request.headers["Authorization"])
        return HttpResponse(config.CART, status=500 if is_broken else 200)

    for number in range(600):
        get(view, HTTP_AUTHORIZATION=f"user-{number}")
    supervisor.poll()
    assert rollouts.status("CART").state == "taken back"


@pytest.mark.parametrize(
    ("meta", "address"),
    [
        ({"REMOTE_ADDR": "2001:db8::1"}, "2001:db8::1"),
        ({"HTTP_X_FORWARDED_FOR": "192.0.2.7, 10.0.0.1"}, "192.0.2.7"),
        ({"HTTP_X_FORWARDED_FOR": "192.0.2.7:50123"}, "192.0.2.7"),
        ({"HTTP_X_FORWARDED_FOR": "", "HTTP_X_REAL_IP": "192.0.2.7"}, "192.0.2.7"),
        ({"HTTP_FORWARDED": 'proto=https;For="[2001:db8::1]:4711", for=10.0.0.1'}, "2001:db8::1"),
    ],
)
def test_client_is_its_first_address_without_the_port_and_its_user_agent(meta, address):
    request = RequestFactory().get("/", HTTP_USER_AGENT="curl", **meta)
    assert client_of(request) == f"{address} curl"
