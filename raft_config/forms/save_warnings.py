"""Chooses the warnings of a write that a page of the site's own may show.

Many consequences quote rules. So only the kinds that are named here are shown.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from django.utils.translation import gettext as _

from ..history.timeline_text import Wording
from ..live.cache import latest
from ..schema import label_of
from ..writing.answering.outcomes import Writable
from ..writing.answering.replay import Replay
from ..writing.forecasting.consequences import ConsequenceKind, Effects

_WORDING: Final = Wording(name=label_of, advises_switch_off=False)
_QUOTE_NO_RULE: Final = (
    ConsequenceKind.CONDITIONS_KEPT,
    ConsequenceKind.DOUBTFUL_SECRET,
    ConsequenceKind.OUTDATES_REQUEST,
)
_REPLACED_LATER: Final = (ConsequenceKind.OVERWRITTEN, ConsequenceKind.EDIT_UNDONE)


def effects_without_rules(user: object, plan: Writable | Replay) -> Effects:
    """The warnings for `user`, who is a user object or a name."""
    reader = user if hasattr(user, "has_perm") else None
    warnings = []
    for consequence in plan.effects(reader, _WORDING).consequences:
        if consequence.kind in _QUOTE_NO_RULE:
            warnings.append(consequence)
        elif consequence.kind in _REPLACED_LATER and consequence.at:
            text = _("A scheduled change will replace this value of %(name)s (%(at)s).")
            facts = {"name": label_of(consequence.name), "at": _WORDING.time(consequence.at)}
            warnings.append(replace(consequence, text=text % facts))
        elif consequence.kind is ConsequenceKind.DOUBTFUL_ITEM:
            # It may say which users exist, or quote an item of a rule's value.
            has_rules = latest().conditions_of(consequence.name) is not None
            if reader and not has_rules:
                warnings.append(consequence)
    return Effects([], warnings)
