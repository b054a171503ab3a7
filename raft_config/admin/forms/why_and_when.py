"""The fields beside Save: the comment, and the choice of now, later or temporarily."""

from __future__ import annotations

import uuid
from datetime import datetime, timezone
from typing import Any, Final, NamedTuple

from django import forms
from django.http import QueryDict
from django.utils.timezone import get_current_timezone
from django.utils.translation import gettext_lazy as _

from ..._time import MAX_TIMESTAMP
from ...forms.bound_field import NeverRequiredBoundField
from ...models import MAX_COMMENT_CHARACTERS
from ...schema.typed_input.fields import DateTimeField

NOW: Final = "now"
LATER: Final = "later"
TEMPORARILY: Final = "temporarily"

PRESET: Final = "preset_"
TIME_FORMAT: Final = "%Y-%m-%dT%H:%M:%S"


class CommentForm(forms.Form):
    """The comment on a change, and a nonce that identifies the page."""

    bound_field_class = NeverRequiredBoundField
    nonce = forms.UUIDField(widget=forms.HiddenInput)
    """Unique to each rendered page, so that submitting the page twice takes effect only once."""
    comment = forms.CharField(
        required=False,
        max_length=MAX_COMMENT_CHARACTERS,
        label=_("Comment"),
        help_text=_("Why? It is kept in the history."),
        widget=forms.TextInput,
    )

    def __init__(self, data: QueryDict | None = None, **options: Any) -> None:
        super().__init__(data, use_required_attribute=False, **options)
        self.initial["nonce"] = uuid.uuid4()

    def request_id(self, *content: object) -> str:
        """An id derived from the page's nonce and `content`. The comment does not affect it."""
        return uuid.uuid5(self.cleaned_data["nonce"], repr(content)).hex

    def carries(self) -> dict[str, str]:
        """The hidden fields for the next page."""
        is_sent = self.is_bound and "nonce" not in self.errors
        nonce = self.cleaned_data["nonce"] if is_sent else self.initial["nonce"]
        return {"nonce": str(nonce)}


def moment_field(label: Any, help_text: Any) -> forms.DateTimeField:
    """An optional date and time, in the admin's time zone."""
    return DateTimeField(
        required=False,
        label=label,
        help_text=help_text,
        validators=[_validate_year],
        widget=forms.DateTimeInput(
            attrs={"type": "datetime-local", "step": "any"}, format=TIME_FORMAT
        ),
    )


def _validate_year(moment: datetime) -> None:
    if moment.timestamp() >= MAX_TIMESTAMP:
        raise forms.ValidationError(_("Choose a time before the year 9999."))


class Period(NamedTuple):
    """The start and end of a change, as passed to `propose`. The default is now, permanently."""

    apply_at: datetime | None = None
    expires_at: datetime | None = None


class WhenForm(CommentForm):
    """Why a change is made, and when it applies."""

    when = forms.ChoiceField(
        required=False,
        initial=NOW,
        label=_("When?"),
        choices=[(NOW, _("Now")), (LATER, _("Later")), (TEMPORARILY, _("Temporarily"))],
    )
    apply_at = moment_field(_("From"), _("Empty: from now on."))
    expires_at = moment_field(_("Until"), "")
    preset_apply_at = DateTimeField(required=False, widget=forms.HiddenInput)
    preset_expires_at = DateTimeField(required=False, widget=forms.HiddenInput)
    """The exact initial times. The visible inputs drop fractions of a second."""

    def preset(self, period: Period) -> None:
        """Fill in these times, if the form has not been sent yet."""
        if self.is_bound:
            return
        self.initial["when"] = TEMPORARILY if period.expires_at else LATER
        for name, moment in period._asdict().items():
            self.initial[name] = moment.astimezone(get_current_timezone()) if moment else None
            self.initial[PRESET + name] = moment.isoformat() if moment else None

    def remove_start(self) -> None:
        """Remove the "Later" choice, for a running value. The template must omit "From" too."""
        when = self.fields["when"]
        when.choices = [choice for choice in when.choices if choice[0] != LATER]  # type: ignore[attr-defined]

    def fields_for(self, period: Period, *, has_started: bool) -> dict[str, str]:
        """The time fields that this bound form would have if it had been preset to `period`.

        Times that the user edited are kept, except the start of a change that has already started.
        """
        fields = {}
        for name, moment in period._asdict().items():
            fields[PRESET + name] = moment.isoformat() if moment else ""
            if name in self._untouched_times or (name == "apply_at" and has_started):
                local = moment.astimezone(get_current_timezone()) if moment else None
                fields[name] = local.strftime(TIME_FORMAT) if local else ""
            elif name in self.errors or self.cleaned_data.get(name):
                fields[name] = self.data.get(name, "")
            else:
                fields[name] = ""
        if fields["expires_at"]:
            fields["when"] = TEMPORARILY
        else:
            fields["when"] = LATER if fields["apply_at"] else NOW
        return fields

    def carries(self) -> dict[str, str]:
        source = self.data if self.is_bound else self.initial
        presets = {PRESET + name: source.get(PRESET + name) for name in Period._fields}
        return super().carries() | {name: text for name, text in presets.items() if text}

    @property
    def preset_period(self) -> Period:
        return Period(*(self.cleaned_data.get(PRESET + name) for name in Period._fields))

    @property
    def has_new_times(self) -> bool:
        """Whether the user has entered a start or an end."""
        return any(self.period) and self.period != self.preset_period

    @property
    def period(self) -> Period:
        return Period(self.cleaned_data["apply_at"], self.cleaned_data["expires_at"])

    def clean(self) -> dict[str, Any]:
        when = self.cleaned_data.get("when")
        self._untouched_times = set()
        for name, preset in self.preset_period._asdict().items():
            typed = self.cleaned_data.get(name)
            if preset and typed and typed.timestamp() == int(preset.timestamp()):
                # Without JavaScript, a preset time is sent even if the choice hides it.
                is_hidden = when == NOW or (when == LATER and name == "expires_at")
                self.cleaned_data[name] = None if is_hidden else preset
            if name not in self.errors and self.cleaned_data.get(name) == preset:
                self._untouched_times.add(name)
        apply_at = self.cleaned_data.get("apply_at")
        expires_at = self.cleaned_data.get("expires_at")
        now = datetime.now(timezone.utc)
        if when == LATER and "apply_at" not in self.errors and not apply_at:
            self.add_error("apply_at", _("Enter the time when the change starts."))
        if when == TEMPORARILY and "expires_at" not in self.errors and not expires_at:
            self.add_error("expires_at", _("Enter the time when the change ends."))
        if (when == NOW and apply_at) or (when in (NOW, LATER) and expires_at):
            self.add_error("when", _("This does not match the time below. Change one of them."))
        if apply_at and apply_at <= now:
            self.add_error("apply_at", _("This is in the past. Choose “Now”, or a later time."))
        if expires_at and expires_at <= (apply_at or now):
            too_soon = _("The end must be after the start.")
            in_past = _("This is in the past. Choose a later time.")
            self.add_error("expires_at", too_soon if apply_at else in_past)
        return self.cleaned_data
