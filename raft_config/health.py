"""For load balancers and supervisors: whether this node runs, and whether to send it work.

    live    the web server answers. Nothing else is checked, so trouble in the cluster never makes
            a supervisor restart a node.
    values  this process can serve visitors: it has values, and its node has caught up. It needs
            neither a leader nor the database, so a site stays in service without them.
    ready   the database answers, committed entries are applied, secrets can be decrypted, and
            there is a leader for writes.

All are cheap, query no peer and show no value, so anybody may call them, often, and without a
login.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final, TypeVar
from weakref import WeakKeyDictionary

from django.contrib.auth.decorators import login_not_required
from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils.log import log_response
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe

from .exceptions import RaftConfigError
from .live.cache import latest, shows
from .node.copies import Standing
from .node.node import Node, get_node
from .writing.encryption_keys import lacks_key

logger = logging.getLogger("raft_config")

OVERDUE_SECONDS = 10.0
"""A scheduled change may be this late: the driver ticks once a second, and elections take time."""

AnyResponse = TypeVar("AnyResponse", bound=HttpResponse)


@dataclass(frozen=True, slots=True)
class Readiness:
    """Why this node is not ready, in fixed words that programs can compare."""

    problems: tuple[str, ...]
    warnings: tuple[str, ...] = ()
    """What needs attention, although the node is ready."""

    @property
    def is_ready(self) -> bool:
        return not self.problems


def check() -> Readiness:
    """Check this node's own database, including that it is writable; no other node is queried."""
    try:
        node = get_node()
        # A single node writes only for a change, so a probe must not take its site's write lock.
        has_fault = node.storage.write_fault(trial=node.config.may_have_peers) is not None
    except (DatabaseFailure, RaftConfigError):
        has_fault = True
    # The fault comes first, because only its queries have a lock timeout.
    return Readiness(("database",)) if has_fault else check_state()


def check_state() -> Readiness:
    """Like `check`, except for whether the database is writable."""
    try:
        node = get_node()
        stored, halted = node.storage.load_with_halt()
        state = stored or node.first_state()
        is_overdue = any(
            apply_at < node.clock() - OVERDUE_SECONDS for apply_at, _ in node.storage.due_times(1)
        )
        is_copy = node.copies.standing(state, may_query=False) is not Standing.ORIGINAL
        differs = not state.is_alone and node.journal.rings.disagreement() == node.node_id
    except (DatabaseFailure, RaftConfigError):
        return Readiness(("database",))
    why_behind = node.why_behind(state) if state.last_applied and state.leader_id else ""
    # A cluster of one elects itself when it is first used.
    found = {
        "copy": is_copy,
        "no leader": not state.is_only_voter and state.leader_id is None,
        why_behind: bool(why_behind),
        "no member": why_behind == "no member" or not state.configuration.members,
        "halted": halted,
        "disagreement": differs,
        "key missing": lacks_key(),
    }
    problems = tuple(name for name, is_so in found.items() if is_so)
    return Readiness(problems, ("overdue change",) if is_overdue else ())


@login_not_required
@require_safe
@never_cache
def live(_request: HttpRequest) -> HttpResponse:
    return JsonResponse({"status": "live"})


@login_not_required
@require_safe
@never_cache
def ready(request: HttpRequest) -> HttpResponse:
    """Answer 200, or 503 with the problems."""
    found = check()
    warnings = {"warnings": found.warnings} if found.warnings else {}
    if found.is_ready:
        return JsonResponse({"status": "ready", **warnings})
    content = {"status": "not ready", "problems": found.problems, **warnings}
    return log_quietly(request, JsonResponse(content, status=HTTPStatus.SERVICE_UNAVAILABLE))


@login_not_required
@require_safe
@never_cache
def values(request: HttpRequest) -> HttpResponse:
    """Answer 200, or 503 while visitors would get defaults, or values of the past."""
    try:
        problem, warnings = _fitness_for_visitors()
    except RaftConfigError:
        problem, warnings = "database", []
    more = {"warnings": warnings} if warnings else {}
    if not problem:
        return JsonResponse({"status": "has values", **more})
    content = {"status": "no values", "problems": [problem], **more}
    return log_quietly(request, JsonResponse(content, status=HTTPStatus.SERVICE_UNAVAILABLE))


_last_problems: Final[WeakKeyDictionary[Node, str]] = WeakKeyDictionary()


def _fitness_for_visitors() -> tuple[str, list[str]]:
    """A problem or "", and warnings.

    A fault that may hit all nodes at once is only a warning, or the whole site would go offline.
    """
    node, loaded = get_node(), latest()
    if not loaded.is_complete:
        return "database", []
    try:
        state, halted_by = loaded.refresher.query(
            lambda: (node.storage.load() or node.first_state(), node.storage.halted_by())
        )
    except (DatabaseFailure, TimeoutError):
        return _last_problems.get(node, "" if loaded.version else "database"), ["database"]
    # An empty database cannot know whether the cluster is new, until it hears a leader.
    is_empty = not (state.last_applied or state.is_only_voter)
    problem = "nothing applied" if is_empty else node.why_behind(state)
    # The entries are committed a moment before this process learns of them.
    if not problem and _last_problems.get(node) != "" and not shows(state.last_applied):
        problem = "catching up"
    _last_problems[node] = problem
    found = {"database": loaded.refresher.problem is not None, "halted": bool(halted_by)}
    return problem, [name for name, is_so in found.items() if is_so]


def log_quietly(request: HttpRequest, response: AnyResponse) -> AnyResponse:
    """Log an expected 4xx or 5xx at DEBUG, in place of Django.

    Django logs each 5xx as an error to `django.request`, which mails it to ADMINS. Load balancers
    and peers poll every second, so a minute without the database would send a hundred emails.
    """
    log_response(
        "%s: %s",
        response.reason_phrase,
        request.path,
        request=request,
        response=response,
        logger=logger,
        level="debug",
    )
    return response
