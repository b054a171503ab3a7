"""The base of each test project that lives in a folder and runs in processes of its own.

Subclasses differ in their files and their environment. A process gets only the variables in
`environment`, so a subclass that wants those of the test run must include `os.environ`.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

CommandLine = Sequence[str | Path]


class ProjectFolder:
    timeout_seconds = 240.0
    """How long `run_process` waits, so that a command that hangs fails its test."""

    def __init__(self, folder: Path, environment: Mapping[str, str]) -> None:
        self.folder = folder
        self.environment = dict(environment)

    @property
    def options(self) -> dict[str, Any]:
        """The arguments for `subprocess` that each new process gets."""
        return {"cwd": self.folder, "env": self.environment, "stdin": subprocess.DEVNULL}

    def manage(self, *words: str, code: int = 0) -> str:
        """Run a management command, and return all that it prints, including its errors."""
        command = [sys.executable, "-m", "django", *words]
        return self.run_process(command, code=code, stderr=subprocess.STDOUT).stdout

    def run_process(
        self, command: CommandLine, *, code: int | None = 0, **options: Any
    ) -> subprocess.CompletedProcess[str]:
        """Run a command to its end. It must exit with `code`, unless that is None."""
        captured = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        options = self.options | captured | options
        ended = subprocess.run(  # noqa: S603 - a test's own command
            command, timeout=self.timeout_seconds, check=False, **options
        )
        if code is not None:
            output = (ended.stdout or "") + (ended.stderr or "")
            assert ended.returncode == code, f"{command} exited with {ended.returncode}:\n{output}"
        return ended

    def start_process(
        self,
        command: CommandLine,
        *,
        log: Path | None = None,
        variables: Mapping[str, str] | None = None,
        **options: Any,
    ) -> subprocess.Popen[Any]:
        """Start a process, which the caller must end. Its output is appended to `log`.

        `variables` are added to the environment of this one process.
        """
        options = self.options | options
        if variables:
            options["env"] = {**options["env"], **variables}
        with ExitStack() as stack:
            if log is not None:
                output = stack.enter_context(log.open("ab"))
                options.setdefault("stdout", output)
                options.setdefault("stderr", output)
            return subprocess.Popen(command, **options)  # noqa: S603 - a test's own command
