"""Prometheus metrics of this node, at `metrics/`.

    gauges                    from the node's database: the same from every process of the node
    counters and histograms   from this process, or from all processes of the node where
                              PROMETHEUS_MULTIPROC_DIR is set

No value of a setting is shown. Scraping works while the other nodes are down.
Without `prometheus_client` the view answers 501.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus
from typing import Any, Final

from django.contrib.auth.decorators import login_not_required
from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe

from . import __version__, health
from .cluster.report import status
from .cluster.report.notify_check import notification_gauges
from .cluster.report.status import ClusterStatus
from .conf import get_config
from .core.state import Candidate, Follower, Leader, PreCandidate
from .live.cache import latest
from .live.freshness import FreshnessVerdict, Reason
from .node import instruments
from .node.node import get_node
from .storage.write_faults import require_readable

ROLES: Final = tuple(role.name for role in (Follower, PreCandidate, Candidate, Leader))

GAUGES: Final = {
    "raft_config_term": ("The current term; each election raises it.", "term"),
    "raft_config_last_log_index": ("Index of the last entry stored here.", "last_log_index"),
    "raft_config_commit_index": ("Index of the last entry known as committed.", "commit_index"),
    "raft_config_last_applied": ("Index of the last entry applied here.", "last_applied"),
    "raft_config_snapshot_index": ("Last index that the snapshot contains.", "snapshot_index"),
    "raft_config_log_entries": ("Number of entries stored here.", "log_entries"),
    "raft_config_log_bytes": ("Size of their commands in bytes.", "log_bytes"),
    "raft_config_snapshot_bytes": ("Size of the snapshot in bytes.", "snapshot_bytes"),
    "raft_config_may_lead": ("0 while the node's own URL does not answer.", "may_lead"),
    "raft_config_drained": ("1 while an operator keeps the node from leading.", "drained"),
    "raft_config_driven": ("1 while a driver is running for the node.", "is_driven"),
    "raft_config_driver_late_seconds": (
        "Greatest delay of the driver in the last half minute.",
        "lateness_seconds",
    ),
}
"""Name of the metric -> its help text, and the attribute of ClusterStatus."""

MEMBER_GAUGES: Final = {
    "raft_config_peer_match_index": (
        "On the leader: index up to which the peer is known to store the log.",
        "match_index",
    ),
    "raft_config_peer_lag_entries": (
        "On the leader: entries that the peer does not have yet.",
        "lag_entries",
    ),
    "raft_config_peer_silence_seconds": (
        "On the leader: time since the last answer of the peer.",
        "last_contact_seconds",
    ),
}


class Collector:
    """Reads the node's status at each scrape."""

    def collect(self) -> Iterator[Any]:
        """Raises a database error if the database fails or hangs."""
        time_limits = get_node().time_limits
        yield from time_limits.run("metrics", lambda: list(self._read()), health.QUERY_SECONDS)

    def _read(self) -> Iterator[Any]:
        from prometheus_client.core import GaugeMetricFamily, InfoMetricFamily  # noqa: PLC0415

        require_readable(get_config().database)
        here = status.read()
        info = {"node": here.node_id, "release": __version__, "protocol": str(here.version)}
        yield InfoMetricFamily("raft_config_node", "This node.", value=info)
        role = GaugeMetricFamily("raft_config_role", "1 for the current role.", labels=["role"])
        for name in ROLES:
            role.add_metric([name], float(name == here.role))
        yield role
        for name, (text, attribute) in GAUGES.items():
            yield GaugeMetricFamily(name, text, value=float(getattr(here, attribute)))
        for name, text, value in _derived_gauges(here):
            yield GaugeMetricFamily(name, text, value=value)
        for name, (text, attribute) in MEMBER_GAUGES.items():
            family = GaugeMetricFamily(name, text, labels=["peer"])
            for member in here.members:
                if member.is_self:
                    continue
                value = getattr(member, attribute)
                if value is not None:
                    family.add_metric([member.node_id], float(value))
            yield family
        is_muted, failing = notification_gauges(get_node())
        text = "1 while this node sends no notifications, because its database may be a copy."
        yield GaugeMetricFamily("raft_config_notify_muted", text, value=float(is_muted))
        text = "1 while notifications do not reach the target."
        family = GaugeMetricFamily("raft_config_notify_failing", text, labels=["target"])
        for name, fails in failing.items():
            family.add_metric([name], float(fails))
        yield family


