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

from ...cluster.report.findings import NO_SPARE_VOTER, QUORUM
from ...cluster.report.observation import MemberOverview
from ...cluster.report.overview import DOUBTS, ClusterOverview

HAS_QUORUM: Final = {QUORUM.code, NO_SPARE_VOTER.code}


def headline(found: ClusterOverview) -> str:
    """The condition of the cluster in one or two short sentences."""
    if found.summary.code not in HAS_QUORUM:
        return found.summary.plain_text
    count, up = len(found.nodes), sum(member.is_up for member in found.nodes)
    differs = found.doubt or found.lagging or any(member.disagrees for member in found.nodes)
    if up == count and not differs:
        condition = _("All %d nodes agree.") % count
    else:
        condition = _("%(up)d of %(count)d nodes are up.") % {"up": up, "count": count}
    spare = found.spare_voters
    if not spare:
        return f"{condition} {_('If one more fails, no setting can be changed.')}"
    may_fail = ngettext("One may fail.", "%(spare)d may fail.", spare) % {"spare": spare}
    return f"{condition} {may_fail}"


def warnings(found: ClusterOverview) -> list[SafeString]:
    """The problems and remedies to show below the headline, without low-level error details."""
    others = [finding for finding in found.findings if finding.code not in DOUBTS]
    texts = [
        found.summary.remedy,
        *(f"{finding.plain_text} {finding.remedy}" for finding in others),
    ]
    return [with_commands(text) for text in texts if text]


def whether_to_stop(found: ClusterOverview, seen: MemberOverview) -> str:
    """Whether it is safe to stop the node's machine, in words; "" if the node is down."""
    if found.is_alone:
        return _("No, it is the only one.")
    if not seen.is_up:
        return ""
    if not seen.member.is_voter:
        return _("Yes")
    if found.summary.code not in HAS_QUORUM or not found.spare_voters:
        return _("No, too few would be left.")
    return _("Yes, another one will lead.") if seen.node_id == found.leader_id else _("Yes")


def with_commands(text: str) -> SafeString:
    """The text as HTML; commands in backticks become `<code>`."""
    return SafeString(re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text)))
