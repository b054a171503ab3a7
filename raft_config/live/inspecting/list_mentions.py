"""Recognises a comparison with a text that was meant for a named list: `user not in BLOCKED`.

This goes by the parsed clause, not by what was typed, so that every interface gives the same
answer. For example, the admin has turned that condition into `user is not BLOCKED` by then.
"""

from __future__ import annotations

import re
from typing import Final

from django.apps import apps
from django.core.exceptions import ValidationError

from ...schema import present_name, setting_of
from ...schema.conditions import Clause
from ...schema.conditions.operators import EQUALITIES
from ..visitor.attributes import user_model

_MENTION: Final = re.compile(
    r"(?i:(?:in|on|listed|contained|included|a|any|one|member|part|of|the|named|list|segment)\s+)*"
    r"[\[({]*[@$]?\{?(?:config\.|settings\.)?(?P<name>\w+)[\])}]*(?i:\s+list)?"
)
"""An operand like `BLOCKED`, `in BLOCKED`, `on the BLOCKED list` or `@BLOCKED`."""


def lists_meant_by(clause: Clause) -> list[str]:
    """The current names of the lists that the operands mention; none if one may be a value."""
    if clause.operator not in EQUALITIES:
        return []
    segments = []
    for operand in clause.operands:
        mention = _MENTION.fullmatch(operand)
        if mention is None:
            return []
        segment = present_name(mention["name"])
        setting = setting_of(segment)
        if setting is None or not setting.segment:
            return []
        if operand == mention["name"] and _may_be_value(operand, clause):
            return []
        segments.append(segment)
    return segments


def _may_be_value(name: str, clause: Clause) -> bool:
    """Whether the bare name of a list may be meant as a text, as in "status is BLOCKED"."""
    if clause.attribute == "group" and apps.is_installed("django.contrib.auth"):
        return bool(apps.get_model("auth", "Group").objects.filter(name=name).exists())
    if clause.attribute == "user" and user_model():
        return _is_username(name)
    return clause.operator == "is"


def _is_username(name: str) -> bool:
    model = user_model()
    users = model._default_manager  # noqa: SLF001 - Django's API
    try:
        return bool(users.filter(**{model.USERNAME_FIELD: name}).exists())
    except (ValidationError, ValueError):  # the usernames are numbers or UUIDs
        return False
