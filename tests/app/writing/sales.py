"""Sales of the setting FEE, at whole hours from now. `conftest.py` has their fixtures."""

from datetime import timedelta

from django.utils import timezone

from raft_config import Conditional, history
from raft_config.history.timeline_text import Wording, timeline_in_words
from raft_config.live.setting_state import state_in
from raft_config.writing.answering.from_python import write_from_python
from raft_config.writing.building.command_builder import Author
from raft_config.writing.forecasting.trial import Present
from raft_config.writing.planning.overlaps import as_edit_of_end
from raft_config.writing.planning.plan import ChangePlan

START = timezone.now().replace(microsecond=0)
HOURS = Wording(time=lambda at: f"{(at - START.timestamp()) / 3600:g}h")
HALF = [("50 %", "1d")]
FOR_STAFF = Conditional(6, {"staff": 1})


def at(hours):
    return hours and START + timedelta(hours=hours)


def in_admin(value, start=None, end=None, **others):
    plan = ChangePlan({"FEE": value, **others}, apply_at=at(start), expires_at=at(end))
    return as_edit_of_end(plan, Present())


def save(*arguments, **others):
    return in_admin(*arguments, **others).propose(comment=f"Sale {arguments[0]}").index


def timeline(name="FEE"):
    return timeline_in_words(history.timeline(name), HOURS).removeprefix(f"{name} ")


def warnings(plan):
    return [one.text for one in plan.effects(None, HOURS).consequences if one.is_warning]


def made(plan):
    return write_from_python(lambda: plan, Author()).index


def two_sales():
    """A sale of two settings, and a flash sale of one that interrupts it now."""
    return save(20, None, 9, BANNER="sale"), save(50, None, 3)


def in_program(value, start=None, end=None, **others):
    return ChangePlan({"FEE": value, **others}, apply_at=at(start), expires_at=at(end))


def from_to(differences):
    return [
        f"{name}: {state_in(name, old).in_words} → {state_in(name, new).in_words}"
        for name, old, new in differences
    ]


def preview(plan):
    differences, consequences = plan.effects(None, HOURS)
    return from_to(differences) + [f"{one.kind.value}: {one.text}" for one in consequences]
