"""What waffle answers for a flag that the project's code reads, but that has no row.

The import stores that answer too. The declared default cannot replace it: the declarations may have
been printed for another database, in which the flag is on.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping, Sequence
from typing import Any, Final

from django.utils.translation import gettext as _

from ....checks.source.project_names import OURS, WAFFLE, FlagUse
from ....live import config
from ....schema import declared

_KINDS: Final = ("switch", "sample", "flag")


def waffle_setting(key: str) -> Any:
    from waffle.utils import get_setting  # noqa: PLC0415 - an app that few projects have

    return get_setting(key)


def answer_without_row(use: FlagUse) -> bool:
    # Asking waffle itself could create the row, even in a dry run.
    return _default_of(_kind_of_use(use))


def answers_without_row(uses: Sequence[FlagUse], with_row: Container[str]) -> dict[str, bool]:
    """Waffle's answer for each declared flag without a row, if all its uses get the same one."""
    answers: dict[str, set[bool]] = {}
    for use in uses:
        is_flag = use.name in declared() and declared()[use.name].is_flag
        if use.app == WAFFLE and is_flag and use.name not in with_row:
            answers.setdefault(use.name, set()).add(answer_without_row(use))
    return {name: found.pop() for name, found in answers.items() if len(found) == 1}


def notes_on_undecided(uses: Sequence[FlagUse], decided: Container[str]) -> Iterator[str]:
    """Name the settings that keep their default, although waffle may give another answer."""
    maybe_from_waffle = {use.name for use in uses if use.app != OURS}
    possible_answers = {_default_of(kind) for kind in _KINDS}
    names = []
    for name, setting in declared().items():
        if name in decided or config.source(name) != "default":
            continue
        may_differ = setting.is_flag and possible_answers != {setting.default}
        if may_differ or name in maybe_from_waffle:
            names.append(name)
    if names:
        text = _(
            "These keep their default, because waffle has no row for them and your code does not "
            "show what it answers: %s. If one of them comes from waffle, set it by hand."
        )
        yield text % ", ".join(names)


def notes_on_other_rows(
    uses: Sequence[FlagUse], rows_by_name: Mapping[str, Sequence[Any]]
) -> Iterator[str]:
    """Name each use that will get the value of a row of another kind or spelling."""
    text = _(
        "%(place)s: waffle has “%(flag)s” only in another spelling or kind. After the move, this "
        "code gets the value of %(name)s."
    )
    for use in uses:
        if use.app != WAFFLE or use.name not in rows_by_name:
            continue
        flag = use.flag.removeprefix("!")
        stored = {(kind_of_row(row), row.name) for row in rows_by_name[use.name]}
        if (_kind_of_use(use), flag) not in stored:
            yield text % {"place": use.place, "flag": flag, "name": use.name}


def _default_of(kind: str) -> bool:
    return bool(waffle_setting(f"{kind.upper()}_DEFAULT"))


def _kind_of_use(use: FlagUse) -> str:
    return next(kind for kind in _KINDS if kind in use.reader)


def kind_of_row(row: Any) -> str:
    if hasattr(row, "everyone"):
        return "flag"
    return "switch" if hasattr(row, "active") else "sample"
