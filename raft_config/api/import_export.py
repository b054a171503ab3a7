"""Export and import (see `exchange.import_export`). An export over HTTP never has secrets."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final

from django.utils import translation
from django.utils.translation import gettext as _
from rest_framework.request import Request
from rest_framework.response import Response

from .. import permissions
from ..exchange import import_export
from ..exchange.omissions import Omission
from ..exchange.settings_file import GivenValue, SettingsFile
from ..live.cache import latest
from . import answers, inputs, parsing, problems
from .base import SettingsView, uncached
from .openapi import conditional_read, operation
from .writes import WritingView

MAX_NAMES_LENGTH: Final = 1500
"""The room for names in the `Warning` header. By default, nginx allows 4 KiB of headers."""


class ExportView(SettingsView):
    @conditional_read("export", answers.FileSerializer, query=inputs.ExportQuery)
    def get(self, request: Request) -> Response:
        """Export what is set of the settings that the user may see."""
        is_selection = "name" in self.query or "group" in self.query
        data, omissions = import_export.make_export(
            self.requested_names(), is_selection=is_selection, user=request.user
        )
        response = self.conditional_response(data, data["index"])
        response["Content-Disposition"] = 'attachment; filename="settings.json"'
        if omissions:  # in a header, because the body is the file
            response["Warning"] = _warning_header(omissions)
        return response


def _warning_header(omissions: list[Omission]) -> str:
    """A persistent warning (RFC 7234 §5.5) for each omission, in English and ASCII."""

    def write_names(names: list[str]) -> str:
        room = MAX_NAMES_LENGTH // len(omissions)
        for count, name in enumerate(names):
            room -= len(json.dumps(name))  # the quotes take as much room as ", "
            if room < 0:
                return ", ".join([*names[:count], f"and {len(names) - count} more"])
        return ", ".join(names)

    with translation.override(None):
        texts = [omission.in_words(write_names) for omission in omissions]
    return ", ".join(f"299 - {json.dumps(text)}" for text in texts)


def _refuse_dry_run_in_file(content: object, user: Any) -> None:
    """The body is the file, so `dry_run` there would be skipped, and the rest imported for real."""
    if not (isinstance(content, Mapping) and content.get("dry_run")):
        return
    option = SettingsFile({"dry_run": GivenValue(content["dry_run"])})
    _values, unknown = option.values_for(permissions.viewable(user))
    if unknown:
        problem = _("The body is the file to import. Send this in the URL: ?dry_run=true.")
        raise problems.invalid({"dry_run": [problem]})


class ImportView(WritingView):
    parser_classes = (parsing.FileParser,)

    @operation(
        "import", answers.ImportedSerializer, query=inputs.ImportQuery, body=answers.FileSerializer
    )
    def post(self, request: Request) -> Response:
        """Set what the file says as one change; with `prune`, reset what is set and not in it."""
        prune = self.query.get("prune", False)
        content = parsing.parse_body(request)
        if not self.is_dry_run:
            _refuse_dry_run_in_file(content, request.user)
        self.catch_up()
        plan = import_export.plan_import_here(content, prune=prune, user=request.user)
        self.require_changeable(plan.forbidden)
        skipped: dict[str, Any] = {
            "unknown": list(plan.unknown),
            "from_environment": plan.from_environment,
        }
        if self.is_dry_run:
            return self.preview(plan, unchanged=plan.unchanged, **skipped)
        outcome = self.write(lambda: None if plan.is_empty else plan)
        if not outcome.index:
            nothing = {"index": latest().version, "request_id": None}
            return uncached({**nothing, "unchanged": plan.unchanged, **skipped})
        response = self.outcome_response(outcome)
        # On a retry, values that the first attempt set look unchanged, so exclude them.
        unchanged = [name for name in plan.unchanged if name not in outcome.names]
        response.data |= {"unchanged": unchanged, **skipped}
        return response
