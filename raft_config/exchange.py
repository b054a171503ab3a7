"""Settings as a file, for a project's own code: export them, read a file, plan an import."""

from .live.exchange.import_export import export, from_text, plan_import, read_settings, to_text
from .live.writing.plan import ChangePlan

ImportPlan = ChangePlan
"""Its earlier name."""

__all__ = [
    "ChangePlan",
    "ImportPlan",
    "export",
    "from_text",
    "plan_import",
    "read_settings",
    "to_text",
]
