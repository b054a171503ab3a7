"""The first table of the cluster page. A row shows only what sets its node apart."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from django.utils import timezone
from django.utils.timesince import timesince
from django.utils.translation import gettext as _

from ...cluster.report.observation import MemberOverview
from ...cluster.report.overview import ClusterOverview
from ...conf import ETCD
from .charts import NodeMarker, database_fault
from .headlines import whether_to_stop

MINUTE_SECONDS: Final = 60


@dataclass(frozen=True, slots=True)
class ShownNode:
    marker: NodeMarker
    role: str
    condition: str
    notes: tuple[str, ...]
    """What else sets the node apart, such as a drain or another release."""
    advice: str
    """Whether it is safe to stop the node."""


def node_rows(overview: ClusterOverview, markers: Iterable[NodeMarker]) -> list[ShownNode]:
    return [_row(overview, marker) for marker in markers]


def _row(overview: ClusterOverview, marker: NodeMarker) -> ShownNode:
    seen = marker.seen
    if seen.is_up:
        role = marker.role
        condition = marker.detail
    else:  # the diagram shows the trouble in place of the role
        role = _("voter") if seen.member.is_voter else _("learner")
        condition = marker.role
    notes = (_why_it_will_not_lead(seen), _last_contact(overview, seen), _release(overview, seen))
    return ShownNode(
        marker=marker,
        role=role,
        condition=condition,
        notes=tuple(note for note in notes if note),
        advice=whether_to_stop(overview, seen),
    )


def _why_it_will_not_lead(seen: MemberOverview) -> str:
    if seen.facts and seen.facts.drained:
        return _("drained")
    return _("not at its own URL") if seen.declines_to_lead else ""


def _last_contact(overview: ClusterOverview, seen: MemberOverview) -> str:
    """For a node that is not up, how long the leader has not heard from it; otherwise "".

    The last contact may be earlier, because a leader counts from its own election.
    """
    if seen.is_up or overview.leader is None:
        return ""
    if database_fault(overview, seen):
        return ""  # the network is not the cause
    seconds = overview.leader.silent_seconds(seen.node_id)
    if not seconds:
        return ""
    if seconds < MINUTE_SECONDS:
        return _("no contact for %(seconds)s s") % {"seconds": math.ceil(seconds)}
    now = timezone.now()
    duration = timesince(now - timedelta(seconds=seconds), now, depth=1)
    return _("no contact for %(duration)s") % {"duration": duration}


def _release(overview: ClusterOverview, seen: MemberOverview) -> str:
    """The node's release, if not all nodes run the same one; otherwise ""."""
    nodes = [member for member in overview.nodes if member.node_id != ETCD]
    releases = {member.facts.release for member in nodes if member.facts}
    if len(releases) > 1 and seen.facts is not None:
        return _("release %s") % seen.facts.release
    return ""
