"""Whether secrets can be decrypted, here and on the other nodes.

Each node reads ENCRYPTION_KEYS from its own Django settings, so the keys may differ between nodes.
Nodes compare fingerprints, and a node without the key of a secret serves the setting's default.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress

from ... import history
from ...exceptions import ConfigurationError, InvalidCommandError, noop
from ...live.cache import latest
from ...node.node import Node
from ...schema import DecryptionError, SchemaError, setting_of
from ...schema.encryption import key_id_of, token_of
from ...state_machine import Scheduled, State, Value


def require_known_keys(node: Node, texts: Iterable[str]) -> None:
    """Raise InvalidCommandError if another node reports that it lacks a key needed for `texts`.

    A node that does not answer does not block the change. If it lacks the key, `raft_doctor` on
    that node reports the secret once it arrives.
    """
    needed = set()
    for text in filter(token_of, texts):
        with suppress(SchemaError):  # this node cannot decrypt it, so its key is unknown
            needed.add(key_id_of(text))
    if not needed:
        return
    keys_by_node = node.keys_of_others()
    lacking = [node_id for node_id, keys in keys_by_node.items() if not needed.issubset(keys)]
    if lacking:
        raise InvalidCommandError(
            noop(
                "Nothing was changed: the secret is encrypted with a key that these nodes lack: "
                "%(nodes)s. Give every node the same ENCRYPTION_KEYS, restart it, and try again."
            ),
            nodes=", ".join(sorted(lacking)),
        )


def lacks_key() -> bool:
    """Whether this process lacks the key of a current or a scheduled value."""
    try:
        loaded = latest()
    except ConfigurationError:  # the checks report it
        return False
    if loaded.lacks_key:
        return True
    has_secrets = any(setting.secret for setting in loaded.declared.values())
    return has_secrets and bool(undecryptable({}, history.scheduled()))


def undecryptable(values: Mapping[str, Value], scheduled: Iterable[Scheduled]) -> list[str]:
    """The declared settings with a stored or scheduled value whose key this process lacks."""
    texts = list(State(dict(values)).texts())
    for row in scheduled:
        texts += [(name, text) for name, text in row.values.items() if text]
    names = set()
    for name, text in texts:
        setting = setting_of(name)
        if setting is None or setting.is_from_environment:
            continue
        try:
            key_id_of(text)
        except DecryptionError:
            names.add(name)
        except SchemaError:
            continue  # no key would help; `Loaded.unreadable` reports this value
    return sorted(names)
