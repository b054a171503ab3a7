"""The cluster page: this node's status, and that of the other nodes that answer within a second.

`cluster.report` collects the facts, `headlines` summarizes them, `node_rows` lists the nodes,
`charts` draws them, and `event_text` describes events and entries. This module builds the page from
them, and the fragment that refreshes itself.
"""

from __future__ import annotations

from http import HTTPStatus
from typing import Any

from django.db import Error as DatabaseFailure
from django.db.models import Exists, OuterRef
from django.http import HttpRequest, HttpResponseBase
from django.template.response import TemplateResponse
from django.utils.text import capfirst

from ... import permissions
from ...cluster.report import overview
from ...cluster.report.findings import database_finding
from ...cluster.report.status import is_single_site
from ...conf import get_config
from ...models import AnsweredRequest, LogEntry, Member, Snapshot
from ...node.node import get_node
from ..base import PageAdmin
from ..index import CLUSTER_PAGE_NAME
from ..posting.csrf import accepts_continuation
from ..posting.problems import PageError, PageProblem
from ..review.change_preview import plain_text
from ..showing.overdue import overdue_note
from ..showing.times import moment
from . import charts, event_text, headlines
from .node_rows import node_rows


def _overview(*, may_write: bool) -> overview.ClusterOverview:
    """Raises PageError if the node's own tables cannot be read."""
    try:
        return overview.read(trial=False, may_write=may_write)
    except DatabaseFailure as error:
        finding = database_finding(get_config(), error)
        problem = PageProblem(finding.text, "", finding.remedy, HTTPStatus.SERVICE_UNAVAILABLE)
        raise PageError(problem) from error


class ClusterPages(PageAdmin):
    """For users who may view the node. Those who may operate the cluster can also act."""

    def attention(self) -> None:
        """No banner: these pages already show the condition of the cluster."""

    def page(self, request: HttpRequest) -> HttpResponseBase:
        context = self._context(request)
        return self.render(request, "cluster", capfirst(str(CLUSTER_PAGE_NAME)), **context)

    @accepts_continuation
    def operate(self, request: HttpRequest, action: str) -> HttpResponseBase:
        from .operations import ACTIONS, operate  # noqa: PLC0415 - it imports `requests`

        return operate(self, ACTIONS[action], request)

    def live_fragment(self, request: HttpRequest) -> HttpResponseBase:
        """The part of the page that refreshes itself."""
        context = {"opts": self.opts, **self._context(request)}
        context["overdue"] = overdue_note(request.user)
        headers = {"Cache-Control": "no-store"}
        return TemplateResponse(
            request, "raft_config/admin/_cluster.html", context, headers=headers
        )

    def banner(self, _request: HttpRequest) -> HttpResponseBase:
        """The banner for other pages; empty unless a node is down or behind, or writes fail."""
        cluster = _overview(may_write=False)
        is_well = (
            all(member.is_up for member in cluster.nodes) and not cluster.summary.stops_changes
        )
        headline = "" if is_well else headlines.headline(cluster)
        return plain_text(f"{headline} {cluster.doubt}".strip())

    def _context(self, request: HttpRequest) -> dict[str, Any]:
        node = get_node()
        # A cluster member writes constantly anyway. On a single site, viewing this page must not
        # write to the database.
        is_single = is_single_site()
        may_write = not is_single
        cluster = _overview(may_write=may_write)
        if may_write and not cluster.own.write_fault:  # a flush would wait for a lock
            node.journal.flush(force=True)
        journal_tables = node.journal.tables
        now = node.clock()
        entries = LogEntry.objects.using(node.config.database).order_by("-index")
        answer = AnsweredRequest.objects.filter(index=OuterRef("index"))
        with_refusals = entries.annotate(is_refused=Exists(answer.exclude(conflicts="[]")))
        last_entries = list(with_refusals[: event_text.SHOWN_ENTRIES])
        drawing = charts.draw(cluster)
        tables = []
        for model in (LogEntry, Member, Snapshot, AnsweredRequest):
            model_admin = self.entry(model)
            if model_admin and model_admin.has_view_permission(request):
                tables.append((model_admin.opts.verbose_name_plural, model_admin.url("changelist")))
        return {
            "cluster": cluster,
            "is_single_site": is_single,
            "headline": headlines.headline(cluster),
            "warnings": headlines.warnings(cluster),
            "nodes": node_rows(cluster, drawing.markers),
            "drawing": drawing,
            "tables": tables,
            "graphs": charts.graphs(journal_tables.samples(now), now),
            "events": [
                event_text.shown_event(event)
                for event in journal_tables.events(event_text.SHOWN_EVENTS)
            ],
            "lines": event_text.lines(last_entries, cluster.here.commit_index, request.user),
            "refused": {entry.index for entry in last_entries if entry.is_refused},
            "may_operate": permissions.operates(request.user),
            "leader_since": moment(cluster.here.leader_since),
            "now": moment(now),
        }
