"""A client for etcd's HTTP/JSON gateway, `/v3`, which uses the first endpoint that answers.

There is no well-maintained gRPC client for etcd in Python, and `requests` is installed anyway. etcd
is called like a peer (`transport.sessions`): no redirect is followed, and no request is repeated.

A member that hangs still accepts connections, and a request to it would cost the whole timeout. So
a process that has not heard from etcd lately first finds a member that answers, with a read.

The meaning of the keys is in `log`.
"""

from __future__ import annotations

import base64
import json
import math
import re
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from queue import Empty, SimpleQueue
from typing import Any, Final

from requests import Response, Session

from ...conf import EtcdOptions
from ...conf.translation import localized_message
from ...exceptions import (
    InvalidCommandError,
    PeerError,
    PeerRejectedError,
    PeerUnavailableError,
    PeerUnreachableError,
    RaftConfigError,
    UnavailableError,
    noop,
)
from ...process.threads import run_in_thread
from ...transport import sessions

OLDEST_VERSION: Final = (3, 4, 17)
"""Before it, the gateway fails on an answer of more than 4 MB."""

MAX_SHOWN: Final = 200
STREAMED_BYTES: Final = 64 * 1024
SILENCE_SECONDS: Final = 60.0
"""A watch without a message for this long is started again: the connection may be dead."""
TRUSTED_SECONDS: Final = 2.0
"""For this long after a member has answered, it is used without being probed first."""
HEAD_START_SECONDS: Final = 0.2
"""If a probe takes longer than this, the next member is probed as well."""

UNAUTHENTICATED: Final = 16
PERMISSION_DENIED: Final = 7
"""gRPC status codes. The other codes are ambiguous, so those errors are recognised by message."""
OLD_TOKENS: Final = ("etcdserver: invalid auth token", "etcdserver: revision of auth store is old")
LEARNER: Final = "etcdserver: rpc not supported for learner"
OUT_OF_SPACE: Final = "etcdserver: mvcc: database space exceeded"
TOO_MANY_REQUESTS: Final = "etcdserver: too many requests"

SILENCE: Final = noop(
    "etcd does not answer: %(problems)s. Check `etcdctl endpoint health`, and the ENDPOINTS in "
    "RAFT_CONFIG['ETCD']. Reads continue with what this node has applied."
)

ETCD_RESPONSE_KEYS: Final = frozenset({"header", "result"})
"""Each answer of etcd has one of these fields; a stream has `result`."""

Answer = dict[str, Any]


class OutOfSpaceError(UnavailableError):
    """etcd has reached its quota. It stored the request that exceeded it, but no later one."""


class _TokenExpiredError(Exception):
    """The token is no longer valid: log in again."""


class _PermissionDeniedError(PeerRejectedError):
    """The user may not do this."""


