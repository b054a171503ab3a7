"""The choices on the review page, if a change is ambiguous, would not last, or ends a roll-out."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from django.http import QueryDict
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from .. import history
from ..exceptions import ConflictError, InvalidCommandError
from ..history.states import current_state
from ..rollouts.changes import TAKE_BACK, plan_action
from ..schema import label_of
from ..state_machine import Value
from ..writing.forecasting.consequences import Consequence, ConsequenceKind
from ..writing.forecasting.trial import Present
from ..writing.planning.keeping_both import keep_both
from ..writing.planning.overlaps import as_correction
from ..writing.planning.plan import ChangePlan
from ..writing.planning.rescheduling import Rescheduling
from ..writing.planning.schedule_changes import Replacement, utc_datetime
from .change_preview import ChangePreview, without_repetitions, without_replaced
from .saving import WITHOUT_APPROVAL
from .value_steps import ValueStep, coming_step
from .wording import WORDING

CHOSEN_OFFER: Final = "_offer"
"""The `name` of the offers' submit buttons. Each button's value is the key of its offer."""

CORRECT: Final = "correct"
INTERRUPT: Final = "interrupt"


class Offer(NamedTuple):
    """Another way to save a change."""

    key: str
    """Changes whenever the offer does, so that an outdated page cannot select a different offer."""
    label: str
    plan: ChangePlan
    explanation: str = ""
    consequences: Sequence[Consequence] = ()
    """`explanation` and `consequences` are set only if the offer is shown with its own timeline."""
    scheduled: Sequence[tuple[str, Sequence[ValueStep]]] = ()
    """For each scheduled change that it would edit too: a heading with its start, and the edits."""


def chosen_key(posted: QueryDict) -> str:
    """The key of the offer whose button was pressed, or "".

    "Correct it" and "Interrupt it" also have an emergency button, which skips the approval.
    """
    if posted.get(WITHOUT_APPROVAL) in (CORRECT, INTERRUPT):
        return str(posted[WITHOUT_APPROVAL])
    return posted.get(CHOSEN_OFFER, "")


def interpretation_offers(
    preview: ChangePreview, stored: Mapping[str, Value], user: object
) -> list[Offer]:
    """The offers to correct or to interrupt a temporary value; [] if the change is unambiguous."""
    if not preview.plan.expires_at:
        return []
    correction = as_correction(preview.plan, Present(stored))
    if correction is None:
        return []
    corrected = ChangePreview(correction, preview.period, stored, user)
    return [
        Offer(
            key=CORRECT,
            label=_("Correct it"),
            plan=correction,
            explanation=_("The present value ends now, and does not come back."),
            consequences=without_repetitions(without_replaced(corrected.consequences)),
        ),
        Offer(
            key=INTERRUPT,
            label=_("Interrupt it"),
            plan=preview.plan,
            explanation=_("The present value comes back afterwards, until its own end."),
            consequences=without_repetitions(without_replaced(preview.consequences)),
        ),
    ]


def offers_for(preview: ChangePreview) -> list[Offer]:
    """The alternatives to saving the change as it is."""
    return [*_keep_both_offers(preview), *_overlap_offers(preview), *_take_back_offers(preview)]


def _keep_both_offers(preview: ChangePreview) -> list[Offer]:
    """The offer that keeps both this edit and the scheduled or temporary parts of the value."""
    kept = keep_both(preview.plan, preview.consequences, preview.user)
    if kept is None:
        return []
    end = kept.plan.expires_at
    schedule_ids = list(kept.plan.parts) if isinstance(kept.plan, Rescheduling) else []
    if kept.plan.returns and end:
        label = _("Save, and let the temporary value end as planned (%s)")
        label %= WORDING.time(end.timestamp())
    elif kept.plan.values != preview.plan.values:
        label = _("Save, and keep the earlier change too")
    else:
        label = ngettext(
            "Save, and make the same edit in the scheduled change",
            "Save, and make the same edit in the scheduled changes",
            len(schedule_ids),
        )
    scheduled = []
    for at, edits in sorted(kept.edits.items()):
        steps = [coming_step(*edit) for edit in edits]
        scheduled.append((_("From %s") % WORDING.time(at), steps))
    return [Offer(f"edit {schedule_ids}", label, kept.plan, scheduled=scheduled)]


def _take_back_offers(preview: ChangePreview) -> list[Offer]:
    """An offer for each roll-out that the change would end now, leaving its share unguarded."""
    if any(preview.period):
        return []
    offers = []
    for consequence in preview.consequences:
        if consequence.kind is not ConsequenceKind.ROLLOUT_ENDED:
            continue
        name = consequence.name
        # The roll-out may be over by now, or only be scheduled.
        with suppress(InvalidCommandError, ConflictError):
            rollout = current_state(name).unfinished_rollout
            if rollout is None:
                continue
            plan = plan_action(name, TAKE_BACK, rollout_id=rollout.id)
            label = _("Take back the roll-out of %s instead") % label_of(name)
            offers.append(Offer(f"take back {name} {rollout.id}", label, plan))
    return offers


def _overlap_offers(preview: ChangePreview) -> list[Offer]:
    """The offers to start after a conflicting temporary value, or replace scheduled changes."""
    plan = preview.plan
    clashes = preview.clashes
    offers = []
    ends = [clash.span.until for clash in clashes if clash.span.until]
    if ends and plan.apply_at and not plan.expires_at:
        last_end = max(ends)
        label = _("Save, and begin when the temporary value ends (%s)") % WORDING.time(last_end)
        later = replace(plan, apply_at=utc_datetime(last_end))
        offers.append(Offer(f"after {last_end}", label, later))
    rivals = {schedule_id for clash in clashes for schedule_id in clash.rivals}
    if not rivals:
        return offers
    rows = [row for row in history.scheduled() if row.schedule_id in rivals]
    # Do not offer to replace a scheduled change that includes other settings: their changes would
    # be lost too.
    schedule_ids = [row.schedule_id for row in rows if row.values.keys() <= set(plan.names)]
    if schedule_ids:
        label = ngettext(
            "Save, and replace the other scheduled change",
            "Save, and replace the other scheduled changes",
            len(schedule_ids),
        )
        offers.append(Offer(f"replace {schedule_ids}", label, Replacement.of(plan, schedule_ids)))
    return offers
