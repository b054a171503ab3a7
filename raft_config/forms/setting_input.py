"""One setting's field in a `SettingsForm`: how it is built, and whether it was edited."""

from __future__ import annotations

from copy import deepcopy
from functools import cached_property
from typing import Any

from django import forms
from django.core.exceptions import ImproperlyConfigured, ValidationError
from django.http import QueryDict
from django.utils.html import conditional_escape
from django.utils.safestring import SafeString

from ..history import records
from ..history.decoding import Change
from ..live.setting_state import before_and_after
from ..schema import label_of
from ..schema.sameness import is_same
from ..schema.stored_format import UnreadableValue
from ..state_machine import Origin
from .base_values import BaseValue
from .inputs import field_of, is_sent_as_shown
from .shown import Shown, decode_shown
from .unreadable import with_unreadable_value


class SettingInput:
    """`page` is what the posted page showed of each setting; empty if that is unknown."""

    def __init__(
        self, form: forms.Form, meta: object, base: BaseValue, page: dict[str, Shown]
    ) -> None:
        self.name = base.state.name
        self.setting = base.setting
        self.base = base
        self.shown = page.get(self.name) or base.as_shown()
        """What the next page records. Once an edit is checked, that is the present value."""
        self._form = form
        self._key = form.add_prefix(self.name)
        self._shown_value = decode_shown(self.setting, self.shown.text)
        self._was_absent = bool(page) and self.name not in page
        if self.name in form.fields:
            self.field = self._fill_declared_field(form.fields[self.name])
        else:
            self.field = self._build_field(meta)
        if self.setting.is_from_environment:
            self.field.disabled = True
        hint = getattr(self.field, "hint", "")
        self.field.help_text = self.help_text_with(hint, base.obstacle())
        self._initial = self.field.initial

    def _fill_declared_field(self, field: forms.Field) -> forms.Field:
        if field.initial is not None:
            raise _initial_error(self.name)
        if isinstance(self._shown_value, UnreadableValue):
            return with_unreadable_value(field, self.setting, self._shown_value)
        if not self.setting.is_secret:
            field.initial = self._shown_value
        return field

    def _build_field(self, meta: object) -> forms.Field:
        widget = getattr(meta, "widgets", {}).get(self.name)
        field = field_of(
            self.name,
            self.setting,
            self._shown_value,
            self._key,
            self._form.data,
            with_editor=True,
            widget=widget() if isinstance(widget, type) else deepcopy(widget),
        )
        field.label = getattr(meta, "labels", {}).get(self.name, label_of(self.name))
        # A setting's help is plain text, but Django renders that of a field as HTML.
        help_text = conditional_escape(field.help_text)
        field.help_text = getattr(meta, "help_texts", {}).get(self.name, help_text)
        return field

    def help_text_with(self, *notes: str) -> SafeString:
        parts = [str(self.field.help_text), *map(conditional_escape, notes)]
        return SafeString(" ".join(part for part in parts if part))

    def refuse_other_initial(self, field: forms.Field) -> None:
        """Any value except the base value would look like an edit, and be saved for everybody."""
        if field is not self.field:
            raise ImproperlyConfigured(
                f"The form reads the value of {self.name} itself, so do not replace its field in "
                "__init__. To use another field for it, declare that field in the class."
            )
        if field.initial is not self._initial or self.name in self._form.initial:
            raise _initial_error(self.name)

    @property
    def is_editable(self) -> bool:
        """A subclass of the form may have removed or disabled the field."""
        return self.name in self._form.fields and not self.field.disabled

    @property
    def is_write_only(self) -> bool:
        """Whether a page cannot show again what was entered."""
        return self.setting.is_secret or self.field.widget.needs_multipart_form

    @cached_property
    def is_edited(self) -> bool:
        """Whether the input came back different from what the page showed."""
        form = self._form
        if not (form.is_bound and self.is_editable):
            return False
        if self.field.widget.needs_multipart_form:
            return bool(form.files.get(self._key)) or self._is_file_cleared
        if self._was_absent and self._key not in form.data:
            return False  # a checkbox that the page did not have is not an unticked one
        if self.setting.is_secret:
            return self.field.has_changed(None, form[self.name].data)
        return not is_sent_as_shown(self.field, self._shown_value, self._key, form.data)

    @property
    def _is_file_cleared(self) -> bool:
        is_clearable = isinstance(self.field.widget, forms.ClearableFileInput)
        return is_clearable and self._form[self.name].data is False

    def was_changed_since_shown(self, *, by: str) -> bool:
        """Whether this user has saved another value than the page has, as before pressing Back."""
        present = self.base.as_shown()
        if not by or present.index == self.shown.index or present.text == self.shown.text:
            return False
        for change in records.changes(names=[self.name], after_index=self.shown.index):
            if change.new_text is None and not self.shown.index:
                return False  # a default has no index, so the page may be from after this reset
            is_timed = change.origin in (Origin.SCHEDULE, Origin.EXPIRY)
            if change.user == by and not is_timed and _alters_base_value(change):
                return True
        return False

    def prepare_cleaning(self) -> None:
        """Skip the validators of an untouched value, which must not block the other fields."""
        if not self.is_edited:
            vars(self.field)["clean"] = self._clean_untouched
        elif self._is_file_cleared:
            vars(self.field)["clean"] = lambda *_sent: None

    def _clean_untouched(self, *_sent: object) -> Any:
        data = self._form.data
        if self.field.widget.needs_multipart_form and isinstance(data, QueryDict):
            # Without `enctype`, a browser sends the file's name. The JSON is from `FileWidget`.
            texts = data.getlist(self._key)
            if any(text and not text.startswith("{") for text in texts):
                raise ValidationError(forms.FileField.default_error_messages["invalid"])
        return self.base.unless_secret()

    def rebase(self, value: Any, present: BaseValue) -> str:
        """Base the new value on the present one. Return why it cannot be saved, or ""."""
        # An untouched input has a new value only if `clean` has derived one from `self.base`.
        earlier = self.shown if self.is_edited else self.base.as_shown()
        self.base = present
        if obstacle := present.obstacle():
            return obstacle
        if self.is_edited:  # a conflict is reported once, and the next save goes ahead
            self.shown = present.as_shown()
        return "" if present.is_stored(value) else present.conflict_with(earlier)


def _alters_base_value(change: Change) -> bool:
    old, new = before_and_after(change)
    return not is_same(old.value, new.value)


def _initial_error(name: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(
        f"The form reads the value of {name} itself, so do not give it an initial value. Remove "
        "`initial` from its field, and from the arguments of the form."
    )
