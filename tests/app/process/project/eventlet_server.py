"""Eventlet's own web server, on the socket whose descriptor is given: gunicorn has dropped it."""

import eventlet

eventlet.monkey_patch()

import signal  # noqa: E402 - after the patch
import socket  # noqa: E402 - likewise
import sys  # noqa: E402 - likewise

from eventlet import wsgi  # noqa: E402 - likewise

from .wsgi import application  # noqa: E402 - likewise

server = eventlet.spawn(wsgi.server, socket.socket(fileno=int(sys.argv[1])), application)
stopped = []
signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
while not stopped:
    eventlet.sleep(0.1)
