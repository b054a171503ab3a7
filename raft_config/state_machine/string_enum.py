"""Enums whose members are strings, so that they can be stored and compared as they are."""

from __future__ import annotations

from enum import Enum


class StrEnum(str, Enum):
    """`enum.StrEnum`, which Python 3.10 lacks."""

    __str__ = str.__str__
    __format__ = str.__format__  # type: ignore[assignment]


class Origin(StrEnum):
    """Where a change came from. `Note.origin` is a plain string, so a project can add its own."""

    ADMIN = "admin"
    API = "api"
    CLI = "cli"
    PYTHON = "python"
    IMPORT = "import"
    SCHEDULE = "schedule"
    """A scheduled change was applied."""
    EXPIRY = "expiry"
    """A temporary value has ended, or a request has expired."""
    ROLLOUT = "rollout"
    """A roll-out advanced to its next step, as configured."""
    GUARD = "guard"
    """The guard of a roll-out took the roll-out back."""
    MAINTENANCE = "maintenance"
    """A `Rewrite`. It appears in the history, although the setting means the same as before."""
    PART = "part"
    """A part of a large change; see `CombineParts`."""


class RequestStatus(StrEnum):
    """The status of a request for approval."""

    OPEN = "open"
    """Waiting for an answer."""
    APPROVED = "approved"
    """Approved by a second person. The same log entry made the change."""
    DECLINED = "declined"
    """Declined by a second person."""
    WITHDRAWN = "withdrawn"
    """Withdrawn by its author."""
    EXPIRED = "expired"
    """Nobody closed the request before its deadline."""
