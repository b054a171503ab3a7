"""Encrypts secrets in the log and at rest, with keys that the cluster does not replicate.

Each key is derived from one entry of RAFT_CONFIG["ENCRYPTION_KEYS"]. The first key encrypts, and
all keys decrypt. The cipher is Fernet (AES-128-CBC and HMAC-SHA256) from `cryptography`, which is
imported only here, and only if there is a secret.
"""

from __future__ import annotations

import base64
import hmac
import re
from contextlib import suppress
from functools import lru_cache
from importlib.util import find_spec
from typing import TYPE_CHECKING, Final

from ..conf import MAKE_KEY, get_config, name_of
from ..exceptions import SchemaError, noop
from .stored_format import parse_typed, typed_text
from .strict_json import require_text

if TYPE_CHECKING:
    from cryptography.fernet import Fernet

STORED: Final = "secret"
"""The type name in an encoded secret."""
_CONTEXT: Final = b"raft_config secret settings 1"
"""The key derivation context, so that the same secret used elsewhere gives a different key."""


class DecryptionError(SchemaError):
    """This process lacks the key of an encrypted value."""


def key_ids() -> tuple[str, ...]:
    """A fingerprint of each key, for other nodes to compare; the one that encrypts comes first."""
    keys = get_config().encryption_keys
    return tuple(hmac.digest(key.encode(), _CONTEXT, "sha256").hex()[:16] for key in keys)


def key_id_of(text: str) -> str | None:
    """The fingerprint of an encoded value's key; None if not encrypted. Raises as `decrypt`."""
    token = token_of(text)
    if token is None:
        return None
    position, _plaintext = _open(token)
    return key_ids()[position]


def encrypt(text: str) -> str:
    """Encrypt a string. Raises SchemaError if there is no key."""
    return _ring(SchemaError)[0].encrypt(text.encode()).decode()


def sealed(text: str) -> str:
    """Encrypt an encoded value and wrap it as a secret. Raises SchemaError if there is no key."""
    return typed_text(STORED, encrypt(text))


def decrypt(token: str) -> str:
    """Decrypt a token. Raises DecryptionError, or SchemaError for a malformed token."""
    return _open(token)[1]


def _open(token: str) -> tuple[int, str]:
    """The position of the key that decrypts the token, and the plaintext."""
    data = require_text(token).encode()
    ring = _ring(DecryptionError)
    from cryptography.fernet import InvalidToken  # noqa: PLC0415 -- optional

    # Python's base64 decoder ignores invalid characters (with a warning since 3.15).
    is_base64 = re.fullmatch(rb"[\w-]*={0,2}", data)
    if is_base64:
        for position, fernet in enumerate(ring):
            with suppress(InvalidToken, UnicodeDecodeError):
                return position, fernet.decrypt(data).decode()
    raise DecryptionError(
        noop("is encrypted with a key that is not among %(keys)s"), keys=name_of("ENCRYPTION_KEYS")
    )


def token_of(text: str) -> str | None:
    """The encrypted part of an encoded value; None if it is not encrypted."""
    if f'"{STORED}"' not in str(text):
        return None  # the usual case, which avoids parsing the value twice
    try:
        stored, token = parse_typed(text)
    except SchemaError:
        return None
    return token if stored == STORED and isinstance(token, str) else None


def needs_reencryption(text: str) -> bool:
    """Whether an encoded value is encrypted, but not with the first key.

    Raises SchemaError if no key of the ring decrypts it.
    """
    token = token_of(text)
    return token is not None and _open(token)[0] > 0


def obstacle() -> str:
    """Why this process cannot encrypt secrets; "" if it can."""
    missing = []
    if find_spec("cryptography") is None:
        missing.append("needs the package cryptography: pip install 'raft_config[secrets]'")
    if not get_config().encryption_keys:
        missing.append(f"needs {name_of('ENCRYPTION_KEYS')}. {MAKE_KEY}")
    return ". It also ".join(missing)


def _ring(error_class: type[SchemaError]) -> tuple[Fernet, ...]:
    if problem := obstacle():
        clause = problem.removesuffix(".")  # the sentence that quotes it adds the full stop
        raise error_class(f"is a secret, which {clause}")
    return _fernets(get_config().encryption_keys)


@lru_cache(maxsize=4)
def _fernets(keys: tuple[str, ...]) -> tuple[Fernet, ...]:
    from cryptography.fernet import Fernet  # noqa: PLC0415 -- optional
    from cryptography.hazmat.primitives.hashes import SHA256  # noqa: PLC0415
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF  # noqa: PLC0415

    # The entries are random, so no slow derivation is needed.
    derived = (HKDF(SHA256(), 32, None, _CONTEXT).derive(key.encode()) for key in keys)
    return tuple(Fernet(base64.urlsafe_b64encode(key)) for key in derived)
