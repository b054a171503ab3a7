"""The dispatcher: peers hold each other up in nothing, and one thread steps what comes back."""

import logging
import threading
import time
from types import SimpleNamespace

import pytest
from django.db import OperationalError

from raft_config.core import messages
from raft_config.core.coalescing import LARGE_BYTES
from raft_config.core.log import Entry
from raft_config.core.messages import Envelope
from raft_config.exceptions import PeerRejectedError, PeerUnavailableError
from raft_config.node import dispatcher as module
from raft_config.node.dispatcher import MAX_UNDER_WAY, PeerDispatcher

from ...support.peers import consent, eventually, reply_to

WAIT_SECONDS = 20.0


ENTRIES = (Entry(1, 1, b"x"),)
LARGE = (Entry(1, 1, bytes(2 * LARGE_BYTES)),)


def append(recipient="b", index=0, *, entries=ENTRIES, commit=0):
    message = messages.AppendEntries(1, index, 1, entries, commit)
    return Envelope("a", "life of a", recipient, "", 1, message)


def heartbeat(recipient="b", index=0, **more):
    return append(recipient, index, entries=(), **more)


class Network:
    """Answers at once; a peer in `held` when it is let go, one in `errors` with its error."""

    def __init__(self):
        self.held = {}
        self.errors = {}
        self.begun = []
        self.messages = []

    def send(self, envelope, base_url):
        peer = envelope.recipient
        self.begun.append((peer, base_url))
        self.messages.append(envelope.message)
        if peer in self.held:
            assert self.held[peer].wait(WAIT_SECONDS)
        if peer in self.errors:
            raise self.errors[peer]
        return reply_to(envelope, consent(envelope.message))

    def hold(self, peer):
        self.held[peer] = threading.Event()
        return self.held[peer]


@pytest.fixture
def network():
    found = Network()
    yield found
    for event in found.held.values():
        event.set()


@pytest.fixture
def stepped():
    return []


@pytest.fixture
def dispatcher(network, stepped):
    made = PeerDispatcher(network, stepped.extend)
    yield made
    for event in network.held.values():
        event.set()
    made.close()


def test_message_is_posted_to_its_address_and_its_reply_is_stepped(dispatcher, network, stepped):
    dispatcher.post(append("b"), "http://b")
    eventually(lambda: stepped)
    assert network.begun == [("b", "http://b")]
    assert (stepped[0].sender, stepped[0].recipient) == ("b", "a")


def test_nothing_is_started_before_the_first_message(network, stepped):
    """A process that forks after it was set up must not leave its threads behind."""
    before = set(threading.enumerate())
    PeerDispatcher(network, stepped.extend)
    assert set(threading.enumerate()) <= before


def test_peer_that_hangs_does_not_hold_up_another(dispatcher, network, stepped):
    network.hold("b")
    for index in range(MAX_UNDER_WAY):
        dispatcher.post(append("b", index), "http://b")
    dispatcher.post(append("c"), "http://c")
    eventually(lambda: stepped)
    assert [envelope.sender for envelope in stepped] == ["c"]


def test_message_to_a_peer_that_hangs_is_dropped_when_too_many_are_under_way(
    dispatcher, network, stepped
):
    released = network.hold("b")
    for index in range(MAX_UNDER_WAY + 3):
        dispatcher.post(append("b", index), "http://b")
    released.set()
    eventually(lambda: len(stepped) == MAX_UNDER_WAY)
    dispatcher.post(append("b"), "http://b")
    eventually(lambda: len(stepped) == MAX_UNDER_WAY + 1)


def test_peer_that_failed_is_asked_again_each_time(dispatcher, network, stepped):
    network.errors["b"] = PeerUnavailableError("down")
    for _ in range(3 * MAX_UNDER_WAY):
        before = len(network.begun)
        dispatcher.post(append("b"), "http://b")
        eventually(lambda before=before: len(network.begun) > before)
        eventually(lambda: not dispatcher._under_way["b"])
    assert stepped == []


def test_replies_that_came_meanwhile_are_stepped_together(network):
    begun, let_go = threading.Event(), threading.Event()
    groups = []

    def step(replies):
        groups.append(len(replies))
        begun.set()
        assert let_go.wait(WAIT_SECONDS)

    dispatcher = PeerDispatcher(network, step)
    dispatcher.post(append("b"), "")
    assert begun.wait(WAIT_SECONDS)
    for peer in "bcde":
        dispatcher.post(append(peer), "")
    eventually(lambda: len(dispatcher._replies) == 4)
    let_go.set()
    eventually(lambda: sum(groups) == 5)
    dispatcher.close()
    assert groups == [1, 4]


