"""Searches the project's own Python files and templates, without running them."""
