"""All tables at once, for a new project. One that has some of them takes the single steps."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    replaces: ClassVar = [
        ("raft_config", "0001_initial"),
        ("raft_config", "0002_node_peer_saves"),
        ("raft_config", "0003_state_machines"),
        ("raft_config", "0004_file_content"),
        ("raft_config", "0005_node_memories"),
        ("raft_config", "0006_fewer_indexes"),
        ("raft_config", "0007_machine_state"),
        ("raft_config", "0008_node_rest"),
        ("raft_config", "0009_node_home"),
        ("raft_config", "0010_plan_record"),
        ("raft_config", "0011_rollout_counts"),
        ("raft_config", "0012_fewer_permissions"),
    ]

    dependencies: ClassVar = []

    operations: ClassVar = [
        migrations.CreateModel(
            name="AnsweredRequest",
            fields=[
                ("request_id", models.CharField(max_length=255, primary_key=True, serialize=False)),
                ("index", models.PositiveBigIntegerField(unique=True)),
                ("conflicts", models.TextField(default="[]")),
                ("result", models.TextField(db_default="", default="")),
            ],
            options={
                "verbose_name": "answered request",
                "verbose_name_plural": "answered requests",
                "ordering": ("index",),
                "default_permissions": ("view",),
            },
        ),
        migrations.CreateModel(
            name="Event",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("at", models.FloatField()),
                ("kind", models.CharField(max_length=255)),
                ("term", models.PositiveBigIntegerField(default=0)),
                ("subject", models.CharField(blank=True, max_length=255)),
                ("detail", models.CharField(blank=True, max_length=1000)),
                ("user", models.CharField(blank=True, max_length=255)),
            ],
            options={
                "ordering": ("-id",),
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="FileContent",
            fields=[
                ("digest", models.CharField(max_length=64, primary_key=True, serialize=False)),
                ("content", models.BinaryField(default=b"")),
                ("stored_at", models.FloatField()),
            ],
            options={
                "verbose_name": "file",
                "verbose_name_plural": "files",
                "ordering": ("digest",),
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="LogEntry",
            fields=[
                ("index", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("term", models.PositiveBigIntegerField()),
                ("command", models.BinaryField(default=b"")),
                ("configuration", models.TextField(blank=True, default="")),
            ],
            options={
                "verbose_name": "log entry",
                "verbose_name_plural": "log entries",
                "ordering": ("index",),
                "default_permissions": ("view",),
            },
        ),
        migrations.CreateModel(
            name="MachineDigest",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("machine", models.CharField(max_length=255)),
                ("index", models.PositiveBigIntegerField()),
                ("digest", models.CharField(max_length=64)),
            ],
            options={
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="MachineState",
            fields=[
                ("name", models.CharField(max_length=255, primary_key=True, serialize=False)),
                ("data", models.BinaryField()),
            ],
            options={
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="Member",
            fields=[
                ("node_id", models.CharField(max_length=255, primary_key=True, serialize=False)),
                ("address", models.TextField(blank=True)),
                ("voter", models.BooleanField()),
                ("promote", models.BooleanField()),
                ("incarnation", models.TextField(blank=True)),
                ("version", models.PositiveIntegerField()),
            ],
            options={
                "verbose_name": "member",
                "verbose_name_plural": "members",
                "ordering": ("node_id",),
                "default_permissions": ("view",),
            },
        ),
        migrations.CreateModel(
            name="PlanRecord",
            fields=[
                ("changed_at", models.FloatField()),
                ("user", models.CharField(blank=True, max_length=255)),
                ("origin", models.CharField(blank=True, max_length=255)),
                ("node", models.CharField(blank=True, max_length=255)),
                ("comment", models.CharField(blank=True, max_length=1000)),
                ("index", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("schedule_id", models.PositiveBigIntegerField()),
                ("values", models.TextField()),
                ("apply_at", models.FloatField(null=True)),
                ("expires_at", models.FloatField(null=True)),
                ("is_cancelled", models.BooleanField()),
            ],
            options={
                "ordering": ("-index",),
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="RolloutCounts",
            fields=[
                ("rollout", models.CharField(max_length=255, primary_key=True, serialize=False)),
                ("looked_at", models.FloatField(default=0.0)),
                ("own", models.TextField(default="{}")),
                ("progress", models.TextField(default="{}")),
            ],
            options={
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="Sample",
            fields=[
                ("slot", models.PositiveSmallIntegerField(primary_key=True, serialize=False)),
                ("at", models.FloatField()),
                ("term", models.PositiveBigIntegerField(default=0)),
                ("commit_index", models.PositiveBigIntegerField(default=0)),
                ("lag_entries", models.PositiveBigIntegerField(default=0)),
                ("lateness_seconds", models.FloatField(default=0.0)),
                ("ticks", models.PositiveIntegerField(default=0)),
                ("late_ticks", models.PositiveIntegerField(default=0)),
                ("writes", models.PositiveIntegerField(default=0)),
                ("failed_writes", models.PositiveIntegerField(default=0)),
                ("write_seconds", models.FloatField(default=0.0)),
                ("slowest_seconds", models.FloatField(default=0.0)),
            ],
            options={
                "ordering": ("at",),
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="ScheduledChange",
            fields=[
                ("changed_at", models.FloatField()),
                ("user", models.CharField(blank=True, max_length=255)),
                ("origin", models.CharField(blank=True, max_length=255)),
                ("node", models.CharField(blank=True, max_length=255)),
                ("comment", models.CharField(blank=True, max_length=1000)),
                ("schedule_id", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("apply_at", models.FloatField(db_index=True)),
                ("values", models.TextField()),
                ("expires_at", models.FloatField(null=True)),
                ("guard", models.PositiveBigIntegerField(default=0)),
            ],
            options={
                "verbose_name": "scheduled change",
                "verbose_name_plural": "scheduled changes",
                "ordering": ("apply_at", "schedule_id"),
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="StoredValue",
            fields=[
                ("name", models.CharField(max_length=255, primary_key=True, serialize=False)),
                ("text", models.TextField()),
                ("index", models.PositiveBigIntegerField()),
            ],
            options={
                "verbose_name": "setting",
                "verbose_name_plural": "settings",
                "ordering": ("name",),
                "default_permissions": ("view", "change"),
            },
        ),
        migrations.CreateModel(
            name="Change",
            fields=[
                ("changed_at", models.FloatField()),
                ("user", models.CharField(blank=True, max_length=255)),
                ("origin", models.CharField(blank=True, max_length=255)),
                ("node", models.CharField(blank=True, max_length=255)),
                ("comment", models.CharField(blank=True, max_length=1000)),
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("index", models.PositiveBigIntegerField()),
                ("name", models.CharField(max_length=255)),
                ("old_text", models.TextField(null=True)),
                ("new_text", models.TextField(null=True)),
            ],
            options={
                "verbose_name": "change",
                "verbose_name_plural": "history",
                "ordering": ("-index", "name"),
                "default_permissions": (),
                "indexes": [models.Index(fields=["name", "index"], name="raft_config_change_name")],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("index", "name"), name="raft_config_change_once"
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="Node",
            fields=[
                (
                    "id",
                    models.PositiveSmallIntegerField(default=1, primary_key=True, serialize=False),
                ),
                ("node_id", models.TextField()),
                ("incarnation", models.TextField()),
                ("role", models.TextField()),
                ("role_data", models.TextField()),
                ("current_term", models.PositiveBigIntegerField()),
                ("voted_for", models.TextField(null=True)),
                ("last_log_index", models.PositiveBigIntegerField()),
                ("last_log_term", models.PositiveBigIntegerField()),
                ("commit_index", models.PositiveBigIntegerField()),
                ("last_applied", models.PositiveBigIntegerField()),
                ("configuration", models.TextField()),
                ("previous_configuration", models.TextField()),
                ("snapshot_index", models.PositiveBigIntegerField()),
                ("unsnapshotted_bytes", models.PositiveBigIntegerField()),
                ("incoming", models.TextField(blank=True, default="")),
                ("may_lead", models.BooleanField()),
                ("drained", models.BooleanField()),
                ("base_index", models.PositiveBigIntegerField(default=0)),
                ("base_term", models.PositiveBigIntegerField(default=0)),
                ("halted_by", models.TextField(blank=True, default="")),
                ("durable_saves", models.PositiveBigIntegerField(default=0)),
                ("peer_saves", models.TextField(db_default="{}", default="{}")),
                ("memories", models.TextField(db_default="{}", default="{}")),
                ("rest_seconds", models.FloatField(db_default=0.0, default=0.0)),
                ("rest_changed_at", models.FloatField(null=True)),
                ("quiet_since", models.FloatField(null=True)),
                ("home", models.TextField(blank=True, db_default="", default="")),
                ("marks", models.TextField(blank=True, db_default="", default="")),
                ("values_hash", models.PositiveBigIntegerField(default=0)),
                ("checked_index", models.PositiveBigIntegerField(default=0)),
                ("checked_hash", models.PositiveBigIntegerField(default=0)),
            ],
            options={
                "verbose_name": "node",
                "verbose_name_plural": "cluster",
                "permissions": (("operate_cluster", "Can operate the cluster"),),
                "default_permissions": ("view",),
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(("id", 1)), name="raft_config_one_node"
                    ),
                    models.CheckConstraint(
                        condition=models.Q(
                            ("last_applied__lte", models.F("commit_index")),
                            ("commit_index__lte", models.F("last_log_index")),
                        ),
                        name="raft_config_indexes_in_order",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="Snapshot",
            fields=[
                (
                    "id",
                    models.PositiveSmallIntegerField(default=1, primary_key=True, serialize=False),
                ),
                ("last_included_index", models.PositiveBigIntegerField()),
                ("last_included_term", models.PositiveBigIntegerField()),
                ("configuration", models.TextField()),
                ("size_bytes", models.PositiveBigIntegerField()),
                ("digest", models.TextField()),
            ],
            options={
                "verbose_name": "snapshot",
                "verbose_name_plural": "snapshots",
                "default_permissions": ("view",),
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(("id", 1)), name="raft_config_one_snapshot"
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="SnapshotChunk",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("incoming", models.BooleanField()),
                ("offset", models.PositiveBigIntegerField()),
                ("data", models.BinaryField()),
            ],
            options={
                "default_permissions": (),
                "constraints": [
                    models.UniqueConstraint(
                        fields=("incoming", "offset"), name="raft_config_chunk_offset"
                    )
                ],
            },
        ),
    ]
