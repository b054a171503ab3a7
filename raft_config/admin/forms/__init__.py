"""The forms of the admin's pages.

settings  edits settings, and detects what others have changed since it was shown
comment   what every page that changes something asks for
when      now, later or temporarily
fields    what they are made of
"""

from .comment import CommentForm
from .fields import Shown, field_of, value_of
from .settings import CHOICE, RESET, VALUE, FormChanges, SettingsForm
from .when import WhenForm

__all__ = [
    "CHOICE",
    "RESET",
    "VALUE",
    "CommentForm",
    "FormChanges",
    "SettingsForm",
    "Shown",
    "WhenForm",
    "field_of",
    "value_of",
]
