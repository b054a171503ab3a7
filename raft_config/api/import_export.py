"""Settings as a file (see `exchange.import_export`). Over HTTP it never has secrets."""

from __future__ import annotations

from rest_framework.request import Request
from rest_framework.response import Response

from ..exchange import import_export
from ..live.cache import latest
from . import answers, inputs, parsing
from .base import SettingsView, uncached
from .openapi import conditional_read, operation
from .writes import WritingView


class ExportView(SettingsView):
    @conditional_read("export", answers.FileSerializer, query=inputs.ExportQuery)
    def get(self, request: Request) -> Response:
        """Export what is set of the settings that the user may see."""
        data = import_export.export(self.requested_names(), user=request.user)
        response = self.conditional_response(data, data["index"])
        response["Content-Disposition"] = 'attachment; filename="settings.json"'
        return response


class ImportView(WritingView):
    parser_classes = (parsing.FileParser,)

    @operation(
        "import", answers.ImportedSerializer, query=inputs.ImportQuery, body=answers.FileSerializer
    )
    def post(self, request: Request) -> Response:
        """Set what the file says as one entry; with `prune`, reset what is set and not in it."""
        prune = self.query.get("prune", False)
        plan = import_export.plan_import(
            parsing.content_of(request), prune=prune, user=request.user
        )
        self.require_changeable(plan.forbidden)
        about = {"unknown": list(plan.unknown), "from_environment": plan.from_environment}
        if self.query.get("dry_run", False):
            return self.preview(plan, unchanged=plan.unchanged, **about)
        outcome = self.write(lambda: None if plan.is_empty else plan)
        if not outcome.index:
            nothing = {"index": latest().version, "request_id": None}
            return uncached({**nothing, "unchanged": plan.unchanged, **about})
        response = self.written(outcome)
        # A retry finds the values that its first attempt has set.
        unchanged = [name for name in plan.unchanged if name not in outcome.names]
        response.data |= {"unchanged": unchanged, **about}
        return response
