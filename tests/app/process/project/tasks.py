import json
from pathlib import Path

from celery import Celery
from django.utils.module_loading import import_string


def celery_in(folder):
    app = Celery("project", broker="filesystem://", set_as_current=False, fixups=[])
    folders = dict.fromkeys(("data_folder_in", "data_folder_out", "control_folder"), str(folder))
    app.conf.broker_transport_options = {**folders, "polling_interval": 0.05}
    return app


def report(path, function):
    Path(f"{path}.new").write_text(json.dumps(import_string(function)()))
    Path(f"{path}.new").rename(path)
