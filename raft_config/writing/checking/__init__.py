"""Finds likely mistakes in rules, names and secrets. Start at `advice`.

These checks try nothing on a copy of the state. They give warnings, and refuse no change.
"""
