"""Identifies the author of a request for approval.

Each node has its own users, so across nodes only the user name is compared. On the node where a
request was filed, the account is compared too, because it may be renamed while the request is open.
"""

from __future__ import annotations

import hashlib
import unicodedata
from contextlib import suppress
from typing import Any

from django.apps import apps
from django.contrib.auth import get_user_model
from django.core.exceptions import ObjectDoesNotExist

from ...conf import get_config
from ...state_machine import ChangeRequest, Note
from ..building.command_builder import username_of


def find_account(user: object) -> Any:
    """The user on this node who is named `user`, or None. A user object is returned unchanged."""
    if hasattr(user, "has_perm"):
        return user
    if apps.is_installed("django.contrib.auth"):
        with suppress(ObjectDoesNotExist):
            return get_user_model()._default_manager.get_by_natural_key(str(user))  # noqa: SLF001
    return None


def account_note(user: object) -> Note:
    """A note that identifies the author's account on this node; empty if there is no account.

    It is stored in the command within a request. An approval replaces that note, so earlier
    releases ignore it.
    """
    key = getattr(find_account(user), "pk", None)
    if key is None:
        return Note()
    return Note(user=hashlib.sha256(str(key).encode()).hexdigest(), node=get_config().node_id)


def is_author(user: object, request: ChangeRequest) -> bool:
    """Whether this user filed the request. Case is ignored: "Ada" may be "ada" on another node."""
    if _normalize(username_of(user)) == _normalize(request.note.user):
        return True
    account = request.command.note
    return bool(account.user) and account == account_note(user)


def _normalize(username: str) -> str:
    return unicodedata.normalize("NFKC", username).strip().casefold()
