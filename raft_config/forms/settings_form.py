"""`SettingsForm` edits base values, keeps their rules, and saves only what was edited.

As in the admin, a hidden input records what the page showed. An input that comes back as it was
shown is not saved, so an old tab undoes nobody's change. The record is not trusted: it decides what
is compared, never what somebody may see or change.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import Any, Final

from django import forms
from django.core.exceptions import ImproperlyConfigured, ValidationError
from django.http import QueryDict
from django.utils.functional import cached_property
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from ..conf.isolation import wants_hints
from ..conf.problem_log import OngoingProblems
from ..conf.translation import localized_message
from ..exceptions import CommandError, ConflictError, InvalidCommandError
from ..history.states import current_states
from ..live.cache import latest
from ..live.detours import reading_at
from ..live.setting_state import setting_state_of
from ..live.tracebacks import hides_secrets
from ..models import MAX_COMMENT_CHARACTERS
from ..schema import Setting, label_of
from ..writing.answering.outcomes import write
from ..writing.building.command_builder import Author, known_setting, username_of
from ..writing.planning.plan import ChangePlan
from ..writing.sending.delivery import catch_up_to_plan
from .base_values import BaseValue
from .bound_field import NeverRequiredBoundField
from .inputs import with_plain_line_ends
from .save_warnings import effects_without_rules
from .setting_input import SettingInput
from .shown import dump_shown, load_shown

logger = logging.getLogger("raft_config")

SHOWN: Final = "raft-config-shown"
DROPPED: Final = "raft-config-dropped"
COMMENT: Final = "comment"

_ONLY_IN_MODEL_FORM: Final = (
    "error_messages",
    "exclude",
    "field_classes",
    "formfield_callback",
    "localized_fields",
)
_logged: Final = OngoingProblems()


class _BoundSetting(NeverRequiredBoundField):
    form: SettingsForm

    def value(self) -> Any:
        setting_input = self.form.setting_inputs[self.name]
        if setting_input.is_edited and not setting_input.is_write_only:
            return super().value()
        return self.field.prepare_value(self.initial)

    def as_widget(self, *args: Any, **kwargs: Any) -> SafeString:
        html = super().as_widget(*args, **kwargs)
        extra_inputs = getattr(self.field, "extra_inputs", "")
        return SafeString(self.form.shown_input_if_first(self.name) + html + extra_inputs)


class _BoundShown(forms.BoundField):
    """For a page that renders no setting's widget: crispy-forms writes some inputs itself."""

    form: SettingsForm

    def as_widget(self, *args: Any, **kwargs: Any) -> SafeString:
        return self.form.shown_input_if_first(self.name)


