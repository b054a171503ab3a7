"""Checks of RAFT_CONFIG itself."""

from __future__ import annotations

import ipaddress
import os
from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import urlsplit

from django.apps import apps
from django.core.checks import CheckMessage, Error, Warning  # noqa: A004

from ..conf import KEYS, RaftConfig, apps_of_tenants, name_of, problems
from ..exceptions import ConfigurationError
from .base import Checks

checks: Final = Checks()

MEMBERS_HINT: Final = (
    "PEERS is the same on every node: {'a': 'http://10.0.0.1:8000/raft', ...}. NODE_ID is "
    "different on each. A node that is added later has JOIN and URL instead of PEERS."
)
ENGINE_HINT: Final = (
    "ENGINE is 'raft', or 'etcd' with ETCD: {'ENDPOINTS': ['https://10.0.0.1:2379', ...]}. "
    "PREFIX, USER, PASSWORD, CA, CERT and KEY are optional."
)
KEYS_HINT: Final = (
    "Give every node the same list of long random %s, from the environment or a secret store, not "
    "from the repository."
)
HINTS: Final[Mapping[str, tuple[int, str]]] = {
    "SECRETS": (2, KEYS_HINT % "secrets"),
    **dict.fromkeys(
        [key for key in KEYS if key.endswith("_SECONDS")],
        (3, "Change it, or leave it out to use the default. All are in seconds."),
    ),
    **dict.fromkeys(("NODE_ID", "CLUSTER_ID", "PEERS", "JOIN", "URL"), (4, MEMBERS_HINT)),
    "ENCRYPTION_KEYS": (19, KEYS_HINT % "keys"),
    **dict.fromkeys(("ENGINE", "ETCD"), (28, ENGINE_HINT)),
}
"""Maps a key of RAFT_CONFIG to the number of its check and the hint."""


def errors() -> list[CheckMessage]:
    """Every value in RAFT_CONFIG that cannot work.

    E001: any fault of RAFT_CONFIG without an id of its own.
    E002: anybody who can guess the secret can vote.
    E003: timeouts with which no leader would last.
    E004: members that cannot form a cluster, or this node not among them.
    E019: keys that can be guessed, or differ between the nodes.
    E028: an engine that does not exist, or an etcd without a way to reach it.
    """
    messages: list[CheckMessage] = []
    default_hint = 1, "Correct the setting; the message says how."
    for error in problems():
        key = error.setting.removeprefix('RAFT_CONFIG["').removesuffix('"]')
        number, hint = HINTS.get(key, default_hint)
        messages.append(Error(str(error), hint=hint, id=f"raft_config.E{number:03}"))
    return messages


@checks.add
def check_session(config: RaftConfig) -> Iterator[CheckMessage]:
    """E033: a session that cannot be made would fail only at the first message to another node."""
    if config.session is None:
        return
    from ..transport.sessions import make_session  # noqa: PLC0415 - most projects need no `requests`

    try:
        make_session(config).close()
    except ConfigurationError as error:
        hint = "Name a callable that returns a requests.Session, such as 'shop.peers.session'."
        yield Error(str(error), hint=hint, id="raft_config.E033")


@checks.add
def check_state_machines(config: RaftConfig) -> Iterator[CheckMessage]:
    """E037: without its state machine, a node applies nothing from the first command for it on."""
    if not config.state_machines:
        return
    from ..storage.machines.registry import make_machine  # noqa: PLC0415 - most projects have none

    try:
        for path in filter(None, config.state_machines.values()):
            make_machine(path)
    except ConfigurationError as error:
        hint = "Name a class with the methods apply, snapshot and restore."
        yield Error(str(error), hint=hint, id="raft_config.E037")


@checks.add
def check_proportions(config: RaftConfig) -> Iterator[CheckMessage]:
    """W020: timeouts that work, but do not fit each other."""
    election = config.timing.election_timeout_seconds
    if config.rpc_timeout_seconds > election:
        yield Warning(
            f"{name_of('RPC_TIMEOUT_SECONDS')} ({config.rpc_timeout_seconds:g}) is above the "
            f"election timeout ({election:g}). An answer that late is of no use.",
            hint="Leave it out to use the election timeout.",
            id="raft_config.W020",
        )
    # A follower waits up to twice the election timeout; then the new leader has to commit.
    if config.peers and config.write_timeout_seconds < 2 * election:
        yield Warning(
            f"{name_of('WRITE_TIMEOUT_SECONDS')} ({config.write_timeout_seconds:g}) is below the "
            f"{2 * election:g} seconds that an election may take, so changes fail during one.",
            hint=f"Set it to {5 * election:g}, or at least above {2 * election:g}. An election "
            "takes up to twice ELECTION_TIMEOUT_SECONDS, which a longer HEARTBEAT_INTERVAL_SECONDS "
            "raises unless you set it.",
            id="raft_config.W020",
        )


@checks.add
def check_transport_is_private(config: RaftConfig) -> Iterator[CheckMessage]:
    """W021: signatures prove who sent a message, but do not encrypt it."""
    urls = {config.join, config.url, *config.peers.values(), *config.etcd.endpoints}
    http_urls = [url for url in urls if url.startswith("http:")]
    open_urls = sorted(url for url in http_urls if not _is_loopback(url))
    if open_urls:
        yield Warning(
            f"Settings are sent unencrypted to {', '.join(open_urls)}.",
            hint="Use https. If the network is private (a VPN, a service mesh), silence this with "
            "SILENCED_SYSTEM_CHECKS.",
            id="raft_config.W021",
        )


def _is_loopback(url: str) -> bool:
    host = urlsplit(url).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


@checks.add
def check_own_url(config: RaftConfig) -> Iterator[CheckMessage]:
    """W022: the node would check an address that its peers do not use."""
    listed = config.peers.get(config.node_id, config.url)
    if listed != config.url:
        yield Warning(
            f"{name_of('URL')} is {config.url}, and {name_of('PEERS')} says {listed} for this "
            "node. The other nodes use the latter.",
            hint="Leave URL out to use the one in PEERS.",
            id="raft_config.W022",
        )


@checks.add
def check_tenants(_config: RaftConfig) -> Iterator[CheckMessage]:
    """E045: a process has one set of values, so a tenant would read those of another."""
    if not apps.is_installed("django_tenants"):
        return
    app = type(apps.get_app_config("raft_config"))
    if apps_of_tenants() & {"raft_config", f"{app.__module__}.{app.__name__}"}:
        yield Error(
            "raft_config is among the apps of the tenants, so one tenant would read the values of "
            "another.",
            hint="List it in SHARED_APPS only, and drop the tables raft_config_* from the tenants' "
            "schemas. For a value of one tenant, use a condition: see docs/deploy/tenants.md.",
            id="raft_config.E045",
        )


@checks.add
def check_operating_system(config: RaftConfig) -> Iterator[CheckMessage]:
    """E046: on Windows, a node cannot find out whether its votes are on the disk."""
    if config.may_have_peers and not hasattr(os, "fork"):
        yield Error(
            "A node of a cluster needs Linux or macOS: on Windows, run it in WSL or a container.",
            hint="For development, leave out PEERS, JOIN and URL: a single node works on Windows.",
            id="raft_config.E046",
        )
