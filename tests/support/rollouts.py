"""Visitors for a roll-out, and its supervisor with a clock that the test moves."""

from __future__ import annotations

import time

from django.http import HttpResponse
from django.test import RequestFactory

from raft_config import config
from raft_config.background.rollout_supervisor import SUPERVISE_SECONDS, supervise_once
from raft_config.live.visitor.visitors import VISITOR_COOKIE
from raft_config.middleware import settings_for_visitor
from raft_config.node.node import get_node
from raft_config.rollouts.counting import Counts
from raft_config.storage.buckets import CERTAIN, MARKS, Bucket, Group


def request_of(visitor, user=None):
    request = RequestFactory().get("/")
    request.COOKIES, request.user = {VISITOR_COOKIE: f"visitor-{visitor}"}, user
    return request


def visit(name, visitors, *, fails=lambda _value: False, status=500, user=None):
    """Each visitor asks for a page that reads the setting; return what they have read."""
    values = []

    def view(_request):
        values.append(config[name])
        return HttpResponse(status=status if fails(values[-1]) else 200)

    for visitor in visitors:
        settings_for_visitor(view)(request_of(visitor, user))
    return values


def group(visitors, *, chance=0.5, is_new=True, **counts):
    """The counts of these visitors; each has a bucket of its own. `chance` is of the new value."""
    chance = round(CERTAIN * (chance if is_new else 1 - chance))
    return Group.of([Bucket(chance, count, MARKS // 2, *Counts(**counts)) for count in visitors])


class Supervisor:
    def __init__(self):
        self.skipped, self.known = 0.0, {}

    def poll(self, after=SUPERVISE_SECONDS):
        self.skipped += after
        return supervise_once(get_node(), time.time() + self.skipped, self.known)
