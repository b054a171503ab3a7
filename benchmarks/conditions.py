"""What a setting with conditions costs, beside django-waffle and OpenFeature's in-memory provider.

All three decide the same: on for staff and for a tenth of the visitors. Each is asked within the
request of a user who is logged in, as a page does that asks several times, and then once by each of
many requests. Each row is measured in turn, several rounds, in one process.

The second table has whole requests to a page whose flag is on for a list of customers: three, and
as many as a value can hold. The visitor is not among them.
"""

from __future__ import annotations

import argparse
import statistics
import time
import timeit
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any

from django.http import HttpResponse
from django.urls import path

from .both import set_up, site_folder
from .read import Repeated, nanoseconds

PLAIN, FLAG = "PLAIN", "NEW_CHECKOUT"
CONTEXT_FLAG = "FOR_ONE_CUSTOMER"
LISTS = {"SHORT_LIST": 3, "LONG_LIST": 74_000}
"""With ids of five digits, the long one is 99 % of the largest value."""


def main() -> None:
    """Print the cost of a read."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    with site_folder() as folder:
        declarations = dict.fromkeys((PLAIN, FLAG, CONTEXT_FLAG, *LISTS), (False, ""))
        set_up(Path(folder), declarations, apps=["waffle"])
        with context_with_customer():
            print_reads(options.rounds)
            print_lists(options.rounds)


def context_with_customer() -> AbstractContextManager[None]:
    """Give every visitor the attribute `customer`, which only some of the flags use."""
    from django.conf import settings  # noqa: PLC0415, TID251 - Django is set up by now
    from django.test import override_settings  # noqa: PLC0415

    options = {**settings.RAFT_CONFIG, "CONTEXT": lambda _request: {"customer": 7}}
    return override_settings(RAFT_CONFIG=options)


def print_reads(rounds: int) -> None:
    """Medians over rounds, and the ratio to our own conditional read, round by round."""
    timers = rows()
    times: dict[str, list[float]] = {name: [] for name in timers}
    for _ in range(rounds):
        for name, timer in timers.items():
            times[name].append(nanoseconds(timer))
    base = times["config.NAME, with conditions"]
    print(f"{'one read':46} {'median':>12} {'ratio':>9}")
    for name, found in times.items():
        ratio = statistics.median(seconds / own for seconds, own in zip(found, base, strict=True))
        print(f"{name:46} {statistics.median(found):9.0f} ns {ratio:9.2f}")


def print_lists(rounds: int) -> None:
    """The processor time of a request, and its ratio to that with the short list."""
    from django.test import Client, override_settings  # noqa: PLC0415 - Django is set up by now

    from raft_config import Conditional, config  # noqa: PLC0415

    with override_settings(ROOT_URLCONF=__name__):
        for name, count in LISTS.items():
            ids = ", ".join(map(str, range(10_000, 10_000 + count)))
            config.set(name, Conditional(value=False, when={f"customer is one of {ids}": True}))
        client = Client()
        timers = {
            name: timeit.Timer(partial(client.get, f"/{name}"), timer=time.thread_time)
            for name in LISTS
        }
        assert client.get("/LONG_LIST").content == b"False"
        times = [[nanoseconds(timer) for timer in timers.values()] for _ in range(rounds)]
    print(f"\n{'one request, with a list of':46} {'median':>12} {'ratio':>9}")
    for place, count in enumerate(LISTS.values()):
        median = statistics.median(found[place] for found in times) / 1000
        ratio = statistics.median(found[place] / found[0] for found in times)
        print(f"{f'{count:,} ids':46} {median:9.0f} us {ratio:9.2f}")


def page(_request: object, name: str) -> HttpResponse:
    from raft_config import config  # noqa: PLC0415 - Django is set up by now

    return HttpResponse(str(config[name]))


urlpatterns = [path("<name>", page)]


def rows() -> Mapping[str, timeit.Timer | Repeated]:
    """Each way to ask, once set up."""
    from raft_config import Conditional, config  # noqa: PLC0415 - Django is set up by now
    from raft_config.live.visitor.visiting import visiting  # noqa: PLC0415
    from raft_config.live.visitor.visitors import Visitor  # noqa: PLC0415

    config.set(FLAG, Conditional(value=False, when={"staff": True, "10 %": True}))
    config.set(CONTEXT_FLAG, Conditional(value=False, when={"customer is 7": True}))
    flag_is_active, client = waffle_flag(), openfeature_client()
    request = make_request()

    def ours(name: str, number: int) -> None:
        with visiting(Visitor(request)):
            timeit.timeit(f"config.{name}", globals={"config": config}, number=number)

    def ours_once() -> None:
        with visiting(Visitor(request)):
            config[FLAG]

    return {
        "config.NAME, without conditions": timeit.Timer(
            f"config.{PLAIN}", globals={"config": config}
        ),
        "config.NAME, with conditions": Repeated(partial(ours, FLAG)),
        "config.NAME, with a condition on CONTEXT": Repeated(partial(ours, CONTEXT_FLAG)),
        "waffle, flag_is_active": timeit.Timer(lambda: flag_is_active(request, FLAG)),
        "OpenFeature, in memory": timeit.Timer(lambda: client(request)),
        "the first read of each request:": timeit.Timer(ours_once),
        "  waffle": timeit.Timer(lambda: flag_is_active(forgetful(request), FLAG)),
    }


def forgetful(request: Any) -> Any:
    """The request without what waffle has decided in it."""
    vars(request).pop("waffles", None)
    return request


def make_request() -> Any:
    """That of a user who is neither staff nor in the tenth."""
    from django.contrib.auth.models import User  # noqa: PLC0415 - Django is set up by now
    from django.http import HttpRequest  # noqa: PLC0415
    from django.utils.functional import SimpleLazyObject  # noqa: PLC0415

    request = HttpRequest()
    request.user = SimpleLazyObject(lambda: User(pk=1, username="ada"))  # type: ignore[assignment]
    return request


def waffle_flag() -> Callable[[Any, str], bool]:
    """Its flag in its cache, as after a first read."""
    from waffle import flag_is_active, get_waffle_flag_model  # noqa: PLC0415

    get_waffle_flag_model().objects.create(name=FLAG, staff=True, percent=10)
    found: Callable[[Any, str], bool] = flag_is_active
    return found


def openfeature_client() -> Callable[[Any], bool]:
    """A client of its in-memory provider, whose evaluator asks what ours does."""
    from openfeature import api  # noqa: PLC0415
    from openfeature.evaluation_context import EvaluationContext  # noqa: PLC0415
    from openfeature.flag_evaluation import FlagResolutionDetails  # noqa: PLC0415
    from openfeature.provider.in_memory_provider import (  # noqa: PLC0415
        InMemoryFlag,
        InMemoryProvider,
    )

    def evaluate(_flag: Any, context: EvaluationContext) -> FlagResolutionDetails[bool]:
        in_share = hash(context.targeting_key) % 100 < 10  # noqa: PLR2004 - the tenth
        return FlagResolutionDetails(value=bool(context.attributes["staff"]) or in_share)

    variants = {"on": True, "off": False}
    flag = InMemoryFlag("off", variants, context_evaluator=evaluate)
    api.set_provider(InMemoryProvider({FLAG: flag}))
    client = api.get_client()

    def ask(request: Any) -> bool:
        user = request.user
        context = EvaluationContext(str(user.pk), {"staff": user.is_staff})
        return client.get_boolean_value(FLAG, False, context)  # noqa: FBT003 - its API

    return ask


if __name__ == "__main__":
    main()
