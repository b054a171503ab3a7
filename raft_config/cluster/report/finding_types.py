"""One finding about a node or its cluster: how serious it is, what was found, and what to do.

`findings` has all of them.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Final

from django.utils.translation import gettext as _


class Level(Enum):
    OK = "ok"
    UNKNOWN = "unknown"
    WARNING = "warning"
    ERROR = "error"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check. `remedy` is "" if no action is needed."""

    code: str
    level: Level
    subject: str
    """What it is about, for scripts: "node b", "leader", "driver", ..."""
    text: str
    remedy: str = ""
    stops_changes: bool = False
    """No setting can be changed from this node while this lasts."""
    plain_text: str = ""
    """`text` without the underlying error, if that is useful only to an administrator."""

    def __str__(self) -> str:
        line = f"{self.level.value.upper():8}{self.code}: {self.text}"
        return f"{line} -> {self.remedy}" if self.remedy else line

    def as_data(self) -> dict[str, str]:
        return {
            "code": self.code,
            "level": self.level.value,
            "subject": self.subject,
            "text": self.text,
            "remedy": self.remedy,
        }

    @property
    def sentence(self) -> str:
        return f"{self.text} {self.remedy}".strip()


@dataclass(frozen=True, slots=True)
class FindingType:
    """A template for a finding, defined in `findings`. Call it to get a `Finding`."""

    level: Level
    code: str
    text: str
    remedy: str = ""
    stops_changes: bool = False
    is_problem_a_detail: bool = False
    """The cluster page shows `%(problem)s` only among its details."""

    def __call__(self, subject: str, *, remedy: str = "", **facts: object) -> Finding:
        """Return a `Finding` with `facts` interpolated. `remedy` overrides the default one."""
        remedy = remedy or self.remedy
        plain = facts | {"problem": ""} if self.is_problem_a_detail else facts
        return Finding(
            code=self.code,
            level=self.level,
            subject=subject,
            text=as_sentence(_(self.text) % facts),
            remedy=_(remedy) % facts if remedy else "",
            stops_changes=self.stops_changes,
            plain_text=as_sentence(_(self.text) % plain),
        )


def as_sentence(text: str) -> str:
    """Add a full stop, which most system and database errors lack."""
    text = text.rstrip()
    return f"{text}." if text and text[-1] not in ".!?…。" else text


ok: Final = partial(FindingType, Level.OK)
unknown: Final = partial(FindingType, Level.UNKNOWN)
warning: Final = partial(FindingType, Level.WARNING)
error: Final = partial(FindingType, Level.ERROR)
