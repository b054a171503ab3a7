"""Runs the steps of a write and reports its outcome, also to a retry. Start at `outcomes`."""
