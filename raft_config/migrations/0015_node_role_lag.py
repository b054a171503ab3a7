from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies: ClassVar = [
        ("raft_config", "0014_outgoing_snapshot"),
    ]

    operations: ClassVar = [
        migrations.AddField(model_name="node", name="role_lag", field=models.TextField(null=True)),
    ]
