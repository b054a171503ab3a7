"""Keeps a project's widget from making the browser require a value.

An empty input that nobody has touched would block the whole form. `novalidate` is no way out: the
browser would then send half a date as an empty one.
"""

from __future__ import annotations

import re
from typing import Any, Final

from django import forms
from django.utils.safestring import SafeString

_INPUT_TAG: Final = re.compile(r"""<(?:input|select|textarea)\b(?:"[^"]*"|'[^']*'|[^"'>])*>""")
_QUOTED_OR_REQUIRED: Final = re.compile(r"""("[^"]*"|'[^']*')|\srequired(?:="\w*")?(?=[\s/>])""")


class NeverRequiredBoundField(forms.BoundField):
    """Removes the attribute from the HTML, because a widget's template may have it too."""

    def as_widget(self, *args: Any, **kwargs: Any) -> SafeString:
        html = super().as_widget(*args, **kwargs)
        return SafeString(_INPUT_TAG.sub(lambda tag: _QUOTED_OR_REQUIRED.sub(r"\1", tag[0]), html))
