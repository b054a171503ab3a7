"""Counts, in memory and with no query, the requests that read a setting in a watched roll-out.

A request is tracked as a `Visit` from its first read of the setting. A slow one is stored as
unanswered while it runs, so that it counts as failed if its process is killed.
"""

from __future__ import annotations

import hashlib
import time
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http import HTTPStatus
from operator import sub
from typing import Any, Final, NamedTuple, cast

from django.core.signals import got_request_exception
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponseBase

from .._hooks import hook
from ..live.setting_state import state_in
from ..live.visitor.visiting import served_visitor
from ..live.visitor.visitors import VISITOR_COOKIE, RequestVisitor, Visitor
from ..process.forks import on_fork
from ..schema import Conditional
from ..schema.conditions.conditional import VisitorFacts
from ..schema.stored_format import parse_cases
from ..storage.buckets import CERTAIN, MARKS, Bucket, bucket_count
from .clients import client_of
from .shares import chance_of, watched_case

_store_counts: Callable[[], None] = hook("store_counts")

StepId = tuple[str, int]
"""The id of a roll-out, and the number of its step."""

ANSWER_SECONDS: Final = 30.0
"""A request without a response after this time counts as failed."""

MAX_VISITORS: Final = 5
"""A request that reads the setting for more visitors than this counts only for the first ones."""


class Draw(NamedTuple):
    """Which of the two values a share has given a visitor by chance."""

    step: StepId
    visitor_id: str
    is_new: bool
    chance: float
    """The chance that this visitor had of getting the new value."""
    is_anonymous: bool = False
    client: str = ""
    """Identifies the client if it sent no cookie, so that the id was generated; see `clients`."""
    is_spare: bool = False
    """Whether the request is counted for another draw. This draw's value may have harmed the
    request too, so it can show harm, but not the absence of harm."""

    def client_bucket(self, counts: Counts) -> Bucket:
        """This draw's bucket in `Group.by_client`."""
        if not self.client:
            return self.bucket(counts)
        bucket = self._replace(visitor_id=self.client).bucket(counts)
        return bucket._replace(lowest_mark=bucket.lowest_mark + MARKS)

    def bucket(self, counts: Counts) -> Bucket:
        chance = min(max(round(self.chance * CERTAIN), 1), CERTAIN - 1)
        if not self.is_new:
            chance = CERTAIN - chance
        digest = hashlib.sha256(ascii((self.step[0], self.visitor_id)).encode()).digest()
        number = int.from_bytes(digest[:8], "big") % bucket_count(chance)
        mark = int.from_bytes(digest[8:12], "big")
        return Bucket(chance, number, mark, *counts)


class Counts(NamedTuple):
    """The results of a number of requests; see `Bucket`."""

    requests: int = 1
    failed: int = 0
    refused: int = 0
    redirected: int = 0
    microseconds: int = 0

    @classmethod
    def of(cls, status: int, seconds: float) -> Counts:
        """The counts of a single request."""
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR or seconds > ANSWER_SECONDS:
            return FAILURE
        return cls(
            refused=int(status >= HTTPStatus.BAD_REQUEST),
            redirected=int(status in _REDIRECTS),
            microseconds=round(seconds * 1_000_000),
        )


FAILURE: Final = Counts(failed=1)
_REDIRECTS: Final = frozenset({301, 302, 303, 307, 308})


@dataclass(frozen=True)
class Counted(Conditional):
    """A `Conditional` that records, for the current request, which value it has returned."""

    step: StepId = ("", 0)
    watched: int = 0
    """The position of the share among the conditions."""

    def case_for(self, visitor: VisitorFacts, salt: str) -> tuple[str, Any]:
        decided_by, value = super().case_for(visitor, salt)
        served = cast("Visitor", visitor).served()
        if not served or (served.is_answered and not served.streaming_status):
            return decided_by, value
        draw = self.visitor_draw(visitor, decided_by)
        if draw:
            _note_draw(_with_sender(draw, cast("Visitor", visitor), served), served)
        return decided_by, value

    def visitor_draw(self, visitor: VisitorFacts, decided_by: str) -> Draw | None:
        """The visitor's draw; None unless the share alone decided, and could go either way."""
        conditions = [condition for _text, condition, _value in self.rules]
        text, share, _value = self.rules[self.watched]
        if decided_by not in ("", text) or not share.is_meant_for(visitor):
            return None
        if any(condition.is_meant_for(visitor) for condition in conditions[self.watched + 1 :]):
            return None  # the visitor would have had the new value anyway
        visitor_id = share.id_of(visitor)
        chance = chance_of(visitor, share, conditions[: self.watched])
        if visitor_id and chance < 1:
            return Draw(self.step, visitor_id, is_new=bool(decided_by), chance=chance)
        return None


