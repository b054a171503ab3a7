from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies: ClassVar = [("raft_config", "0013_nested_plans")]

    operations: ClassVar = [
        migrations.CreateModel(
            name="OutgoingSnapshot",
            fields=[
                ("id", models.PositiveSmallIntegerField(primary_key=True, serialize=False)),
                ("holder", models.TextField()),
                ("renewed_at", models.FloatField()),
                ("meta", models.TextField(default="")),
            ],
            options={"default_permissions": ()},
        ),
        migrations.CreateModel(
            name="OutgoingChunk",
            fields=[
                ("offset", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("data", models.BinaryField()),
            ],
            options={"default_permissions": ()},
        ),
    ]
