"""Reads the keys of RAFT_CONFIG that differ between machines from environment variables.

This runs while the project's settings are being imported, so it must not read any of them. An error
names the variable, and never shows a secret.
"""

from __future__ import annotations

import difflib
import os
import re
import socket
from collections.abc import Callable, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from ..exceptions import ConfigurationError
from . import parsers

PEERS_EXAMPLE: Final = "a=https://a.example.com/raft,b=https://b.example.com/raft"


def _peers(text: str) -> dict[str, str]:
    urls: dict[str, str] = {}
    text = re.sub(r"\s*=\s*", "=", text)
    entries = re.findall(r"[^,\s]+", text)
    for number, entry in enumerate(entries, start=1):
        node_id, _, url = entry.partition("=")
        if not url or "=" in url or "/" in node_id:
            raise parsers.WrongValueError(
                f"has an entry (number {number}) that is not ID=URL. Write {PEERS_EXAMPLE}"
            )
        if node_id in urls:
            raise parsers.WrongValueError(f"names {node_id!r} twice; each node needs its own id.")
        urls[node_id] = url
    if not urls:
        raise parsers.WrongValueError(f"names no node. Write {PEERS_EXAMPLE}")
    return dict(parsers.peers(urls))


def _secrets(text: str) -> list[str]:
    return list(parsers.secrets([part.strip() for part in text.split(",")]))


VARIABLES: Final[Mapping[str, tuple[str, Callable[[str], object]]]] = {
    "RAFT_NODE_ID": ("NODE_ID", parsers.identifier),
    "RAFT_PEERS": ("PEERS", _peers),
    "RAFT_JOIN": ("JOIN", parsers.base_url),
    "RAFT_URL": ("URL", parsers.base_url),
    "RAFT_SECRET": ("SECRETS", _secrets),
    "RAFT_KEY": ("ENCRYPTION_KEYS", _secrets),
    "RAFT_DRIVER": ("DRIVER", parsers.driver),
}
"""The key that each variable sets, and the parser of its value."""


def from_environment(environment: Mapping[str, str] = os.environ) -> dict[str, Any]:
    """Return the keys of RAFT_CONFIG that the RAFT_ variables set.

    Without any, the site is a single node. An empty variable counts as not set. Raises
    ConfigurationError.
    """
    _refuse_misspelt(environment)
    options: dict[str, Any] = {}
    for name, (key, parse) in VARIABLES.items():
        text = environment.get(name, "").strip()
        if text:
            options[key] = _parse_variable(name, parse, text)
    if not options.keys() & {"PEERS", "JOIN", "URL"}:
        if "SECRETS" in options:  # otherwise this node would silently run outside the cluster
            raise ConfigurationError(
                "RAFT_PEERS",
                f"is missing, although RAFT_SECRET is set. Write {PEERS_EXAMPLE}, or unset "
                "RAFT_SECRET for a single node.",
            )
        return options
    if "SECRETS" not in options:
        raise ConfigurationError("RAFT_SECRET", f"is needed in a cluster. {parsers.MAKE_KEY}")
    if "JOIN" in options and "URL" not in options:
        raise ConfigurationError("RAFT_URL", "is needed with RAFT_JOIN: the address of this node.")
    peers = {} if "JOIN" in options else options.get("PEERS", {})
    node_id = options.get("NODE_ID") or _id_of_host(peers)
    if peers and node_id not in peers:
        wrong_id = repr(node_id)
        if "NODE_ID" not in options:
            wrong_id = f"its default, the host name {node_id!r}"
        raise ConfigurationError(
            "RAFT_NODE_ID",
            f"must be one of the ids in RAFT_PEERS ({', '.join(peers)}), not {wrong_id}.",
        )
    node_id = _parse_variable("RAFT_NODE_ID", parsers.identifier, node_id)
    return options | {"NODE_ID": node_id, "SERVE_URL": True}


def _parse_variable(name: str, parse: Callable[[str], Any], text: str) -> Any:
    if text[0] in "'\"" and text.endswith(text[0]):
        # A shell strips quotes, but `docker run --env-file` does not, so the nodes could end up
        # with different secrets.
        raise ConfigurationError(name, "has quotes around its value; remove them.")
    try:
        return parse(text)
    except parsers.WrongValueError as error:
        raise ConfigurationError(name, str(error)) from None


def _id_of_host(peers: Mapping[str, str]) -> str:
    """Return the id in `peers` that matches this host if exactly one does, else the host name."""
    host = socket.gethostname()
    names = {host.lower(), host.lower().partition(".")[0]}
    ids = []
    for node_id, url in peers.items():
        if node_id.lower() in names or urlsplit(url).hostname == host.lower():
            ids.append(node_id)
    return ids[0] if len(ids) == 1 else host


def _refuse_misspelt(environment: Mapping[str, str]) -> None:
    """Reject likely typos. Other RAFT_ variables are allowed, because other programs use them."""
    unset = [name.removeprefix("RAFT_") for name in VARIABLES if not environment.get(name)]
    for name, text in environment.items():
        if text and name.upper().startswith("RAFT_") and name not in VARIABLES:
            word = name.upper().removeprefix("RAFT_")
            matches = difflib.get_close_matches(word, unset, n=1, cutoff=0.8)
            if matches:
                raise ConfigurationError(name, f"is not read. Did you mean RAFT_{matches[0]}?")
