"""The page of a setting's roll-out: the form that starts one, and its timeline."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import groupby
from typing import Any, Final

from django import forms
from django.contrib import messages
from django.core.exceptions import PermissionDenied, ValidationError
from django.http import HttpRequest, HttpResponseBase, QueryDict
from django.utils.formats import number_format
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ... import permissions
from ...exceptions import RaftConfigError
from ...live.cache import latest
from ...live.rollouts import changes
from ...live.rollouts.rollout import MIN_REQUESTS
from ...live.rollouts.status import status
from ...live.writing.advice import warnings_about_steps
from ...schema import Setting, display
from ...state_machine import Record, is_off
from ...storage.tallies import Point
from ..base import PageAdmin
from ..changes import author_of, stored_values
from ..forms.inputs import field_of
from ..forms.why_and_when import CommentForm
from ..problems import INVALID, PageProblem, visible_errors
from ..saving import SavingView
from ..times import in_words, moment
from .details import details_of, named_setting

SUGGESTED: Final = (("staff", "1h"), ("10 %", "1d"), ("50 %", "1d"), ("", ""), ("", ""))

WIDTH, HEIGHT = 600, 160


class ActionForm(CommentForm):
    """The buttons of the timeline."""

    action = forms.ChoiceField(choices=[(each, each) for each in changes.ACTIONS])
    index = forms.IntegerField(min_value=0)


class StartForm(CommentForm):
    """The new value, and rows of steps; empty rows are ignored."""

    index = forms.IntegerField(min_value=0)
    guard = forms.BooleanField(
        required=False,
        initial=True,
        label=gettext_lazy("Guard"),
        help_text=gettext_lazy(
            "Takes the roll-out back if requests fail more often with the new value. It compares "
            "while a share of the visitors has it."
        ),
    )
    min_requests = forms.IntegerField(
        min_value=1,
        initial=MIN_REQUESTS,
        label=gettext_lazy("Requests needed"),
        help_text=gettext_lazy("With each value, before the guard lets a step pass."),
        widget=forms.NumberInput(attrs={"class": "raft-number"}),
    )

    def __init__(self, name: str, setting: Setting[Any], data: QueryDict | None) -> None:
        super().__init__(data)
        value = latest().values[name]
        value = not value if isinstance(value, bool) else value
        self.fields["value"] = field_of(name, setting, value, self.data.get("value", ""))
        self.fields["value"].label = _("New value")
        for number, row in enumerate(SUGGESTED):
            for key, label, text in zip(("if", "for"), (_("For"), _("How long")), row, strict=True):
                widget = forms.TextInput(attrs={"aria-label": f"{label} ({number + 1})"})
                field = forms.CharField(required=False, initial=text, widget=widget)
                self.fields[f"{key}-{number}"] = field

    @property
    def rows(self) -> list[tuple[forms.BoundField, forms.BoundField]]:
        return [(self[f"if-{each}"], self[f"for-{each}"]) for each in range(len(SUGGESTED))]

    @property
    def steps(self) -> list[tuple[str, str]]:
        found = ([self.cleaned_data[field.name] for field in row] for row in self.rows)
        return [(condition, duration) for condition, duration in found if condition]


class RolloutPage(SavingView):
    """One request to the page of `?name=...`."""

    def __init__(self, page: PageAdmin, request: HttpRequest) -> None:
        super().__init__(page, request)
        self.name, self.setting = name, setting = named_setting(request, for_visitors=True)
        self.may_change = permissions.can_edit(request.user, setting)
        is_action = "action" in request.POST
        self.starting = StartForm(name, setting, None if is_action else request.POST or None)
        self.acting = ActionForm(request.POST if is_action else None)
        self.form = self.acting if is_action else self.starting
        # Stopping needs no reason, and is right even if a step was taken since the page was shown.
        self.asks_for_reason = request.POST.get("action") not in (changes.PAUSE, changes.TAKE_BACK)

    def respond(self) -> HttpResponseBase:
        if self.is_confirmed and not self.may_change:
            raise PermissionDenied
        return super().respond()

    def submit(self) -> HttpResponseBase:
        sent = {key: each for key, each in self.form.cleaned_data.items() if key != "comment"}
        return self.save(partial(self._change, sent), [self.name], self.form.request_id(sent))

    def _change(self, sent: dict[str, Any], **options: Any) -> str:
        action = sent.get("action")
        if self.asks_for_reason:
            options["expected_index"] = sent["index"]
        if action:
            changes.act(self.name, action, **options)
        else:
            options |= {"guard": sent["guard"], "min_requests": sent["min_requests"]}
            changes.start(self.name, sent["value"], self.starting.steps, **options)
            for warning in warnings_about_steps(self.starting.steps, self.request.user):
                messages.warning(self.request, warning)
        return f"{self.name}: {status(self.name)}"

    def refused(self, error: RaftConfigError | ValidationError) -> HttpResponseBase:
        if not isinstance(error, ValidationError):
            return super().refused(error)
        for _name, text in visible_errors(error, self.request.user):
            self.form.add_error(None, text)
        return self.show(INVALID)

    def next_url(self, _names: Sequence[str]) -> str:
        return self.request.get_full_path()

    def show(self, problem: PageProblem | None = None) -> HttpResponseBase:
        found, loaded, setting = status(self.name), latest(), self.setting
        (details,) = details_of({self.name: setting}, stored_values(), self.request.user)
        is_under_way = found is not None and not found.is_over
        form = self.acting if is_under_way else self.starting
        return self.render(
            "rollout",
            _("Roll-out of %s") % self.name,
            problem,
            name=self.name,
            present=display(setting, loaded.conditions_of(self.name) or loaded.values[self.name]),
            details=details,
            rollout=found,
            is_under_way=is_under_way,
            until=found and in_words(moment(found.due_at)),
            events=found and [(author_of(each.note), _event(each)) for each in found.changes[::-1]],
            chart=found and Chart.of(found.progress.points),
            review=self.review_of([self.name]),
            form=form if self.may_change else None,
            is_switch=isinstance(self.starting.fields["value"].widget, forms.CheckboxInput),
            typed=[("index", loaded.index_of(self.name))],
        )


def _event(change: Record) -> str:
    """What a change has done to the roll-out. Its own changes say that in their comment."""
    if is_off(change.old) == is_off(change.new):
        return change.note.comment or _("The setting was changed.")
    what = _("Switched off for everybody.") if is_off(change.new) else _("Resumed.")
    return f"{what} {change.note.comment}"


@dataclass(frozen=True, slots=True)
class Chart:
    """Both rates over time, for the SVG in the template. Each step begins a line of its own."""

    new: str
    old: str
    steps: str
    """Like the two above, the `d` of a path."""
    top: str
    start: str
    end: str

    @classmethod
    def of(cls, points: Sequence[Point]) -> Chart | None:
        rates = [rate for each in points for rate in (each.new, each.old) if rate is not None]
        if not rates:
            return None
        first, last, top = points[0].at, points[-1].at, max(0.01, *rates)
        runs = [list(run) for _step, run in groupby(points, lambda each: each.step)]

        def x(point: Point) -> str:
            return f"{WIDTH * (point.at - first) / (last - first) if last > first else WIDTH:.1f}"

        def lines(value: str) -> Iterator[str]:
            for run in runs:
                known = [(each, rate) for each in run if (rate := getattr(each, value)) is not None]
                places = [f"{x(each)} {HEIGHT * (1 - rate / top):.1f}" for each, rate in known]
                yield f"M{' L'.join(places)} h0" if places else ""  # h0 draws a single point

        return cls(
            new=" ".join(lines("new")),
            old=" ".join(lines("old")),
            steps=" ".join(f"M{x(run[0])} 0 V{HEIGHT}" for run in runs[1:]),
            top=number_format(100 * top, 1),
            start=in_words(moment(first)),
            end=in_words(moment(last)),
        )
