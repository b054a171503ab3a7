from typing import ClassVar

from django.db import migrations


class Migration(migrations.Migration):
    dependencies: ClassVar = [
        ("raft_config", "0011_rollout_counts"),
    ]

    operations: ClassVar = [
        migrations.AlterModelOptions(
            name="answeredrequest",
            options={
                "default_permissions": ("view",),
                "ordering": ("index",),
                "verbose_name": "answered request",
                "verbose_name_plural": "answered requests",
            },
        ),
        migrations.AlterModelOptions(
            name="change",
            options={
                "default_permissions": (),
                "ordering": ("-index", "name"),
                "verbose_name": "change",
                "verbose_name_plural": "history",
            },
        ),
        migrations.AlterModelOptions(
            name="event",
            options={"default_permissions": (), "ordering": ("-id",)},
        ),
        migrations.AlterModelOptions(
            name="filecontent",
            options={
                "default_permissions": (),
                "ordering": ("digest",),
                "verbose_name": "file",
                "verbose_name_plural": "files",
            },
        ),
        migrations.AlterModelOptions(
            name="logentry",
            options={
                "default_permissions": ("view",),
                "ordering": ("index",),
                "verbose_name": "log entry",
                "verbose_name_plural": "log entries",
            },
        ),
        migrations.AlterModelOptions(
            name="machinedigest",
            options={"default_permissions": ()},
        ),
        migrations.AlterModelOptions(
            name="machinestate",
            options={"default_permissions": ()},
        ),
        migrations.AlterModelOptions(
            name="member",
            options={
                "default_permissions": ("view",),
                "ordering": ("node_id",),
                "verbose_name": "member",
                "verbose_name_plural": "members",
            },
        ),
        migrations.AlterModelOptions(
            name="node",
            options={
                "default_permissions": ("view",),
                "permissions": (("operate_cluster", "Can operate the cluster"),),
                "verbose_name": "node",
                "verbose_name_plural": "cluster",
            },
        ),
        migrations.AlterModelOptions(
            name="sample",
            options={"default_permissions": (), "ordering": ("at",)},
        ),
        migrations.AlterModelOptions(
            name="scheduledchange",
            options={
                "default_permissions": (),
                "ordering": ("apply_at", "schedule_id"),
                "verbose_name": "scheduled change",
                "verbose_name_plural": "scheduled changes",
            },
        ),
        migrations.AlterModelOptions(
            name="snapshot",
            options={
                "default_permissions": ("view",),
                "verbose_name": "snapshot",
                "verbose_name_plural": "snapshots",
            },
        ),
        migrations.AlterModelOptions(
            name="snapshotchunk",
            options={"default_permissions": ()},
        ),
        migrations.AlterModelOptions(
            name="storedvalue",
            options={
                "default_permissions": ("view", "change"),
                "ordering": ("name",),
                "verbose_name": "setting",
                "verbose_name_plural": "settings",
            },
        ),
    ]
