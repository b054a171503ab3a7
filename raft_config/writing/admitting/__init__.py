"""Turns a command that needs an approval into a request. Start at `gate`."""
