"""Keeps the values of the node in memory, for each process.

    nothing has changed        -> the values that were loaded last    (compares a word of memory)
    otherwise                  -> load them again, in one query

If nothing can be loaded (before `migrate`, without the database, in a test that must not use it),
reads get the values that were loaded last, or the declared defaults.

A request can keep one version: see `pins`. `config` itself is in `reader` and `config_object`.
"""

from __future__ import annotations

import logging
import threading
import time
import warnings
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from inspect import currentframe
from itertools import takewhile
from traceback import walk_stack
from typing import TYPE_CHECKING, Any, Final

from django.apps import apps
from django.core.exceptions import AppRegistryNotReady
from django.core.signals import setting_changed
from django.db import Error as DatabaseFailure
from django.dispatch import receiver

from .. import storage  # its functions import the models, when they are called
from ..compat import FORBIDDEN_IN_TEST, is_under_test
from ..conf import RaftConfig, get_config
from ..exceptions import ConfigurationError, NoTestDatabaseError
from ..schema import Conditional, SchemaError, Setting, declared, environment_values, resolve
from ..schema.resolution import clean_each
from ..state_machine import has_conditions, is_off
from ..storage.local.version_file import VERSION, VersionFile, version_file_of
from ..storage.queries import MAX_KEYS, Identity, query_apart, query_current
from .loaded import Loaded
from .tracebacks import hides_secrets

if TYPE_CHECKING:
    from ..state_machine import Value
    from ..storage.recent_applies import RecentApplies

logger = logging.getLogger("raft_config")

RETRY_SECONDS = 1.0
"""After a failure to load, reads try again after this time, or when there are newer values."""

NO_TOKEN: Final = -1
"""The token of values that have to be loaded again in any case."""

Layer = Mapping[str, Any]


class ProcessValues:
    """The values of this process. They are replaced as a whole, so reading needs no lock."""

    __slots__ = ("failed", "layers", "loaded", "overlay", "retry_at", "without_conditions")

    def __init__(self) -> None:
        self.layers: list[Layer] = []
        self.overlay: Mapping[str, Any] = {}
        """All layers of values that tests have added, as one; later ones win."""
        self.forget()

    def add_layer(self, values: Mapping[str, Any]) -> Layer:
        """Let all threads read these values, until `remove_layer`. Raises ValidationError."""
        layer = {name: value for name, (value, _text) in clean_each(values).items()}
        with _overlay_lock:
            self.layers.append(layer)
            self._merge_layers()
        return layer

    def remove_layer(self, layer: Layer) -> None:
        # By identity: of two that overlap in threads or tasks, either may end first.
        with _overlay_lock:
            self.layers = [each for each in self.layers if each is not layer]
            self._merge_layers()

    def _merge_layers(self) -> None:
        self.overlay = {name: value for layer in self.layers for name, value in layer.items()}

    def forget(self) -> None:
        self.loaded: Loaded | None = None
        self.failed: tuple[int, Mapping[str, Setting]] | None = None
        """The token and declarations for which loading failed."""
        self.retry_at = 0.0
        self.without_conditions: tuple[object, set[str]] = (None, set())
        """A token, and names that have no conditions for as long as it stays the same."""


state: Final = ProcessValues()
_overlay_lock: Final = threading.Lock()
_load_listeners: Final[list[Callable[[], None]]] = []


def on_load(call: Callable[[], None]) -> None:
    """Call this function whenever this process has loaded values."""
    _load_listeners.append(call)


def latest() -> Loaded:
    """The values that this node has applied last."""
    config, settings = get_config(), declared()
    file = version_file_of(config)
    token, loaded = file.token(), state.loaded
    if loaded is not None and _is_latest(loaded, file, token, settings):
        return loaded
    if state.failed == (token, settings) and time.monotonic() < state.retry_at:
        return loaded if loaded is not None else _defaults(file, settings)
    return _load(config, file, token, settings)


def may_have_conditions(names: Collection[str], recent: RecentApplies) -> bool:
    """False if none of these settings has conditions now, or is switched off.

    It loads no other values, so what a write costs does not grow with the number of settings.
    """
    config, settings = get_config(), declared()
    file = version_file_of(config)
    token, loaded = file.token(), state.loaded
    if loaded and _is_latest(loaded, file, token, settings):
        return any(name in loaded.conditional or name in loaded.off for name in names)
    if not 0 < len(names) <= MAX_KEYS:
        return bool(names)
    known = [settings[name] for name in names if name in settings]
    stored_names = {*names, *(former for each in known for former in each.renamed_from)}
    published = file.words[VERSION]
    current = (file, recent.conditions_token(token))
    checked_at, checked = state.without_conditions
    checked = checked if checked_at == current else set()
    if stored_names <= checked:
        return False
    try:
        identity, stored = _query(config, file, stored_names)
    except Exception:  # noqa: BLE001 - `latest` says what is wrong, and finds something to use
        return True
    if any(has_conditions(each.text) for each in stored.values()):
        return True
    if identity.version >= published:
        state.without_conditions = current, checked | stored_names
    return False


def _is_latest(
    loaded: Loaded, file: VersionFile, token: int, settings: Mapping[str, Setting]
) -> bool:
    return loaded.token == token and loaded.words is file.words and loaded.declared is settings


def shows(index: int) -> bool:
    """Whether reads show `index`, which this node has applied, or a later version."""
    if latest().version >= index:
        return True
    state.failed = None  # an earlier failure to load does not answer this
    return latest().version >= index


