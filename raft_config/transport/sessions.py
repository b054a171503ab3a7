"""The `requests` sessions through which this node reaches its peers and etcd.

The default session omits these features of `requests`, which a signed call between nodes must not
use:

    proxies of the environment   HTTP_PROXY is meant for the internet. Heartbeats through it would
                                 make elections depend on one more machine.
    .netrc                       The signature proves who is calling. A password that was meant for
                                 another program on that host is not sent along.
    cookies                      Nodes have no logins with each other, and many threads share a
                                 session: a jar that changes under them is of no use here.
    redirects                    A signature is valid for one path on one node.
    repeated attempts            So is its nonce, and only the caller knows if repeating is safe.

A project that needs a proxy or client certificates sets its own session in
`RAFT_CONFIG["SESSION"]`. That session controls all of these features itself, except for redirects,
which are never followed.
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from http.cookiejar import DefaultCookiePolicy
from typing import Any, Final

from django.utils.module_loading import import_string
from requests import PreparedRequest, Response, Session
from requests.adapters import HTTPAdapter
from requests.exceptions import ProxyError, SSLError
from urllib3 import exceptions as urllib3_errors

from ..compat import socket_of, without_instrumentation
from ..conf import RaftConfig, name_of
from ..exceptions import (
    ConfigurationError,
    PeerError,
    PeerRejectedError,
    PeerSilentError,
    PeerUnavailableError,
    PeerUnreachableError,
)

CONNECT_TIMEOUT_SECONDS: Final = 1.0
MAX_CONNECTIONS: Final = 64
"""Idle connections that a session keeps to one host; more threads than that open new ones."""

SEND_ERRORS: Final = (OSError, ValueError, urllib3_errors.HTTPError)
"""What `post` raises; `classify_failure` classifies it."""
_FILE_ERRORS: Final = (FileNotFoundError, PermissionError, IsADirectoryError)
_BROKEN_TLS: Final = ("BAD_RECORD_MAC", "UNEXPECTED_EOF_WHILE_READING", "(EOF)")
"""Signs of a broken connection, which says nothing about the certificates or the request."""


def make_session(config: RaftConfig) -> Session:
    """Return a session for one peer, the project's own if it has one. Raises ConfigurationError."""
    option = config.session
    if option is None:
        return default_session()
    try:
        source = import_string(option) if isinstance(option, str) else option
        session = source if isinstance(source, Session) else source()
    except Exception as error:
        problem = f"does not return a session: {type(error).__name__}: {error}"
        raise ConfigurationError(name_of("SESSION"), problem) from error
    if not isinstance(session, Session):
        problem = f"must be or return a requests.Session, not {type(session).__name__}."
        raise ConfigurationError(name_of("SESSION"), problem)
    return session


def default_session() -> Session:
    session = Session()
    session.trust_env = False
    session.headers.clear()
    session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=()))
    for scheme in ("http://", "https://"):
        session.mount(scheme, PeerAdapter(pool_maxsize=MAX_CONNECTIONS))
    return session


class PeerAdapter(HTTPAdapter):
    """Trusts the authorities of the system."""

    def build_connection_pool_key_attributes(
        self, request: PreparedRequest, verify: Any, cert: Any = None
    ) -> Any:
        """Drop the shared TLS context of requests 2.32.3 and 2.32.4, which trusts only certifi."""
        host, pool_options = super().build_connection_pool_key_attributes(request, verify, cert)
        pool_options.pop("ssl_context", None)
        return host, pool_options

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Trust the system's CAs and SSL_CERT_FILE, unless the caller names other CAs.

        `requests` would use the certifi package's bundle, which an operator cannot add to.
        """
        super().cert_verify(conn, url, verify, cert)  # type: ignore[no-untyped-call]
        if verify is True:
            conn.ca_certs = None


@without_instrumentation()
def post(
    session: Session,
    url: str,
    body: bytes,
    headers: Mapping[str, str],
    timeout_seconds: float,
    *,
    upload_seconds: float = 0.0,
    verify: str | None = None,
    cert: str | tuple[str, str] | None = None,
) -> Response:
    """Send one POST; return the response with its body unread. Raises one of SEND_ERRORS.

    `timeout_seconds` limits each wait for the peer. `upload_seconds` is how much of that the body
    may need on a slow link.
    """
    # urllib3 applies the timeout for connecting to sending the body too.
    send_seconds = min(CONNECT_TIMEOUT_SECONDS + upload_seconds, timeout_seconds)
    own_hooks = session.hooks.get("response") or []
    hooks = [own_hooks] if callable(own_hooks) else own_hooks
    return session.post(
        url,
        data=body,
        headers={"Accept-Encoding": "identity", "Content-Type": "application/json", **headers},
        timeout=(send_seconds, timeout_seconds),
        allow_redirects=False,
        stream=True,
        # Explicit, because REQUESTS_CA_BUNDLE would override the session's own.
        verify=verify or session.verify,
        cert=cert,
        hooks={"response": [*hooks, _hide_redirect]},
    )


def _hide_redirect(response: Response, *_: Any, **__: Any) -> None:
    # Even if it does not follow a redirect, `requests` reads its whole body, which may be endless.
    response.headers.pop("Location", None)


def certificate_expiry(response: Response) -> float | None:
    """When the certificate of the server expires; None if none was verified.

    Call it before the body is read.
    """
    try:
        certificate = socket_of(response.raw).getpeercert()
        return ssl.cert_time_to_seconds(certificate["notAfter"])
    except (AttributeError, KeyError, TypeError):  # no TLS, or a session with its own adapter
        return None


def classify_failure(error: Exception) -> tuple[type[PeerError], BaseException]:
    """Return what the caller may conclude from an error of `post`, and the cause to show."""
    cause = _cause_of(error)
    if isinstance(cause, urllib3_errors.ConnectTimeoutError) or isinstance(error, ProxyError):
        return PeerUnreachableError, cause.__cause__ or cause
    if isinstance(cause, urllib3_errors.ReadTimeoutError):
        return PeerSilentError, cause
    # A certificate file cannot be read. For a missing one, `requests` raises a plain OSError.
    is_file_error = isinstance(cause, _FILE_ERRORS) or type(error) is OSError
    is_broken = any(symptom in str(cause) for symptom in _BROKEN_TLS)
    is_tls_error = isinstance(error, SSLError) and not is_broken
    if is_file_error or is_tls_error or isinstance(error, ValueError):
        return PeerRejectedError, cause
    return PeerUnavailableError, cause


def _cause_of(error: BaseException) -> BaseException:
    """Return the underlying error that requests and urllib3 have wrapped."""
    inner = error.args[0] if error.args else None
    if isinstance(inner, urllib3_errors.MaxRetryError):
        return inner.reason or inner
    if isinstance(inner, urllib3_errors.ProtocolError) and isinstance(inner.args[-1], Exception):
        return inner.args[-1]
    return inner if isinstance(inner, Exception) else error
