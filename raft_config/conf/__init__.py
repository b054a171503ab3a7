"""`settings.RAFT_CONFIG` as one frozen, typed object.

Read on access (`get_config()`), kept until `setting_changed` announces a new RAFT_CONFIG. A wrong
value raises a ConfigurationError that names the setting as the project wrote it and says what to
do; an unknown key is refused, because a misspelt one would silently mean its default.

Validation that needs the database, the network or another app is in `checks`. SETTINGS are passed
on as they are: `schema.declared()` turns them into `Setting` objects.
"""

from .loader import apps_of_tenants, get_config, given_keys, notice_tests, problems
from .options import ENGINES, ETCD, KEYS, EtcdOptions, FieldSpec, PeersProvider, RaftConfig, name_of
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
