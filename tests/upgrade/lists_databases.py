"""Makes what 8a2b8e88 (0.2.0) left: lists, conditions, a masked value, edited and continued plans.

Run it like `team_databases`, in a checkout of that commit. `facts.json` has what that release
itself made of the data.
"""

from __future__ import annotations

import json
import shlex
import sys
from pathlib import Path

PASSWORD = "open-sesame"

COMMANDS = (
    "set 'POSTCODES=[8000, 8001]'",
    """set 'BLOCKED=["17", 42]'""",
    """set 'SLOGANS=["Bread, butter", "[2024] Sale", "焼きたて"]'""",
    "set SMTP_PASSWORD=first-sesame",
    f"set SMTP_PASSWORD={PASSWORD}",
    (
        "set BETA off --when 'customer is one of 7, 12, 40' on --when 'email ends with .ch' on "
        "--when 'orders more than 10 and plan is not free' on --when '25 % of customer' on"
    ),
    "set DISCOUNT=20 --apply-at=2999-05-01T00:00Z --expires-at=2999-05-10T00:00Z --comment=May",
    "set BONUS=3 --expires-at=2999-02-01T00:00Z --comment=Running",
    "set BONUS=5 --apply-at=2999-07-01T00:00Z --expires-at=2999-07-09T00:00Z --comment=July",
)

EDIT_AND_CONTINUE = """
import re
from datetime import date, datetime, timezone
from django.contrib.auth.models import User
from django.test import Client
from raft_config import config, history, proposals
from tests.support.html_forms import read_form

config.HOLIDAYS = [date(2999, 8, 1), date(2999, 12, 25)]
for row in history.scheduled():
    if row.note.comment == "Running":
        proposals.edit_schedule(row.schedule_id, {"BONUS": 4})
    if row.note.comment == "July":
        end = datetime(2999, 7, 5, tzinfo=timezone.utc)
        proposals.edit_schedule(row.schedule_id, {"BONUS": 6}, expires_at=end)

client = Client(SERVER_NAME="localhost")
client.force_login(User.objects.create_superuser("cy"))
url = "/admin/raft_config/storedvalue/edit/?name=DISCOUNT"
typed = {
    "value-DISCOUNT": 50,
    "when": "temporarily",
    "apply_at": "2999-05-03T00:00",
    "expires_at": "2999-05-05T00:00",
}
review = client.post(url, read_form(client.get(url).text) | typed).text
(offer,) = re.findall('name="_offer" value="(continue.*?)"', review)
assert client.post(url, read_form(review) | {"_offer": offer}).status_code == 302
"""

PRINT_MEANING = """
import json
from raft_config import config, history

names = ("POSTCODES", "BLOCKED", "HOLIDAYS", "SLOGANS", "SMTP_PASSWORD", "TIERS", "BONUS")
visitors = [
    {"customer": number, "email": f"a@example.{land}", "orders": orders, "plan": plan}
    for number in range(50)
    for land, orders, plan in [("ch", 0, "pro"), ("de", 11, "pro"), ("de", 11, "free")]
]
print(json.dumps({
    "values": {name: repr(config.get(name)) for name in names},
    "beta": "".join("01"[config.context(**visitor).BETA] for visitor in visitors),
    "timelines": {
        name: [[span.start, span.state.value] for span in history.timeline(name).spans]
        for name in ("DISCOUNT", "BONUS", "POSTAGE")
    },
    "changes": [[c.index, c.name, c.note.user, c.note.comment] for c in history.changes(limit=99)],
    "plans": [[plan.index, plan.schedule_id, plan.is_cancelled] for plan in history.plans()],
}))
"""


def main(folder: Path) -> None:
    import plans_databases  # noqa: PLC0415 - only beside the code of that release
    import team_databases  # noqa: PLC0415
    from cluster_databases import SHELL, manage  # noqa: PLC0415

    # Unlike 0.1.0, this release refuses a value that is not in the Enum.
    plans_databases.COMMANDS = [line.replace("turbo", "fast") for line in plans_databases.COMMANDS]

    def work(nodes, data) -> dict:
        for command in COMMANDS:
            manage(nodes, "a", "raft_config", *shlex.split(command))
        manage(nodes, "a", *SHELL, EDIT_AND_CONTINUE)
        manage(nodes, "a", "raft_snapshot")  # so `a` has all this in a snapshot, `b` in its log
        facts = plans_databases.work(nodes, data)
        return facts | {"meaning": json.loads(manage(nodes, "a", *SHELL, PRINT_MEANING))}

    team_databases.main(folder, work, "lists_site")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
