"""docs/editing/notifications.md and docs/editing/webhooks.md run as they stand."""

from __future__ import annotations

import json
import sys
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
import time_machine
from django.test import RequestFactory

from raft_config import config
from raft_config.notify.messages import TITLES

from ...project.test_docs import blocks, run
from ..cli.test_pages import DOCS, Shell, sessions
from .conftest import send
from .receivers import SECRET, web_server

PAGE = "docs/editing/notifications.md"


@pytest.mark.slow
def test_page_runs_from_top_to_bottom(hook, configure, mailbox, monkeypatch):
    targets, _test, _list = (text for _, _, text in blocks(PAGE))
    verify, example = (text for _, _, text in blocks("docs/editing/webhooks.md"))
    heard, names = [], {"RAFT_CONFIG": {}}
    monkeypatch.setitem(sys.modules, "shop.audit", SimpleNamespace(record=heard.append, __spec__=1))
    with web_server() as chat:
        for name, value in {
            "HOOK_URL": hook.url,
            "HOOK_SECRET": SECRET,
            "SLACK_URL": chat.url,
        }.items():
            monkeypatch.setenv(name, value)
        run(PAGE, targets + verify, names)
        configure(*names["RAFT_CONFIG"]["NOTIFY"])
        with time_machine.travel(datetime(2030, 1, 31, 8, tzinfo=timezone.utc), tick=False):
            config.set("FEE", 2, user="ada", comment="New contract")
        send()
        for command, printed in sessions("editing/notifications.md"):
            assert Shell(lambda _text: None)(command) == printed
    headers, body = hook.attempts[0]
    request = RequestFactory().post("/", body, "application/json", headers=headers)
    message, shown = names["read_message"](request), json.loads(example)
    assert message == heard[0] == {**shown, "id": message["id"]}
    assert chat.taken[0]["text"].splitlines() == mailbox.mails[0][1].get_content().splitlines()


def test_page_names_every_type():
    text = (DOCS / "editing/webhooks.md").read_text()
    assert [title for title in TITLES if f"`{title}`" not in text] == []
