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


def _url(given: Any) -> Address:
    if not given:
        raise WrongValueError("is empty. Is its environment variable set?")
    found = _URL.fullmatch(given) if isinstance(given, str) else None
    with suppress(ValueError):  # the port is not a number
        if found and urlsplit(given).port != 0:
            scheme, login, rest = found.groups()
            pair = unquote_to_bytes(login if ":" in login else f"{login}:") if login else b""
            basic = f"Basic {b64encode(pair).decode()}" if pair else ""
            return Address(scheme + rest, scheme + rest, basic)
    raise WrongValueError("must be a URL with http or https, in ASCII, without spaces.")


def _mail_addresses(given: Any) -> Address:
    pairs = [_mail_address(address) for address in _texts(given)]
    addresses = tuple(formataddr(pair) if pair[0] else pair[1] for pair in pairs)
    return Address(addresses, " ".join(sorted(address for _name, address in pairs)))


def _mail_address(given: str) -> tuple[str, str]:
    """Return the display name, which may be empty, and the address."""
    is_named = re.fullmatch(r'("[^"]*" *|[^"<>@,;:]*)<[^<>]+>', given)
    name, address = parseaddr(given) if is_named else ("", given)
    with suppress(ValidationError, UnicodeError):
        validate_email(address)
        if given.isprintable() and (not name or address.isascii()):
            return name, address
    raise WrongValueError(
        f"has {given!r}, which is not a mail address such as 'ops@example.com' or "
        "'Ops <ops@example.com>'."
    )


def _callable(given: Any) -> Address:
    call: Any = callable_or_path(given or "")
    named = call if hasattr(call, "__qualname__") else type(call)
    path = call if isinstance(call, str) else f"{named.__module__}.{named.__qualname__}"
    return Address(call, path)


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
    found: dict[str, Target] = {}
    problems = []
    for number, entry in enumerate(entries, start=1):
        try:
            target = _target(entry)
            if found.setdefault(target.name, target) is not target:
                raise WrongValueError(f"{target.name} is taken; give it a NAME of its own.")  # noqa: TRY301
        except WrongValueError as error:  # noqa: PERF203 - each one is reported
            problems.append(f"Entry {number} of {name_of('NOTIFY')} is left out: {error}")
    return tuple(found.values()), problems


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
    address: Address = _checked(kind, KINDS[kind].read, entry[kind])
    digest = sha256(address.identity.encode()).hexdigest()[:8]
    headers = _checked("HEADERS", _headers, entry.get("HEADERS", {}))
    if address.authorization:
        if "Authorization" in headers:
            raise WrongValueError("it has both a user in its URL and a header Authorization.")
        headers["Authorization"] = address.authorization
    return Target(
        name=_checked("NAME", identifier, entry.get("NAME", f"{kind.lower()}-{digest}")),
        kind=kind,
        address=address.value,
        digest=digest,
        keys=_checked("SECRET", _keys, entry.get("SECRET")) if "SECRET" in known else (),
        headers=tuple(headers.items()),
        groups=_checked("GROUPS", _texts, entry["GROUPS"]) if "GROUPS" in entry else None,
    )


def _checked(key: str, parse: Callable[[Any], Any], given: object) -> Any:
    try:
        return parse(given)
    except WrongValueError as error:
        raise WrongValueError(f"{key} {error}") from None


def _texts(given: object) -> tuple[str, ...]:
    found = [given] if isinstance(given, str) else given
    if isinstance(found, list | tuple) and found and all(isinstance(entry, str) for entry in found):
        return tuple(found)
    raise WrongValueError("must be a string, or a list of one or more strings.")


def _headers(given: object) -> dict[str, str]:
    if not isinstance(given, dict) or not all(_HEADER.fullmatch(str(name)) for name in given):
        raise WrongValueError("must be a dict such as {'Authorization': 'Bearer ...'}.")
    for name, value in given.items():
        if _OWN_HEADER.fullmatch(str(name)):
            raise WrongValueError(f"cannot replace the header {name}.")
        if not (isinstance(value, str) and value and value.isascii() and value.isprintable()):
            raise WrongValueError(f"needs one line of ASCII as the value of {name}.")
    return {str(name).title(): value for name, value in given.items()}


def _keys(given: object) -> tuple[bytes, ...]:
    secrets = _texts(given)
    with suppress(ValueError):
        keys = tuple(b64decode(secret.removeprefix("whsec_"), validate=True) for secret in secrets)
        if min(map(len, keys)) >= MIN_KEY_BYTES:
            return keys
    raise WrongValueError(
        f"must be at least {MIN_KEY_BYTES} bytes in base64, after an optional 'whsec_'. "
        "Make one with: openssl rand -base64 32"
    )
