"""A process that has imported the libraries, and forks on request. See `quick_starts`.

It imports nothing of the package, reads no settings and does not set Django up. Each child does all
of that itself, as a new process would.
"""

import gc
import importlib
import json
import os
import runpy
import socket
import sys
from contextlib import suppress
from pathlib import Path

# Not gunicorn, which reads its environment when it is imported, and not REST framework, which
# reads the settings.
LIBRARIES = (
    *("celery.app.base", "celery.apps.worker", "celery.beat", "celery.fixups.django"),
    *("celery.worker.consumer", "kombu.transport.memory"),
    *("django.contrib.admin", "django.contrib.messages", "django.contrib.postgres.fields"),
    *("django.core.handlers.wsgi", "django.core.mail", "django.core.management", "django.test"),
    *("django.db.backends.sqlite3.base", "django.db.migrations.executor"),
    *("django.template.defaulttags", "django.templatetags.i18n", "django.views.generic"),
    *("cryptography.hazmat.primitives.ciphers.aead", "jinja2", "markdown", "requests", "yaml"),
    *("opentelemetry.trace", "pygments.formatters.html", "pygments.lexers.special", "uritemplate"),
)
LONGEST_ORDER_BYTES = 200_000


def serve(orders):
    """Fork for each order. Returns the command line in each child, and None when the orders end."""
    while True:
        order, streams, *_ = socket.recv_fds(orders, LONGEST_ORDER_BYTES, 3)
        if not order:
            return None
        ready, say_ready = os.pipe()
        if not (parent := os.fork()):
            if os.fork():
                os._exit(0)  # the one who gave the order adopts the child
            orders.close()
            command = become(json.loads(order), streams)
            os.write(say_ready, str(os.getpid()).encode())
            close(ready, say_ready, *streams)
            return command
        close(say_ready, *streams)
        os.waitpid(parent, 0)
        orders.send(os.read(ready, 20) or b"failed")
        close(ready)


def close(*descriptors):
    for descriptor in descriptors:
        os.close(descriptor)


def become(order, streams):
    if order["start_new_session"]:
        os.setsid()
    os.chdir(order["cwd"])
    os.environ.clear()
    os.environ.update(order["env"])
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    return order["command"]


def run(command):
    """Do what Python does with these arguments."""
    if command[0] == "-m":
        sys.path.insert(0, str(Path.cwd()))
        sys.argv = command[1:]
        runpy.run_module(command[1], run_name="__main__", alter_sys=True)
    else:
        sys.path.insert(0, str(Path(command[0]).resolve().parent))
        sys.argv = command
        runpy.run_path(command[0], run_name="__main__")


if __name__ == "__main__":
    del sys.path[0]  # this folder
    for name in LIBRARIES:
        with suppress(ModuleNotFoundError):  # some are optional
            importlib.import_module(name)
    gc.freeze()
    if command := serve(socket.socket(fileno=int(sys.argv[1]))):
        run(command)
