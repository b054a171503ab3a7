"""Who may view a setting, and who may change it.

    view_storedvalue, change_storedvalue            every setting
    view_group_<slug>, change_group_<slug>          the settings of one group
    approve_storedvalue, approve_group_<slug>       approve requests; only with `approval=True`
    skip_approval                                   change without one, in an emergency
    view_node, operate_cluster                      view the cluster, operate it
    view_logentry, view_member, view_snapshot, view_answeredrequest      Raft's own tables

These are ordinary Django permissions of the app `raft_config`. Users and groups get them in the
admin, or from any authentication backend. Permission to change or approve includes permission to
view. A setting that somebody may not view appears nowhere for them: not in lists, history, watch or
export.

A group's permission is named after the group as the code writes it. Where that name is a
translation, the visitor's language makes no difference.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterable
from functools import cache
from typing import TYPE_CHECKING, Any, Final

from django.apps import AppConfig
from django.apps import apps as installed_apps
from django.apps.registry import Apps
from django.contrib.auth import get_permission_codename, get_user_model
from django.db import DEFAULT_DB_ALIAS, router
from django.utils.text import slugify

from . import schema  # its modules load on first use: the admin imports this one at startup

if TYPE_CHECKING:
    from .schema import Setting

APP: Final = "raft_config"
VIEW: Final = "view"
CHANGE: Final = "change"
APPROVE: Final = "approve"
SKIP_APPROVAL: Final = "skip_approval"

_VIEWING: Final = (VIEW, CHANGE, APPROVE)

MAX_SLUG_LENGTH: Final = 80
"""Together with its prefix, the slug has to fit in the 100 characters of a codename."""

MAX_NAME_LENGTH: Final = 255


def may_view(user: Any, setting: Setting) -> bool:
    """Whether this user may see the setting: its value, its history, and that it exists."""
    return _has_any(user, setting.group_id, _VIEWING)


def may_change(user: Any, setting: Setting) -> bool:
    """Whether this user may set and reset the setting."""
    return _has_any(user, setting.group_id, (CHANGE,))


def may_approve(user: Any, setting: Setting | None) -> bool:
    """Whether this user may approve changes of the setting; None is one that is not declared."""
    return _has_any(user, setting.group_id if setting else "", (APPROVE,))


def may_skip_approval(user: Any) -> bool:
    """Whether this user may skip approval in an emergency, for the settings they may change."""
    return bool(user.has_perm(f"{APP}.{SKIP_APPROVAL}"))


def can_edit(user: Any, setting: Setting) -> bool:
    """Whether this user may change the setting, and no environment variable overrides it here."""
    return may_change(user, setting) and not setting.is_from_environment


def viewable(user: Any) -> dict[str, Setting]:
    """The declared settings that this user may see, in order."""
    return _allowed(user, _VIEWING)


def changeable(user: Any) -> dict[str, Setting]:
    """The declared settings that this user may change, in order."""
    return _allowed(user, (CHANGE,))


def views_all(user: Any) -> bool:
    """Whether this user may see every setting, even those that this release does not declare."""
    return any(user.has_perm(f"{APP}.{action}_storedvalue") for action in _VIEWING)


def changes_all(user: Any) -> bool:
    """Whether this user may change every setting, and so could export any masked value."""
    return bool(user.has_perm(f"{APP}.{CHANGE}_storedvalue"))


def visible_names(user: Any) -> Collection[str] | None:
    """The names that this user may see; None for all, including those no longer declared."""
    return None if views_all(user) else viewable(user).keys()


def may_see(user: Any, name: str) -> bool:
    """Like `may_view`, for a name that may not be declared here."""
    return may_view(user, schema.declared()[name]) if name in schema.declared() else views_all(user)


def may_change_all(user: Any, names: Iterable[str]) -> bool:
    """Whether this user may change each of the named settings.

    An undeclared setting has no group, so it requires the permission for all settings.
    """
    from .state_machine import ROLLOUTS  # noqa: PLC0415 - not needed at startup

    names = set(names)
    if len(names) > 1:
        names.discard(ROLLOUTS)  # a scheduled roll-out has this record beside its setting
    settings = schema.declared()
    return all(
        may_change(user, settings[name]) if name in settings else changes_all(user)
        for name in names
    )


def sees_users(user: Any) -> bool:
    """Whether the admin would show this user the other users."""
    users = get_user_model()._meta  # noqa: SLF001 - Django's own API
    codenames = (get_permission_codename(action, users) for action in (VIEW, CHANGE))
    return any(user.has_perm(f"{users.app_label}.{codename}") for codename in codenames)


def operates(user: Any) -> bool:
    """Whether this user may operate the cluster: its leader, its members, its snapshots."""
    return bool(user.has_perm(f"{APP}.operate_cluster"))


@cache
def group_codename(action: str, group: str) -> str:
    """The codename of the permission for a group. Groups that differ only in case share one."""
    slug = slugify(group, allow_unicode=True)[:MAX_SLUG_LENGTH]
    if slug != group.lower().replace(" ", "-"):  # "R&D" must not collide with "RD"
        digest = hashlib.sha256(group.encode()).hexdigest()[:8]
        slug = f"{slug[: MAX_SLUG_LENGTH - 9]}-{digest}".lstrip("-")
    return f"{action}_group_{slug}"


def _allowed(user: Any, actions: tuple[str, ...]) -> dict[str, Setting]:
    settings = schema.declared()
    groups = {setting.group_id for setting in settings.values()}
    allowed = {group for group in groups if _has_any(user, group, actions)}
    return {name: setting for name, setting in settings.items() if setting.group_id in allowed}


def _has_any(user: Any, group: str, actions: Iterable[str]) -> bool:
    for action in actions:
        if user.has_perm(f"{APP}.{action}_storedvalue"):
            return True
        if group and user.has_perm(f"{APP}.{group_codename(action, group)}"):
            return True
    return False


def create_group_permissions(
    app_config: AppConfig,  # noqa: ARG001 -- Django gives it by name
    apps: Apps = installed_apps,  # `flush` gives none
    using: str = DEFAULT_DB_ALIAS,
    **_: object,
) -> None:
    """After `migrate`, create the missing permissions of the declared groups. None is deleted."""
    try:
        permission = apps.get_model("auth", "Permission")
        content_type = apps.get_model("contenttypes", "ContentType")
    except LookupError:
        return  # a project without users
    if not router.allow_migrate_model(using, permission):
        return
    owner, _created = content_type.objects.using(using).get_or_create(
        app_label=APP, model="storedvalue"
    )
    names = {}
    for setting in schema.declared().values():
        group = setting.group_id
        if not group:
            continue
        actions = _VIEWING if setting.approval else (VIEW, CHANGE)
        for action in actions:
            names[group_codename(action, group)] = f"Can {action} settings of group {group}"
    if any(setting.approval for setting in schema.declared().values()):
        names[f"{APPROVE}_storedvalue"] = "Can approve changes of all settings"
        names[SKIP_APPROVAL] = "Can change settings without approval, in an emergency"
    permission.objects.using(using).bulk_create(
        [
            permission(content_type=owner, codename=codename, name=name[:MAX_NAME_LENGTH])
            for codename, name in names.items()
        ],
        ignore_conflicts=True,
    )


def granted_without_group() -> list[str]:
    """The codenames of the permissions that somebody has for a group that is not declared."""
    if not installed_apps.is_installed("django.contrib.auth"):
        return []
    in_use: set[str] = set()
    for setting in schema.declared().values():
        in_use.update(group_codename(action, setting.group_id) for action in _VIEWING)
    permission = installed_apps.get_model("auth", "Permission")
    of_groups = permission.objects.filter(content_type__app_label=APP, codename__contains="_group_")
    granted = set()
    # Groups and users have permissions, but a project's own user model may not.
    for relation in permission._meta.related_objects:  # noqa: SLF001 - Django's own API
        held = of_groups.filter(**{f"{relation.name}__isnull": False})
        granted.update(held.values_list("codename", flat=True).distinct())
    return sorted(granted - in_use)