def test_what_has_come_before_the_end_is_stepped(network):
    begun, let_go = threading.Event(), threading.Event()
    stepped = []

    def step(replies):
        stepped.extend(replies)
        begun.set()
        assert let_go.wait(WAIT_SECONDS)

    dispatcher = PeerDispatcher(network, step)
    dispatcher.post(append("b"), "")
    assert begun.wait(WAIT_SECONDS)
    dispatcher.post(append("c"), "")
    eventually(lambda: len(dispatcher._replies) == 1)
    closing = threading.Thread(target=dispatcher.close)
    closing.start()
    eventually(lambda: dispatcher._is_over)
    let_go.set()
    closing.join(WAIT_SECONDS)
    assert not closing.is_alive()
    assert [envelope.sender for envelope in stepped] == ["b", "c"]


def test_reply_that_cannot_be_stepped_is_logged_and_takes_no_other_with_it(network, caplog):
    begun, let_go = threading.Event(), threading.Event()
    stepped = []

    def step(replies):
        begun.set()
        assert let_go.wait(WAIT_SECONDS)
        if any(reply.sender == "c" for reply in replies):
            raise ValueError("broken")
        stepped.extend(reply.sender for reply in replies)

    dispatcher = PeerDispatcher(network, step)
    dispatcher.post(append("b"), "")
    assert begun.wait(WAIT_SECONDS)
    for peer in "cde":
        dispatcher.post(append(peer), "")
    eventually(lambda: len(dispatcher._replies) == 3)
    let_go.set()
    eventually(lambda: len(stepped) == 3)
    dispatcher.close()
    assert sorted(stepped) == ["b", "d", "e"]
    assert "A reply of node c could not be stepped" in caplog.text


@pytest.mark.parametrize(
    ("error", "has_traceback"), [(ValueError("of ours"), True), (OperationalError("down"), False)]
)
def test_database_that_fails_is_a_line_and_a_fault_of_ours_a_traceback(
    network, caplog, error, has_traceback
):
    def step(_replies):
        raise error

    dispatcher = PeerDispatcher(network, step)
    dispatcher.post(heartbeat("b"), "")
    eventually(lambda: "could not be stepped" in caplog.text)
    dispatcher.close()
    (logged,) = [record for record in caplog.records if "stepped" in record.getMessage()]
    assert (logged.levelname == "ERROR", bool(logged.exc_info)) == (has_traceback, has_traceback)


def test_refusal_is_logged_once_until_the_peer_answers_again(dispatcher, network, stepped, caplog):
    def post():
        dispatcher.post(append(), "")
        eventually(lambda: not dispatcher._under_way["b"])

    with caplog.at_level(logging.WARNING, "raft_config"):
        network.errors["b"] = PeerRejectedError("other secret")
        post()
        post()
        assert len(caplog.records) == 1
        del network.errors["b"]
        post()
        network.errors["b"] = PeerRejectedError("other secret")
        post()
    assert len(caplog.records) == 2


def test_refusal_of_entries_is_reported_once_although_heartbeats_arrive(dispatcher, network):
    too_large = {"b": PeerRejectedError("status 413")}
    for envelope, network.errors in [(append(), too_large), (heartbeat(), {})] * 2:
        dispatcher.post(envelope, "")
        eventually(lambda: not dispatcher._under_way["b"] and network.messages)
        network.messages.clear()
    assert list(dispatcher.refusals()) == [("b", "status 413")]


def test_peer_that_is_down_is_no_news(dispatcher, network, caplog):
    network.errors["b"] = PeerUnavailableError("down")
    with caplog.at_level(logging.INFO, "raft_config"):
        dispatcher.post(append(), "")
        eventually(lambda: not dispatcher._under_way["b"])
    assert caplog.records == []


def test_close_ends_every_thread(network, stepped):
    dispatcher = PeerDispatcher(network, stepped.extend)
    dispatcher.post(append("b"), "")
    dispatcher.post(append("c"), "")
    eventually(lambda: len(stepped) == 2)
    threads = [
        dispatcher._stepper,
        *(t for pool in dispatcher._pools.values() for t in pool._threads),
    ]
    dispatcher.close()
    assert not any(thread.is_alive() for thread in threads)