class EtcdClient:
    """One per process; safe to share between threads."""

    def __init__(
        self, options: EtcdOptions, *, timeout_seconds: float, session: Session | None = None
    ) -> None:
        """`session` carries all requests; CA, CERT and KEY of `options` override its own."""
        self.options = options
        self.timeout_seconds = timeout_seconds
        self._token = ""
        self._is_supported = False
        self._preferred = 0
        self._answered_at = -math.inf
        self._session = session or sessions.default_session()

    def request(self, path: str, content: Mapping[str, Any]) -> Answer:
        """Post to the first member that answers.

        Raises UnavailableError (certainly not stored), PeerUnavailableError (it may have
        been), OutOfSpaceError (likewise), PeerRejectedError (an operator has to act),
        InvalidCommandError (too large).
        """
        problems: list[PeerUnavailableError] = []
        endpoints = self.options.endpoints
        if len(endpoints) > 1 and time.monotonic() > self._answered_at + TRUSTED_SECONDS:
            self._preferred = self._first_to_answer()
        for attempt in range(self._preferred, self._preferred + len(endpoints)):
            position = attempt % len(endpoints)
            try:
                answer = self._call(endpoints[position], path, content)
            except PeerUnavailableError as error:  # try the next one
                problems.append(error)
            except RaftConfigError as error:
                if _all_unreached(problems):
                    raise
                # An endpoint that did not answer may have stored the request that this one refuses.
                reasons = "; ".join(map(localized_message, [*problems, error]))
                raise PeerUnavailableError(SILENCE, problems=reasons) from error
            else:
                self._preferred, self._answered_at = position, time.monotonic()
                return answer
        reasons = "; ".join(map(localized_message, problems))
        if _all_unreached(problems):
            raise UnavailableError(SILENCE, problems=reasons)
        raise PeerUnavailableError(SILENCE, problems=reasons)

    def _first_to_answer(self) -> int:
        """The index of an endpoint that answers a linearizable read. Raises UnavailableError."""
        endpoints = self.options.endpoints
        outcomes: SimpleQueue[int | PeerUnavailableError] = SimpleQueue()

        def try_member(position: int) -> None:
            outcome: int | PeerUnavailableError = position
            try:
                read = {"key": encoded(f"{self.options.prefix}/tail".encode())}
                self._call(endpoints[position], "kv/range", read)
            except PeerUnavailableError as error:
                outcome = error
            except RaftConfigError:
                # A refusal is an answer too. The real request will get it and report it.
                pass
            finally:
                outcomes.put(outcome)

        untried = [(self._preferred + offset) % len(endpoints) for offset in range(len(endpoints))]
        problems: list[PeerUnavailableError] = []
        while len(problems) < len(endpoints):
            if untried:
                run_in_thread(partial(try_member, untried.pop(0)))
            with suppress(Empty):
                outcome = outcomes.get(timeout=HEAD_START_SECONDS if untried else None)
                if isinstance(outcome, int):
                    return outcome
                problems.append(outcome)
        raise UnavailableError(SILENCE, problems="; ".join(map(localized_message, problems)))

    @property
    def endpoint(self) -> str:
        """The endpoint that answered last."""
        return self.options.endpoints[self._preferred]

    def status(self, endpoint: str) -> Answer:
        """The state of the member at one endpoint; raises as `request`.

        Empty if only root may query it, as in etcd 3.5.28 and 3.6.0, and some releases after them.
        """
        try:
            return self._call(endpoint, "maintenance/status", {})
        except _PermissionDeniedError:
            return {}

    def require_supported_version(self) -> None:
        """Raise PeerRejectedError if etcd is too old, or as `request`. One success is enough."""
        if self._is_supported:
            return
        try:
            status = self.request("maintenance/status", {})
        except _PermissionDeniedError:  # only much later releases refuse this
            status = {}
        except PeerUnavailableError as error:  # this is a read, so nothing can have been stored
            raise UnavailableError(error.sentence, **error.facts) from error
        if error_of_version := version_error(self.endpoint, status):
            raise error_of_version
        self._is_supported = True

    def watch(self, key: str) -> Iterator[None]:
        """Yield at once, and then each time that the key may have changed.

        Stops when etcd cancels the watch or sends nothing for SILENCE_SECONDS. Raises as `request`.
        """
        endpoint = self.endpoint
        content = {"create_request": {"key": encoded(key.encode())}}
        response = self._post(endpoint, "watch", content, SILENCE_SECONDS)
        try:
            for line in filter(None, response.iter_lines(STREAMED_BYTES)):
                message = json.loads(line)
                if "canceled" in message.get("result", {"canceled": True}):
                    return
                yield
        except sessions.SEND_ERRORS as error:
            raise _failure(endpoint, error) from error
        finally:
            response.close()

    def close(self) -> None:
        self._session.close()

    def _call(self, endpoint: str, path: str, content: Mapping[str, Any]) -> Answer:
        try:
            return self._call_once(endpoint, path, content)
        except _TokenExpiredError:
            self._token = ""
        except PeerUnavailableError:
            # A token names an index of etcd's own log, which a restore starts again. Etcd then does
            # not refuse the token, but waits for that index, so log in again for the next request.
            self._token = ""
            raise
        try:
            return self._call_once(endpoint, path, content)
        except _TokenExpiredError as error:
            raise PeerRejectedError(
                noop("etcd at %(endpoint)s refuses the login: %(error)s"),
                endpoint=endpoint,
                error=error,
            ) from error

    def _call_once(self, endpoint: str, path: str, content: Mapping[str, Any]) -> Answer:
        response = self._post(endpoint, path, content, self.timeout_seconds)
        try:
            body = response.content
        except sessions.SEND_ERRORS as error:
            raise _failure(endpoint, error) from error
        return _answer(endpoint, response.status_code, body)

    def _post(
        self, endpoint: str, path: str, content: Mapping[str, Any], timeout_seconds: float
    ) -> Response:
        """Return the response with its body unread."""
        headers = {}
        if self.options.user and not path.startswith("auth/"):
            headers["Authorization"] = self._token or self._log_in(endpoint)
        options = self.options
        cert = (options.cert, options.key) if options.key else options.cert
        try:
            return sessions.post(
                self._session,
                f"{endpoint}/v3/{path}",
                json.dumps(content).encode(),
                headers,
                timeout_seconds,
                verify=options.ca or None,
                cert=cert or None,
            )
        except sessions.SEND_ERRORS as error:
            raise _failure(endpoint, error) from error

    def _log_in(self, endpoint: str) -> str:
        login = {"name": self.options.user, "password": self.options.password}
        self._token = str(self._call_once(endpoint, "auth/authenticate", login)["token"])
        return self._token


