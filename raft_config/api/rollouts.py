"""The roll-out of a setting."""

from __future__ import annotations

from django.http import Http404
from rest_framework.request import Request
from rest_framework.response import Response

from ..rollouts import changes
from ..rollouts.progress import status
from ..writing.sending.delivery import read_latest
from . import answers, inputs
from .openapi import operation
from .writes import WritingView, clean_values


class RolloutView(WritingView):
    @operation("rollout", answers.RolloutSerializer, 404, query=inputs.ReadQuery)
    def get(self, _request: Request, name: str) -> Response:
        """Show the roll-out that is under way, or else the last one."""
        self.require_known(name)
        progress = status(name)
        if progress is None:
            raise Http404
        return Response(progress.as_data(), headers={"Cache-Control": "no-store"})

    @operation("start_rollout", answers.WrittenSerializer, 404, body=inputs.StartRolloutSerializer)
    def post(self, _request: Request, name: str) -> Response:
        """Give the value to the visitors of each step in turn, and then to everybody."""
        self.require_known_and_changeable(name)
        values = clean_values({name: self.body["value"]}, {})
        steps = [(step["if"], step["duration"]) for step in self.body["steps"]]
        options = {key: self.body[key] for key in self.body.keys() & {"guard", "min_requests"}}
        options["expected_index"] = self.body.get("expected")
        self._read_latest(name)
        return self.submit(lambda: changes.plan_rollout(name, values[name], steps, **options))

    @operation(
        "change_rollout", answers.WrittenSerializer, 404, body=inputs.ChangeRolloutSerializer
    )
    def patch(self, _request: Request, name: str) -> Response:
        """Pause the roll-out, continue it, take its next step now, or take it back."""
        self.require_known_and_changeable(name)
        action = self.body["action"]
        expected = self.body.get("expected")
        self._read_latest(name)
        return self.submit(lambda: changes.plan_action(name, action, expected_index=expected))

    def _read_latest(self, name: str) -> None:
        if not self.is_dry_run:  # a dry run catches up by itself, and works without a majority
            read_latest(name)
