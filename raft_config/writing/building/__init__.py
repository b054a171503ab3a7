"""Validates and encodes the values of a plan, and builds the command for the log."""
