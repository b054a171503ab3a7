"""The cluster page says what each entry of the log does, as far as the reader may know."""

from raft_config.admin.cluster import event_text
from raft_config.admin.cluster.raft_tables import summary
from raft_config.models import Event, LogEntry
from raft_config.state_machine import (
    Bookmark,
    CancelSchedule,
    CombineParts,
    Command,
    FireSchedule,
    MachineCommand,
    SkipCommand,
    encode_command,
)

from .conftest import SETTINGS

TWENTY = SETTINGS["LIMIT"].encode(20)


def entry_of(command):
    return LogEntry(index=9, term=1, command=encode_command(command))


def test_each_kind_of_entry_is_described():
    commands = {
        "makes the change scheduled at 5": FireSchedule.of(5, 0.0),
        "cancels the change scheduled at 5": CancelSchedule("id", 5),
        "applies the changes stored at 5, 6 together": CombineParts("id", (5, 6)),
        "a command for stock": MachineCommand("id", "stock", "{}"),
        "skips a command for stock": SkipCommand("id", 5, "skipped", "stock", "{}"),
        "notes which notifications were sent": Bookmark("id", "mail", "5", 0),
        "Switched off: OPEN; Resumed: LIMIT": Command("id", switch={"OPEN": True, "LIMIT": False}),
        "scheduled for later: resets LIMIT": Command("id", reset=("LIMIT",), apply_at=5.0),
        "changes nothing": Command("id"),
    }
    for text, command in commands.items():
        assert summary(entry_of(command), None) == text


def test_line_has_the_values_only_if_they_are_visible_and_are_the_whole_change(
    staff, django_user_model
):
    staff("view_group_orders", name="eve")
    eve = django_user_model.objects.get(username="eve")
    entries = [
        entry_of(Command("id", {"LIMIT": TWENTY})),
        entry_of(Command("id", {"LIMIT": TWENTY, "LOOSE": TWENTY})),
        entry_of(Command("id", {"LIMIT": TWENTY}, reset=("OPEN",))),
        entry_of(Command("id", switch={"OPEN": True})),
    ]
    assert [line.text for line in event_text.lines(entries, 9, eve)] == [
        "LIMIT = 20",
        "sets LIMIT, 1 other setting",
        "sets LIMIT; resets OPEN",
        "Switched off: OPEN",
    ]


def test_refused_message_without_a_sender_is_from_somebody_unknown():
    event = Event(at=0.0, term=1, kind="refused", detail="MessageTooLargeError")
    shown = event_text.shown_event(event)
    assert shown.text == "Refused: somebody unknown. Its message was too large."
