"""The choices and translated labels for the condition builder; its scripts contain no text."""

from __future__ import annotations

from dataclasses import asdict
from typing import Any

from django.http import HttpRequest
from django.utils.translation import gettext as _

from ...schema import label_of
from ...schema.conditions.localized import COMPARISONS
from ...schema.conditions.operators import (
    EQUALITIES,
    LISTED_IN,
    NAMING,
    OPERATORS,
    SEGMENTS,
    TEXTS,
    Family,
    operators_of,
)
from ...writing.checking.advice import attributes, visible_segments


def vocabulary(request: HttpRequest) -> dict[str, Any]:
    """The template context for the builder. With `?text=1`, conditions are edited as text."""
    known_attributes = attributes()
    segments = [(name, label_of(name)) for name in visible_segments(request.user)]
    attribute_data = []
    for attribute in known_attributes:
        # Choices are pairs: JavaScript would sort keys like "2".
        choices = sorted(attribute.choices.items(), key=lambda pair: pair[1])
        operators = attribute.operators
        if segments and "is" in operators:
            operators += SEGMENTS
        attribute_data.append(asdict(attribute) | {"choices": choices, "operators": operators})
    builder_data = {
        "attributes": attribute_data,
        "segments": segments,
        "comparisons": dict(COMPARISONS),
        "operatorGroups": {
            "withoutValues": operators_of(Family.FLAG, Family.PROPERTY),
            "lists": [name for name, operator in OPERATORS.items() if operator.is_list],
            "equalities": EQUALITIES,
            "naming": NAMING,
            "listing": (LISTED_IN,),
            "withSegment": SEGMENTS,
            "texts": TEXTS,
        },
        "words": {
            "attribute": _("Attribute"),
            "comparison": _("Comparison"),
            "operand": _("Compared with"),
            "choose": _("Choose …"),
            "groups": _("Groups"),
            "share": _("A share"),
            "percent": _("Percent"),
            "by": _("Share of"),
            "visitors": _("of visitors"),
            "and": _("and"),
            "addOperand": _("Add a value"),
            "removeOperand": _("Remove this value"),
            "removeClause": _("Remove this part"),
            "up": _("Move up"),
            "down": _("Move down"),
            # For a long list. The script puts a number or a value in place of "#".
            "add": _("Add to the list"),
            "findOperand": _("Find a value"),
            "removeNamed": _("Remove %s") % "#",
            "inAll": _("(%s in all)") % "#",
            "added": _("Added: %s.") % "#",
            "removed": _("Removed: %s.") % "#",
            "alreadyListed": _("That is in the list already."),
            "noneFound": _("No value was found."),
            "firstShown": _("The first %s are shown. Search to find the others.") % "#",
        },
    }
    return {
        "attributes": sorted(attribute.name for attribute in known_attributes),
        "vocabulary": None if "text" in request.GET else builder_data,
    }
