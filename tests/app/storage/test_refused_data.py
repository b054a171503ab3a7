"""Data that the real database may refuse. It is the command's answer, and never stops the node."""

import json
from functools import reduce

import pytest
from django.apps.registry import Apps
from django.db import connection, models
from django.db.models import Q, Value
from django.db.models.functions import Cast, Ln

from raft_config.state_machine import MachineCommand
from raft_config.storage.machines.commands import apply_command

pytestmark = pytest.mark.django_db(transaction=True)

DEEP = reduce(lambda inner, _: [inner], range(150), [])
REFUSED_SOMEWHERE = {
    "infinity": lambda rows: rows.create(weight="inf"),
    "not a number": lambda rows: rows.filter(weight__gt="nan").count(),
    "word for a number": lambda rows: rows.update(weight=Value("heavy")),
    "logarithm": lambda rows: rows.update(weight=Ln(Value(-1.0))),
    "open bracket": lambda rows: rows.filter(label__regex="(").count(),
    "backward range": lambda rows: rows.filter(label__regex="[z-a]").count(),
    "empty pattern": lambda rows: rows.filter(label__regex="").count(),
    "huge repetition": lambda rows: rows.filter(label__regex="a{99999999}").count(),
    "deep JSON": lambda rows: rows.create(notes=DEEP),
    "long key": lambda rows: rows.create(notes={"k" * 70_000: 1}),
    "broken JSON": lambda rows: rows.update(notes=Cast(Value("{"), models.JSONField())),
    "huge limit": lambda rows: list(rows.all()[: 10**30]),
    "many alternatives": lambda rows: rows.filter(
        Q(*[("pk", number) for number in range(1100)], _connector=Q.OR)
    ).count(),
}


class Parcel(models.Model):  # noqa: DJ008 - never shown
    weight = models.FloatField(null=True)
    label = models.TextField(default="")
    notes = models.JSONField(null=True)

    class Meta:
        app_label = "parcels"
        apps = Apps()  # other tests do not see it


class Parcels:
    def apply(self, _index, name):
        REFUSED_SOMEWHERE[name](Parcel.objects)
        return "accepted"

    def snapshot(self):
        return b"%d" % Parcel.objects.count()

    def restore(self, _data):
        pass


@pytest.fixture
def parcels(set_raft_config):
    with connection.schema_editor() as editor:
        editor.create_model(Parcel)
    Parcel.objects.create(label="a")
    set_raft_config(STATE_MACHINES={"parcels": f"{__name__}.Parcels"})
    yield
    with connection.schema_editor() as editor:
        editor.delete_model(Parcel)


@pytest.mark.usefixtures("parcels")
def test_what_the_database_refuses_because_of_the_data_is_the_answer():
    answers = {
        name: json.loads(apply_command("default", 1, MachineCommand("r", "parcels", f'"{name}"')))
        for name in REFUSED_SOMEWHERE
    }
    refused = {name for name, answer in answers.items() if "raised" in answer}
    assert {"open bracket", "backward range", "huge limit"} <= refused
    assert "infinity" in refused or connection.vendor != "mysql"
