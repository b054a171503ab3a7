"""What the review offers if a value would not hold for the whole requested period."""

from __future__ import annotations

from typing import Final, NamedTuple

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from .. import history
from ..schema import label_of
from ..writing.gate import needing_approval
from ..writing.plan import ChangePlan
from ..writing.schedule_changes import Replacement, plan_continuations
from .change_preview import WORDING, ChangePreview

CHOSEN_OFFER: Final = "_offer"
"""The name of the buttons. Each sends the key of its offer."""


class Offer(NamedTuple):
    """Another way to save a change."""

    key: str
    """It differs if the offer does, so a page that is out of date chooses none."""
    label: str
    plan: ChangePlan
    afterwards: tuple[ChangePlan, ...] = ()
    """Further changes to schedule; an entry of the log can schedule only one."""


def offers_for(preview: ChangePreview) -> list[Offer]:
    """The offers to continue the longer value afterwards, and to replace the other plan."""
    plan, offers = preview.plan, []
    clashes = [effect.clash for effect in preview.consequences if effect.clash]
    # Each continuation would be a request of its own, which could be approved without the others.
    for clash in () if needing_approval(plan.names) else clashes:
        if continuations := plan_continuations(plan, clash):
            name, value = clash.plan.state.name, WORDING.quoted(clash.plan.state)
            label = _("Save, and let %s go on afterwards") % value
            label += f" ({label_of(name)})" if plan.names[1:] else ""
            key = f"continue {name} {clash.plan.until} {clash.is_own}"
            offers.append(Offer(key, label, plan, tuple(continuations)))
    rivals = {schedule_id for clash in clashes for schedule_id in clash.rivals}
    # A plan with other settings is not offered: they would lose their change too.
    rows = [row for row in history.scheduled() if row.schedule_id in rivals] if rivals else []
    if ids := [row.schedule_id for row in rows if row.values.keys() <= {*plan.names}]:
        label = ngettext(
            "Save, and replace the other plan", "Save, and replace the other plans", len(ids)
        )
        offers.append(Offer(f"replace {ids}", label, Replacement.of(plan, ids)))
    return offers
