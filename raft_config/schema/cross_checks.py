"""Runs the project's checks of several settings: RAFT_CONFIG["CLEAN"], and `Settings.clean`.

A change is refused only for a problem that it causes. Stored values may fail a check already, after
a cancellation or a deployment, and must not block the saves that have nothing to do with that.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from inspect import getattr_static
from typing import Any, Final, NamedTuple

from django.core.exceptions import ValidationError

from .. import schema
from ..conf import get_config, name_of
from .conditions import Conditional, for_everybody
from .declarations import declared
from .declarative import Settings, attributes, registry
from .masking import without_value
from .resolution import own
from .stored_format import UnreadableValue

Values = Mapping[str, Any]
Errors = dict[str, list[ValidationError]]

_READ_EVERYTHING: Final = frozenset({"copy", "items", "pop", "popitem", "setdefault", "values"})
"""The methods of a dict after which a check counts as having read all values."""


def clean_together(
    changed: Values, in_force: Callable[[], Values], rolled_out: Callable[[], Values] = dict
) -> None:
    """Like `CrossChecks.require_fit`. The two functions are called only if there is a check."""
    if checks := CrossChecks(changed):
        checks.require_fit(changed, in_force(), rolled_out())


class CrossChecks:
    """The checks for one change of the settings `names`. It is false if there are none.

    CLEAN always applies, and the `clean` of a class if one of its settings changes.
    """

    def __init__(self, names: Collection[str]) -> None:
        self._checks = [_Check(function) for function in _applicable_checks(names)]

    def __bool__(self) -> bool:
        return bool(self._checks)

    @property
    def read_names(self) -> set[str]:
        """The settings that any check has read so far."""
        read = set().union(*(check.read_names for check in self._checks))
        return read & declared().keys()

    def require_fit(self, changed: Values, in_force: Values, rolled_out: Values) -> None:
        """Raise ValidationError, keyed by setting name, if `changed` causes a problem.

        `changed` holds the new values, with the default for a reset. `in_force` has all settings
        with their conditions, and `rolled_out` the final values of running roll-outs.

        Each conditional value, of any setting, is checked against the other settings' values for
        everybody. A roll-out's value will eventually apply to everybody, so new conditions are
        checked against it too.
        """
        before = {name: for_everybody(value) for name, value in in_force.items()}
        after = {**before, **{name: for_everybody(value) for name, value in changed.items()}}
        old_cases = list(_distinct_cases(in_force))
        new_cases = list(_distinct_cases(changed))

        # Pairs of a value that some visitors get from another setting, and a case of the change.
        no_case: Values = {}
        pairs = [(no_case, case) for case in (no_case, *new_cases)]
        pairs += [(other, no_case) for other in old_cases]
        for name, value in rolled_out.items():
            pairs += [({name: value}, case) for case in new_cases]
        for other, case in pairs:
            if other.keys().isdisjoint(changed):
                kept_case = case if case in old_cases else no_case
                self._compare({**before, **other, **kept_case}, {**after, **other, **case})

    def _compare(self, before: Values, after: Values) -> None:
        errors: Errors = {}
        for check in self._checks:
            for name, new_errors in check.caused_errors(before, after).items():
                errors.setdefault(name, []).extend(new_errors)
        if errors:
            raise ValidationError(_masked(errors, after))


class _Result(NamedTuple):
    errors: Errors
    read_values: list[Any]
    """The values that the check has read. Holding them keeps their ids unique."""


class _Check:
    """One function of the project, with the results that it has given during this change."""

    def __init__(self, function: Callable[[Values], object]) -> None:
        self._function = function
        self._results: dict[tuple[str, ...], dict[tuple[int, ...], _Result]] = defaultdict(dict)
        """By the names that the function has read, and then by the ids of their values."""
        self.read_names: set[str] = set()

    def caused_errors(self, before: Values, after: Values) -> Errors:
        """The errors of `after`; none if `before` has the same ones for the same values."""
        errors, read_values = self._result_for(after)
        # A check that refuses without reading a value is about something else, such as a freeze.
        if not (errors and read_values):
            return errors
        earlier_errors = self._result_for(before).errors
        for name, setting_errors in errors.items():
            earlier = ValidationError(earlier_errors.get(name, [])).messages
            has_new_error = not set(ValidationError(setting_errors).messages) <= set(earlier)
            if has_new_error or repr(before.get(name)) != repr(after.get(name)):
                return errors
        return {}

    def _result_for(self, values: Values) -> _Result:
        """Call the function, unless it has seen the same values in all that it reads.

        So a long schedule of one setting costs no further calls of a check that ignores it.
        """
        for names, results in self._results.items():
            ids = tuple(id(values.get(name)) for name in names)
            if ids in results:
                return results[ids]
        read: set[str] = set()
        errors: Errors = {}
        try:
            self._function(_WatchedValues(values, read))
        except ValidationError as error:
            error.update_error_dict(errors)
        finally:
            self.read_names |= read
        names = tuple(sorted(read))
        result = _Result(errors, [values.get(name) for name in names])
        self._results[names][tuple(map(id, result.read_values))] = result
        return result


class _WatchedValues(dict[str, Any]):
    """A copy of the values for a check, which adds the names that the check reads to a set."""

    def __init__(self, values: Values, read: set[str]) -> None:
        super().__init__((name, own(value)) for name, value in values.items())
        self._read = read

    def __getitem__(self, name: str) -> Any:
        self._read.add(name)
        return super().__getitem__(name)

    def get(self, name: str, default: Any = None) -> Any:
        self._read.add(name)
        return super().get(name, default)

    def __iter__(self) -> Iterator[str]:
        """With this override, `dict(values)` and `**values` use `__getitem__` too."""
        return super().__iter__()

    def __getattribute__(self, attribute: str) -> Any:
        if attribute in _READ_EVERYTHING:
            self._read.update(self)
        return super().__getattribute__(attribute)


def _masked(errors: Errors, values: Values) -> Errors:
    """The errors of a secret may contain its value."""
    masked = dict(errors)
    for name, setting_errors in errors.items():
        setting = declared().get(name)
        if setting is not None and setting.is_secret:
            error = without_value(ValidationError(setting_errors), values.get(name))
            masked[name] = error.error_list
    return masked


def _distinct_cases(values: Values) -> Iterator[Values]:
    """Yield each distinct conditional value, as {setting name: value}."""
    for name, value in values.items():
        if not isinstance(value, Conditional):
            continue
        by_repr = {repr(case_value): case_value for _text, case_value in value.cases}
        for case_value in by_repr.values():
            if not isinstance(case_value, UnreadableValue):
                yield {name: case_value}


def _applicable_checks(names: Collection[str]) -> Iterator[Callable[[Values], object]]:
    check = project_clean()
    if check is not None:
        yield check
    for owner in registry.classes:
        has_check = getattr_static(owner, "clean") is not getattr_static(Settings, "clean")
        if has_check and any(attribute.name in names for attribute in attributes(owner).values()):
            yield owner.clean


def project_clean() -> Callable[..., Any] | None:
    """RAFT_CONFIG["CLEAN"], imported. Raises ConfigurationError."""
    clean = get_config().clean
    return None if clean is None else schema.callables.load_callable(clean, name_of("CLEAN"))
