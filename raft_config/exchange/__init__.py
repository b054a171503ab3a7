"""Settings as a file: to keep, to compare, or to bring to another cluster.

    bytes  -- file_formats -->  names and values as given  -- import_export -->  a plan
                                (settings_file)

A file never decides what a value means: its setting does. What could be read in two ways is refused
with its line, and if one value is not valid, nothing is imported.
"""

from ..writing.plan import ChangePlan
from .import_export import export, from_text, plan_import, read_settings, to_text

ImportPlan = ChangePlan
"""The earlier name of `ChangePlan`."""

__all__ = [
    "ChangePlan",
    "ImportPlan",
    "export",
    "from_text",
    "plan_import",
    "read_settings",
    "to_text",
]
