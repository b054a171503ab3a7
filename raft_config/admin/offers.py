"""What the review offers if a value would not hold for the whole requested period."""

from __future__ import annotations

from dataclasses import replace
from typing import Final, NamedTuple

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from .. import history
from ..writing.plan import ChangePlan
from ..writing.schedule_changes import Replacement, datetime_of
from .change_preview import WORDING, ChangePreview

CHOSEN_OFFER: Final = "_offer"
"""The name of the buttons. Each sends the key of its offer."""


class Offer(NamedTuple):
    """Another way to save a change."""

    key: str
    """It differs if the offer does, so a page that is out of date chooses none."""
    label: str
    plan: ChangePlan


def offers_for(preview: ChangePreview) -> list[Offer]:
    """The offers to begin after the temporary value that it would end, and to replace a plan."""
    plan, clashes, offers = preview.plan, preview.clashes, []
    ends = [clash.plan.until for clash in clashes if clash.plan.until]
    if ends and plan.apply_at and not plan.expires_at:
        label = _("Save, and begin when the temporary value ends (%s)") % WORDING.time(max(ends))
        later = replace(plan, apply_at=datetime_of(max(ends)))
        offers.append(Offer(f"after {max(ends)}", label, later))
    rivals = {schedule_id for clash in clashes for schedule_id in clash.rivals}
    # A plan with other settings is not offered: they would lose their change too.
    rows = [row for row in history.scheduled() if row.schedule_id in rivals] if rivals else []
    if ids := [row.schedule_id for row in rows if row.values.keys() <= {*plan.names}]:
        label = ngettext(
            "Save, and replace the other plan", "Save, and replace the other plans", len(ids)
        )
        offers.append(Offer(f"replace {ids}", label, Replacement.of(plan, ids)))
    return offers
