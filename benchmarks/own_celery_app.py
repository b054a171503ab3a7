"""The demo's Celery app with a task of the project's own, for `own_celery`."""

import os
import time
from pathlib import Path

from demo_site.celery import app


@app.task(name="send_mail", ignore_result=True)
def send_mail(seconds: float) -> None:
    """Wait as for a mail server, and record when the task was done."""
    time.sleep(seconds)
    with Path(os.environ["DONE_FILE"]).open("a") as file:
        print(time.monotonic(), file=file)
