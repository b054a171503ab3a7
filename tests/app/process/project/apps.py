import faulthandler
import json
import os
import signal
import time
import warnings
from importlib import import_module

from django.apps import AppConfig
from django.db import connection

from raft_config import config
from raft_config.signals import config_changed


def hear(name, new_value, **_):
    os.write(2, f"heard {os.getpid()} {name}={new_value}\n".encode())


def probe():
    """What one read gives, and what it has done."""
    begun_at = time.monotonic()
    sale = config.SALE
    seconds = time.monotonic() - begun_at
    return {
        "sale": sale,
        "seconds": seconds,
        "pid": os.getpid(),
        "age": getattr(config.meta, "values_age_seconds", None),
        "has_used_site_connection": connection.connection is not None,
    }


class Shop(AppConfig):
    name = "project"

    def ready(self):
        faulthandler.register(signal.SIGURG)  # other processes ignore this signal
        for path, seconds in json.loads(os.environ.get("SITE_TIMES", "{}")).items():
            module, name = path.split(".")
            setattr(import_module(f"raft_config.process.{module}"), name, seconds)
        if os.environ.get("SITE_LISTENS"):
            config_changed.connect(hear)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Django advises against queries here
            config.all()  # as the recipe for log levels does, before any fork
