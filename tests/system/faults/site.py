"""The host project's pages while the cluster is ill: every visitor is served, and soon."""

from __future__ import annotations

import os
import secrets
import signal
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from pathlib import Path
from statistics import median

import requests

from benchmarks.nodes import wait_for
from demo_site.processes import RAFT, WEB
from tests.system.e2e.databases import on_postgres, postgres

from .cluster import USER, FaultyCluster
from .databases import connect, server_pid
from .networks import CUT
from .registry import FAULTS, again_and_again, ruled
from .visitors import COLOUR, HOME, NAME, SHEET, SHOWN, TIMEOUT_SECONDS, Visitors, ninety_fifth

VISIT_SECONDS = 6.0
PAUSE_SECONDS = 0.01


def visit(
    cluster: FaultyCluster,
    node_ids: list[str],
    pages: tuple[str, ...],
    seconds: float = VISIT_SECONDS,
    shown: Mapping[str, Sequence[str]] = SHOWN,
) -> Visitors:
    """A visitor for each of these nodes, who looks at these pages for some seconds."""
    urls = {node_id: cluster.cluster.node(node_id).site_url for node_id in node_ids}
    found = Visitors(urls, pages, shown=shown, pause_seconds=PAUSE_SECONDS)
    with found.at_work():
        time.sleep(seconds)
    return found


def set_values(cluster: FaultyCluster) -> None:
    """Let the pages show something that is not the default, on every node."""
    url = f"{cluster.cluster.nodes[0].site_url}api/settings/"
    body = {"values": {"SHOP_NAME": NAME, "ACCENT_COLOUR": COLOUR}}
    wait_for(lambda: requests.patch(url, json=body, auth=USER, timeout=10).ok)
    for node in cluster.cluster.nodes:
        wait_for(lambda url=node.site_url: NAME in requests.get(url, timeout=10).text)


@dataclass(frozen=True, slots=True)
class Illness:
    """How the cluster is ill, and whom visitors may expect to be served by."""

    hold: Callable[[FaultyCluster], AbstractContextManager[list[str]]]
    pages: tuple[str, ...] = (HOME, SHEET)


@contextmanager
def no_quorum(cluster: FaultyCluster) -> Iterator[list[str]]:
    """Two of three are dead."""
    survivor, *dead = cluster.node_ids
    for node_id in dead:
        cluster.kill(node_id)
    yield [survivor]
    for node_id in dead:
        cluster.start(node_id)
    wait_for(lambda: all(map(cluster.answers, dead)))


@contextmanager
def peers_hang(cluster: FaultyCluster) -> Iterator[list[str]]:
    """All that is sent is accepted and never answered, to the node itself as well."""
    pairs = [(one, two) for one in cluster.node_ids for two in cluster.node_ids]
    with ruled(cluster, pairs, CUT):
        yield cluster.node_ids


@contextmanager
def wrong_secret(cluster: FaultyCluster) -> Iterator[list[str]]:
    """One node has been given another secret than the rest."""
    node_id, before = cluster.node_ids[-1], cluster.cluster
    cluster.cluster = replace(before, secrets={node_id: secrets.token_urlsafe(48)})
    _restart(cluster, node_id)
    yield [node_id]
    cluster.cluster = before
    _restart(cluster, node_id)


def _restart(cluster: FaultyCluster, node_id: str) -> None:
    cluster.stop(node_id, RAFT)
    cluster.stop(node_id, WEB)
    cluster.start(node_id)
    wait_for(lambda: cluster.answers(node_id))


@contextmanager
def broker_gone(cluster: FaultyCluster) -> Iterator[list[str]]:
    """With its worker and beat: nothing drives any node."""
    for node_id in cluster.node_ids:
        cluster.kill(node_id, RAFT)
    yield cluster.node_ids
    for node_id in cluster.node_ids:
        cluster.start(node_id)


TABLES = ("raft_config_node", "raft_config_storedvalue", "raft_config_logentry")


@contextmanager
def tables_missing(cluster: FaultyCluster) -> Iterator[list[str]]:
    """As before the first `migrate`, or after somebody's mistake."""
    node_id = cluster.node_ids[0]
    with closing(connect(cluster, node_id)) as connection:
        for table in TABLES:
            connection.execute(f"alter table {table} rename to lost_{table}")
        try:
            yield [node_id]
        finally:
            for table in TABLES:
                connection.execute(f"alter table lost_{table} rename to {table}")


@contextmanager
def locked(cluster: FaultyCluster) -> Iterator[list[str]]:
    """Somebody holds the write lock of every node's database."""
    with ExitStack() as stack:
        for node_id in cluster.node_ids:
            connection = stack.enter_context(closing(connect(cluster, node_id)))
            connection.execute("begin" if on_postgres(cluster.cluster) else "begin immediate")
            connection.execute("update raft_config_node set id = id")
        yield cluster.node_ids


