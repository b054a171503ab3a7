"""Signatures prove which node sent a message, and that the message was not changed.

    a  sign_request ---- method, path, 6 headers, body ----> verify_request -> Caller  b
    a  verify_reply <--- status, 6 headers, body ------------ sign_reply(caller)       b

`http_signatures` defines the format of the headers.

A request is checked in the order below, starting with the checks that are cheapest and reveal
least. Only the last two steps need more than the headers, so an outsider cannot make a node read a
body.

    headers complete and well formed    AuthenticationError  401
    secret known, signature right       AuthenticationError  401
    of this cluster                     WrongClusterError    412
    for this node                       MisdirectedError     421
    clocks agree                        ClockSkewError       401
    body as signed                      AuthenticationError  401
    never seen before                   ReplayedError        401

Cluster and node are checked after the signature, so that outsiders cannot guess their ids. An
operator still learns enough: a 401 repeats the names in the request, and says whether the secrets
differ or the message was changed in transit.

Limits: nodes share their secrets, so any member can sign as any other. The ids only distinguish
honest nodes, which may be misconfigured. Nothing is encrypted; use TLS for that. A captured request
can be replayed within `max_skew_seconds` (see `NonceCache`).

This module does not know the members, so a `Caller` is not necessarily a member.
"""

from __future__ import annotations

import hmac
import math
import threading
import time
from collections import OrderedDict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import InitVar, dataclass, field
from functools import lru_cache
from typing import Final, NoReturn, TypeAlias

from ..conf import RaftConfig
from ..exceptions import (
    AuthenticationError,
    ClockSkewError,
    MessageRefusedError,
    MisdirectedError,
    ReplayedError,
    WrongClusterError,
)
from .http_signatures import (
    ENVELOPE,
    ID_PATTERN,
    METHOD,
    PATH,
    REPLY,
    REQUEST,
    Claims,
    SignatureForm,
    digest_of,
    mac,
    read_claims,
)

Body: TypeAlias = bytes | Callable[[], bytes]
"""The raw bytes, or a function that reads them once the headers are verified."""

_PURPOSE: Final = b"raft_config: messages between nodes, version 1"


@dataclass(frozen=True)
class Caller:
    """The node whose signature is valid."""

    node_id: str
    key_id: str  # its signing secret: a rotation is complete when all nodes use the new one
    clock_offset_seconds: int  # above 0: its clock is ahead of ours, or the message was fast
    signature: str = field(repr=False)  # the reply's signature covers this one


class NonceCache:
    """The nonces of the latest requests to this process, so that no request is accepted twice.

    This is a second line of defence, and it has holes: each process of the node has its own cache,
    a restart empties it, and after `max_size` more requests the oldest are forgotten. (Refusing new
    ones instead would let one busy member silence the others.) So repeating a request must be safe,
    and it is, because Raft assumes a network that delays and duplicates. Votes, appends, snapshots
    and transfers are compared by term and index (Raft §5.1, §5.3, §7), proposals have a request id,
    and a read changes nothing. Replayed heartbeats of a leader that has just died could delay an
    election by `max_skew_seconds`; with this cache, each does so once per process at most.
    """

    def __init__(self, max_size: int = 10_000) -> None:
        self.max_size = max_size
        self._seen: OrderedDict[tuple[str, str], None] = OrderedDict()
        self._lock = threading.Lock()

    def remember(self, node_id: str, nonce: str) -> bool:
        """Store a nonce; return whether it is new. Very old requests fail the clock check."""
        with self._lock:
            if (node_id, nonce) in self._seen:
                return False
            self._seen[node_id, nonce] = None
            if len(self._seen) > self.max_size:
                self._seen.popitem(last=False)
            return True


