"""Makes what 4f8a133b (0.3.0) left: typed lists, nested and undone temporary values.

It also has the comparisons that were new in that release, and abridged snapshots.

Run it like `team_databases`, in a checkout of that commit. `facts.json` has what that release
itself made of the data.
"""

from __future__ import annotations

import json
import shlex
import sys
from pathlib import Path

COMMANDS = (
    """set 'FEES=["2.50", "10"]' 'OPENING_TIMES=["08:30", "17:00:30"]'""",
    """set 'REMINDERS=["7 days", "3h"]' 'MODES=["fast", "safe"]' 'MANAGERS=["ada@example.com"]'""",
    """set 'DEVICES=["0A1B2C3D-0000-4000-8000-00000000000F"]'""",
    """set 'FEES=["0.99"]' --apply-at=2999-08-01T00:00Z""",
    (
        "set SEGMENT 0 --when 'ip is 10.0.0.0/8' 1 --when 'time before 09:30' 2 "
        "--when 'company has a value and email does not end with .ch' 3 "
        "--when 'age at least 30 days' 4 --when 'plan has no value' 5"
    ),
    "set NESTED=20 --expires-at=2999-09-20T00:00Z --comment=Long",
    "set UNDONE=20 --expires-at=2999-09-20T00:00Z --comment=Long",
    "set RESUMED=20 --expires-at=2999-09-20T00:00Z --comment=Long",
)

NEST_AND_UNDO = """
import time
from datetime import datetime, timedelta, timezone
from django.contrib.auth.models import User
from django.core.management import call_command
from django.test import Client
from raft_config import config, history, proposals
from tests.support.html_forms import read_form

client = Client(SERVER_NAME="localhost")
client.force_login(User.objects.create_superuser("di"))

def interrupt(name, value, start, end):
    url = f"/admin/raft_config/storedvalue/edit/?name={name}"
    typed = {f"value-{name}": value, "when": "temporarily", "apply_at": start, "expires_at": end}
    answer = client.post(url, read_form(client.get(url).text) | typed)
    if answer.status_code == 200:
        answer = client.post(url, read_form(answer.text))
    assert answer.status_code == 302

def last_index(name):
    return history.latest([name])[name].index

interrupt("NESTED", 50, "", "2999-09-10T00:00")
interrupt("NESTED", 70, "2999-09-03T00:00", "2999-09-05T00:00")
interrupt("UNDONE", 50, "", "2999-09-10T00:00")
call_command("raft_config", "revert", last_index("UNDONE"))
ended = proposals.end_now(last_index("RESUMED"))
call_command("raft_config", "revert", ended.index)

start = datetime.now(timezone.utc) + timedelta(seconds=5)
config.set("BEGUN", 9, apply_at=start, expires_at=datetime(2999, 9, 1, tzinfo=timezone.utc))
while config.BEGUN != 9:
    time.sleep(0.1)

for letter in "abc":  # so that the history is too large for a whole snapshot
    config.TERMS = letter * 4000
"""

PRINT_MEANING = """
import json
from datetime import time, timedelta
from raft_config import config, history

lists = ("FEES", "OPENING_TIMES", "REMINDERS", "DEVICES", "MODES", "MANAGERS")
usual = {"ip": "192.0.2.1", "time": time(12), "email": "a@example.de", "plan": "pro"}
usual |= {"company": None, "age": None}
visitors = [
    {},
    {"ip": "10.1.2.3"},
    {"time": time(9)},
    {"company": "Bakery"},
    {"company": "Bakery", "email": "a@example.ch"},
    {"age": timedelta(days=31)},
    {"plan": None},
]
print(json.dumps({
    "values": {name: repr(config.get(name)) for name in lists},
    "segments": [config.context(**usual | visitor).SEGMENT for visitor in visitors],
    "timelines": {
        name: [[span.start, repr(span.state.value)] for span in history.timeline(name).spans]
        for name in ("NESTED", "UNDONE", "RESUMED", "BEGUN", "FEES")
    },
    "changes": [[c.index, c.name, c.note.user, c.note.comment] for c in history.changes(limit=99)],
    "plans": [[plan.index, plan.schedule_id, plan.is_cancelled] for plan in history.plans()],
}))
"""


def main(folder: Path) -> None:
    import team_databases  # noqa: PLC0415 - only beside the code of that release
    from cluster_databases import SHELL, manage  # noqa: PLC0415

    def work(nodes, data) -> dict:
        for command in COMMANDS:
            manage(nodes, "a", "raft_config", *shlex.split(command))
        manage(nodes, "a", *SHELL, NEST_AND_UNDO)
        manage(nodes, "a", "raft_snapshot")  # so `a` has all this in a snapshot, `b` in its log
        facts = team_databases.work(nodes, data)
        return facts | {"meaning": json.loads(manage(nodes, "a", *SHELL, PRINT_MEANING))}

    team_databases.main(folder, work, "nesting_site")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
