"""Warns when a stream reads a setting with rules after its view has returned.

Such a read has no visitor, and gets the base value. Keeping the visitor would be worse: an event
stream would hold a database connection, and keep the rights of a user who has lost them.
"""

from __future__ import annotations

import logging
import weakref
from typing import Final

from django.http import HttpResponseBase

from ..conf.isolation import wants_hints
from ..conf.problem_log import OngoingProblems
from ..schema import Conditional

logger = logging.getLogger("raft_config")

_logged: Final = OngoingProblems()


class StreamedResponse:
    """A streaming response that has left the middleware."""

    def __init__(self, view_name: str, response: HttpResponseBase) -> None:
        self._view_name = view_name
        self._response = weakref.ref(response)  # a worker's thread outlives its responses

    def warn_of_read(self, name: str, conditional: Conditional) -> None:
        """Called for a read without a visitor. Warns once for each view, while the stream runs."""
        response = self._response()
        if response is None or response.closed:
            return
        node_rules = conditional.for_nodes.cases if conditional.for_nodes else ()
        skips_a_rule = len(conditional.cases) > len(node_rules)
        if skips_a_rule and wants_hints() and _logged.begins(self._view_name):
            logger.warning(
                "The stream of %(view)s reads %(name)s after the view has returned, so its rules "
                "are skipped. Read it in the view, or write `config.context(request).%(name)s`.",
                {"view": self._view_name, "name": name},
            )
