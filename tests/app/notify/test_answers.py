"""What a receiver answers is heeded: a pause, an end, a refusal of one message or one address."""

from __future__ import annotations

import json
import socket
import time
from base64 import b64encode
from email.utils import formatdate
from itertools import pairwise

import django
import pytest
import time_machine
from django.core import mail
from standardwebhooks import Webhook

from raft_config import config, metrics
from raft_config.conf.targets import KINDS
from raft_config.notify import channels
from raft_config.notify import sender as sending

from ...support.peers import PATIENCE_SECONDS
from ..cli.conftest import run
from .conftest import codes, poll, send
from .receivers import SECRET, TOKEN

NOW = 4_000_000_000


@pytest.mark.parametrize(
    ("retry_after", "seconds"),
    [("900", 900), (formatdate(NOW + 60, usegmt=True), 60), ("soon", 2), ("9" * 400, 86_400)],
    ids=["seconds", "date", "nonsense", "for ever"],
)
def test_no_attempt_is_made_before_retry_after(hook, retry_after, seconds):
    hook.status, hook.answer_headers = 429, {"Retry-After": retry_after}
    with time_machine.travel(NOW, tick=False) as clock:
        config.set("LIMIT", 1)
        send()
        hook.status = 200
        for step in (1, seconds - 2):
            clock.shift(step)
            send()
        assert len(hook.attempts) == 1
        clock.shift(1)
        poll()
    assert hook.values == [1]


@pytest.mark.slow
def test_chat_gets_one_message_a_second_also_from_two_processes(hook, configure, monkeypatch):
    configure({"SLACK": hook.url})
    monkeypatch.setattr(sending, "KINDS", KINDS)
    arrivals = []
    hook.status = lambda _body: arrivals.append(time.time()) or 200
    for values in ((1, 2), (3,)):
        for value in values:
            config.set("LIMIT", value)
        poll()
    assert [later - earlier >= 1 for earlier, later in pairwise(arrivals)] == [True, True]


@pytest.mark.slow
@pytest.mark.parametrize("remedy", ["new URL", "send"])
def test_receiver_that_is_gone_gets_nothing_more_until_an_operator_acts(hook, configure, remedy):
    hook.status = 410
    with time_machine.travel(NOW, tick=False) as clock:
        for value in (1, 2):
            config.set("LIMIT", value)
            poll()
            clock.shift(3600)
        assert (len(hook.attempts), codes()) == (1, ["notify-gone"])
        sample = metrics.registry().get_sample_value
        assert sample("raft_config_notify_failing", {"target": "hook"}) == 1
        hook.status = 200
        if remedy == "send":
            assert run("notify", "--send").code == 0
        else:
            configure({**hook.target, "WEBHOOK": f"{hook.url}/new"})
            poll()
        assert (hook.values, codes()) == ([1, 2], [])
        assert sample("raft_config_notify_failing", {"target": "hook"}) == 0


def test_webhook_that_finds_a_body_too_large_gets_it_without_the_large_value(hook):
    hook.status = lambda body: 413 if len(body) > 100_000 else 200
    config.update({"NOTE": "x" * 200_000, "FEE": 2})
    send()
    (first, whole), (headers, body) = hook.attempts
    assert json.loads(whole)["data"]["changes"][1]["new"] == "x" * 200_000
    data = Webhook(SECRET).verify(body, headers)["data"]
    assert ([change.get("new") for change in data["changes"]], data["is_shortened"]) == (
        [2, None],
        True,
    )
    assert headers["Webhook-Id"] == first["Webhook-Id"]


def test_words_that_a_chat_refuses_do_not_hold_up_a_switch_off(hook, configure):
    configure({"SLACK": hook.url})
    hook.status = lambda body: 400 if b"forbidden" in body else 200
    config.set("NOTE", "forbidden")
    config.switch_off("NEW_CART")
    send()
    first, second = (message["text"] for message in hook.taken)
    assert first.startswith("[shop] Changed: NOTE\nThe chat has refused the rest of this message.")
    assert second.startswith("[shop] Switched off: NEW_CART")


