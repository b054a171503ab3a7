"""What an agent is called for in `pricing`. It runs on this release and on the last one."""

from __future__ import annotations

import io
from datetime import datetime

from django.core.management import CommandError, call_command

from raft_config import config


def run(words: list[str]) -> dict[str, object]:
    """Run a subcommand of `raft_config`, without the time that a new process takes to start."""
    output = io.StringIO()
    try:
        call_command("raft_config", *words, stdout=output, stderr=io.StringIO())
    except CommandError as error:
        return {"refusal": str(error)}
    return {"output": output.getvalue()}


def value_at(name: str, time: str, language: str) -> object:
    return config.at(datetime.fromisoformat(time)).context(language=language).get(name)
