"""The URL of each peer: the one that the cluster has agreed on, or the one in PEERS.

A new address is an entry of the log, which needs a leader. If all nodes move at once, they have no
leader until they find each other, and only PEERS has their new URLs. Trying the other URL is safe,
because only the intended recipient of a message can sign the answer.
"""

from __future__ import annotations

from collections.abc import Mapping


class PeerAddresses:
    def __init__(self, configured: Mapping[str, str]) -> None:
        """`configured` is PEERS: base URLs by node id."""
        self._configured = configured
        self._failed: dict[str, str] = {}
        """For each peer, the agreed URL at which it last failed to answer."""

    def find(self, node_id: str, agreed: str) -> str:
        """Return the URL to use for a peer; "" if none is known."""
        configured = self._configured.get(node_id, "")
        if not agreed or (configured and self._failed.get(node_id) == agreed):
            return configured
        return agreed

    def note_failure(self, node_id: str, url: str) -> None:
        """Try the other URL next time."""
        if url == self._configured.get(node_id):
            self._failed.pop(node_id, None)
        else:
            self._failed[node_id] = url
