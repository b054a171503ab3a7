"""Settings as a file: for keeping a copy, comparing, or transferring them to another cluster.

    bytes  -- file_formats -->  names and values as given  -- import_export -->  a plan
                                (settings_file)

The setting, never the file, decides what a value means. An ambiguous value is rejected with its
line number, and if any value is invalid, nothing is imported.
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
