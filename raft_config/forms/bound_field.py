"""Keeps a project's widget from making the browser require a value.

An empty, untouched input would otherwise block the whole form. `novalidate` does not solve this:
the browser would then submit an incomplete date as an empty one.
"""

from __future__ import annotations

import re
from copy import copy
from typing import Any, Final

from django import forms
from django.utils.html import format_html
from django.utils.safestring import SafeString

from ..schema import label_of

_INPUT_TAG: Final = re.compile(r"""<(?:input|select|textarea)\b(?:"[^"]*"|'[^']*'|[^"'>])*>""")
_QUOTED_OR_REQUIRED: Final = re.compile(r"""("[^"]*"|'[^']*')|\srequired(?:="\w*")?(?=[\s/>])""")


class NeverRequiredBoundField(forms.BoundField):
    """Strips `required` from the rendered HTML, because a widget's template may add it too."""

    def as_widget(
        self, widget: Any = None, attrs: Any = None, *args: Any, **kwargs: Any
    ) -> SafeString:
        """For radio buttons and checkboxes, put `aria-label` on a group: each has a label."""
        widget = copy(widget or self.field.widget)
        attrs = dict(attrs or {})
        if not isinstance(widget, forms.RadioSelect):  # CheckboxSelectMultiple is one too
            return _never_required(super().as_widget(widget, attrs, *args, **kwargs))
        widget.attrs = dict(widget.attrs)
        default_label = widget.attrs.pop("aria-label", None) or label_of(str(self.label))
        group_label = attrs.pop("aria-label", default_label)
        html = _never_required(super().as_widget(widget, attrs, *args, **kwargs))
        return format_html('<div role="group" aria-label="{}">{}</div>', group_label, html)


def _never_required(html: str) -> SafeString:
    return SafeString(_INPUT_TAG.sub(lambda tag: _QUOTED_OR_REQUIRED.sub(r"\1", tag[0]), html))