def _note_draw(draw: Draw, served: RequestVisitor) -> None:
    visit = served.visit if isinstance(served.visit, Visit) else None
    status = served.streaming_status
    if not served.is_answered:
        if visit is None:
            visit = served.visit = Visit()
        visit.note(draw)
    elif status and (visit is None or visit.has_room_for(draw)):
        # The earlier visit has ended, and may be stored already. This one ends at once, because
        # a stream may rightly stay silent for hours.
        visit = served.visit = Visit(earlier=visit)
        visit.note(draw)
        visit.end(status)


def _with_sender(draw: Draw, visitor: Visitor, served: RequestVisitor) -> Draw:
    """Mark the draw if its id is anonymous, and add the client if the request had no cookie."""
    request = served.request
    if request is None:
        return draw
    if draw.visitor_id in (visitor.new_id, served.new_id):
        return draw._replace(is_anonymous=True, client=client_of(request))
    return draw._replace(is_anonymous=draw.visitor_id == request.COOKIES.get(VISITOR_COOKIE))


def counted(name: str, conditional: Conditional, text: str) -> Conditional:
    """Wrap the conditions in `Counted` if their stored `text` has a watched roll-out."""
    state = state_in(name, text)
    if state.problem or state.unreadable_rules:
        return conditional  # visitors get other values here than the two that the guard compares
    rollout = state.rollout
    if not (rollout and rollout.has_guard):
        return conditional
    _type, _value, cases = parse_cases(text)
    watched = watched_case(cases)
    if watched is None:
        return conditional
    step = (rollout.id, rollout.step)
    return Counted(conditional.value, conditional.cases, conditional.salt, step, watched)


def report_failure() -> None:
    """Let the guards of roll-outs count this request as failed, even if its status is 200.

    Outside a request it does nothing, because only requests are counted.
    """
    if served := served_visitor():
        served.reports_failure = True


class Visit:
    """A request that has read a watched setting. Its duration is measured from that read.

    Each further draw of its stream is a visit of its own, which knows the `earlier` one.
    """

    def __init__(self, earlier: Visit | None = None) -> None:
        self._earlier = earlier
        self._earlier_draws: tuple[Draw, ...] = earlier.all_draws if earlier else ()
        self.begun_at = time.monotonic()
        self.draws: tuple[Draw, ...] = ()
        self.stored: dict[Draw, str] = {}
        """By draw, the id under which the request is stored as unanswered. Used only by `batch`."""
        self._counts: Counts | None = None
        running.add(self)
        _store_counts()

    @property
    def all_draws(self) -> tuple[Draw, ...]:
        """Those of the whole request."""
        return self._earlier_draws + self.draws

    def has_room_for(self, draw: Draw) -> bool:
        """Whether the draw is new, and the request has not reached MAX_VISITORS."""
        draws = self.all_draws
        draws_in_step = sum(other.step == draw.step for other in draws)
        return draw not in draws and draws_in_step < MAX_VISITORS

    def note(self, draw: Draw) -> None:
        if self.has_room_for(draw):
            self.draws += (draw,)

    def counted_draws(self) -> Iterator[Draw]:
        """The draws, with the spare ones marked.

        A client with an API token is anonymous to middleware, but a user in the view. Such a
        request counts once, for the user.
        """
        counted_steps = {draw.step for draw in self.draws if not draw.is_anonymous}
        for draw in self.draws:
            if draw.is_anonymous and draw.step in counted_steps:
                yield draw._replace(is_spare=True)
            else:
                yield draw
            counted_steps.add(draw.step)

    def cancel(self, request: HttpRequest) -> None:
        """Count a request whose client has left: not as failed, but with the time it waited."""
        self.end(HTTPStatus.OK)
        vars(request)[_VISIT] = self

    def end(self, status: int) -> None:
        if self._counts is None:
            self._count(Counts.of(status, time.monotonic() - self.begun_at))

    def answer(self, request: HttpRequest, response: HttpResponseBase) -> None:
        """Count the response. Outer middleware or a streamed body may still make it a failure."""
        self.end(response.status_code)
        vars(request)[_VISIT] = self

    def fail(self) -> None:
        """Count the request as failed, even if it was already counted as answered."""
        if self._counts != FAILURE:
            self._count(FAILURE)
        if self._earlier:
            self._earlier.fail()

    def _count(self, counts: Counts) -> None:
        before = self._counts or Counts(requests=0)
        self._counts = counts
        running.discard(self)
        difference = Counts(*map(sub, counts, before))
        ended.append((self, difference, time.monotonic()))


_VISIT: Final = "_raft_config_visit"
running: Final[set[Visit]] = set()
ended: Final[deque[tuple[Visit, Counts, float]]] = deque(maxlen=100_000)
"""The finished visits, each with what it adds to the counts, and the time of its end."""


@receiver(got_request_exception)
def _fail_after_all(request: HttpRequest | None = None, **_: object) -> None:
    if visit := getattr(request, _VISIT, None):
        visit.fail()


# A forked child must not count its parent's requests a second time.
on_fork(in_child=running.clear)
on_fork(in_child=ended.clear)
