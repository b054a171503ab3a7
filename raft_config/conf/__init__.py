"""`settings.RAFT_CONFIG` as one frozen, typed object.

`get_config()` reads the setting on first use, and caches it until `setting_changed` reports a new
RAFT_CONFIG. An invalid value raises a ConfigurationError that names the key as the project wrote it
and says what to do. An unknown key is rejected, because a misspelt key would silently leave the
default in place.

Validation that needs the database, the network or another app is in `checks`. SETTINGS are passed
on as they are: `schema.declared()` turns them into `Setting` objects.
"""

from typing import TYPE_CHECKING

from .._lazy import exports

if TYPE_CHECKING:
    from .loader import apps_of_tenants, get_config, given_keys, notice_tests, problems
    from .options import (
        ENGINES,
        ETCD,
        KEYS,
        EtcdOptions,
        FieldSpec,
        PeersProvider,
        RaftConfig,
        name_of,
    )
    from .parsers import MAKE_KEY, close_match, did_you_mean, url_problem

__all__ = [
    "ENGINES",
    "ETCD",
    "KEYS",
    "MAKE_KEY",
    "EtcdOptions",
    "FieldSpec",
    "PeersProvider",
    "RaftConfig",
    "apps_of_tenants",
    "close_match",
    "did_you_mean",
    "get_config",
    "given_keys",
    "name_of",
    "notice_tests",
    "problems",
    "url_problem",
]

_NAMES = {
    ".loader": ["apps_of_tenants", "get_config", "given_keys", "notice_tests", "problems"],
    ".options": [
        "ENGINES",
        "ETCD",
        "KEYS",
        "EtcdOptions",
        "FieldSpec",
        "PeersProvider",
        "RaftConfig",
        "name_of",
    ],
    ".parsers": ["MAKE_KEY", "close_match", "did_you_mean", "url_problem"],
}

# Lazy, because Python locks a module before its package. If this file imported its modules, two
# threads could deadlock: one that begins with `conf`, and one that begins with `conf.isolation`.
if not TYPE_CHECKING:
    __getattr__ = exports(__name__, _NAMES, submodules=True, cache=True)
