"""Each request that reads the setting is counted, and has failed unless it ends well."""

from __future__ import annotations

import asyncio
import sys
import time
from contextlib import suppress
from contextvars import copy_context
from io import BytesIO
from types import SimpleNamespace

import pytest
from django.core.signals import got_request_exception
from django.db import OperationalError
from django.http import FileResponse, HttpResponse, StreamingHttpResponse

from raft_config import config, report_failure, rollouts
from raft_config.middleware import settings_for_visitor
from raft_config.models import RolloutCounts
from raft_config.rollouts import batch, counting
from raft_config.schema import Setting
from raft_config.storage.tallies import Tallies

from ...support.rollouts import Supervisor, request_of, visit

HOUR = 3600
HALF = [("50 %", "1h")]


@pytest.fixture(autouse=True)
def deploy(set_raft_config, tmp_path, transactional_db):
    def declare(*names):
        set_raft_config(
            SETTINGS={name: Setting(default=False) for name in names},
            CONTEXT=lambda request: {"plan": request.COOKIES.get("plan", "")},
            VERSION_FILE=str(tmp_path / "version"),
        )

    declare("CART")
    return declare


@pytest.fixture
def supervisor(deploy):
    rollouts.start("CART", True, HALF)
    return Supervisor()


@pytest.fixture
def clock(monkeypatch):
    """The monotonic clock of the requests."""
    clock = SimpleNamespace(now=0.0, time=time.time, monotonic=lambda: clock.now)
    for module in (counting, batch):
        monkeypatch.setattr(module, "time", clock)
    return clock


def answer(view, request=None):
    """The view runs after a read of the setting."""
    return settings_for_visitor(lambda _request: (config.CART, view())[1])(request or request_of(0))


def counted(supervisor, after=3):
    """The requests and failures with both values together."""
    supervisor.poll(after)
    tally = rollouts.status("CART").tally
    return tally.new.requests + tally.old.requests, tally.new.failed + tally.old.failed


@pytest.mark.parametrize("error", [LookupError, SystemExit])
def test_request_without_a_response_has_failed(supervisor, error):
    def view():
        raise error

    with pytest.raises(error):
        answer(view)
    assert counted(supervisor) == (1, 1)


@pytest.mark.parametrize(("seconds", "failed"), [(1, 0), (31, 1)])
def test_request_that_the_browser_cancels_has_failed_only_after_30_seconds(
    supervisor, clock, seconds, failed
):
    assert config.CART is False

    async def view(_request):
        config.CART  # noqa: B018 - the read is what counts
        clock.now += seconds
        asyncio.current_task().cancel()  # as Django does when the client disconnects
        await asyncio.Event().wait()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(settings_for_visitor(view)(request_of(0)))
    assert counted(supervisor) == (1, failed)


@pytest.mark.skipif(sys.version_info < (3, 11), reason="needs Task.cancelling()")
def test_view_that_raises_a_cancellation_of_its_own_has_failed(supervisor):
    assert config.CART is False

    async def view(_request):
        config.CART  # noqa: B018 - the read is what counts
        raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(settings_for_visitor(view)(request_of(0)))
    assert counted(supervisor) == (1, 1)


def test_request_that_fails_in_middleware_further_out_has_failed_once(supervisor):
    answer(lambda: HttpResponse(status=404), request := request_of(0))
    assert counted(supervisor) == (1, 0)
    for _ in range(2):
        got_request_exception.send(None, request=request)
    assert counted(supervisor) == (1, 1)


def test_stream_that_breaks_has_failed_and_one_that_the_visitor_leaves_has_not(supervisor):
    def parts():
        yield b"first"
        raise LookupError

    async def async_parts():
        for part in parts():
            yield part

    async def read(response):
        return [part async for part in response]

    left = iter(answer(lambda: StreamingHttpResponse(parts())))
    assert next(left) == b"first"
    del left
    assert counted(supervisor) == (1, 0)
    with pytest.raises(LookupError):
        answer(lambda: StreamingHttpResponse(parts())).getvalue()
    with pytest.raises(LookupError):
        asyncio.run(read(answer(lambda: StreamingHttpResponse(async_parts()))))
    assert counted(supervisor) == (3, 2)
    assert answer(lambda: FileResponse(BytesIO(b"file"))).file_to_stream is not None


