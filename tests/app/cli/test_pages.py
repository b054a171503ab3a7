"""Every session of docs/reference/cli.md runs as it stands."""

from __future__ import annotations

import doctest
import re
import shlex
from decimal import Decimal
from pathlib import Path

import pytest
from django.contrib.auth.models import User
from django.core.validators import MaxValueValidator

from raft_config.schema import Setting

from .conftest import run

DOCS = Path(__file__).resolve().parents[3] / "docs"
SETTINGS = {
    "SITE_NAME": Setting("Shop"),
    "MAX_ITEMS": Setting(20, validators=(MaxValueValidator(100),)),
    "TAX": Setting(Decimal("0.19")),
    "API_KEY": Setting("", secret=True),
}


def sessions(page):
    """(command, what it prints) for each line with a prompt."""
    text = (DOCS / page).read_text()
    for indent, block in re.findall(
        r"^( *)```console\n(.*?)^ *```", text, re.MULTILINE | re.DOTALL
    ):
        flush = re.sub(rf"^{indent}", "", block, flags=re.MULTILINE)
        for example in re.split(r"^\$ ", flush, flags=re.MULTILINE)[1:]:
            command, _, printed = example.partition("\n")
            yield command, printed


class Shell:
    """As much of one as the page needs: `printf TEXT |` before a command, `> FILE` after it."""

    def __init__(self, stdin):
        self.stdin = stdin
        self.code = 0

    def __call__(self, line):
        if line == "echo $?":
            return f"{self.code}\n"
        source, pipe, command = line.rpartition(" | ")
        self.stdin(shlex.split(source)[1] if pipe else "")
        command, redirected, path = command.partition(" > ")
        program, name, *words = shlex.split(command)
        assert program == "manage.py"
        ended = run(*words, command=name)
        self.code = ended.code
        if redirected:
            Path(path).write_text(ended.out)
            return ""
        return ended.out + (f"CommandError: {ended.error}\n" if ended.error else "")


def test_every_session_of_the_page_prints_what_the_page_says(
    update_raft_config, stdin, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    update_raft_config(SETTINGS=SETTINGS)
    shell = Shell(stdin)
    found = list(sessions("reference/cli.md"))
    assert len(found) > 10
    for command, expected in found:
        require_same(command, expected, shell(command))


def require_same(command, expected, printed):
    assert doctest.OutputChecker().check_output(expected, printed, doctest.ELLIPSIS), (
        f"$ {command}\n{printed}\ninstead of\n{expected}"
    )


@pytest.mark.parametrize(
    "page",
    [
        "flags/conditions.md",
        "reference/openfeature.md",
        "flags/rollouts.md",
        "flags/named-lists.md",
    ],
)
def test_page_on_conditions_runs_from_top_to_bottom(settings, update_raft_config, stdin, page):
    User.objects.create_user("ada", is_staff=True)
    names = {}
    for block in re.findall(
        r"^```\w+\n.*?^```", (DOCS / page).read_text(), re.MULTILINE | re.DOTALL
    ):
        first, text = block.removesuffix("```").split("\n", 1)
        if first == "```python":
            exec(text, names)  # noqa: S102 - our own page
            update_raft_config(
                SETTINGS=names["RAFT_CONFIG"].get("SETTINGS", settings.RAFT_CONFIG["SETTINGS"])
            )
            continue
        for example in text.split("$ ")[1:]:
            command, _, expected = example.replace("\\\n", "").partition("\n")
            require_same(command, expected, Shell(stdin)(command))
