"""Which node does the work that only one has to do: the one that holds a key in etcd.

If that node dies, etcd deletes the key, and another node takes it. Safety does not depend on it:
two nodes that do the same work do no harm. The lease saves work, and decides where tasks with
`tasks.leader_only` run.
"""

from __future__ import annotations

import time
from typing import Final

from .client import EtcdClient, decoded, encoded

LEASE_SECONDS: Final = 6
RENEWED_SECONDS: Final = 2.0


class Lease:
    """The key, which the driver of every node tries to hold."""

    def __init__(self, client: EtcdClient, key: str, node_id: str) -> None:
        self._client = client
        self._key = encoded(key.encode())
        self._node_id = node_id
        self._lease = ""
        self._asked_at = -LEASE_SECONDS * 1.0
        self._held_until = 0.0

    @property
    def is_held(self) -> bool:
        """Whether this process is certain to hold the lease."""
        return time.monotonic() < self._held_until

    def holder(self) -> str:
        """The id of the node that holds it now; "" for none."""
        found = self._client.request("kv/range", {"key": self._key}).get("kvs")
        return decoded(found[0]["value"]).decode() if found else ""

    def hold(self) -> None:
        """Take it if it is free, renew it if it is ours; every RENEWED_SECONDS at most."""
        now = time.monotonic()
        if now - self._asked_at < RENEWED_SECONDS:
            return
        if (self._lease and self._renew()) or self._take():
            self._held_until = now + LEASE_SECONDS
        self._asked_at = now  # not after an error, or the next call would seem to succeed

    def _renew(self) -> bool:
        answer = self._client.request("lease/keepalive", {"ID": self._lease})
        if int(answer.get("result", {}).get("TTL", 0)) > 0:
            return True
        self._lease = ""
        return False

    def _take(self) -> bool:
        if self.holder():
            return False
        granted = self._client.request("lease/grant", {"TTL": str(LEASE_SECONDS)})
        put = {"key": self._key, "value": encoded(self._node_id.encode()), "lease": granted["ID"]}
        is_free = {"key": self._key, "target": "VERSION", "result": "EQUAL", "version": "0"}
        content = {"compare": [is_free], "success": [{"request_put": put}]}
        if not self._client.request("kv/txn", content).get("succeeded"):
            return False
        self._lease = granted["ID"]
        return True
