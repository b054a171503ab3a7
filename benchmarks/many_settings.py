"""Pages and commands with 100, 1,000 and 5,000 settings: the time must grow in proportion.

One column has 1,000 settings with 10 conditions each. The times are CPU time.
"""

from __future__ import annotations

import argparse
import io
import json
import statistics
import time
from collections.abc import Callable
from pathlib import Path

from django.core.management import call_command
from django.test import override_settings

from .admin import logged_in
from .both import set_up, site_folder

SIZES = ((100, 0), (1000, 0), (1000, 10), (5000, 0))
"""Settings, and conditions of each."""
LIST = "/admin/raft_config/storedvalue/"


def main() -> None:
    """Print the milliseconds of each, one column for each number of settings."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=5)
    options = parser.parse_args()
    with site_folder() as folder:
        set_up(Path(folder), {})
        client = logged_in()
        columns = [measure(client, Path(folder), *size, options.repeat) for size in SIZES]
    for place, title in enumerate(("settings", "conditions of each")):
        print(f"{title:24}" + "".join(f"{size[place]:>10,}" for size in SIZES))
    for name in columns[0]:
        print(f"{name:24}" + "".join(f"{1000 * column[name]:10.0f}" for column in columns), "ms")


def measure(
    client: object, folder: Path, count: int, conditions: int, repeat: int
) -> dict[str, float]:
    """The median seconds of each page and command, after a first one that warms up."""
    declared = {f"NAME_{number:05}": (f"value {number}", "A text") for number in range(count)}
    path = folder / f"{count}.json"
    with override_settings(RAFT_CONFIG={"SETTINGS": declared, "VERSION_FILE": f"{folder}/version"}):
        changed = {name: exported(name, conditions) for name in declared}
        path.write_text(json.dumps({"format": 1, "settings": changed}))
        command("import", str(path))

        def show(url: str) -> Callable[[], object]:
            return lambda: client.get(url)  # type: ignore[attr-defined]

        interfaces: dict[str, Callable[[], object]] = {
            "list of settings": show(LIST),
            "search": show(f"{LIST}?q=changed"),
            "edit one": show(f"{LIST}edit/?name=NAME_00007"),
            "history": show("/admin/raft_config/change/"),
            "cluster page": show("/admin/raft_config/node/"),
            "API, all settings": show("/api/settings/"),
            "raft_config list": lambda: command("list"),
            "raft_config diff": lambda: command("diff", str(path)),
            "raft_config import": lambda: command("import", str(path)),
            "raft_config export": lambda: command("export"),
            "raft_status": lambda: call_command("raft_status", stdout=io.StringIO()),
        }
        return {name: median_seconds(interface, repeat) for name, interface in interfaces.items()}


def exported(name: str, conditions: int) -> dict[str, object]:
    """A changed value as an export has it."""
    cases = [[f"group is team{number}", f"{name} for {number}"] for number in range(conditions)]
    return {"type": "text", "value": f"changed {name}", **({"if": cases} if cases else {})}


def command(*words: str) -> None:
    call_command("raft_config", *words, stdout=io.StringIO(), stderr=io.StringIO())


def median_seconds(interface: Callable[[], object], repeat: int) -> float:
    interface()
    found = []
    for _ in range(repeat):
        begun_at = time.process_time()
        interface()
        found.append(time.process_time() - begun_at)
    return statistics.median(found)


if __name__ == "__main__":
    main()
