"""The management commands: `commands` has one module for each, and `cli` has a map of them all."""
