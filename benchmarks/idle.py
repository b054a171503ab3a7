"""What an idle node costs: processor time, memory, bytes written and requests; beside etcd."""

from __future__ import annotations

import argparse
import os
import shutil
import tempfile
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

from .beside import etcd
from .nodes import PROFILES, running

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


class Usage(NamedTuple):
    """What a process group has used so far, but for the memory: that is what it uses now."""

    seconds: float = 0.0
    mebibytes: float = 0.0
    written_bytes: int = 0


def main() -> None:
    """Print a row for each process, and whether a leader was lost meanwhile."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=64.0)
    parser.add_argument("--profile", choices=PROFILES, default="default")
    options = parser.parse_args()
    with ExitStack() as stack:
        # In memory, so that the access logs add nothing to the bytes that are written.
        logs = stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm"))
        settings_module = PROFILES[options.profile]
        nodes = stack.enter_context(running(settings_module=settings_module, access_logs=logs))
        leader, term = nodes.wait_for_leader(), nodes.agents["a"].ask()["term"]
        groups = {
            f"node {child.node_id} ({'leader' if child.node_id == leader else 'follower'}), "
            f"{child.kind}": child.pid
            for children in nodes.children.values()
            for child in children
        }
        if shutil.which("etcd"):
            theirs = stack.enter_context(closing(etcd.Etcd()))
            for place, process in enumerate(theirs.processes):
                role = "leader" if place == theirs.leader() else "follower"
                groups[f"etcd {place} ({role})"] = process.pid
        nodes.wait_for_rest()
        time.sleep(2)  # what follows on an election is written by then
        before, requests = _measure(groups), _requests(Path(logs))
        time.sleep(options.seconds)
        _show(before, _measure(groups), options.seconds)
        for node_id, count in _requests(Path(logs)).items():
            per_minute = 60 * (count - requests[node_id]) / options.seconds
            print(f"requests to node {node_id}: {per_minute:.1f} a minute")
        elections = nodes.agents["a"].ask()["term"] - term
        print(f"elections in {options.seconds:g} s: {elections}")


def _measure(groups: Mapping[str, int]) -> dict[str, Usage]:
    return {name: usage_of(pid) for name, pid in groups.items()}


def _requests(logs: Path) -> dict[str, int]:
    return {log.name: len(log.read_bytes().splitlines()) for log in sorted(logs.iterdir())}


def _show(before: Mapping[str, Usage], after: Mapping[str, Usage], seconds: float) -> None:
    for name, used in after.items():
        share = 100 * (used.seconds - before[name].seconds) / seconds
        speed = (used.written_bytes - before[name].written_bytes) / 1000 / seconds
        print(
            f"{name:26} {share:4.1f} % of a core, {used.mebibytes:4.0f} MiB, "
            f"{speed:5.2f} kB/s written"
        )


def seconds_of(pid: int) -> float:
    """The processor time of one process so far."""
    fields = _fields(Path(f"/proc/{pid}"))
    return (int(fields[11]) + int(fields[12])) / TICKS_PER_SECOND


def _fields(process: Path) -> list[str]:
    return (process / "stat").read_text().rpartition(")")[2].split()


def usage_of(pid: int) -> Usage:
    """That of the process, and of those that it started and that lead no group of their own."""
    total = Usage()
    for folder in Path("/proc").iterdir():
        if not folder.name.isdigit():
            continue
        try:
            if folder.name == str(pid) or int(_fields(folder)[2]) == pid:
                found = Usage(
                    seconds_of(int(folder.name)), _mebibytes(folder), _written_bytes(folder)
                )
                total = Usage(*map(sum, zip(total, found, strict=True)))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return total


def _mebibytes(process: Path) -> float:
    """Resident, also what other processes share."""
    return int((process / "statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def _written_bytes(process: Path) -> int:
    """To files on a disk. A temporary folder in memory counts nothing: then set TMPDIR."""
    lines = (process / "io").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("write_bytes"))


if __name__ == "__main__":
    main()