@pytest.mark.parametrize(("seconds", "failed"), [(20, 0), (31, 1), (90, 1)])
def test_slow_request_counts_once_and_has_failed_after_30_seconds(
    supervisor, clock, seconds, failed
):
    def view():
        clock.now += 2
        assert counted(supervisor) == (0, 0)
        clock.now = seconds
        supervisor.poll(seconds - 2)
        return HttpResponse()

    answer(view)
    supervisor.poll()
    assert counted(supervisor, 60) == (1, failed)


@pytest.mark.slow
def test_requests_of_a_killed_process_stop_the_step_and_then_take_it_back(supervisor, clock):
    for _ in range(3):
        visit("CART", range(150))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(counting.Visit, "answer", lambda *_: None)
        reads = visit("CART", range(150))
    running = [counted for counted in counting.running if counted.draws[0].is_new]
    assert len(running) == reads.count(True)
    counting.running.intersection_update(running)
    clock.now += 2
    supervisor.poll(HOUR)
    counting.running.clear()
    assert rollouts.status("CART").obstacle.endswith("requests which have no answer yet.")
    supervisor.poll(35)
    assert rollouts.status("CART").state == "taken back"


def test_read_through_a_context_counts_for_the_request_and_so_does_a_failure_within(supervisor):
    def view(_request):
        with config.context(user="ada"):
            config.CART  # noqa: B018 - the read is what counts
            report_failure()
        config.context(user="ada").CART  # noqa: B018 - likewise
        return HttpResponse()

    settings_for_visitor(view)(request_of(0))
    assert counted(supervisor) == (1, 1)


def test_request_that_reads_for_many_visitors_counts_for_the_first_ones(supervisor):
    def view(_request):
        return HttpResponse([config.context(user=f"u{n}").CART for n in range(50)])

    settings_for_visitor(view)(request_of(0))
    assert counted(supervisor) == (counting.MAX_VISITORS, 0)


def test_read_of_a_task_that_outlives_its_request_is_no_request_that_never_ends(supervisor):
    contexts = []
    settings_for_visitor(lambda _: contexts.append(copy_context()) or HttpResponse())(request_of(0))
    contexts[0].run(lambda: config.CART)
    assert (counted(supervisor), counting.running) == ((0, 0), set())


def test_counts_are_kept_while_the_database_fails(supervisor, monkeypatch):
    def refuse(*_):
        raise OperationalError

    visit("CART", range(9))
    with monkeypatch.context() as patch, suppress(OperationalError):
        patch.setattr(Tallies, "add", refuse)
        supervisor.poll()
    assert counted(supervisor) == (9, 0)


def test_process_that_lacks_the_setting_leaves_the_turn_to_the_others(supervisor, deploy):
    visit("CART", range(60), fails=bool)
    deploy("OTHER")
    supervisor.poll()
    deploy("CART")
    supervisor.poll(0)
    assert rollouts.status("CART").state == "taken back"


def test_step_stays_held_until_a_person_moves_it_on():
    supervisor = Supervisor()
    rollouts.start("CART", True, [*HALF, ("60 %", "1h")], min_requests=20)
    visit("CART", range(60), fails=bool, status=403)
    supervisor.poll()
    reason = rollouts.status("CART").waiting_for
    assert reason.startswith("Answers with a status from 400 to 499: 100.0 % with the new value")
    RolloutCounts.objects.update(own="{}")  # as if later counts had outweighed these
    visit("CART", range(200))
    supervisor.poll(HOUR)
    found = rollouts.status("CART")
    assert (found.rollout.step, found.is_held, found.waiting_for) == (0, True, reason)
    rollouts.next_step("CART")
    assert not rollouts.status("CART").is_held