def test_closed_dispatcher_posts_nothing_more(network, stepped):
    dispatcher = PeerDispatcher(network, stepped.extend)
    dispatcher.close()
    dispatcher.post(append(), "")
    assert network.begun == []


@pytest.mark.parametrize(
    "lack",
    [
        ("concurrent.futures.ThreadPoolExecutor.submit", RuntimeError("can't start new thread")),
        ("threading.Thread.start", RuntimeError("can't start new thread")),
    ],
    ids=["pool", "thread"],
)
@pytest.mark.parametrize("make", [append, heartbeat])
def test_message_is_dropped_while_no_thread_can_be_started(dispatcher, stepped, caplog, lack, make):
    """Too many run on this host."""
    place, error = lack

    def refuse(*_, **__):
        raise error

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(place, refuse)
        dispatcher.post(make(), "http://b")
        eventually(lambda: str(error) in caplog.text)
    eventually(lambda: not dispatcher._under_way.get("b"))
    dispatcher.post(make(), "http://b")
    eventually(lambda: len(stepped) == 1)


def test_message_that_comes_as_the_process_ends_is_no_news(dispatcher, monkeypatch, caplog):
    def refuse(*_):
        raise RuntimeError("cannot schedule new futures after shutdown")

    monkeypatch.setattr("concurrent.futures.ThreadPoolExecutor.submit", refuse)
    caplog.set_level(logging.DEBUG, "raft_config")
    dispatcher.post(append(), "http://b")
    assert [record.levelname for record in caplog.records] == ["DEBUG"]


def test_messages_do_not_queue_up_while_no_thread_is_to_be_had(
    dispatcher, network, stepped, monkeypatch, caplog
):
    dispatcher.post(append("b"), "http://b")
    eventually(lambda: len(stepped) == 1)  # from now on somebody hears

    def refuse(_):
        raise RuntimeError("can't start new thread")

    with monkeypatch.context() as patch:
        patch.setattr("threading.Thread.start", refuse)
        for index in range(3 * MAX_UNDER_WAY):
            dispatcher.post(append("c", index), "http://c")
    dispatcher.post(append("c", 1000), "http://c")
    eventually(lambda: len(stepped) == 2)
    assert [message.prev_log_index for message in network.messages] == [0, 1000]
    assert [record.levelname for record in caplog.records] == ["WARNING"]


def test_fault_of_the_thread_that_steps_ends_it_and_the_next_message_starts_another(
    dispatcher, stepped, monkeypatch
):
    def fail(_):
        if threading.current_thread() is not dispatcher._stepper:
            return 0.0
        dispatcher._patience = patience
        raise ValueError("of ours")

    ended = []
    monkeypatch.setattr(threading, "excepthook", lambda found: ended.append(str(found.exc_value)))
    patience, dispatcher._patience = dispatcher._patience, fail
    dispatcher.post(append("b", 1), "http://b")
    eventually(lambda: ended == ["of ours"])
    dispatcher.post(heartbeat("b", 2), "http://b")  # which is held until a thread sends it
    eventually(lambda: len(stepped) == 2)


# -- what nobody waits for


@pytest.fixture
def patient(monkeypatch):
    """What is held stays so, unless a test lets it go."""
    monkeypatch.setattr(module, "HELD_SECONDS", 1000.0)


def test_heartbeat_goes_by_itself_after_a_moment(dispatcher, network, stepped):
    dispatcher.post(heartbeat(), "", may_wait=True)
    eventually(lambda: stepped)
    assert network.messages == [heartbeat().message]


@pytest.mark.usefixtures("patient")
def test_append_takes_the_place_of_the_news_of_a_commit(dispatcher, network, stepped):
    dispatcher.post(heartbeat(commit=3, index=3), "", may_wait=True)
    dispatcher.post(append(commit=3, index=3), "")
    eventually(lambda: stepped)
    assert network.messages == [append(commit=3, index=3).message]


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("later", [append(commit=2, index=3), append(commit=3, index=2)])
def test_message_that_tells_less_lets_the_one_before_go_first(dispatcher, network, stepped, later):
    dispatcher.post(heartbeat(commit=3, index=3), "", may_wait=True)
    dispatcher.post(later, "")
    eventually(lambda: len(stepped) == 2)
    assert sorted(network.messages, key=lambda message: len(message.entries)) == [
        heartbeat(commit=3, index=3).message,
        later.message,
    ]


