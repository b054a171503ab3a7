"""The search and the filters of the list, which are part of the URL."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, NamedTuple

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext_lazy as _

from ...schema import display
from .details import SettingDetails, present_value

WITHOUT_GROUP: Final = "-"
"""The settings without a group, in a URL. An empty string means all groups."""

STATES: Final[Mapping[str, tuple[Any, Callable[[SettingDetails], object]]]] = {
    "rolling-out": (_("Rolling out"), lambda details: details.state.rollout),
    "taken-back": (_("Taken back"), lambda details: details.taken_back),
    "off": (_("Switched off"), lambda details: details.is_off),
    "requested": (_("Waiting for approval"), lambda details: details.state.requests),
    "scheduled": (
        _("Scheduled or temporary"),
        lambda details: details.state.planned or details.state.end,
    ),
    "changed": (_("Changed"), lambda details: details.is_fixed or details.state.stored_name),
    "to-remove": (_("To be removed"), lambda details: details.setting.remove_after),
}
"""The filters by their key in the URL, each with its label and its test."""


class StateLink(NamedTuple):
    """A filter that the list offers."""

    key: str
    label: str
    number: int
    is_chosen: bool


class ListForm(forms.Form):
    """The filters of the list. `details` covers the settings that the user may see."""

    q = forms.CharField(
        required=False,
        label=_("Search"),
        widget=forms.SearchInput({"placeholder": _("Name, help or value")}),
    )
    state = forms.ChoiceField(
        required=False, choices=[(key, key) for key in STATES], widget=forms.HiddenInput
    )

    def __init__(self, details: Mapping[str, SettingDetails], data: QueryDict) -> None:
        super().__init__(data)
        self.details = details
        groups = dict.fromkeys(entry.setting.group for entry in details.values())
        self.has_groups = any(groups)
        choices: list[tuple[str, Any]] = [("", _("All groups"))]
        for name in groups:
            if name:
                choices.append((name, name))
            else:
                choices.append((WITHOUT_GROUP, _("Without a group")))
        self.fields["group"] = forms.ChoiceField(required=False, label=_("Group"), choices=choices)

    @property
    def is_filtered(self) -> bool:
        return any(self.data.get(name) for name in self.fields)

    def links(self) -> list[StateLink]:
        """The state filters that match at least one setting, plus the selected one."""
        chosen = self.data.get("state", "")
        links = [StateLink("", str(_("All")), len(self.details), not chosen)]
        for key, (label, test) in STATES.items():
            number = sum(bool(test(details)) for details in self.details.values())
            if number or key == chosen:
                links.append(StateLink(key, label, number, key == chosen))
        return links

    def find(self) -> list[SettingDetails]:
        """The settings that pass the filters; only after is_valid()."""
        group, state = self.cleaned_data["group"], self.cleaned_data["state"]
        matches = []
        for details in self.search():
            group_key = details.setting.group or WITHOUT_GROUP
            if group and group_key != group:
                continue
            if state:
                _label, test = STATES[state]
                if not test(details):
                    continue
            matches.append(details)
        return matches

    def search(self) -> list[SettingDetails]:
        """The settings of all groups that contain each word in one of the searched fields."""
        words = self.cleaned_data["q"].lower().split()
        matches = list(self.details.values())
        if not words:
            return matches
        texts = searched_texts(matches)
        for word in words:
            matches = [details for details in matches if word in texts[details.name]]
        return matches


def searched_texts(all_details: Iterable[SettingDetails]) -> dict[str, str]:
    """The searchable text of each setting, for the search on the server and in the browser."""
    texts = {}
    for details in all_details:
        setting = details.setting
        cases = details.conditional.cases if details.conditional else ()
        value = display(setting, present_value(setting, details.state))
        rules = " ".join(f"{condition} {display(setting, case)}" for condition, case in cases)
        text = f"{details.name} {setting.label} {setting.help_text} {setting.group} {value} {rules}"
        texts[details.name] = text.lower()
    return texts
