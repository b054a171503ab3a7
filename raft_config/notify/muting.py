"""Whether this site may send notifications: production must, and a copy on staging must not.

The database alone cannot tell a move from a copy: both are in another place
(`storage.database_identity`). The site's Django settings usually can. So a replicated record lists
the *known* sites, those that have sent before, each with its place and a digest of its settings.

    the database is             with the settings of a known site  with other settings
    where it was                sends                              sends, unless it is a clone
    elsewhere, or restored      sends: it was moved                muted
    detached                    muted                              muted

A clone of a whole disk keeps its place. It is recognised if it shares neither a SECRET_KEY nor a
domain with any known site of that place: a deployment of production rarely replaces both at once.

A member of a cluster has better evidence, so `node.copies` decides whether it is a copy.
"""

from __future__ import annotations

import json
import uuid
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ..conf import site
from ..node.node import Node
from ..state_machine import BOOKMARKS, MUTED, MUTED_UNLESS_MOVED, Bookmark, Value
from ..storage.database_identity import MOVED, database_location, set_home, stored_home
from ..writing.sending.delivery import send

SITES: Final = f"{BOOKMARKS}*sites"
"""The record that lists the sites. A target's name cannot contain a star, so they cannot clash."""

KEPT_SITES: Final = 16
"""How many sites are remembered. Nodes, workers and releases may each have different settings."""
KEPT_DOMAINS: Final = 20


class Site(NamedTuple):
    place: str
    key: str
    """A digest of its SECRET_KEY."""
    domains: list[str]
    settings: str
    """A digest of its hosts, its DEBUG and the addresses of its targets."""


def is_muted(node: Node) -> bool:
    """Whether this site must not send. It only reads the local database, and raises its errors."""
    stored = node.storage.values([MUTED, SITES])
    known = _sites_in(stored)
    here = _this_site(node)
    keys = site.key_digests()
    is_known = any(
        known_site.key in keys and known_site.settings == here.settings for known_site in known
    )
    if MUTED in stored:
        was_moved = stored[MUTED].text == MUTED_UNLESS_MOVED and is_known
        if not was_moved:
            return True
    state = node.storage.load()
    if state is None or not state.is_alone:
        return node.copies.is_copy()
    same_place = [known_site for known_site in known if known_site.place == here.place]
    if same_place:
        return all(_is_unrelated(known_site, here, keys) for known_site in same_place)
    return not is_known and node.copies.is_copy()


def is_site_new(node: Node) -> bool:
    """Whether `remember_site` has something to store."""
    stored = node.storage.values([MUTED, SITES])
    return MUTED in stored or _this_site(node) not in _sites_in(stored)


def remember_site(node: Node, timeout_seconds: float | None = None) -> None:
    """Note that this site sends, so that it is recognised after a move. Raises as `send`."""
    stored = node.storage.values([MUTED, SITES])
    here = _this_site(node)
    known = _sites_in(stored)
    is_alone = node.state.is_alone
    if here not in known:
        if is_alone:
            # A single node has only one place. Forget the former ones, because a copy may reuse
            # their inode.
            known = [known_site._replace(place=here.place) for known_site in known]
        others = [known_site for known_site in known if known_site != here]
        kept = [*others, here][-KEPT_SITES:]
        text = json.dumps([known_site._asdict() for known_site in kept])
        index = stored[SITES].index if SITES in stored else 0
        send(Bookmark(uuid.uuid4().hex, SITES, text, index), timeout_seconds)
    if is_alone:
        home = stored_home(node.config.database)
        if home not in (here.place, MOVED):
            set_home(node.config.database, MOVED if home else here.place)  # "": not recorded yet
    if MUTED in stored:
        send(Bookmark(uuid.uuid4().hex, MUTED, None, stored[MUTED].index), timeout_seconds)


def unmute(node: Node) -> None:
    """Allow this site to send, at an operator's request. Raises as `send`."""
    if node.state.is_alone:
        set_home(node.config.database, database_location(node.config.database))
    node.copies.require_original()
    if is_muted(node) or node.storage.values([SITES]):  # an unused node must stay empty
        remember_site(node)


def _this_site(node: Node) -> Site:
    targets = sorted(target.digest for target in node.config.notify)
    domains = sorted(site.domains())[:KEPT_DOMAINS]
    return Site(
        database_location(node.config.database),
        site.key_digests()[0],
        domains,
        site.digest(targets),
    )


def _sites_in(stored: Mapping[str, Value]) -> list[Site]:
    """The sites in the record. Unknown fields, which a later release may add, are ignored."""
    sites = json.loads(stored[SITES].text) if SITES in stored else []
    return [Site(*(fields[name] for name in Site._fields)) for fields in sites]


def _is_unrelated(known: Site, here: Site, keys: Sequence[str]) -> bool:
    if not known.domains or not here.domains:
        return False
    return set(known.domains).isdisjoint(here.domains) and known.key not in keys
