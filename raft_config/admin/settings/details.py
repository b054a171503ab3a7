"""What the pages show of a setting: its state, who changed it last, and what this user may do."""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from django.http import HttpRequest
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ... import permissions
from ...approvals import requests
from ...history import records
from ...history.states import current_states, segment_uses
from ...live.cache import latest
from ...live.segment_uses import SegmentUse, dependents, list_problems, same_for_everybody
from ...live.setting_state import SettingState, is_take_back
from ...rollouts.dismissals import TAKE_BACK_SECONDS, is_dismissed
from ...rollouts.progress import RolloutStatus, status
from ...schema import Conditional, Setting, display, display_text, label_of, shorten
from ...schema.conditions.phrases import phrase
from ...schema.lists.list_changes import ListChange
from ...schema.lists.list_phrases import difference_in_words
from ...schema.showing.formatting import counted
from ...state_machine import ChangeRequest, Value
from ...storage.rows import whole_schedule
from ...writing.checking.missing_names import missing_names
from ..posting.problems import not_found
from ..review.long_lists import MAX_WHOLE
from ..review.rule_lines import MAX_UNSCROLLED
from ..review.value_steps import value_display
from ..showing.bylines import Byline, author_of, author_of_change
from .failed_requests import FailedRequest, failed_requests

MAX_CHARACTERS: Final = 2000
"""A longer value is edited on the setting's own page."""
MAX_NAMES_IN_QUERY: Final = 100


@dataclass(frozen=True)
class SettingDetails:
    """One setting; the strings are for display, and mask secrets."""

    state: SettingState
    setting: Setting[Any]
    last: records.Change | None
    user: Any
    to_answer: Sequence[ChangeRequest] = ()
    """The setting's open requests that this user could approve now."""
    outdated: Collection[int] = ()
    """The numbers of the open requests that can no longer be approved."""
    is_dismissed: bool = False
    """Whether the last change is a take-back that an editor has dismissed."""
    missing: Sequence[str] = ()
    """Warnings about groups, users and attributes that the rules refer to but that do not exist."""
    changeable_ids: Collection[int] = ()
    """The scheduled changes, and ends of temporary values, that this user may change as a whole."""
    failed_request: FailedRequest | None = None
    uses: Sequence[SegmentUse] = ()
    """For a named list: the rules that name it, including those that this user may not view."""

    @property
    def name(self) -> str:
        return self.state.name

    @property
    def label(self) -> str:
        return label_of(self.name)

    @property
    def dependents(self) -> list[tuple[str, str]]:
        """The name and the label of each visible setting whose rules name this list."""
        return [(name, label_of(name)) for name in dependents(self.name, self.uses, self.user)]

    @cached_property
    def can_edit(self) -> bool:
        return permissions.can_edit(self.user, self.setting)

    @property
    def author(self) -> Byline | None:
        return author_of(self.last.note) if self.last else None

    @cached_property
    def last_comment(self) -> str:
        """The last change's comment, translated. This may query, so the list does not show it."""
        return author_of_change(self.last).comment if self.last else ""

    @cached_property
    def is_fixed(self) -> bool:
        """Whether an environment variable overrides the stored value."""
        return self.setting.is_from_environment

    @property
    def is_off(self) -> bool:
        return self.state.is_off and not self.is_fixed

    @property
    def conditional(self) -> Conditional | None:
        """The value with its conditions, ignoring a switch-off; None without conditions."""
        return None if self.is_fixed else self.state.conditional

    @cached_property
    def rollout(self) -> RolloutStatus | None:
        """The roll-out that is under way, if any."""
        return status(self.name) if self.state.rollout and not self.setting.secret else None

    @cached_property
    def taken_back(self) -> Byline | None:
        """Who recently took a roll-out back, unless that was dismissed or superseded."""
        if self.last is None or time.time() - self.last.note.changed_at > TAKE_BACK_SECONDS:
            return None
        return self.author if is_take_back(self.last) and not self.is_dismissed else None

    @property
    def may_switch_off(self) -> bool:
        """Whether the user may switch it off, and that would change a value now or later."""
        state = self.state
        is_on = self.setting.is_flag and bool(state.value or state.planned or state.end)
        return self.can_edit and not self.is_off and (is_on or self.conditional is not None)

    @cached_property
    def value(self) -> str:
        """The value for visitors who match no condition, while the setting is not switched off."""
        return value_display(self.setting, present_value(self.setting, self.state))

    @property
    def default(self) -> str:
        return value_display(self.setting, self.setting.default)

    @property
    def size(self) -> str:
        """The size of a list that does not fit on a line; else ""."""
        return counted(self.setting, present_value(self.setting, self.state), MAX_WHOLE)

    @property
    def default_size(self) -> str:
        """The size of a default that would fill the page; else ""."""
        size = counted(self.setting, self.setting.default, MAX_UNSCROLLED)
        if not size or size != self.size:
            return size
        # The value's size stands beside it, and would look alike.
        change = ListChange(present_value(self.setting, self.state), self.setting.default)
        if change.is_empty:
            return size
        return f"{size} ({difference_in_words(self.setting, change)})"

    @property
    def length(self) -> int:
        """The length of the displayed value; 0 for a file, whose preview is HTML."""
        return 0 if isinstance(self.value, SafeString) else len(self.value)

    @property
    def short_value(self) -> str:
        return self.size or shorten(self.value, MAX_CHARACTERS)

    @property
    def visitors(self) -> str:
        """All values with their conditions; "" without conditions."""
        return display(self.setting, self.conditional) if self.conditional else ""

    @property
    def rules(self) -> list[tuple[str, str]]:
        """Each condition with its value, in words."""
        rules = self.conditional.rules if self.conditional else ()
        return [
            (phrase(condition), display(self.setting, value)) for _text, condition, value in rules
        ]

    @property
    def overridden_value(self) -> str:
        """The stored value, if an environment variable overrides it; otherwise ""."""
        return display_text(self.name, self.state.text) if self.is_fixed and self.state.text else ""

    @property
    def problem(self) -> str:
        """Which parts of the stored value cannot be read, and what applies instead; or ""."""
        if not self.state.text:
            return ""
        return f"{latest().problem_of(self.name)} {self.state.rollout_problem}".strip()

    @property
    def reason(self) -> str:
        if self.is_fixed:
            text = _("The environment variable %s fixes the value, so it cannot be changed here.")
            return text % str(self.setting.env)
        if problem := self.problem:
            return format_html('<span class="raft-unreadable">{}</span>', problem)
        if self.state.index:
            return _("Changed from the default")
        return _("The default in the code")


