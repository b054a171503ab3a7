"""Where notifications go. Only a project with NOTIFY loads this; `targets` reads the entries."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Target:
    """One entry of NOTIFY."""

    name: str
    """Messages and the stored position use it, because a URL is a secret."""
    kind: str
    address: Any = field(repr=False)
    """The URL, the mail addresses, or the callable or its path."""
    digest: str = ""
    """Of the address. It shows that the address has changed, without revealing it."""
    keys: tuple[bytes, ...] = field(default=(), repr=False)
    headers: tuple[tuple[str, str], ...] = field(default=(), repr=False)
    groups: tuple[str, ...] | None = None