@dataclass(frozen=True, eq=False)
class Signer:
    """Signs and verifies for one node. Keep one per process: it holds the nonces.

    The first secret signs, and any of them verifies. To rotate secrets without refused requests:
    append the new one on every node, then move it to the front on every node, then remove the old
    one everywhere.
    """

    secrets: InitVar[Sequence[str]]
    cluster_id: str
    node_id: str
    max_skew_seconds: float = 30.0
    nonces: NonceCache = field(default_factory=NonceCache, repr=False)
    clock: Callable[[], float] = field(default=time.time, repr=False)  # seconds since 1970
    _keys: Mapping[str, hmac.HMAC] = field(init=False, repr=False)

    def __post_init__(self, secrets: Sequence[str]) -> None:
        # A str is a sequence too: each of its letters would be a secret.
        if isinstance(secrets, str) or not secrets or not all(secrets):
            raise ValueError("Give a list of one or more secrets, none of them empty.")
        for name in (self.cluster_id, self.node_id):
            _require_id(name)
        if not 0 < self.max_skew_seconds < math.inf:
            raise ValueError("max_skew_seconds must be a number of seconds above 0.")
        keys = [_derive_key(secret) for secret in secrets]
        by_id = {_key_id(key): hmac.new(key, digestmod="sha256") for key in keys}
        object.__setattr__(self, "_keys", by_id)

    @property
    def key_id(self) -> str:
        """Return the id of the signing secret, which is the same on all nodes that have it."""
        return next(iter(self._keys))

    @property
    def key_ids(self) -> tuple[str, ...]:
        """Return the id of every secret that verifies, the signing secret first."""
        return tuple(self._keys)

    def sign_request(self, method: str, path: str, body: bytes, *, receiver: str) -> dict[str, str]:
        """Return the headers to send. Sign again for each attempt: a nonce is valid only once.

        `path` is the full path that the receiver sees, without a query: `/raft/append-entries`.
        """
        if not (METHOD.fullmatch(method) and PATH.fullmatch(path)):
            raise ValueError(
                f"{method} {path!r} cannot be signed: use a path of letters, digits and ._~/- only."
            )
        return self._sign(REQUEST, (method, path), receiver, body)

    def sign_reply(self, caller: Caller, status: int, body: bytes) -> dict[str, str]:
        """Return the headers for the reply to the request of `caller`."""
        # Format as a number: under Python 3.10, str() of an HTTPStatus is its name.
        return self._sign(REPLY, (f"{status:d}", caller.signature), caller.node_id, body)

    def verify_request(
        self, method: str, path: str, headers: Mapping[str, str], body: Body
    ) -> Caller:
        """Return the sender, or raise MessageRefusedError. The module docstring has the order."""
        if not (METHOD.fullmatch(method) and PATH.fullmatch(path)):
            raise AuthenticationError("Nodes do not send requests to this path.")
        claims = read_claims(REQUEST, headers)
        caller = self._verify_signature(REQUEST, (method, path), claims)
        self._check_addresses(claims, caller)
        self._check_clock(caller)
        _check_body(claims, caller, body)
        # Last, so that only a complete request uses up its nonce.
        if not self.nonces.remember(caller.node_id, claims.nonce):
            raise ReplayedError(
                f"A request of node {caller.node_id!r} came twice. Sign each attempt again. If the "
                "node does, a proxy repeats requests, or somebody replays captured ones.",
                caller,
            )
        return caller

    def verify_reply(
        self,
        request_headers: Mapping[str, str],
        status: int,
        headers: Mapping[str, str],
        body: Body,
    ) -> Caller:
        """Verify the reply to the request that had `request_headers`, and return its sender.

        The reply's timestamp is not checked: it answers a request that was made a moment ago.
        """
        claims = read_claims(REPLY, headers)
        caller = self._verify_signature(
            REPLY, (f"{status:d}", request_headers["Signature"]), claims
        )
        self._check_addresses(claims, caller)
        expected = request_headers["Raft-Receiver"]
        if claims.sender != expected:
            raise MisdirectedError(
                f"Node {claims.sender!r} answered at the URL of node {expected!r}. "
                f"Correct the URL of {expected!r} in the member list.",
                caller,
            )
        _check_body(claims, caller, body)
        return caller

    def _sign(
        self, kind: SignatureForm, bound: tuple[str, str], receiver: str, body: bytes
    ) -> dict[str, str]:
        _require_id(receiver)
        envelope = (digest_of(body), self.cluster_id, self.node_id, receiver)
        params = kind.params(int(self.clock()), self.key_id)
        return {
            **dict(zip(ENVELOPE, envelope, strict=True)),
            "Signature-Input": f"raft={params}",
            "Signature": mac(self._keys[self.key_id], kind.base((*bound, *envelope), params)),
        }

    def _verify_signature(
        self, kind: SignatureForm, bound: tuple[str, str], claims: Claims
    ) -> Caller:
        key = self._keys.get(claims.key_id)
        if key is None:
            _refuse(
                claims,
                f"is signed with a secret ({claims.key_id}) that this node does not have. If that "
                "node is a member, give both the same secret; if not, it has the wrong URL.",
            )
        base = kind.base((*bound, *claims.envelope), claims.params)
        if not hmac.compare_digest(mac(key, base), claims.signature):
            _refuse(
                claims,
                "names a secret of ours and has a signature that does not match. Look for a proxy "
                "that rewrites the path, the method, the status or a header, or for a forgery.",
            )
        offset = claims.created - int(self.clock())
        return Caller(claims.sender, claims.key_id, offset, claims.signature)

    def _check_addresses(self, claims: Claims, caller: Caller) -> None:
        if claims.cluster_id != self.cluster_id:
            raise WrongClusterError(
                f"Node {claims.sender!r} belongs to cluster {claims.cluster_id!r}, node "
                f"{self.node_id!r} to {self.cluster_id!r}. Correct the cluster id of one, or the "
                "URL that led here; and give each cluster a secret of its own.",
                caller,
            )
        if claims.receiver != self.node_id:
            raise MisdirectedError(
                f"This is node {self.node_id!r}; node {claims.sender!r} meant "
                f"{claims.receiver!r}. Correct the URL of {claims.receiver!r} in the member list.",
                caller,
            )

    def _check_clock(self, caller: Caller) -> None:
        offset = caller.clock_offset_seconds
        if abs(offset) > self.max_skew_seconds:
            raise ClockSkewError(
                f"The clock of node {caller.node_id!r} is {abs(offset)} seconds "
                f"{'ahead of' if offset > 0 else 'behind'} the clock of node {self.node_id!r}; "
                f"at most {self.max_skew_seconds:g} are accepted. Synchronise both with NTP.",
                caller,
            )