def test_webhook_can_have_a_password_and_headers(hook, configure):
    url = hook.url.replace("//", f"//ada:p%40ss{TOKEN}@")
    node = configure({**hook.target, "WEBHOOK": url, "HEADERS": {"X-Route": TOKEN}})
    assert run("notify", "--test").lines == ["hook: delivered"]
    ((headers, _body),) = hook.attempts
    basic = b64encode(f"ada:p@ss{TOKEN}".encode()).decode()
    assert (headers["Authorization"], headers["X-Route"]) == (f"Basic {basic}", TOKEN)
    assert not any(secret in repr(node.config) for secret in (TOKEN, basic))


# -- mail

TEAM = {"MAIL": ['"Müller, Ada" <ada@example.com>', "Bob <bob@example.com>"], "NAME": "team"}


def recipients(mailbox):
    return [addresses for addresses, _mail in mailbox.mails]


@pytest.mark.slow
def test_deferred_address_gets_the_mail_later_and_nobody_gets_it_twice(configure, mailbox):
    configure(TEAM)
    config.set("LIMIT", 1)
    mailbox.refusals = {"bob@example.com": "452 Mailbox full"}
    for _ in range(2):
        said = run("notify", "--send").lines
        assert said == ["team: 1 waiting: failed (SMTP 452 for bob@example.com)"]
    mailbox.refusals = {}
    config.set("LIMIT", 2)
    assert run("notify", "--send").code == 0
    both = ["ada@example.com", "bob@example.com"]
    assert recipients(mailbox) == [both[:1], both[1:], both]
    assert mailbox.mails[2][1]["To"] == ", ".join(TEAM["MAIL"])


def test_refused_address_is_a_finding_and_holds_up_nobody(configure, mailbox):
    configure(TEAM)
    mailbox.refusals = {"bob@example.com": "550 No such user"}
    tested = run("notify", "--test")
    assert (tested.code, tested.lines) == (1, ["team: failed (SMTP 550 for bob@example.com)"])
    for value in (1, 2):
        config.set("LIMIT", value)
    said = run("notify", "--send")
    assert (said.code, said.lines[0], codes()) == (6, "team: 0 waiting", ["notify-refused"])
    assert "SMTP 550 for bob@example.com" in said.lines[1]
    assert recipients(mailbox) == 3 * [["ada@example.com"]]
    configure({**TEAM, "MAIL": TEAM["MAIL"][:1]})
    assert codes() == []


def test_attempt_to_reach_a_silent_mail_server_ends(configure, mailbox, settings, monkeypatch):
    """Without a timeout of the project, its thread and its socket would stay for ever."""
    configure(TEAM)
    config.set("LIMIT", 1)
    monkeypatch.setattr(channels, "ANSWER_SECONDS", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        if django.VERSION >= (6, 1):
            options = {"OPTIONS": {"host": "127.0.0.1", "port": port}}
            settings.MAILERS = {"default": settings.MAILERS["default"] | options}
        else:
            settings.EMAIL_PORT = port
        assert run("notify", "--send").lines[0].startswith("team: 1 waiting: failed")
        with silent.accept()[0] as line:
            line.settimeout(PATIENCE_SECONDS)
            assert line.recv(1) == b""


def test_mail_that_reaches_nobody_waits(configure, mailbox):
    configure(TEAM)
    config.set("LIMIT", 1)
    mailbox.refusals = dict.fromkeys(["ada@example.com", "bob@example.com"], "554 Relay denied")
    assert run("notify", "--send").lines[0].startswith("team: 1 waiting: failed (SMTP 554 for ada")


def test_backend_without_smtp_gets_one_mail_for_all(configure, settings):
    if django.VERSION >= (6, 1):
        settings.MAILERS = {"default": {"BACKEND": "django.core.mail.backends.locmem.EmailBackend"}}
    configure(TEAM)
    config.set("LIMIT", 1)
    assert run("notify", "--send").code == 0
    assert [len(email.to) for email in mail.outbox] == [2]