def version_error(endpoint: str, status: Answer) -> PeerRejectedError | None:
    """Return an error if the member with this status is too old, else None."""
    version = status.get("version", "")
    numbers = tuple(int(number) for number in re.findall(r"\d+", version))
    if not numbers or numbers >= OLDEST_VERSION:
        return None
    return PeerRejectedError(
        noop(
            "etcd at %(endpoint)s has version %(version)s, whose gateway cannot return a large "
            "backlog of changes. Upgrade it to %(oldest)s or later."
        ),
        endpoint=endpoint,
        version=version,
        oldest=".".join(map(str, OLDEST_VERSION)),
    )


def _all_unreached(problems: Iterable[PeerUnavailableError]) -> bool:
    """Whether it is certain that none of these endpoints received the request."""
    return all(isinstance(problem, PeerUnreachableError) for problem in problems)


def _answer(endpoint: str, status: int, body: bytes) -> Answer:
    """The content of an answer. Raises as `EtcdClient.request`."""
    try:
        content = dict(json.loads(body))
    except (ValueError, TypeError):  # not a JSON object, so this is not etcd
        content = {}
    if status == HTTPStatus.OK and content.keys() & ETCD_RESPONSE_KEYS:
        return content
    if isinstance(content.get("error"), dict):  # that of a stream, such as `lease/keepalive`
        content = content["error"]
    code = content.get("code")
    message = content.get("message") or ascii(body[:MAX_SHOWN].decode(errors="replace"))
    if code == UNAUTHENTICATED or message in OLD_TOKENS:
        raise _TokenExpiredError(message)
    if message == "etcdserver: request is too large":
        raise InvalidCommandError(
            noop("The change is larger than etcd accepts (--max-request-bytes).")
        )
    facts = {"endpoint": endpoint, "status": status, "says": message}
    if message == LEARNER:
        raise PeerUnreachableError(
            noop("%(endpoint)s is a learner, and does not answer requests"), endpoint=endpoint
        )
    if message == OUT_OF_SPACE:
        raise OutOfSpaceError(
            noop(
                "etcd at %(endpoint)s has reached its quota, so nothing can be changed. Compact "
                "and defragment it, or raise --quota-backend-bytes; then disarm its alarm."
            ),
            endpoint=endpoint,
        )
    if message == TOO_MANY_REQUESTS:
        raise UnavailableError(
            noop(
                "etcd at %(endpoint)s is overloaded. This attempt changed nothing; try again later."
            ),
            endpoint=endpoint,
        )
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status == HTTPStatus.REQUEST_TIMEOUT:
        raise PeerUnavailableError(
            noop("%(endpoint)s answers with status %(status)d: %(says)s"), **facts
        )
    error_class = _PermissionDeniedError if code == PERMISSION_DENIED else PeerRejectedError
    raise error_class(
        noop(
            "%(endpoint)s answers with status %(status)d: %(says)s. Correct RAFT_CONFIG['ETCD'], "
            "or what its user may do there."
        ),
        **facts,
    )


def _failure(endpoint: str, error: Exception) -> PeerError:
    kind, cause = sessions.classify_failure(error)
    if kind is PeerRejectedError:
        return kind(
            noop(
                "%(endpoint)s has no trusted certificate (%(error)s). Correct CA, CERT and KEY in "
                "RAFT_CONFIG['ETCD']."
            ),
            endpoint=endpoint,
            error=cause,
        )
    return kind(
        noop("%(endpoint)s does not answer (%(error)s)"),
        endpoint=endpoint,
        error=type(cause).__name__,
    )


def encoded(data: bytes) -> str:
    """Encode a key or value as etcd expects it in JSON."""
    return base64.b64encode(data).decode()


def decoded(text: str) -> bytes:
    return base64.b64decode(text)