def _check_body(claims: Claims, caller: Caller, body: Body) -> None:
    try:
        content = body if isinstance(body, bytes) else body()
    except MessageRefusedError as error:
        error.caller = caller
        raise
    if not hmac.compare_digest(digest_of(content), claims.digest):
        raise AuthenticationError(
            f"The body is not the one that node {caller.node_id!r} signed. Look for a proxy that "
            "compresses, re-encodes or cuts bodies, or for a forgery.",
            caller,
        )


def _refuse(claims: Claims, reason: str) -> NoReturn:
    raise AuthenticationError(
        f"A message that claims to come from node {claims.sender!r} of cluster "
        f"{claims.cluster_id!r} {reason}"
    )


def _require_id(name: str) -> None:
    if not ID_PATTERN.fullmatch(name):
        raise ValueError(
            f"{name!r} is not a valid id: use 1 to 64 letters, digits and ._- characters."
        )


def _derive_key(secret: str) -> bytes:
    # The project may sign other things with this secret. A derived key keeps those signatures from
    # being valid here.
    return hmac.digest(secret.encode(), _PURPOSE, "sha256")


def _key_id(key: bytes) -> str:
    return hmac.digest(key, b"key id", "sha256").hex()[:16]


@lru_cache(maxsize=1)
def signer_for(config: RaftConfig) -> Signer | None:
    """Return this process's signer, which remembers nonces; None for a node without secrets."""
    if not config.secrets:
        return None
    return Signer(
        config.secrets,
        config.cluster_id,
        config.node_id,
        max_skew_seconds=config.max_clock_skew_seconds,
    )
