"""Kinds of site, and kinds of change. A site says who comes in some hours, and how often."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from raft_config.rollouts.counting import Counts

FAILURES = 0.005
"""The part of the requests that fail on a usual day."""


@dataclass(frozen=True, eq=False)
class Client:
    """A visitor or a tenant, with the chances that its requests have with the old value."""

    visitor_id: str
    failed: float = FAILURES
    refused: float = 0.03
    redirected: float = 0.08
    seconds: float = 0.08
    keeps_cookies: bool = True

    def attribute(self, _name):
        return self.visitor_id

    def counts(self, random, requests):
        failed = binomial(random, requests, self.failed)
        answered = requests - failed
        refused = binomial(random, answered, self.refused)
        redirected = binomial(random, answered - refused, self.redirected)
        seconds = random.gammavariate(answered, self.seconds) if answered else 0.0
        return Counts(requests, failed, refused, redirected, round(seconds * 1_000_000))


def binomial(random, trials, chance):
    """Quick also for many trials: it skips from event to event, or uses the normal curve."""
    if chance > 0.5:
        return trials - binomial(random, trials, 1 - chance)
    if (mean := trials * chance) > 30:
        return min(max(round(random.gauss(mean, math.sqrt(mean * (1 - chance)))), 0), trials)
    events = 0
    while (
        chance > 0 and (trials := trials - 1 - int(math.log(1 - random.random(), 1 - chance))) >= 0
    ):
        events += 1
    return events


def poisson(random, mean):
    return binomial(random, round(mean * 1000), 0.001)


def new_id(random):
    return f"{random.getrandbits(64):x}"


def person(random):
    """People differ: some meet several times as many errors, or use slower pages."""
    errors, refusals, slowness = (random.lognormvariate(-0.25, 0.7) for _ in range(3))
    refused = min(0.03 * refusals, 0.5)
    return Client(new_id(random), FAILURES * errors, refused, seconds=0.08 * slowness)


class Shop:
    """About 4,500 requests a day. Most visits are short, a few have hundreds of requests.

    Of its bots, one looks for pages that do not exist, and one is stuck on a page that fails.
    """

    steps = ("10 %", "50 %")
    visits, crawls = 400, 200
    runs = 25
    """How many roll-outs the table has. More where the outcome is in doubt."""

    def __init__(self, random):
        self.random = random
        self.regulars = [person(random) for _ in range(self.visits // 4)]
        self.bots = self.make_bots()

    def make_bots(self):
        kinds = [{}, {"seconds": 0.005}, {"seconds": 1.0}, {"refused": 0.9}, {"failed": 1.0}]
        return {Client(new_id(self.random), **traits): 150 * self.heavy(20) for traits in kinds}

    def heavy(self, most):
        return min(self.random.paretovariate(1.3), most)

    def traffic(self, days):
        random = self.random
        for _ in range(poisson(random, self.visits * days)):
            regular = self.regulars[int(len(self.regulars) * random.random() ** 2)]
            yield regular if random.random() < 0.3 else person(random), int(1.5 * self.heavy(300))
        for _ in range(poisson(random, self.crawls * days)):
            yield Client(new_id(random), refused=0.2, keeps_cookies=False), 1
        for bot, requests in self.bots.items():
            yield bot, poisson(random, requests * days)


class SmallSite(Shop):
    """300 requests a day."""

    visits, crawls = 55, 40
    runs = 100

    def make_bots(self):
        return {}


class Cookieless(SmallSite):
    """1,000 requests a day, each of a new visitor."""

    visits, crawls = 0, 1000
    runs = 25


class Scripts(SmallSite):
    """1,000 requests a day of 60 clients that keep no cookies, some much busier than others."""

    visits, crawls = 0, 0
    runs = 25

    def make_bots(self):
        clients = [replace(person(self.random), keeps_cookies=False) for _ in range(60)]
        weights = {client: self.heavy(30) for client in clients}
        return {client: 1000 * weight / sum(weights.values()) for client, weight in weights.items()}


class Tenants(Shop):
    """20 tenants, each with at least 1,000 requests a day."""

    steps = ("25 % of tenant", "50 % of tenant")
    visits, crawls = 0, 0
    runs = 100

    def make_bots(self):
        return {person(self.random): 1000 * self.heavy(30) for _ in range(20)}


SITES = {
    "shop": Shop,
    "small": SmallSite,
    "tenants": Tenants,
    "cookieless": Cookieless,
    "scripts": Scripts,
}


@dataclass(frozen=True)
class Change:
    """What the new value does to a client."""

    does: object = lambda client: client
    more_requests: int = 1
    from_hour: float = 0.0
    """If it is set, the change is harmless until this hour of the last step."""


CHANGES = {
    "harmless": Change(),
    "more requests": Change(more_requests=4),
    "always fails": Change(lambda client: replace(client, failed=1.0)),
    "half fails": Change(lambda client: replace(client, failed=max(0.5, client.failed))),
    "fails later": Change(lambda client: replace(client, failed=1.0), from_hour=12),
    "tenfold": Change(lambda client: replace(client, failed=min(1.0, 10 * client.failed))),
    "404": Change(lambda client: replace(client, refused=1.0)),
    "slow": Change(lambda client: replace(client, seconds=20 * client.seconds)),
}
HARMLESS = ("harmless", "more requests")
DISASTERS = ("always fails", "half fails")
