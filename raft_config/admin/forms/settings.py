"""A form for several settings that tracks what was changed since the page was rendered.

Hidden fields record what the page showed: the encoded value of each setting, and the index of the
entry that set it. So a save contains only what this user changed, together with the version that
they saw. If somebody else changed the same setting in the meantime, nothing is overwritten: the
form knows the original value, theirs and yours, and asks which one to keep.

The hidden fields are not trusted. They decide what is compared, never what a user may see or
change.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any, Final, cast

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext_lazy as _

from ...forms.inputs import field_of, is_untouched, with_plain_line_ends
from ...forms.shown import Shown, decode_shown, dump_shown, load_shown, shown_state
from ...forms.unreadable import would_lose_rules
from ...live.setting_state import setting_state_of, state_in
from ...schema import Conditional, Setting
from ...state_machine import Value
from ...writing.forecasting.differences import text_to_show
from ...writing.planning.keeping_both import merged_edits
from ...writing.planning.plan import ChangePlan
from .why_and_when import Period, WhenForm

VALUE: Final = "value-"
RESET: Final = "reset-"
CHOICE: Final = "choice-"

MINE: Final = "mine"
THEIRS: Final = "theirs"
BOTH: Final = "both"


class EditorForm(WhenForm):
    """`settings` are the settings that the user may change; `stored` has the current values."""

    has_editors = False
    """Whether widgets that are script-based editors are used (see `media`)."""

    def __init__(
        self,
        settings: Mapping[str, Setting[Any]],
        stored: Mapping[str, Value],
        data: QueryDict | None = None,
    ) -> None:
        self.posted = with_plain_line_ends(data or QueryDict())
        super().__init__(None if data is None else self.posted)
        self.settings = settings
        self.stored = stored
        self.merged: dict[str, Any] = {}
        """After cleaning: the value for “Keep both”, for each conflict that has one."""
        self._untouched: dict[tuple[str, Shown], bool] = {}
        shown = self.present() if data is None else load_shown(data.get("shown"))
        conflicts = load_shown(self.posted.get("conflicts"))
        self.is_outdated = not shown or conflicts is None or not shown.keys() <= settings.keys()
        """Whether the hidden fields are invalid: the page is from another release, or forged."""
        self.seen = self._only_known(shown)
        if self.is_outdated:  # keep what was typed, and compare it with the current values
            typed = {name: state for name, state in self.present().items() if self._is_sent(name)}
            self.seen = typed | self.seen
        self.conflicting = self._only_known(conflicts)
        """For each setting that somebody else changed too: what the page had shown before."""
        for name in self.seen:
            self._add(name, settings[name])
        for name in self.conflicting.keys() & self.seen.keys():
            self.fields[CHOICE + name] = forms.ChoiceField(
                choices=[
                    (THEIRS, _("Saved meanwhile")),
                    (MINE, _("Yours")),
                    (BOTH, _("Keep both")),
                ],
                widget=forms.RadioSelect,
                error_messages={"required": _("Choose which value to keep.")},
            )

    def present(self) -> dict[str, Shown]:
        """What a freshly loaded page would show."""
        settings = self.settings.items()
        return {
            name: shown_state(setting, setting_state_of(name, self.stored))
            for name, setting in settings
        }

    def changed_since_shown(self, names: Iterable[str]) -> list[str]:
        """The names that somebody has changed since the page was shown."""
        present = self.present()
        return [name for name in names if present[name].index != self._expected_index(name)]

    def _expected_index(self, name: str) -> int:
        """The index that the page showed, or one that conflicts if the value was rewritten."""
        seen = self.seen[name]
        present = shown_state(self.settings[name], setting_state_of(name, self.stored))
        return 0 if seen.was_rewritten_to(present) else seen.index

    def _only_known(self, shown: Mapping[str, Shown] | None) -> dict[str, Shown]:
        if not shown:
            return {}
        return {name: state for name, state in shown.items() if name in self.settings}

    def _is_sent(self, name: str) -> bool:
        return VALUE + name in self.posted

    def _add(self, name: str, setting: Setting[Any]) -> None:
        seen = self.seen[name]
        value = decode_shown(setting, seen.text)
        field = self.fields[VALUE + name] = field_of(
            name, setting, value, VALUE + name, self.posted, with_editor=self.has_editors
        )
        if self.is_bound and self._is_submitted_as_shown(name, seen):
            # Skip the project's field and validators: an untouched value that they reject must not
            # prevent other values from being saved.
            kept = None if setting.is_secret else value
            vars(field)["clean"] = lambda _sent: kept
        if (seen.index or name in self.conflicting) and not field.disabled:
            self.fields[RESET + name] = forms.BooleanField(
                required=False, label=_("Back to the default")
            )

    # -- what was changed

    def clean(self) -> dict[str, Any]:
        """Validate only edited values, so that one invalid since an upgrade blocks no others."""
        for name in self.seen:
            if VALUE + name in self.errors and not self._is_edited(name):
                del self.errors[VALUE + name]
            if name in self.typed_names and self._is_reset(name):
                error = _("Choose one: this new value, or “Back to the default”.")
                self.add_error(VALUE + name, error)
            elif self._is_edited(name) and self._would_lose_rules(name):
                error = _("Its rules cannot be read. Correct them on the setting's own page.")
                self.add_error(VALUE + name, error)
        for name in self.conflicting.keys() & self.seen.keys():
            self._offer_both_if_possible(name)
        return super().clean() or self.cleaned_data

    def _offer_both_if_possible(self, name: str) -> None:
        value = self._merged_value(name)
        if value is not None:
            self.merged[name] = value
            return
        field = cast("forms.ChoiceField", self.fields[CHOICE + name])
        field.choices = [(THEIRS, _("Saved meanwhile")), (MINE, _("Yours"))]
        if CHOICE + name in self.errors or self.cleaned_data.get(CHOICE + name) == BOTH:
            self.errors.pop(CHOICE + name, None)
            self.add_error(CHOICE + name, _("Choose one of the two."))

    def _merged_value(self, name: str) -> Any:
        if self.settings[name].is_secret or name not in self.typed_names:
            return None
        before = state_in(name, self.conflicting[name].text)
        theirs = state_in(name, self.seen[name].text)
        if name not in self.typed_values() or before.problem or before.rollout_record:
            return None
        typed = self.typed_values()[name]
        if not isinstance(typed, Conditional):
            typed = replace(before.whole, value=typed)
        # A typed value may have another form than a stored one, such as another time zone.
        return merged_edits(before, theirs, state_in(name, text_to_show(name, typed)))

    def _would_lose_rules(self, name: str) -> bool:
        return would_lose_rules(state_in(name, self.seen[name].text))

    def ask_for_choices(self) -> None:
        """Drop the errors about missing choices: the user has not been asked for them yet."""
        for name in self.conflicting:
            self.errors.pop(CHOICE + name, None)

    @property
    def is_undecided(self) -> bool:
        """Whether a choice between theirs and yours is missing."""
        return any(CHOICE + name in self.errors for name in self.conflicting)

    def typed_values(self) -> dict[str, Any]:
        """The valid submitted values by name, including those that were not edited."""
        cleaned_data = self.cleaned_data
        return {
            name: cleaned_data[VALUE + name] for name in self.seen if VALUE + name in cleaned_data
        }

    def field_for_errors(self, name: str) -> str | None:
        """The field that shows this setting's errors; None to show them above the form."""
        return VALUE + name if VALUE + name in self.fields else None

    def plan(self) -> ChangePlan:
        """The changes that the user has made in the form. Call it only after is_valid()."""
        reset = tuple(name for name in self.seen if self._is_reset(name))
        values = {
            name: value for name, value in self.typed_values().items() if self._is_edited(name)
        }
        for name in values:
            if self.cleaned_data.get(CHOICE + name) == BOTH:
                values[name] = self.merged[name]
        expected = {name: self._expected_index(name) for name in [*values, *reset]}
        return ChangePlan(values, reset, expected=expected)

    def plan_id(self) -> str:
        """A request id that stays the same when the same changes are submitted again."""
        plan = self.plan()
        times = map(str, self.period)
        values = [
            (name, self.settings[name].to_json(plan.values[name])) for name in sorted(plan.values)
        ]
        return self.request_id(values, sorted(plan.reset), sorted(plan.expected.items()), *times)

    def own_plan(self) -> ChangePlan:
        """The valid changes if the user chose "Yours" in every conflict; for display only."""
        reset = tuple(name for name in self.seen if self.cleaned_data.get(RESET + name))
        values = {}
        for name, value in self.typed_values().items():
            if name in reset:
                continue
            if name in self.conflicting or name in self.typed_names:
                values[name] = value
        return ChangePlan(values, reset)

    def _is_reset(self, name: str) -> bool:
        return bool(self.cleaned_data.get(RESET + name)) and not self._keeps_theirs(name)

    def _is_edited(self, name: str) -> bool:
        if name not in self.typed_names or self._keeps_theirs(name):
            return False
        return not self.cleaned_data.get(RESET + name)

    @cached_property
    def typed_names(self) -> frozenset[str]:
        """Settings whose field came back different from every value that was shown for it."""
        names = set()
        for name, seen in self.seen.items():
            if self._is_untouched(name, seen):
                continue
            # After a conflict, the input may still hold the value from before the conflict.
            is_reset_in_conflict = name in self.conflicting and self.cleaned_data.get(RESET + name)
            if is_reset_in_conflict and self._is_untouched(name, self.conflicting[name]):
                continue
            names.add(name)
        return frozenset(names)

    def _is_untouched(self, name: str, shown: Shown) -> bool:
        return self._is_submitted_as_shown(name, shown)

    def _is_submitted_as_shown(self, name: str, shown: Shown) -> bool:
        """Whether the value's input was submitted exactly as it was shown."""
        if (name, shown) not in self._untouched:
            setting = self.settings[name]
            value = decode_shown(setting, shown.text)
            self._untouched[name, shown] = is_untouched(
                name, setting, value, VALUE + name, self.data, with_editor=self.has_editors
            )
        return self._untouched[name, shown]

    def _keeps_theirs(self, name: str) -> bool:
        return self.cleaned_data.get(CHOICE + name) == THEIRS

    # -- from page to page

    def carries(self) -> dict[str, str]:
        shown = {"shown": dump_shown(self.seen), "conflicts": dump_shown(self.conflicting)}
        return super().carries() | shown

    def with_data(self, data: QueryDict) -> EditorForm:
        """Return a cleaned copy of the form, bound to `data`."""
        form = type(self)(self.settings, self.stored, data)
        form.full_clean()
        return form

    def reloaded(self, stored: Mapping[str, Value], period: Period) -> EditorForm:
        """A new form for these values and times. The typed times and comment are filled in."""
        form = type(self)(self.settings, stored)
        form.preset(period)
        for name in ("comment", "when", *Period._fields):
            form.initial[name] = self.posted.get(name, "")
        return form

    def only_touched(self) -> EditorForm:
        """A copy of the form with only the settings that were touched, if there are any."""
        typed_or_conflicting = self.typed_names.union(self.conflicting)
        touched = [
            name for name in self.seen if name in typed_or_conflicting or self._is_reset(name)
        ]
        if not touched:
            return self
        kept_prefixes = tuple(
            prefix + name for name in touched for prefix in (VALUE, RESET, CHOICE)
        )
        data = self.posted.copy()
        for key in self.posted:
            if key.startswith((VALUE, RESET, CHOICE)) and not key.startswith(kept_prefixes):
                del data[key]
        data["shown"] = dump_shown({name: self.seen[name] for name in touched})
        return self.with_data(data)

    def after_conflict(self, names: Collection[str]) -> EditorForm:
        """Return a copy based on the current values that asks "theirs or yours" for `names`."""
        present = self.present()
        data = self.posted.copy()
        data["shown"] = dump_shown(
            {name: present[name] if name in names else state for name, state in self.seen.items()}
        )
        before = {name: state for name, state in self.seen.items() if name in names}
        for name in before.keys() & self.conflicting.keys():
            # After a second conflict, the typed names are still an edit of those shown first.
            if isinstance(self.typed_values().get(name), list | Conditional):
                before[name] = self.conflicting[name]
        data["conflicts"] = dump_shown({**self.conflicting, **before})
        for name in names:
            data.pop(CHOICE + name, None)
        return self.with_data(data)
