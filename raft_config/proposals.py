"""Editing, cancelling, ending or keeping a scheduled or temporary change from code.

The other names here, such as `propose` and `submit`, are internal. Use `config.update` and
`config.read` instead.
"""

from .writing.planning.schedule_changes import (
    cancel_schedule,
    edit_schedule,
    end_now,
    keep_for_good,
)
from .writing.proposals import propose
from .writing.sending.delivery import catch_up, earlier_answer, read_index, read_latest, submit

__all__ = ["cancel_schedule", "edit_schedule", "end_now", "keep_for_good"]

# Internal: do not use these in new programs. They stay because earlier releases exported them.
__all__ += ["catch_up", "earlier_answer", "propose", "read_index", "read_latest", "submit"]
