"""Receivers of notifications on loopback: a web server, and a mail server."""

from __future__ import annotations

import json
import threading
from base64 import b64encode
from contextlib import contextmanager
from email import message_from_bytes, policy
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from aiosmtpd.controller import Controller

from benchmarks.nodes import free_ports

SECRET = "whsec_" + b64encode(b"the key of the tests, 32 bytes ..").decode()
TOKEN = "T0KEN-in-the-path"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        server, body = self.server, self.rfile.read(int(self.headers["Content-Length"] or 0))
        status = server.status(body) if callable(server.status) else server.status
        server.attempts.append((dict(self.headers), body))
        if status == 200:
            server.taken.append(json.loads(body or "null"))
        server.may_answer.wait(60)
        self.send_response(status)
        for name, value in server.answer_headers.items():
            self.send_header(name, value)
        self.end_headers()

    do_GET = do_POST  # noqa: N815 - the names of the library

    def log_message(self, *_):
        pass


class Hook(ThreadingHTTPServer):
    """Answers with `status`, which may be a function of the body, once `may_answer` is set."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.attempts, self.taken = 200, [], []
        self.answer_headers = {"Location": "/elsewhere"}
        self.may_answer = threading.Event()
        self.may_answer.set()
        self.url = f"http://127.0.0.1:{self.server_port}/hook/{TOKEN}"
        self.target = {"WEBHOOK": self.url, "SECRET": SECRET, "NAME": "hook"}

    def handle_error(self, *_):
        """The sender has given up, or was killed."""

    @property
    def values(self):
        return [change["new"] for message in self.taken for change in message["data"]["changes"]]


@contextmanager
def web_server():
    with Hook() as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01], daemon=True)
        thread.start()
        try:
            yield server
        finally:
            server.may_answer.set()
            server.shutdown()


class Mailbox:
    def __init__(self):
        self.port, self.mails, self.answer = free_ports(1), [], "250 OK"
        self.refusals = {}

    async def handle_RCPT(self, _server, _session, envelope, address, _options):  # noqa: N802
        if address not in self.refusals:
            envelope.rcpt_tos.append(address)
        return self.refusals.get(address, "250 OK")

    async def handle_DATA(self, _server, _session, envelope):  # noqa: N802 - the library's name
        mail = message_from_bytes(envelope.content, policy=policy.default)
        self.mails.append((envelope.rcpt_tos, mail))
        return self.answer


@contextmanager
def mail_server():
    box = Mailbox()
    server = Controller(box, "127.0.0.1", box.port, server_hostname="localhost", ready_timeout=30)
    server.start()
    try:
        yield box
    finally:
        server.stop()