def _load(
    config: RaftConfig, file: VersionFile, token: int, settings: Mapping[str, Setting]
) -> Loaded:
    published = file.words[VERSION]
    try:
        identity, stored = _query(config, file)
    except AppRegistryNotReady:
        text = (
            "A setting is read while Django is still loading the apps, so its default is used. "
            "Read it in a function, not when a module is imported."
        )
        warnings.warn(text, RuntimeWarning, stacklevel=_level_of_reader())
        return _defaults(file, settings)
    except Exception as error:
        if is_under_test() and isinstance(error, (NoTestDatabaseError, *FORBIDDEN_IN_TEST)):
            state.forget()  # a test without the database has the defaults
            return _defaults(file, settings)
        level = logging.DEBUG if isinstance(error, DatabaseFailure) else logging.WARNING
        logger.log(level, "The settings cannot be loaded now: %s", error, exc_info=True)
        _try_again_soon(token, settings)
        same = state.loaded is not None and state.loaded.declared is settings
        return state.loaded if same and state.loaded else _defaults(file, settings)
    texts = resolve({name: value.text for name, value in stored.items()})
    found = _decoded(settings, texts)
    loaded = Loaded(file, file.words, token, identity.version, settings, stored, **found)
    file.note_loaded(identity)
    if identity.version >= published:
        state.failed = None
        # Tests may follow, and must not find what `AppConfig.ready` has read.
        state.loaded = loaded if apps.ready else replace(loaded, token=NO_TOKEN)
    else:
        loaded = _keep_for_now(loaded)
    for call in _load_listeners:
        call()
    return loaded


def _level_of_reader() -> int:
    """The `stacklevel` of the project's line that reads a setting."""
    modules = (frame.f_globals.get("__name__", "") for frame, _ in walk_stack(currentframe()))
    return len(list(takewhile(lambda name: name.startswith("raft_config."), modules)))


def _query(
    config: RaftConfig, file: VersionFile, names: Collection[str] | None = None
) -> tuple[Identity, dict[str, Value]]:
    return query_current(
        config.database,
        lambda: storage.stored_settings(config.database, names),
        lambda found: found[0].version,
        file.words[VERSION],
    )


def _keep_for_now(loaded: Loaded) -> Loaded:
    """Keep values that are older than published, after a power cut or if no other query works."""
    _try_again_soon(loaded.token, loaded.declared)
    before = state.loaded
    if before and before.declared is loaded.declared and before.version >= loaded.version:
        return before
    state.loaded = replace(loaded, token=NO_TOKEN)
    return state.loaded


def _try_again_soon(token: int, settings: Mapping[str, Setting]) -> None:
    state.failed, state.retry_at = (token, settings), time.monotonic() + RETRY_SECONDS


def _defaults(file: VersionFile, settings: Mapping[str, Setting]) -> Loaded:
    """The declared defaults, for reads while nothing can be loaded; never kept."""
    return Loaded(file, file.words, 0, 0, settings, {}, is_complete=False, **_decoded(settings, {}))


@hides_secrets
def _decoded(settings: Mapping[str, Setting], texts: Mapping[str, str]) -> dict[str, Any]:
    """The fields of `Loaded` that follow from the environment, these texts and the defaults."""
    fixed = environment_values()
    found = {name: setting.default for name, setting in settings.items()}
    conditional: dict[str, Conditional] = {}
    off: dict[str, Any] = {}
    unreadable: dict[str, SchemaError] = {}
    for name, text in texts.items():
        if name in fixed:
            continue
        try:
            if is_off(text):
                off[name] = found[name]  # it is off even if what it holds cannot be read
                found[name] = settings[name].decode(text)
                off[name] = settings[name].decode_given(text)
                continue
            # A secret has no conditions, but it may have been declared one after they were stored.
            if settings[name].secret or not has_conditions(text):
                found[name] = settings[name].decode(text)
                continue
            conditional[name] = _same_as_before(name, text, settings) or (
                settings[name].decode_given(text)
            )
            found[name] = conditional[name].value
        except SchemaError as error:
            logger.warning("Setting %s: %s; its default is used", name, error)
            unreadable[name] = error.with_traceback(None)
    found |= fixed
    return {"values": found, "conditional": conditional, "off": off, "unreadable": unreadable}


def _same_as_before(name: str, text: str, settings: Mapping[str, Setting]) -> Conditional | None:
    """The value if its text is the same as before. It may be long, and each change loads all."""
    before = state.loaded
    if before is None or before.declared is not settings or name not in before.conditional:
        return None
    stored = before.stored_value(name)
    return before.conditional[name] if stored is not None and stored.text == text else None


@receiver(setting_changed)
def _forget(*, setting: str, **_: object) -> None:
    if setting in {"RAFT_CONFIG", "DATABASES"}:
        state.forget()


def note_migrated(*, using: str, **_: object) -> None:
    """For Django's signal `post_migrate`, which `flush` sends too, after a test that wrote."""
    with suppress(ConfigurationError, DatabaseFailure, TimeoutError):  # there may be no tables yet
        config = get_config()
        if using != config.database:
            return
        state.forget()
        version, file = (
            query_apart(using, lambda: storage.stored_version(using)),
            version_file_of(config),
        )
        # If another user runs the migrations, the servers could not open a file made here.
        if file.exists():
            file.publish(version)
