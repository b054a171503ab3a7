"""What the cluster page says first, for readers who know nothing of Raft.

It tells them whether the cluster is healthy, and whether a machine is safe to stop.
"""

from __future__ import annotations

import re
from typing import Final

from django.utils.html import escape
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...cluster.report.findings import NO_LEADER, NO_SPARE_VOTER, QUORUM
from ...cluster.report.observation import MemberOverview
from ...cluster.report.overview import DOUBTS, ClusterOverview

HAS_QUORUM: Final = {QUORUM.code, NO_SPARE_VOTER.code}


def headline(overview: ClusterOverview) -> str:
    """The condition of the cluster in one or two short sentences."""
    if overview.summary.code not in HAS_QUORUM:
        return overview.summary.plain_text
    count = len(overview.nodes)
    up = sum(member.is_up for member in overview.nodes)
    agreeing = sum(bool(member.facts) and not member.disagrees for member in overview.nodes)
    if up == count == agreeing and not (overview.doubt or overview.lagging):
        condition = _("All %d nodes agree.") % count
    else:
        condition = _("%(up)d of %(count)d nodes are up.") % {"up": up, "count": count}
    if not overview.spare_voters:
        return f"{condition} {_('If one more fails, no setting can be changed.')}"
    spare = overview.survivable_losses
    if not spare:
        return f"{condition} {_('If the leader fails, no other node is ready to take over.')}"
    if up == count:
        margin = ngettext(
            "The cluster survives the loss of one.",
            "The cluster survives the loss of %(spare)d.",
            spare,
        )
    else:
        margin = ngettext(
            "The cluster survives the loss of one more.",
            "The cluster survives the loss of %(spare)d more.",
            spare,
        )
    return f"{condition} {margin % {'spare': spare}}"


def warnings(overview: ClusterOverview) -> list[SafeString]:
    """The problems and remedies to show below the headline, without low-level error details."""
    others = [finding for finding in overview.findings if finding.code not in DOUBTS]
    texts = [
        overview.summary.remedy,
        *(f"{finding.plain_text} {finding.remedy}" for finding in others),
    ]
    return [with_commands(text) for text in texts if text]


def whether_to_stop(overview: ClusterOverview, seen: MemberOverview) -> str:
    """Whether it is safe to stop the node's machine, in words; "" if the node is down."""
    if overview.is_alone:
        return _("No, it is the only one.")
    if not seen.is_up:
        return ""
    if not seen.member.is_voter:
        return _("Yes")
    return _whether_to_stop_voter(overview, seen)


def _whether_to_stop_voter(overview: ClusterOverview, seen: MemberOverview) -> str:
    if overview.spare_voters <= 0:
        return _("No, too few would be left.")
    if overview.summary.code == NO_LEADER.code:
        return _("No, wait until there is a leader.")
    if overview.summary.code not in HAS_QUORUM:
        return _("No, first solve the problem above.")
    if seen.node_id != overview.leader_id:
        return _("Yes")
    if not overview.possible_leaders - {seen.node_id}:
        return _("No: the other nodes are not ready to lead.")
    return _("Yes, another one will lead.")


def with_commands(text: str) -> SafeString:
    """The text as HTML; commands in backticks become `<code>`."""
    return SafeString(re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text)))
