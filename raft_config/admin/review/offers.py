"""The choices on the review page, if a change is ambiguous, would not last, or ends a roll-out.

An offer is made only if the comparison that has led to the question finds no loss after it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from django.http import QueryDict
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ... import history
from ...exceptions import ConflictError, InvalidCommandError
from ...history.states import current_state
from ...history.timeline_text import UNSHOWN
from ...rollouts.changes import TAKE_BACK, plan_action
from ...schema import label_of
from ...state_machine import Value
from ...writing.answering.outcomes import Writable
from ...writing.forecasting.consequences import Consequence, ConsequenceKind
from ...writing.forecasting.trial import Present
from ...writing.planning.keeping_both import BothKept, edits_in, keep_both, loses_a_part
from ...writing.planning.overlaps import as_correction
from ...writing.planning.plan import ChangePlan
from ...writing.planning.rescheduling import WithLaterEdits
from ...writing.planning.schedule_changes import Cancellation, Replacement, utc_datetime
from ..showing.wording import WORDING
from .change_preview import ChangePreview, without_repetitions, without_replaced
from .value_steps import ValueStep, coming_step

CHOSEN_OFFER: Final = "_offer"
"""The `name` of the offers' submit buttons. Each button's value is the key of its offer."""

WITHOUT_APPROVAL: Final = "_without_approval"
"""The name of the button that skips the approval in an emergency."""

CORRECT: Final = "correct"
INTERRUPT: Final = "interrupt"
TEMPORARY: Final = "temporary"
PERMANENT: Final = "permanent"
INTERPRETATIONS: Final = (INTERRUPT, CORRECT, TEMPORARY, PERMANENT)

_ANSWERED: Final = (
    ConsequenceKind.EDIT_UNDONE,
    ConsequenceKind.OVERWRITTEN,
    ConsequenceKind.NOT_RESTORED,
    ConsequenceKind.CONDITIONS_KEPT,
)
"""The warnings that are of no use after an offer, which loses nothing."""


class Offer(NamedTuple):
    """Another way to save a change."""

    key: str
    """Changes whenever the offer does, so that an outdated page cannot select a different offer."""
    label: str
    plan: Writable
    explanation: str = ""
    consequences: Sequence[Consequence] = ()
    """`explanation` and `consequences` are set only if the offer is shown with its own timeline."""
    scheduled: Sequence[tuple[str, Sequence[ValueStep]]] = ()
    """For each scheduled change that it would edit too: a heading with its start, and the edits."""
    keeps_both: bool = False
    """Whether it does what the author has asked for without the loss, and so is highlighted."""


def chosen_key(posted: QueryDict) -> str:
    """The key of the offer whose button was pressed, or "".

    Each interpretation also has an emergency button, which skips the approval.
    """
    if posted.get(WITHOUT_APPROVAL) in INTERPRETATIONS:
        return str(posted[WITHOUT_APPROVAL])
    return posted.get(CHOSEN_OFFER, "")


def has_loss(consequences: Sequence[Consequence]) -> bool:
    """Whether the change would undo a part of another one, or lose a part to it."""
    return any(consequence.kind is ConsequenceKind.EDIT_UNDONE for consequence in consequences)


def is_unsafe(consequences: Sequence[Consequence]) -> bool:
    """Like `has_loss`, but an undo that does not restore the schedule counts too."""
    is_partial = any(one.kind is ConsequenceKind.NOT_RESTORED for one in consequences)
    return is_partial or has_loss(consequences)


def interpretation_offers(preview: ChangePreview, stored: Mapping[str, Value]) -> list[Offer]:
    """The meanings of a temporary value that starts during another one; [] if it has only one.

    The first is what the form says, and what every other interface does.
    """
    if not preview.plan.expires_at:
        return []
    if has_loss(preview.consequences):
        return _same_end_offers(preview, preview.plan.expires_at.timestamp())
    correction = as_correction(preview.plan, Present(stored))
    if correction is None:
        return []
    corrected = ChangePreview(correction, preview.period, stored, preview.user)
    edits = edits_in(preview.consequences)
    may_correct = any(edit.alters_temporary_part for edit in edits)
    if not may_correct and loses_a_part(edits, corrected.consequences):
        return []
    return [
        Offer(
            key=INTERRUPT,
            label=_("Interrupt it"),
            plan=preview.plan,
            explanation=_("The present value comes back afterwards, until its own end."),
            consequences=without_repetitions(without_replaced(preview.consequences)),
        ),
        Offer(
            key=CORRECT,
            label=_("Correct it"),
            plan=correction,
            explanation=_("The present value ends now, and does not come back."),
            consequences=without_repetitions(without_replaced(corrected.consequences)),
        ),
    ]


def _same_end_offers(preview: ChangePreview, end: float) -> list[Offer]:
    """The form is filled in with the present end, so the author may not mean it for this edit."""
    lasting = edits_in(preview.consequences)
    temporary = [replace(edit, may_outlast=False) for edit in lasting]
    if [edit.losses for edit in temporary] == [edit.losses for edit in lasting]:
        return []
    offers = []
    for key, edits, label, explanation in [
        (TEMPORARY, temporary, _("End my edit too"), _("Your edit ends with it (%s).")),
        (PERMANENT, lasting, _("Keep my edit"), _("Your edit stays when it ends (%s).")),
    ]:
        kept = keep_both(preview.plan, edits, preview.user, WORDING)
        if kept is None:
            break
        shown = without_repetitions(without_answered(without_replaced(kept.consequences)))
        offers.append(Offer(key, label, kept.plan, explanation % WORDING.time(end), shown))
    return offers


def without_answered(consequences: Sequence[Consequence]) -> list[Consequence]:
    return [consequence for consequence in consequences if consequence.kind not in _ANSWERED]


def offers_for(preview: ChangePreview) -> list[Offer]:
    """The alternatives to saving the change as it is."""
    return [*_keep_both_offers(preview), *_overlap_offers(preview), *_take_back_offers(preview)]


def offer_to_keep_both(
    plan: ChangePlan | Cancellation, consequences: Sequence[Consequence], user: object, button: str
) -> Offer | None:
    """For a page that only confirms `plan` with `button`: the same without the loss, if any."""
    if not has_loss(consequences):
        return None
    kept = keep_both(plan, edits_in(consequences), user)
    return _offer_of(kept, _("%s, and update what is scheduled") % button) if kept else None


def _keep_both_offers(preview: ChangePreview) -> list[Offer]:
    """The offer that keeps both this edit and the scheduled or temporary parts of the value."""
    if not (has_loss(preview.consequences) or preview.drops_unseen_end):
        return []
    edits = edits_in(preview.consequences)
    kept = keep_both(preview.plan, edits, preview.user, keeps_end=preview.drops_unseen_end)
    if kept is None or kept.plan is preview.plan:
        return []
    own = kept.plan.plan if isinstance(kept.plan, WithLaterEdits) else kept.plan
    if isinstance(own, Cancellation) or own is preview.plan:
        label = ngettext(
            "Save, and make the same edit in the scheduled change",
            "Save, and make the same edit in the scheduled changes",
            len(kept.edits),
        )
    elif own.returns and own.expires_at:
        label = _("Save, and let the temporary value end as planned (%s)")
        label %= WORDING.time(own.expires_at.timestamp())
    elif own.replaces != preview.plan.replaces:
        label = _("Add it to the change that is scheduled for that time")
    else:
        label = _("Save, and keep the other change too")
    # Without a loss, the edit replaces what was temporary, and may well be meant for good.
    return [_offer_of(kept, label)._replace(keeps_both=has_loss(preview.consequences))]


def _offer_of(kept: BothKept, label: str) -> Offer:
    schedule_ids = list(kept.plan.parts) if isinstance(kept.plan, WithLaterEdits) else []
    scheduled = []
    for at, edits in sorted(kept.edits.items()):
        steps = [coming_step(*edit) for edit in edits]
        scheduled.append((_("From %s") % WORDING.time(at) if at else _("Now"), steps))
    return Offer(f"edit {schedule_ids}", label, kept.plan, scheduled=scheduled, keeps_both=True)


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
        consequences = later.effects(preview.user, UNSHOWN).consequences
        if not has_loss(consequences):
            offers.append(Offer(f"after {last_end}", label, later))
        elif kept := keep_both(later, edits_in(consequences), preview.user):
            offers.append(Offer(f"after {last_end} {sorted(kept.edits)}", label, kept.plan))
    rivals = {schedule_id for clash in clashes for schedule_id in clash.rivals}
    if not rivals:
        return offers
    rows = [row for row in history.scheduled() if row.schedule_id in rivals]
    # Do not offer to replace a scheduled change that includes other settings: their changes would
    # be lost too.
    schedule_ids = [row.schedule_id for row in rows if row.values.keys() <= set(plan.names)]
    if not schedule_ids:
        return offers
    replacement = Replacement.of(plan, schedule_ids)
    edits = edits_in(preview.consequences)
    if not loses_a_part(edits, replacement.effects(preview.user, UNSHOWN).consequences):
        label = ngettext(
            "Save, and replace the other scheduled change",
            "Save, and replace the other scheduled changes",
            len(schedule_ids),
        )
        offers.append(Offer(f"replace {schedule_ids}", label, replacement))
    return offers
