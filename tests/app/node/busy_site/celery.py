"""The Celery app, and a task that takes its time."""

import os
import time
from pathlib import Path

from celery import Celery

app = Celery("busy_site")
app.config_from_object("django.conf:settings", namespace="CELERY")


@app.task
def long_task(number, seconds):
    """Tell that it has begun by a file, and keep a worker busy."""
    Path(os.environ["DATA_DIR"], f"busy-{number}").touch()
    time.sleep(seconds)


@app.on_after_finalize.connect
def drive_the_node(sender, **kwargs):
    from raft_config.tasks import beat_schedule  # noqa: PLC0415 - needs Django set up

    sender.conf.beat_schedule.update(beat_schedule())
