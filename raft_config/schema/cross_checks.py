"""Runs the project's checks of several settings: RAFT_CONFIG["CLEAN"], and `Settings.clean`.

A check that fails refuses the change, even if it failed before. It raises at its first problem, so
nobody can know what its later lines would say about the new values.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from inspect import getattr_static
from typing import Any, Final, NamedTuple

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from .. import schema
from ..conf import get_config, name_of
from .conditions import Conditional, for_everybody
from .declarations import declared
from .declarative import Settings, attributes, registry
from .resolution import own
from .sameness import key_of
from .showing.masking import without_value
from .stored_format import UnreadableValue

Values = Mapping[str, Any]
Errors = dict[str, list[ValidationError]]

FAILED_BEFORE: Final = "failed_before"
"""The code of the remark that a check fails in the same way without the change."""

_READ_EVERYTHING: Final = frozenset({"copy", "items", "pop", "popitem", "setdefault", "values"})
"""The methods of a dict after which a check counts as having read all values."""


def clean_together(
    changed: Values, in_force: Callable[[], Values], rolled_out: Callable[[], Values] = dict
) -> set[str]:
    """Like `CrossChecks.require_fit`, but return the other settings that the checks have read.

    The two functions are called only if there is a check.
    """
    checks = CrossChecks(changed)
    if not checks:
        return set()
    checks.require_fit(changed, in_force(), rolled_out())
    return checks.read_names - changed.keys()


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
        """Raise ValidationError, keyed by setting name, if a check fails with `changed`.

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
                self._require({**before, **other, **kept_case}, {**after, **other, **case})

    def _require(self, before: Values, after: Values) -> None:
        errors: Errors = {}
        for check in self._checks:
            for name, setting_errors in check.result_for(after).errors.items():
                errors.setdefault(name, []).extend(setting_errors)
        if not errors:
            return
        error = ValidationError(_masked(errors, after))
        if any(check.fails_alike(before, after) for check in self._checks):
            text = _(
                "This problem was there before your change. Correct it first, or make both "
                "changes in one save."
            )
            error = with_remark(error, ValidationError(text, code=FAILED_BEFORE))
        raise error


def with_remark(error: ValidationError, remark: ValidationError) -> ValidationError:
    """Add `remark` to the errors of the first setting, so that it is shown after them."""
    first_name, first_errors = next(iter(error.error_dict.items()))
    return ValidationError({**error.error_dict, first_name: [*first_errors, remark]})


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

    def fails_alike(self, before: Values, after: Values) -> bool:
        """Whether `after` has errors, and `before` has the same ones."""
        errors, read_values = self.result_for(after)
        # A check that refuses without reading a value, such as a freeze, leaves nothing to correct.
        if not (errors and read_values):
            return False
        earlier_errors = self.result_for(before).errors
        return ValidationError(errors).message_dict == ValidationError(earlier_errors).message_dict

    def result_for(self, values: Values) -> _Result:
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
        by_key = {key_of(case_value): case_value for _text, case_value in value.cases}
        for case_value in by_key.values():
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
