"""The demo's settings with a list and a picture. Each process notes what its transactions cost."""

import json
import os
import resource
import threading
import time
from pathlib import Path
from typing import Any

from django.apps import AppConfig

from demo_site.settings import *  # noqa: F403
from demo_site.settings import INSTALLED_APPS as DEMO_APPS
from demo_site.settings import RAFT_CONFIG as DEMO
from raft_config import Setting

RAFT_CONFIG = {
    **DEMO,
    "SETTINGS": {
        **DEMO["SETTINGS"],
        "BLOCKED": Setting("", type="text"),
        "PICTURE": Setting(None, type="file"),
    },
}

INSTALLED_APPS = [*DEMO_APPS, "benchmarks.age_settings.Probe"]


class Probe(AppConfig):
    """Appends a line to the node's file `costs` for each transaction that took a while."""

    name = "benchmarks"

    def ready(self) -> None:
        from raft_config.storage import DatabaseStorage  # noqa: PLC0415 - needs the models

        begin, commit = DatabaseStorage._begin, DatabaseStorage._commit  # noqa: SLF001
        locked_at, peaks = threading.local(), []

        def timed_begin(*arguments: Any, **options: Any) -> Any:
            locked_at.clocks = time.monotonic(), time.thread_time()
            return begin(*arguments, **options)

        def timed_commit(*arguments: Any, **options: Any) -> Any:
            found = commit(*arguments, **options)
            seconds = time.monotonic() - locked_at.clocks[0]
            peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1000
            if seconds > 0.01 or peak not in peaks:  # noqa: PLR2004
                peaks[1:] = [peak]
                costs = [peak - peaks[0], seconds, time.thread_time() - locked_at.clocks[1]]
                with Path(os.environ["DATA_DIR"], "costs").open("a") as file:
                    print(json.dumps(costs), file=file)
            return found

        DatabaseStorage._begin, DatabaseStorage._commit = timed_begin, timed_commit  # type: ignore[method-assign]  # noqa: SLF001
