from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies: ClassVar = [
        ("raft_config", "0012_fewer_permissions"),
    ]

    operations: ClassVar = [
        migrations.AddField(
            model_name="planrecord",
            name="replaced",
            field=models.TextField(null=True),
        ),
        migrations.AddField(
            model_name="scheduledchange",
            name="interrupts",
            field=models.TextField(null=True),
        ),
    ]
