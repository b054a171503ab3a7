"""Lets a history skip time. Call `install` before anything keeps a reference to a clock."""

import time

skipped_seconds = 0.0


def install():
    real_time = time.time
    real_monotonic = time.monotonic
    time.time = lambda: real_time() + skipped_seconds
    time.monotonic = lambda: real_monotonic() + skipped_seconds