class SettingsForm(forms.Form):
    """A form that edits settings. It checks no permission; that is up to the view.

    As in a ModelForm, `Meta` has `fields`, and may have `widgets`, `labels` and `help_texts`.
    """

    Meta: Any = None
    use_required_attribute = False
    warnings: list[str]
    """After `save`: what the editor should know, such as a scheduled change of the same setting."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if isinstance(self.data, QueryDict):
            self.data = with_plain_line_ends(self.data)
        self.warnings = []
        self._new_values: dict[str, Any] = {}
        self._first_rendered = ""
        page = load_shown(self.data.get(self.add_prefix(SHOWN)))
        self._is_outdated = page is None
        self._dropped = set(str(self.data.get(self.add_prefix(DROPPED), "")).split())
        """The secrets and files that were entered before an error. The page could not keep them."""
        self._unsaved = set(self._dropped)
        """Those, and the ones that were entered this time, until the form is saved."""
        _log_ignored_options(type(self))
        loaded = latest()
        self.setting_inputs: dict[str, SettingInput] = {}
        for name in settings_in(type(self)):
            if not self.is_bound:  # a form that was sent must keep its input, and says what failed
                loaded.check_state(name)
            # The schedule is left out, so that showing the form needs no query.
            base = BaseValue(setting_state_of(name, loaded.stored))
            self.setting_inputs[name] = SettingInput(self, self.Meta, base, page or {})
        self._add_fields()
        self.order_fields(self.setting_inputs)
        self.order_fields(kwargs.get("field_order") or self.field_order)

    def _add_fields(self) -> None:
        for name, setting_input in self.setting_inputs.items():
            setting_input.refuse_other_initial(setting_input.field)
            setting_input.field.bound_field_class = _BoundSetting
            self.fields[name] = setting_input.field
            if _needs_reason(setting_input.setting) and COMMENT not in self.fields:
                self.fields[COMMENT] = forms.CharField(
                    required=False,
                    max_length=MAX_COMMENT_CHARACTERS,
                    label=_("Comment"),
                    help_text=_("Why? It is kept in the history."),
                )
        self.fields[SHOWN] = forms.Field(
            required=False,
            disabled=True,
            label="",
            widget=forms.HiddenInput,
            bound_field_class=_BoundShown,
        )

    # -- rendering

    def get_initial_for_field(self, field: forms.Field, field_name: str) -> Any:
        if field_name in self.setting_inputs:  # a subclass may have changed it after `__init__`
            self.setting_inputs[field_name].refuse_other_initial(field)
        return super().get_initial_for_field(field, field_name)

    @property
    def shown_input(self) -> SafeString:
        """The hidden input, for a template that writes the HTML of every input itself."""
        shown = {}
        for name, setting_input in self.setting_inputs.items():
            if setting_input.is_editable:
                shown[name] = setting_input.shown
        html = forms.HiddenInput().render(self.add_prefix(SHOWN), dump_shown(shown))
        if dropped := [name for name in shown if name in self._unsaved]:
            html += forms.HiddenInput().render(self.add_prefix(DROPPED), " ".join(dropped))
        return html

    def shown_input_if_first(self, name: str) -> SafeString:
        """The first field on a page brings the hidden input, so that no template can forget it."""
        if not self._first_rendered:
            self._first_rendered = name
        return self.shown_input if name == self._first_rendered else SafeString()

    def add_error(self, field: str | None, error: Any) -> None:
        """Also ask for the secrets and files again, which the next page cannot contain."""
        super().add_error(field, error)
        for name, setting_input in self.setting_inputs.items():
            if not (setting_input.is_write_only and setting_input.is_editable):
                continue
            if setting_input.is_edited or name in self._dropped:
                note = _("Enter this again, because the page cannot keep it.")
                self[name].help_text = setting_input.help_text_with(note)

    # -- validating

    @cached_property
    def changed_data(self) -> list[str]:
        names = []
        for name, field in self.fields.items():
            if name in self.setting_inputs:
                is_changed = self.setting_inputs[name].is_edited
            else:
                is_changed = field.has_changed(self[name].initial, self[name].data)
            if is_changed:
                names.append(name)
        return names

    @hides_secrets
    @reading_at(None)  # as for a write
    def full_clean(self) -> None:
        for setting_input in self.setting_inputs.values():
            setting_input.prepare_cleaning()
        super().full_clean()
        if not self.is_bound:
            return
        self.cleaned_data.pop(SHOWN, None)
        for name, setting_input in self.setting_inputs.items():
            if setting_input.is_write_only and setting_input.is_edited:
                self._unsaved.add(name)
        if self._is_outdated:
            self.add_error(None, _("This page is out of date."))
            self.add_error(None, _("Check what is below, and save again."))
        self._new_values = self._edited_values()
        if self._new_values:
            self._compare_with_present()
            self._validate_plan()

    def _edited_values(self) -> dict[str, Any]:
        """The values that the user has edited, or that a `clean` method has changed."""
        values = {}
        for name, setting_input in self.setting_inputs.items():
            if name not in self.cleaned_data:
                continue
            value = self.cleaned_data[name]
            if not setting_input.is_edited and value == setting_input.base.unless_secret():
                continue
            try:
                # The project's own field may give another type, such as a Decimal for a float.
                values[name] = setting_input.setting.clean(value)
            except ValidationError as error:
                self._add_setting_error(name, error)
        return values

    def _compare_with_present(self) -> None:
        """Add an error for each value that somebody else has changed, or that cannot be edited."""
        for name, state in current_states(self._new_values).items():
            value = self._new_values[name]
            if problem := self.setting_inputs[name].rebase(value, BaseValue(state)):
                self._add_setting_error(name, problem)

    def _validate_plan(self) -> None:
        plan = self._plan()
        lacks_reason = COMMENT in self.fields and not self._comment()
        for name in plan.values:
            if lacks_reason and _needs_reason(self.setting_inputs[name].setting):
                self._add_setting_error(name, _("Give the reason for this change as a comment."))
        if self.errors or plan.is_empty:
            return
        try:
            plan.validate()
        except CommandError as error:
            self.add_error(None, localized_message(error))
        except ValidationError as error:
            for name, errors in error.update_error_dict({}).items():
                self._add_setting_error(name, errors)

    def _add_setting_error(self, name: str, error: Any) -> None:
        self.add_error(name if name in self.fields else None, error)

    def _comment(self) -> object:
        if COMMENT in self.setting_inputs:  # a setting has this name
            return ""
        return self.cleaned_data.get(COMMENT, "")

    def _plan(self) -> ChangePlan:
        values = {}
        expected = {}
        for name, value in self._new_values.items():
            present = self.setting_inputs[name].base
            if not present.is_stored(value):
                values[name] = value
                expected[name] = present.state.index
        return ChangePlan(values, expected=expected)

    # -- saving

    @hides_secrets
    def save(self, *, user: object, comment: object = "") -> int | None:
        """Save the edited values as one change. Return its index, or None if nothing had to change.

        Raises as `config.set` does, and ValueError if the form is not valid.
        """
        if not self.is_valid():
            raise ValueError("The settings cannot be saved, because the form is not valid.")
        author = Author(user, comment or self._comment())
        if self._plan().values.keys() != self._new_values.keys():
            self._catch_up()  # a node that is behind cannot tell that a value is stored already
        try:
            return self._write(author)
        except ConflictError:
            # That may have been the first of two clicks, or only a change of the rules.
            self._catch_up()
            return self._write(author.after_conflict())

    def _catch_up(self) -> None:
        catch_up_to_plan()
        self._compare_with_present()
        if self.errors:
            raise ConflictError(list(self.errors))

    def _write(self, author: Author) -> int | None:
        plan = self._plan()
        self._warn(self._warnings_about_untouched(username_of(author.user)))
        if plan.is_empty:
            self._unsaved.clear()
            return None
        outcome = write(lambda: plan, author, partial(effects_without_rules, author.user))
        self._unsaved.clear()
        self._warn(consequence.text for consequence in outcome.consequences)
        if outcome.waiting:
            raise outcome.waiting
        self._record_saved(outcome.index)
        return outcome.index

    def _warn(self, texts: Iterable[str]) -> None:
        """Keep the earlier warnings: a view may save, and then call `super().form_valid`."""
        self.warnings = list(dict.fromkeys([*self.warnings, *texts]))

    def _warnings_about_untouched(self, username: str) -> Iterator[str]:
        """Name the inputs that look untouched, although the user may have meant to save them."""
        for name, setting_input in self.setting_inputs.items():
            if name in self._new_values or not setting_input.is_editable:
                continue
            label = self[name].label or label_of(name)
            if setting_input.is_write_only:
                if name in self._dropped:
                    text = _("%s was not saved, because it was not entered again after the error.")
                    yield text % label
            elif setting_input.was_changed_since_shown(by=username):
                # It may be an old tab too, so saving the input could undo that user's other work.
                text = _(
                    "%s was not saved, because you have changed it since this page was loaded. To "
                    "change it back, reload the page first."
                )
                yield text % label

    def _record_saved(self, index: int) -> None:
        """Update the hidden input, because the view may show this form again."""
        stored = latest().stored
        for name, setting_input in self.setting_inputs.items():
            state = setting_state_of(name, stored)
            if setting_input.is_edited and state.index == index:
                setting_input.shown = BaseValue(state).as_shown()


def settings_in(form_class: type[SettingsForm]) -> Mapping[str, Setting[Any]]:
    """The settings in `Meta.fields`. Raises ImproperlyConfigured."""
    names = getattr(form_class.Meta, "fields", ())
    place = f"{form_class.__name__}.Meta.fields"
    if not names or isinstance(names, str):
        raise ImproperlyConfigured(
            f'List the names of the settings in {place}. There is no "__all__", because a '
            "checkbox that the template leaves out would be saved as off."
        )
    try:
        return {name: known_setting(name) for name in names}
    except InvalidCommandError as error:
        raise ImproperlyConfigured(f"{place}: {error}") from error


def _log_ignored_options(form_class: type[SettingsForm]) -> None:
    ignored = [name for name in _ONLY_IN_MODEL_FORM if hasattr(form_class.Meta, name)]
    place = f"{form_class.__module__}.{form_class.__qualname__}"
    if ignored and wants_hints() and _logged.begins(place):
        logger.warning(
            "%s ignores Meta.%s. A SettingsForm has the fields in Meta.fields. To give one of them "
            "other options, declare that field in the class.",
            place,
            " and Meta.".join(ignored),
        )


def _needs_reason(setting: Setting[Any]) -> bool:
    return setting.review or setting.approval