def named_setting(request: HttpRequest, *, for_visitors: bool = False) -> tuple[str, Setting[Any]]:
    """The setting of `?name=...`. Raises PageError unless the user may see it."""
    name = request.GET.get("name", "")
    setting = permissions.viewable(request.user).get(name)
    if setting is None:
        raise not_found(_("No setting %r is declared here, or you may not see it.") % name)
    if for_visitors and setting.segment and not offers_rules(name, setting):
        raise not_found(same_for_everybody(name))
    if for_visitors and setting.is_secret:
        if setting.secret:
            raise not_found(f"{label_of(name)} {_('is secret, and so the same for everybody')}.")
        raise not_found(
            _("%(name)s is masked. Use the command line for its conditions and roll-outs.")
            % {"name": label_of(name)}
        )
    return name, setting


def offers_rules(name: str, setting: Setting[Any]) -> bool:
    """Whether its page has rules. A named list shows only those from before it became one."""
    if setting.segment:
        return latest().conditions_of(name) is not None
    return not setting.is_secret


def load_details(
    settings: Mapping[str, Setting[Any]],
    stored: Mapping[str, Value],
    user: Any,
    *,
    with_failed_requests: bool = False,
) -> dict[str, SettingDetails]:
    """The details of each setting, in order, with a constant number of queries."""
    states = current_states(settings, stored)
    last_changes = records.latest(settings.keys() if len(settings) <= MAX_NAMES_IN_QUERY else None)
    waiting = {
        change_request.number: change_request
        for state in states.values()
        for change_request in state.requests
    }
    reasons = requests.outdated_reasons(list(waiting.values()))
    outdated = {number for number, reason in reasons.items() if reason}
    approvable = {
        number
        for number in waiting.keys() - outdated
        if requests.may_approve(user, waiting[number])
    }
    conditionals = {name: state.conditional for name, state in states.items() if state.conditional}
    uses = []
    if any(setting.segment for setting in settings.values()):
        uses = [use for use in segment_uses(stored) if use.segment in settings]
    missing = missing_names(conditionals, user, uses)
    changeable_ids: set[int] = set()
    if any(state.end or state.planned for state in states.values()):
        changeable_ids = _changeable_schedule_ids(stored, user)
    failed = {}
    if with_failed_requests and any(setting.approval for setting in settings.values()):
        failed = failed_requests(user, last_changes)
    details = {}
    for name, setting in settings.items():
        state = states[name]
        to_answer = [request for request in state.requests if request.number in approvable]
        details[name] = SettingDetails(
            state=state,
            setting=setting,
            last=last_changes.get(name),
            user=user,
            to_answer=to_answer,
            outdated=outdated,
            is_dismissed=name in last_changes and is_dismissed(last_changes[name], stored),
            missing=[*list_problems(state), *missing.get(name, ())],
            uses=[use for use in uses if use.segment == name],
            changeable_ids=changeable_ids,
            failed_request=failed.get(name),
        )
    return details


def _changeable_schedule_ids(stored: Mapping[str, Value], user: Any) -> set[int]:
    rows = records.pending_state(stored, whole_schedule(records.database())).scheduled.values()
    return {row.schedule_id for row in rows if permissions.may_change_all(user, row.values)}


def present_value(setting: Setting[Any], state: SettingState) -> Any:
    """The value from the environment variable, else the stored value, else the default."""
    return setting.environment_value() if setting.is_from_environment else state.value
