"""Says who can approve a request that spans several groups of settings."""

from __future__ import annotations

from collections.abc import Collection

from django.utils.translation import gettext as _

from ...schema import setting_of
from ...schema.conditions.localized import all_of
from ...writing.admitting.gate import needing_approval


def who_can_approve(names: Collection[str]) -> str:
    """What `approvals.requests.may_approve` demands, in words; "" for a single group.

    It names permissions and not people, because each node has its own accounts.
    """
    to_approve = _groups_of(needing_approval(names))
    to_view = _groups_of(names) - to_approve
    if not to_approve or len(to_approve | to_view) == 1:
        return ""
    if "" in to_approve:  # a setting without a group has no permission of its own
        text = _("Only somebody who may approve all settings can approve it.")
    elif to_view:
        text = _("Only somebody who may approve %(groups)s, and view %(others)s, can approve it.")
    else:
        text = _("Only somebody who may approve %(groups)s can approve it.")
    others = _("all settings") if "" in to_view else _listed(to_view)
    text %= {"groups": _listed(to_approve), "others": others}
    return f"{text} {_('If there is no such person, change each group separately.')}"


def _groups_of(names: Collection[str]) -> set[str]:
    return {str(setting.group) for setting in map(setting_of, names) if setting}


def _listed(groups: Collection[str]) -> str:
    return all_of([_("“%s”") % group for group in sorted(groups)]) if groups else ""
