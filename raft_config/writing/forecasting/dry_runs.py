"""Lets a dry run use this node's own values when the cluster cannot confirm the latest ones."""

from __future__ import annotations

from django.utils.translation import gettext as _

from ...conf.translation import localized_message
from ...exceptions import PeerError, ProposalError
from ..sending.delivery import catch_up_to_plan
from .consequences import Consequence, ConsequenceKind


def catch_up_or_warn(timeout_seconds: float | None = None) -> list[Consequence]:
    """Try to catch up before a dry run. If that fails, return a warning for the caller to show."""
    try:
        catch_up_to_plan(timeout_seconds=timeout_seconds)
    except (ProposalError, PeerError) as error:
        text = _("This dry run uses the values of this node, which may be old: %s")
        return [Consequence(ConsequenceKind.NOT_CURRENT, "", text % localized_message(error))]
    return []
