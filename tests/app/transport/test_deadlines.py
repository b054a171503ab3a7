"""A forwarded change that arrives after its timeout is refused, whatever the two clocks show."""

import time
from types import SimpleNamespace

import pytest

from raft_config.exceptions import UnavailableError
from raft_config.state_machine import Command, MachineCommand, Rewrite, encode_command
from raft_config.state_machine.rewriting import text_key
from raft_config.transport import deadlines
from raft_config.transport.client import HttpTransport

from ...support.peers import URLS
from ..cluster.conftest import empty_database, sites
from ..cluster.sites import OTHER, REAL, Adapter
from ..cluster.test_rebuilt import grown
from .server import serving, signer

__all__ = ["empty_database", "grown", "sites"]

TIMEOUT = 5


@pytest.fixture
def network(grown, monkeypatch):
    """Node a leads. `delay` is how long a change is under way; `skew` is that of a's clock."""
    network = SimpleNamespace(delay=0, skew=0, passed=0, calls=[])
    clocks = SimpleNamespace(
        time=lambda: time.time() + network.passed + network.skew,
        monotonic=lambda: time.monotonic() + network.passed,
    )
    monkeypatch.setattr(deadlines, "time", clocks)
    send = Adapter.send

    def send_slowly(adapter, request, **options):
        name = request.url.split("/")[-2]
        if name != "raft":
            network.calls.append(name)
        if name == "propose":
            network.passed += network.delay
        return send(adapter, request, **options)

    monkeypatch.setattr(Adapter, "send", send_slowly)
    start_new_process(grown)
    return network


def start_new_process(sites):
    sites.running["b"].transport._clocks = deadlines.PeerClocks()


def forward(sites, command, timeout=TIMEOUT):
    proposal = {"commands": [encode_command(command)]}
    with sites.on("b") as node:
        node.transport.call("a", URLS["a"], "propose", proposal, timeout)


@pytest.mark.parametrize(
    "command",
    [
        Command("late", {"LIMIT": OTHER}),
        Command("late", reset=("LIMIT",)),
        Command("late", switch={"LIMIT": True}),
        Rewrite("late", {text_key("LIMIT", REAL): OTHER}),
        MachineCommand("late", "stock", "{}"),
    ],
    ids=["value", "reset", "switch", "rewrite", "state machine"],
)
def test_late_change_of_any_kind_is_not_stored(grown, network, command):
    last_index = grown.running["a"].state.last_log_index
    network.delay = TIMEOUT + 1
    with pytest.raises(UnavailableError, match="took too long to reach the leader"):
        forward(grown, command)
    assert grown.running["a"].state.last_log_index == last_index


@pytest.mark.parametrize("skew", [-25, 25])
def test_deadline_is_that_of_the_caller_whatever_the_clocks_show(grown, network, skew):
    network.skew = skew
    network.delay = 2 * TIMEOUT
    with pytest.raises(UnavailableError):
        forward(grown, Command("late", {"LIMIT": OTHER}))
    assert grown.served()["a"] == REAL
    forward(grown, Command("patient", {"LIMIT": OTHER}), timeout=4 * TIMEOUT)
    assert grown.served()["a"] == OTHER
    assert network.calls == ["ping", "propose", "propose"]


def test_second_attempt_succeeds_after_the_clock_of_the_leader_was_set_forward(grown, network):
    forward(grown, Command("first", {"LIMIT": REAL}))
    network.skew = 20
    command = Command("second", {"LIMIT": OTHER})
    with pytest.raises(UnavailableError):
        forward(grown, command)
    forward(grown, command)
    assert grown.served()["a"] == OTHER


def test_leader_of_an_earlier_release_gets_no_deadline_and_only_one_ping():
    received = []

    def answer(request):
        received.append((request.path.split("/")[-2], request.headers[deadlines.DEADLINE_HEADER]))
        request.reply_signed(200, b"{}")

    transport = HttpTransport(signer(), timeout_seconds=30)
    with serving(answer) as server:
        for _ in range(2):
            transport.call("b", server.url, "propose", {"commands": []}, 30)
        transport.close()
    assert received == [("ping", None), ("propose", None), ("propose", None)]


@pytest.mark.parametrize("text", ["", "soon", "-1", "nan", "\N{SUPERSCRIPT TWO}", "9" * 5000])
def test_header_that_is_not_a_time_is_ignored(text):
    deadlines.refuse_if_late({deadlines.DEADLINE_HEADER: text})
    clocks = deadlines.PeerClocks()
    clocks.note_reply("b", {deadlines.CLOCK_HEADER: text})
    assert clocks.deadline_header("b", TIMEOUT) == {}
