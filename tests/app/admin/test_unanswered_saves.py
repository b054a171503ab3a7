"""A save that got no answer is never called lost, and later pages say that it is in doubt."""

from __future__ import annotations

import time

import pytest
import time_machine
from django.contrib.messages import get_messages

from raft_config.admin.posting.unanswered_saves import (
    NOTICE_SECONDS,
    UNANSWERED,
    has_unanswered_save,
    saving,
)
from raft_config.exceptions import OutcomeUnknownError, UnavailableError

from .conftest import LIMIT, SCHEDULES, text_of


def messages_on(page):
    return [str(message) for message in get_messages(page.wsgi_request)]


@pytest.fixture
def posted(rf, client):
    def make(fields):
        request = rf.post(LIMIT, fields)
        request.session = client.session
        return request

    return make


def test_pages_mention_an_unanswered_save_for_a_limited_time(editor, failing):
    failing(OutcomeUnknownError("r"))
    editor.send(LIMIT, 503, LIMIT="30")

    notice = "It is not known yet whether your last change was stored: LIMIT."
    assert messages_on(editor.get(SCHEDULES)) == [notice]
    with time_machine.travel(time.time() + NOTICE_SECONDS + 1):
        assert messages_on(editor.get(SCHEDULES)) == []


def test_form_that_may_be_saved_already_stays_in_doubt_when_its_retry_fails(editor, failing):
    failing(UnavailableError("Too busy."))
    page = editor.send(LIMIT, 503, LIMIT="30", **{UNANSWERED: "1"})
    assert "It is not known yet whether this was stored." in text_of(page)


def test_form_remembers_an_unanswered_save_if_the_session_could_not(posted):
    assert has_unanswered_save(posted({UNANSWERED: "1"}))
    assert not has_unanswered_save(posted({}))


def test_without_a_quorum_a_new_save_fails_at_once_but_a_retry_is_attempted(one_of_three, posted):
    one_of_three.transport.down = {"b", "c"}
    one_of_three.tick()
    attempts = []

    with pytest.raises(UnavailableError), saving(posted({}), ["LIMIT"], "new"):
        attempts.append("new")
    with saving(posted({UNANSWERED: "1"}), ["LIMIT"], "retry"):
        attempts.append("retry")

    assert attempts == ["retry"]