@pytest.mark.usefixtures("patient")
def test_round_of_a_read_waits_for_nothing(dispatcher, network, stepped):
    dispatcher.post(Envelope("a", "life of a", "b", "", 1, messages.RequestTerm(1, "r")), "")
    eventually(lambda: stepped)


@pytest.mark.usefixtures("patient")
def test_close_sends_what_is_held(dispatcher, network, stepped):
    dispatcher.post(append(), "")  # so that the pool has an idle thread
    eventually(lambda: stepped)
    dispatcher.post(heartbeat(), "", may_wait=True)
    dispatcher.close()
    assert network.messages == [append().message, heartbeat().message]


@pytest.fixture
def lazy(network, stepped):
    """A dispatcher for whose replies nobody waits."""
    made = PeerDispatcher(network, stepped.extend, lambda _: module.HELD_SECONDS)
    yield made
    made.close()


def test_reply_that_nobody_waits_for_is_stepped_after_a_moment(lazy, stepped):
    lazy.post(append(), "")
    eventually(lambda: stepped)


@pytest.mark.usefixtures("patient")
def test_reply_that_nobody_waits_for_is_taken_along_by_a_proposal(lazy, network, stepped):
    lazy.post(append(), "")
    [reply] = eventually(lazy.take_replies)
    assert reply.sender == "b"
    assert lazy.take_replies() == []
    assert stepped == []


@pytest.mark.usefixtures("patient")
def test_reply_that_somebody_waits_for_brings_the_others_along(network, stepped):
    dispatcher = PeerDispatcher(network, stepped.extend, lambda reply: 1000 * (reply.sender == "b"))
    dispatcher.post(append("b"), "")
    eventually(lambda: dispatcher._replies)
    dispatcher.post(append("c"), "")
    eventually(lambda: len(stepped) == 2)
    dispatcher.close()
    assert [envelope.sender for envelope in stepped] == ["b", "c"]


@pytest.mark.usefixtures("patient")
def test_held_message_does_not_inherit_the_deadline_of_one_that_was_replaced(
    dispatcher, network, stepped, monkeypatch
):
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr(module, "time", clock)
    dispatcher.post(heartbeat(), "", may_wait=True)
    dispatcher.post(append(), "")
    clock.monotonic = lambda: 999.0
    dispatcher.post(heartbeat(), "", may_wait=True)
    clock.monotonic = lambda: 1001.0
    for count in (2, 3):  # the stepper looks at the deadline after each reply
        dispatcher.post(append("c"), "")
        eventually(lambda count=count: len(stepped) >= count)
    assert all(message.entries for message in network.messages)


def test_proposals_that_replace_nothing_do_not_hold_a_heartbeat_for_ever(dispatcher, network):
    dispatcher.post(heartbeat(), "", may_wait=True)
    deadline = time.monotonic() + WAIT_SECONDS
    while not network.messages and time.monotonic() < deadline:
        dispatcher.take_replies()
    assert network.messages == [heartbeat().message]


def test_peer_gets_heartbeats_while_a_large_message_is_under_way(dispatcher, network, stepped):
    def entries_sent(envelope):
        count = len(network.messages)
        dispatcher.post(envelope, "http://peer")
        eventually(lambda: len(network.messages) > count)
        return network.messages[-1].entries

    released = network.hold("b")
    assert entries_sent(append("b", entries=LARGE)) == LARGE
    assert entries_sent(append("b", entries=LARGE)) == ()
    assert entries_sent(append("b")) == ENTRIES
    assert entries_sent(append("c", entries=LARGE)) == LARGE
    released.set()
    eventually(lambda: len(stepped) == 4)
    assert entries_sent(append("b", entries=LARGE)) == LARGE


def test_large_message_is_sent_again_as_soon_as_it_has_failed(dispatcher, network, stepped):
    network.errors["b"] = PeerRejectedError("too large")
    dispatcher.post(append(entries=LARGE), "http://b")
    eventually(lambda: list(dispatcher.refusals()))
    network.errors.clear()
    dispatcher.post(append(entries=LARGE), "http://b")
    eventually(lambda: stepped)
    assert [message.entries for message in network.messages] == [LARGE, LARGE]
