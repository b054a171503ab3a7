"""What a later release of this package, or of the project, might store."""

import enum
import json
import time
import uuid

from raft_config import Setting
from raft_config.models import StoredValue
from raft_config.state_machine import ROLLOUTS, Command, Note
from raft_config.writing.sending import delivery

Payments = enum.Enum("Payments", {name: name for name in ("sandbox", "bank", "card", "cash")})
PAYMENTS = Setting(Payments.sandbox, public=True, group="Shop")

NEW_COMPARISON = "user resembles ada"
BOB = ["user is bob", "card"]


def encoded(content):
    return json.dumps(content, sort_keys=True, separators=(",", ":"))


def value(*rules, **fields):
    content = {"type": "text", "value": "bank", **fields}
    return {**content, "if": list(rules)} if rules else content


def rollout(first="staff", second="50 %", new="cash", **fields):
    record = {
        "id": uuid.uuid4().hex[:16],
        "value": encoded(value(value=new)),
        "before": encoded(value(BOB)),
        "steps": [{"condition": condition, "seconds": 600} for condition in (first, second)],
        **fields,
    }
    return value(BOB, [first, new], rollout=record, hash_salt="salt")


STEPS_WITH_FIELDS = [
    {"condition": "staff", "seconds": 600},
    {"condition": "50 %", "seconds": 600, "label": "Half"},
]

# In all of these, bob has "card", and an anonymous visitor "bank".
RULES = {
    "NEW_MEMBER": value(["staff", "wallet"], BOB),
    "NEW_COMPARISON": value([NEW_COMPARISON, "cash"], BOB),
    "NEW_SYNTAX": value(["(staff or superuser)", "cash"], BOB),
    "NEW_FORM_OF_RULE": value({"segment": 7, "then": "cash"}, BOB),
    "FIELD_OF_RULE": value([*BOB, {"label": "Bob"}]),
    "FIELD_BESIDE_RULES": value(BOB, author="eve", tags=["a"]),
}
ROLLOUTS_THAT_WAIT = {
    "ROLLOUT_OF_NEW_MEMBER": rollout("staff and 10 %", new="wallet"),
    "NEW_COMPARISON_IN_STEP": rollout(f"{NEW_COMPARISON} and 10 %"),
    "NEW_COMPARISON_IN_LATER_STEP": rollout(second=NEW_COMPARISON),
    "NEW_FORM_OF_STEP": rollout(steps=[{"ramp": [0, 100]}]),
    "NEW_NUMBER_OF_STEP": rollout(step=2),
}
PARTLY_KNOWN = {
    **RULES,
    **ROLLOUTS_THAT_WAIT,
    "FIELD_OF_ROLLOUT": rollout(owner="eve", steps=STEPS_WITH_FIELDS),
}
UNKNOWN = {
    "NEW_TYPE": value(BOB, type="money"),
    "NEW_TYPE_IN_ROLLOUT": rollout() | {"type": ["money", 2]},
    "NEW_FORM_OF_RULES": rollout() | {"if": {"staff": "cash"}},
    "NEW_FORM_OF_VALUE": {"reference": "OTHER"},
}
EVERYTHING = {
    **PARTLY_KNOWN,
    **UNKNOWN,
    "NEW_MEMBER_AS_BASE": value(BOB, value="wallet"),
    "FIELD_BESIDE_VALUE": value(unit="EUR"),
}


def note():
    return Note(time.time(), "eve", "assistant", "a", "")


def store(contents, **times):
    """Store the values without validation, as another release does. Return the index."""
    texts = {name: encoded(content) for name, content in contents.items()}
    if any("rollout" in content for content in contents.values()):
        texts[ROLLOUTS] = "true"
    return delivery.send(Command(uuid.uuid4().hex, texts, note=note(), **times)).index


def stored(name):
    return json.loads(StoredValue.objects.get(name=name).text)
