"""Names the logs of one site so that a node can tell them from those of other sites.

Each repair and each move starts a new generation. A node that was away, or an etcd that was
restored, may be several generations behind. So a generation ends like the one that it continues,
and all with the same ending are one *family*. Elsewhere a generation is only compared as a whole.
"""

from __future__ import annotations

import uuid
from typing import Final

FAMILY_CHARACTERS: Final = 15
SEPARATOR: Final = "-"


def first_generation() -> str:
    """The generation of a log that continues no other."""
    return uuid.uuid4().hex


def next_generation(generation: str) -> str:
    """The generation that continues a log in etcd."""
    own_part = uuid.uuid4().hex[: FAMILY_CHARACTERS + 1]
    return f"{own_part}{SEPARATOR}{_family(generation)}"


def generation_after_raft(generation: str) -> str:
    """The generation that continues a cluster of the built-in Raft.

    Unless that cluster came from etcd, it starts a family: sites whose PEERS have the same names
    have the same first generation.
    """
    return next_generation(generation) if SEPARATOR in generation else first_generation()


def are_related(one: str, other: str) -> bool:
    return _family(one) == _family(other)


def _family(generation: str) -> str:
    return generation[-FAMILY_CHARACTERS:]
