"""The management commands: `commands` has one module for each, and `cli` has the shared code."""