@pytest.mark.parametrize(
    ("steps", "chances"),
    [
        (["plan is pro and 50 %", "25 %"], {"pro": 0.5, "free": 0.25}),
        (["plan is pro and 100 %", "50 %"], {"free": 0.5}),
        (["10 %", "plan is pro and 100 %"], {"free": 0.1}),
        (["plan is pro and 80 %", "25 %"], {"free": 0.25}),
    ],
)
def test_each_visitor_is_counted_with_a_chance_of_their_own(steps, chances):
    rollouts.start("CART", True, [(condition, "1h") for condition in steps])
    rollouts.next_step("CART")
    found = set()
    for plan in ("pro", "free"):
        for visitor in range(30):
            request = request_of(visitor)
            request.COOKIES["plan"] = plan
            counting.ended.clear()
            answer(HttpResponse, request)
            found |= {
                (plan, draw.chance) for counted, *_ in counting.ended for draw in counted.draws
            }
    assert found == chances.items()


def test_request_that_ends_beside_a_slow_one_is_counted(supervisor, clock):
    def slow_view():
        clock.now += 2
        answer(HttpResponse, request_of(1))
        supervisor.poll()
        return HttpResponse()

    answer(slow_view)
    assert counted(supervisor) == (2, 0)


def test_visitor_for_whom_the_share_is_not_meant_is_not_counted():
    rollouts.start("CART", True, [("plan is pro and 50 %", "1h")])
    visit("CART", range(5))
    assert counted(Supervisor()) == (0, 0)


def test_visitor_without_the_attribute_of_the_share_is_not_counted():
    rollouts.start("CART", True, [("50 % of plan", "1h")])
    visit("CART", range(5))
    assert counted(Supervisor()) == (0, 0)


def download(rows, request=None):
    """The response of a view that reads the setting only in its stream."""
    middleware = settings_for_visitor(lambda _request: StreamingHttpResponse(rows))
    return middleware(request or request_of(0))


def test_download_that_crashes_with_the_new_value_is_taken_back(supervisor):
    def rows():
        yield b"first"
        if config.CART:
            raise LookupError

    for visitor in range(60):
        with suppress(LookupError):
            download(rows(), request_of(visitor)).getvalue()
    supervisor.poll()
    assert set(visit("CART", range(20))) == {False}


def test_stream_counts_once_however_often_it_reads_and_however_long_it_is_silent(supervisor, clock):
    def events():
        for plan in ("free", "pro"):
            request.user = SimpleNamespace(plan=plan)  # so that the rules are evaluated again
            value = config.CART
            clock.now += 60
            supervisor.poll()
            yield value

    request = request_of(0)
    download(events(), request).getvalue()
    assert counted(supervisor, after=60) == (1, 0)


def test_async_stream_may_report_its_failure(supervisor):
    async def rows():
        yield config.CART
        report_failure()

    async def read():
        return [part async for part in download(rows())]

    asyncio.run(read())
    assert counted(supervisor) == (1, 1)


def test_failure_of_a_stream_counts_for_each_draw_of_its_request(supervisor):
    def rows():
        yield config.CART
        supervisor.poll()  # the view's draw is stored by now
        for number in range(20):
            yield config.context(user=f"customer{number}").CART
        raise LookupError

    with pytest.raises(LookupError):
        answer(lambda: StreamingHttpResponse(rows())).getvalue()
    assert counted(supervisor) == (counting.MAX_VISITORS, counting.MAX_VISITORS)


def test_long_download_that_breaks_late_has_failed(supervisor, clock):
    def parts():
        clock.now += 60
        yield b"first"
        raise LookupError

    def slow_view():
        clock.now += 2
        supervisor.poll()
        return StreamingHttpResponse(parts())

    with pytest.raises(LookupError):
        answer(slow_view).getvalue()
    assert counted(supervisor) == (1, 1)


def test_process_stores_its_counts_although_no_check_is_due(supervisor):
    rollout = rollouts.status("CART").rollout
    visit("CART", range(5))
    batch.batch.store([rollout], time.time())
    assert counted(supervisor) == (5, 0)


def test_requests_are_not_counted_without_a_guard():
    rollouts.start("CART", True, HALF, guard=False)
    counting.ended.clear()
    visit("CART", range(5))
    assert not counting.ended
