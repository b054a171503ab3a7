"""The filters of the history, which are part of the URL."""

from __future__ import annotations

import datetime as dt
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final

from django import forms
from django.http import QueryDict
from django.utils import timezone
from django.utils.translation import gettext_lazy as _

from ...history.records import Change
from ...schema import MASK, Setting, display_text, label_of
from ...schema.strict_json import MAX_INTEGER
from ..forms.why_and_when import moment_field
from ..showing.bylines import ORIGINS
from ..showing.changes import ChangeRow

FIRST_DAY, LAST_DAY = dt.date(1970, 1, 2), dt.date(9998, 12, 31)
"""The range of dates that is safe to compare in every database and time zone."""
MAIN_FILTERS: Final = ("q", "name")
"""The filters that are always shown."""


def _day(label: Any) -> forms.DateField:
    return forms.DateField(
        required=False,
        label=label,
        input_formats=["%Y-%m-%d"],
        widget=forms.DateInput(attrs={"type": "date"}, format="%Y-%m-%d"),
        validators=[_validate_day],
    )


def _index(least: int = 0) -> forms.IntegerField:
    widget = forms.HiddenInput
    return forms.IntegerField(required=False, min_value=least, max_value=MAX_INTEGER, widget=widget)


def _validate_day(day: dt.date) -> None:
    if not FIRST_DAY <= day <= LAST_DAY:
        raise forms.ValidationError(_("Enter a date on or after %(first)s.") % {"first": FIRST_DAY})


MAX_OPTIONS: Final = 200
"""With more names than this, a text input replaces the select, which would load slowly."""


def _one_of(
    label: Any, values: Collection[str], write: Callable[[str], str] = str
) -> forms.ChoiceField:
    choices = [("", _("all")), *((value, write(value)) for value in values)]
    widget = forms.Select if len(values) <= MAX_OPTIONS else forms.TextInput
    return forms.ChoiceField(required=False, label=label, choices=choices, widget=widget)


class HistoryForm(forms.Form):
    """The filters; `settings` are those that this user may see."""

    q = forms.CharField(
        required=False, label=_("Search"), help_text=_("In names, values and comments")
    )
    user = forms.CharField(required=False, label=_("User"))
    origin = forms.ChoiceField(
        required=False,
        label=_("Origin"),
        choices=[("", _("all")), *ORIGINS.items()],
    )
    since = _day(_("Since"))
    until = _day(_("Until"))
    before = _index(least=1)

    def __init__(self, settings: Mapping[str, Setting[Any]], data: QueryDict) -> None:
        super().__init__(data)
        self.settings = settings
        groups = dict.fromkeys(setting.group for setting in settings.values() if setting.group)
        self.fields["name"] = _one_of(_("Setting"), settings, label_of)
        self.fields["group"] = _one_of(_("Group"), groups)
        self.order_fields([*MAIN_FILTERS, "group"])

    @property
    def main_fields(self) -> list[forms.BoundField]:
        return [self[name] for name in MAIN_FILTERS]

    @property
    def folded_fields(self) -> list[forms.BoundField]:
        return [field for field in self.visible_fields() if field.name not in MAIN_FILTERS]

    @property
    def uses_folded_fields(self) -> bool:
        """Whether a collapsed filter is in use, in which case the page must show it."""
        return any(field.value() for field in self.folded_fields)

    def clean(self) -> dict[str, Any]:
        cleaned_data = self.cleaned_data
        name, group = cleaned_data.get("name"), cleaned_data.get("group")
        if name and group and self.settings[name].group != group:
            self.add_error("group", _("%s is in another group.") % label_of(name))
        since, until = cleaned_data.get("since"), cleaned_data.get("until")
        if since and until and since > until:
            self.add_error("until", _("This is before the first day."))
        return cleaned_data

    def names(self, visible: Collection[str] | None) -> Collection[str] | None:
        """The names to look for; None for all."""
        if name := self.cleaned_data["name"]:
            return [name]
        if group := self.cleaned_data["group"]:
            return [name for name, setting in self.settings.items() if setting.group == group]
        return visible

    def criteria(self) -> dict[str, Any]:
        """The remaining filters, as keyword arguments for `history.changes`."""
        filters = self.cleaned_data
        until = filters["until"]
        not_secret = [name for name, setting in self.settings.items() if not setting.is_secret]
        return {
            "text": filters["q"],
            "user_prefix": filters["user"],
            "searched_values": not_secret,
            "origin": filters["origin"],
            "since": _midnight(filters["since"]),
            "until": _midnight(until + dt.timedelta(days=1)) if until else None,
            "before_index": filters["before"],
        }

    def without_hidden_matches(self, changes: Iterable[Change]) -> list[Change]:
        """Drop changes that match only by a masked value: a search must not confirm a guess."""
        text = self.cleaned_data["q"].lower()
        if not text:
            return list(changes)

        def is_hidden(change: Change) -> bool:
            values = [display_text(change.name, stored) for stored in (change.old, change.new)]
            shown = (change.name, label_of(change.name), change.note.comment, *values)
            return MASK in values and not any(text in part.lower() for part in shown)

        return [change for change in changes if not is_hidden(change)]

    def matches(self, entry: ChangeRow) -> bool:
        """Whether a scheduled or cancelled change passes the filters, except name and group."""
        filters = self.cleaned_data
        author = entry.author
        texts = [author.comment]
        for step in entry.steps:
            texts += [step.name, label_of(step.name), step.new]
        if not author.user.lower().startswith(filters["user"].lower()):
            return False
        if filters["origin"] not in ("", author.origin):
            return False
        if not any(filters["q"].lower() in text.lower() for text in texts):
            return False
        since, until = filters["since"], filters["until"]
        if author.at is None:
            return not (since or until)
        day = author.at.date()
        if since and day < since:
            return False
        return not (until and day > until)

    def query(self) -> dict[str, str]:
        """The filters as query parameters, without the pagination parameter."""
        names = [name for name in self.fields if name != "before"]
        return {name: self.data[name] for name in names if self.data.get(name)}


def _midnight(day: dt.date | None) -> dt.datetime | None:
    return timezone.make_aware(dt.datetime.combine(day, dt.time())) if day else None


class DiffForm(forms.Form):
    """Two points of the history, as times or as indexes of the log."""

    then = moment_field(_("Settings as they were on"), "")
    later = moment_field(_("compared with"), _("Empty: with now."))
    to = _index()

    def __init__(self, data: QueryDict | None = None) -> None:
        super().__init__(data)
        self.fields["from"] = _index()  # a Python keyword

    def clean(self) -> dict[str, Any]:
        cleaned_data = self.cleaned_data
        if cleaned_data.get("from") is None and not cleaned_data.get("then") and not self.errors:
            self.add_error("then", _("Enter a date and time."))
        for name in ("then", "later"):
            if cleaned_data.get(name) and cleaned_data[name] > dt.datetime.now(dt.timezone.utc):
                self.add_error(
                    name, _("This is in the future. See “Scheduled” for upcoming changes.")
                )
        return cleaned_data
