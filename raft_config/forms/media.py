"""Support for a project's widgets that have scripts or stylesheets.

A rich text or JSON editor rewrites its value even if the user does not touch it. So an editor is
used only for the main value on its setting's own page. Elsewhere, a plain input replaces it.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final

from django import forms
from django.utils.safestring import SafeString

if TYPE_CHECKING:
    from django.contrib.admin import ModelAdmin

_FILLED_IN: Final = (forms.widgets.Input, forms.widgets.ChoiceWidget, forms.MultiWidget)
_AFTER_TAG_NAME: Final = re.compile(r"(?:(?<=<script)|(?<=<link))(?=[\s>])")


def is_editor(widget: forms.Widget) -> bool:
    """Whether a script replaces the input. A calendar or a colour picker only fills it in."""
    if not widget.media.render_js():
        return False
    is_replaced = widget.is_hidden or isinstance(widget, forms.SelectMultiple)
    return is_replaced or not isinstance(widget, _FILLED_IN)


def stand_in(editor: forms.Widget) -> forms.Widget:
    """A widget without scripts that submits the same data."""
    if isinstance(editor, forms.SelectMultiple):
        return forms.SelectMultiple(choices=editor.choices)
    return forms.Textarea()


def media_html(form: forms.BaseForm | None, admin: ModelAdmin[Any]) -> list[SafeString]:
    """The HTML of a form's Media, preceded by the admin's own; [] if the form has no Media.

    The HTML is split at each point where the template inserts a Content-Security-Policy nonce.
    """
    if form is None:
        return []
    media = form.media
    if not media.render():
        return []
    html = (admin.media + media).render()
    return [SafeString(part) for part in _AFTER_TAG_NAME.split(html)]
