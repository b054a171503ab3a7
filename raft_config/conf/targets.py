"""Parses RAFT_CONFIG["NOTIFY"]. URLs and headers are secrets, so messages never include them.

An invalid entry is skipped, and the others still work: a mistake here must not take the site down.
"""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from email.utils import formataddr, parseaddr
from hashlib import sha256
from typing import Any, Final, NamedTuple
from urllib.parse import unquote_to_bytes, urlsplit

from django.core.exceptions import ValidationError
from django.core.validators import validate_email

from .notify_target import Target
from .options import name_of
from .parsers import WrongValueError, callable_or_path, did_you_mean, identifier

MIN_KEY_BYTES: Final = 24
"""The minimum that the Standard Webhooks specification sets."""

_URL: Final = re.compile(r"(?=[!-~]+\Z)(https?://)(?:([^/?#]*)@)?([^/?#@]+(?:[/?].*)?)")
_HEADER: Final = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)
_OWN_HEADER: Final = re.compile(r"(?i)content-(type|length)|transfer-encoding|webhook-.*")


class Address(NamedTuple):
    value: object
    identity: str
    """An identifying string that is the same in every process, and has no password."""
    authorization: str = ""
    """The Authorization header for the credentials that were in the URL."""


@dataclass(frozen=True, slots=True)
class TargetKind:
    """A kind of target. `notify.channels` has the code that delivers to each kind."""

    read: Callable[[Any], Address]
    """Parses the address. Raises WrongValueError; the kind's name is prefixed to its message."""
    is_secret: bool
    """Whether Django's error pages must not show the address."""
    keys: tuple[str, ...] = ()
    """The keys that an entry of this kind may have besides NAME and GROUPS."""
    interval_seconds: float = 0.0
    """The minimum time between two messages."""


class HiddenText(str):
    """A string with a masked repr: Django's error reports mask only keys such as SECRET."""

    __slots__ = ()

    def __repr__(self) -> str:
        return repr("********")


def _url(value: Any) -> Address:
    if not value:
        raise WrongValueError("is empty. Is its environment variable set?")
    match = _URL.fullmatch(value) if isinstance(value, str) else None
    with suppress(ValueError):  # the port is not a number
        if match and urlsplit(value).port != 0:
            scheme, login, rest = match.groups()
            url = scheme + rest
            if not login:
                return Address(value=url, identity=url)
            if ":" not in login:
                login += ":"  # an empty password
            credentials = b64encode(unquote_to_bytes(login)).decode()
            return Address(value=url, identity=url, authorization=f"Basic {credentials}")
    raise WrongValueError("must be a URL with http or https, in ASCII, without spaces.")


def _mail_addresses(value: Any) -> Address:
    pairs = [_mail_address(address) for address in _strings(value)]
    recipients = tuple(formataddr((name, address)) if name else address for name, address in pairs)
    identity = " ".join(sorted(address for _name, address in pairs))
    return Address(recipients, identity)


def _mail_address(text: str) -> tuple[str, str]:
    """Return the display name, which may be empty, and the address."""
    is_named = re.fullmatch(r'("[^"]*" *|[^"<>@,;:]*)<[^<>]+>', text)
    name, address = parseaddr(text) if is_named else ("", text)
    with suppress(ValidationError, UnicodeError):
        validate_email(address)
        if text.isprintable() and (not name or address.isascii()):
            return name, address
    raise WrongValueError(
        f"has {text!r}, which is not a mail address such as 'ops@example.com' or "
        "'Ops <ops@example.com>'."
    )


def _callable(value: Any) -> Address:
    call: Any = callable_or_path(value or "")
    if isinstance(call, str):
        return Address(value=call, identity=call)
    named = call if hasattr(call, "__qualname__") else type(call)
    return Address(value=call, identity=f"{named.__module__}.{named.__qualname__}")


KINDS: Final[Mapping[str, TargetKind]] = {
    "WEBHOOK": TargetKind(_url, is_secret=True, keys=("SECRET", "HEADERS"), interval_seconds=0.1),
    "SLACK": TargetKind(_url, is_secret=True, keys=("HEADERS",), interval_seconds=1.0),
    "MAIL": TargetKind(_mail_addresses, is_secret=False, interval_seconds=1.0),
    "CALL": TargetKind(_callable, is_secret=False),
}
"""The kinds, by the key of a NOTIFY entry that holds the address."""


