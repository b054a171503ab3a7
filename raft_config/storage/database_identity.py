"""Identifies a node's database, by its place and by marks, to distinguish it from copies.

A copy has every row of the original. So the node's row stores its *home*: the *place* at which the
database was last known to be the node's own. A place is a property that a dump or a copied file
does not preserve.

    SQLite       the inode of the file
    PostgreSQL   the identifier of the server's data, which a standby shares, and the database's oid
    MySQL        the database's name, and the time at which one of its tables was created

A clone of a whole disk has the same place. Only a *mark* distinguishes it: a random string that is
written into one database, and then searched for in the other. `node.copies` decides what to do
about places and marks.
"""

from __future__ import annotations

import secrets
from pathlib import Path
from typing import Final

from django.db.models import F, TextField, Value
from django.db.models.functions import Concat, Left

from ..models import Node
from .local.files import database_file, is_in_memory
from .queries import vendor_of

ELSEWHERE: Final = "elsewhere"
"""The home of a copy whose original has been found running. No real place has this name."""

MOVED: Final = "moved"
"""The home of a single node that was moved. The old inode is dropped, as a copy may reuse it."""

KEPT_MARK_CHARACTERS: Final = 1024
"""Several processes may leave a mark at once, so the last 64 are kept."""


def database_location(alias: str) -> str:
    """Return the database's current place, which restarts and other host names do not change."""
    vendor = vendor_of(alias)
    if not vendor.is_file:
        return vendor.place()
    if is_in_memory(vendor.connection):
        return "memory"
    return str(Path(database_file(alias)).stat().st_ino)


def stored_home(alias: str) -> str:
    """What `set_home` has stored; "" if only an earlier release has used the database."""
    return Node.objects.using(alias).values_list("home", flat=True).first() or ""


def set_home(alias: str, home: str) -> None:
    """Store a place, ELSEWHERE or MOVED as the home, and add a mark that earlier copies lack."""
    Node.objects.using(alias).update(home=home)
    leave_mark(alias)


def leave_mark(alias: str) -> str:
    mark = secrets.token_hex(8)
    marks = Concat(Value(mark), F("marks"), output_field=TextField())
    Node.objects.using(alias).update(marks=Left(marks, KEPT_MARK_CHARACTERS))
    return mark


def marks_in(alias: str) -> str:
    """The latest marks, as one string."""
    return Node.objects.using(alias).values_list("marks", flat=True).first() or ""
