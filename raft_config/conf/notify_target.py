"""A notification target. Imported only if NOTIFY is set; `targets` parses the entries."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Target:
    """One entry of NOTIFY."""

    name: str
    """Identifies the target in messages and in its stored position, because a URL is a secret."""
    kind: str
    address: Any = field(repr=False)
    """The URL, the mail addresses, or the callable or its path."""
    digest: str = ""
    """A digest of the address. It shows that the address has changed, without revealing it."""
    keys: tuple[bytes, ...] = field(default=(), repr=False)
    headers: tuple[tuple[str, str], ...] = field(default=(), repr=False)
    groups: tuple[str, ...] | None = None