def _derived_gauges(here: ClusterStatus) -> Iterator[tuple[str, str, float]]:
    text = "1 on a site without other nodes or an etcd: it needs no leader and no driver."
    yield "raft_config_single_site", text, status.is_single_site()
    yield "raft_config_halted", "1 while this node applies no more entries.", bool(here.halted_by)
    yield (
        "raft_config_disagreement",
        "1 while a node has values that differ from the rest: an alarm.",
        bool(here.disagreement),
    )
    yield (
        "raft_config_leader_silence_seconds",
        "On a follower: time since the last message of the leader.",
        here.heard_seconds or 0.0,
    )
    yield (
        "raft_config_change_overdue_seconds",
        "How late a scheduled change is.",
        max(0.0, -(here.next_change_in_seconds or 0.0)),
    )
    voters = [member for member in here.members if member.is_voter]
    yield "raft_config_voters", "Number of voters in the cluster.", len(voters)
    if here.role == Leader.name:
        up = sum(bool(member.is_up) for member in voters)
        yield "raft_config_voters_up", "On the leader: voters that answer.", up


class _Health:
    """Whether the values are current. Works without the database, as it must during an outage."""

    def collect(self) -> Iterator[Any]:
        from prometheus_client.core import GaugeMetricFamily  # noqa: PLC0415 - may be missing

        freshness, readiness = health.examine()
        text = "1 for each problem that health/ready reports."
        family = GaugeMetricFamily("raft_config_problem", text, labels=["problem"])
        for problem in health.PROBLEMS:
            family.add_metric([problem], float(problem in readiness.problems))
        yield family
        text = "1 for what is known about the values: current, unknown or behind."
        family = GaugeMetricFamily("raft_config_values", text, labels=["verdict"])
        for verdict in FreshnessVerdict:
            family.add_metric([verdict.value], float(verdict is freshness.verdict))
        yield family
        text = "For how long the values have not been known to be current."
        seconds = 0.0 if freshness.since is None else max(0.0, get_node().clock() - freshness.since)
        yield GaugeMetricFamily("raft_config_values_doubt_seconds", text, value=seconds)
        text = "Time since this process last confirmed its values with the database."
        yield GaugeMetricFamily("raft_config_values_age_seconds", text, value=latest().age_seconds)
        text = "1 while this node hears a leader, or needs none, and can store what it is sent."
        has_leader = {Reason.NO_LEADER, Reason.DATABASE}.isdisjoint(freshness.reasons)
        yield GaugeMetricFamily("raft_config_has_leader", text, value=float(has_leader))


class _ProcessMetrics:
    """Counters and histograms of this process, or of all processes that share a directory."""

    def collect(self) -> Iterator[Any]:
        own = list(instruments.REGISTRY.collect())
        if "PROMETHEUS_MULTIPROC_DIR" not in os.environ:
            yield from own
            return
        from prometheus_client import multiprocess  # noqa: PLC0415 - may be missing

        # The project's own metrics are in the same directory. Leave them out, because those who may
        # scrape this view may not be allowed to see them.
        names = {family.name for family in own}
        shared: Any = multiprocess.MultiProcessCollector(None)  # type: ignore[no-untyped-call]
        yield from (family for family in shared.collect() if family.name in names)


def registry() -> Any:
    """Return a registry with all metrics of raft_config, for a project with its own exposition.

    It needs the package `prometheus-client`.
    """
    return _build_registry(Collector())


def _build_registry(*database_collectors: Collector) -> Any:
    from prometheus_client import CollectorRegistry  # noqa: PLC0415 - may be missing

    new_registry = CollectorRegistry()
    collectors: list[Any] = [*database_collectors, _Health(), _ProcessMetrics()]
    for collector in collectors:
        new_registry.register(collector)
    return new_registry


@login_not_required  # Prometheus cannot log in; monitoring.md says how to restrict access.
@require_safe
@never_cache
def view(_request: HttpRequest) -> HttpResponse:
    """Show all metrics in the format of Prometheus."""
    if not instruments.IS_AVAILABLE:
        text = "Metrics need a package: pip install prometheus-client\n"
        return HttpResponse(text, status=HTTPStatus.NOT_IMPLEMENTED, content_type="text/plain")
    from prometheus_client import CONTENT_TYPE_LATEST, generate_latest  # noqa: PLC0415

    # Answer 200 even without the database, because Prometheus ignores the body of an error.
    if latest().refresher.problem is None:
        with suppress(DatabaseFailure):
            return HttpResponse(generate_latest(registry()), content_type=CONTENT_TYPE_LATEST)
    content = generate_latest(_build_registry())
    return HttpResponse(content, content_type=CONTENT_TYPE_LATEST)
