"""Timed work, which no request triggers: the driver, and the jobs of the features."""