def read_targets(value: object) -> tuple[tuple[Target, ...], list[str]]:
    """Return the valid targets, and a message for each mistake."""
    entries = value if isinstance(value, list | tuple) else [value]
    for entry in entries:
        _hide_secrets(entry)
    if entries is not value:
        problem = "must be a list of dicts, such as [{'MAIL': ['team@example.com']}]."
        return (), [f"{name_of('NOTIFY')} {problem}"]
    targets: dict[str, Target] = {}
    problems = []
    for number, entry in enumerate(entries, start=1):
        try:
            target = _target(entry)
            if target.name in targets:
                raise WrongValueError(f"{target.name} is taken; give it a NAME of its own.")  # noqa: TRY301
            targets[target.name] = target
        except WrongValueError as error:  # noqa: PERF203 - each one is reported
            problems.append(f"Entry {number} of {name_of('NOTIFY')} is left out: {error}")
    return tuple(targets.values()), problems


def _hide_secrets(entry: object) -> None:
    """Mask all values but those known to be harmless, so that a misspelt key leaks nothing."""
    shown = {"NAME", "GROUPS", *(key for key, kind in KINDS.items() if not kind.is_secret)}
    if isinstance(entry, dict):
        entry.update({key: _hidden(entry[key]) for key in entry.keys() - shown})


def _hidden(value: object) -> object:
    if isinstance(value, dict):
        return {key: _hidden(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [_hidden(inner) for inner in value]
    if isinstance(value, tuple):
        return tuple(_hidden(inner) for inner in value)
    return HiddenText(value) if isinstance(value, str) else value


def _target(entry: object) -> Target:
    if not isinstance(entry, dict) or len(entry.keys() & KINDS) != 1:
        raise WrongValueError(f"it must be a dict with exactly one of {', '.join(KINDS)}.")
    (kind,) = entry.keys() & KINDS
    known = (kind, "NAME", "GROUPS", *KINDS[kind].keys)
    for key in entry.keys() - known:
        raise WrongValueError(f"it has a wrong key {key!r}. {did_you_mean(str(key), known)}")
    address: Address = _parse_key(kind, KINDS[kind].read, entry[kind])
    digest = sha256(address.identity.encode()).hexdigest()[:8]
    headers = _parse_key("HEADERS", _headers, entry.get("HEADERS", {}))
    if address.authorization:
        if "Authorization" in headers:
            raise WrongValueError("it has both a user in its URL and a header Authorization.")
        headers["Authorization"] = address.authorization
    return Target(
        name=_parse_key("NAME", identifier, entry.get("NAME", f"{kind.lower()}-{digest}")),
        kind=kind,
        address=address.value,
        digest=digest,
        keys=_parse_key("SECRET", _keys, entry.get("SECRET")) if "SECRET" in known else (),
        headers=tuple(headers.items()),
        groups=_parse_key("GROUPS", _strings, entry["GROUPS"]) if "GROUPS" in entry else None,
    )


def _parse_key(key: str, parse: Callable[[Any], Any], value: object) -> Any:
    try:
        return parse(value)
    except WrongValueError as error:
        raise WrongValueError(f"{key} {error}") from None


def _strings(value: object) -> tuple[str, ...]:
    if isinstance(value, str):
        return (value,)
    if isinstance(value, list | tuple) and value and all(isinstance(entry, str) for entry in value):
        return tuple(value)
    raise WrongValueError("must be a string, or a list of one or more strings.")


def _headers(headers: object) -> dict[str, str]:
    if not isinstance(headers, dict) or not all(_HEADER.fullmatch(str(name)) for name in headers):
        raise WrongValueError("must be a dict such as {'Authorization': 'Bearer ...'}.")
    for name, value in headers.items():
        if _OWN_HEADER.fullmatch(str(name)):
            raise WrongValueError(f"cannot replace the header {name}.")
        if not (isinstance(value, str) and value and value.isascii() and value.isprintable()):
            raise WrongValueError(f"needs one line of ASCII as the value of {name}.")
    return {str(name).title(): value for name, value in headers.items()}


def _keys(value: object) -> tuple[bytes, ...]:
    secrets = _strings(value)
    with suppress(ValueError):
        keys = tuple(b64decode(secret.removeprefix("whsec_"), validate=True) for secret in secrets)
        if min(map(len, keys)) >= MIN_KEY_BYTES:
            return keys
    raise WrongValueError(
        f"must be at least {MIN_KEY_BYTES} bytes in base64, after an optional 'whsec_'. "
        "Make one with: openssl rand -base64 32"
    )