@contextmanager
def one_locked(cluster: FaultyCluster) -> Iterator[list[str]]:
    """The leader keeps sending heartbeats to a follower that cannot store them."""
    with FAULTS["database of a follower locked for 10 s"].hold(cluster):
        yield cluster.node_ids


@contextmanager
def stopped(pids: Iterable[int]) -> Iterator[None]:
    with ExitStack() as stack:
        for pid in pids:
            stack.callback(_signal, pid, signal.SIGCONT)
            _signal(pid, signal.SIGSTOP)
        yield


def _signal(pid: int, number: int) -> None:
    with suppress(ProcessLookupError):  # its connection was closed just now
        os.kill(pid, number)


@contextmanager
def machines_frozen(cluster: FaultyCluster) -> Iterator[list[str]]:
    """The leader's and another one: both accept connections, and never answer."""
    survivor = cluster.followers()[0]
    others = [node_id for node_id in cluster.node_ids if node_id != survivor]
    with ExitStack() as stack:
        for node_id in others:
            for child in cluster.of(node_id):
                stack.callback(child.signal_group, signal.SIGCONT)
                child.signal_group(signal.SIGSTOP)
        yield [survivor]


@contextmanager
def server_hangs(cluster: FaultyCluster) -> Iterator[list[str]]:
    """The PostgreSQL of all nodes accepts connections and queries, and answers none."""
    server = server_pid(Path(os.environ["PGHOST"]) / "data")
    with stopped([server]):
        children = Path(f"/proc/{server}/task/{server}/children").read_text().split()
        with stopped(map(int, children)):
            yield cluster.node_ids


@contextmanager
def connections_hang(cluster: FaultyCluster) -> Iterator[list[str]]:
    """Those that one follower has to PostgreSQL. The other nodes go on."""
    name = f"raft_e2e_{cluster.cluster.node(cluster.followers()[0]).port}"
    with closing(postgres("postgres")) as connection:
        found = connection.execute("select pid from pg_stat_activity where datname = %s", [name])
        pids = [pid for (pid,) in found]
    assert pids
    with stopped(pids):
        yield cluster.node_ids


ILLNESSES: Mapping[str, Illness] = {
    "peers hang": Illness(peers_hang),
    "databases locked": Illness(locked),
    "broker, worker and beat gone": Illness(broker_gone),
    "wrong secret": Illness(wrong_secret),
    "tables missing": Illness(tables_missing, pages=(SHEET,)),
    "no quorum": Illness(no_quorum),
    "database of a follower locked": Illness(one_locked),
    "machines frozen": Illness(machines_frozen),
}
ON_POSTGRES: Mapping[str, Illness] = {
    "database server hangs": Illness(server_hangs, pages=(SHEET,)),
    "connections of a follower hang": Illness(connections_hang, pages=(SHEET,)),
}

WATCHED_PATHS = ("health/live", "health/values", "health/ready", "metrics/")


@contextmanager
def watched(cluster: FaultyCluster, node_ids: list[str]) -> Iterator[list[str]]:
    """Poll each URL for monitoring once a second; yield the calls that got no answer, or a 500."""
    failures: list[str] = []

    def poll(url: str, ends: threading.Event) -> None:
        try:
            status = requests.get(url, timeout=TIMEOUT_SECONDS).status_code
            if status not in (200, 503):
                failures.append(f"{url}: {status}")
        except requests.RequestException as error:
            failures.append(f"{url}: {error!r}")
        ends.wait(1.0)

    with ExitStack() as stack:
        for node_id, path in product(node_ids, WATCHED_PATHS):
            url = f"{cluster.cluster.node(node_id).raft_url}/{path}"
            stack.enter_context(again_and_again(partial(poll, url)))
        yield failures


def visit_ill(cluster: FaultyCluster, name: str) -> Visitors:
    """What visitors get while the cluster is ill in that way."""
    illness = ILLNESSES[name]
    with illness.hold(cluster) as node_ids:
        return visit(cluster, node_ids, illness.pages)


COLUMNS = (
    *("the cluster", "page", "visits", "not served", "more when well, ms"),
    *("more when ill, ms", "difference of the medians, ms"),
)


def page_times(cluster: FaultyCluster) -> str:
    """Markdown: what settings cost a page while the cluster is ill, and right before, when well."""
    set_values(cluster)
    lines = [f"| {' | '.join(COLUMNS)} |", "|---" * len(COLUMNS) + "|"]
    for name, illness in ILLNESSES.items():
        normal = visit(cluster, cluster.node_ids, illness.pages)
        found = visit_ill(cluster, name)
        for page in illness.pages:
            well, ill = normal.more_ms(page), found.more_ms(page)
            failed = len(found.wrong) + len(found.unanswered)
            cells = [
                *(name, page or "home", len(ill), failed, _shown(well), _shown(ill)),
                f"{median(ill) - median(well):+.1f}",
            ]
            lines.append(f"| {' | '.join(map(str, cells))} |")
    return "\n".join(lines)


def _shown(found: list[float]) -> str:
    """p50 / p95."""
    return f"{median(found):.1f} / {ninety_fifth(found):.1f}"
