"""All measurements of docs/benchmarks.md, one after the other, each in a process of its own.

They need etcd, Redis and PostgreSQL, which `.ci/run` installs.
"""

import subprocess
import sys

MEASUREMENTS = (
    *("read", "conditions", "start", "request", "admin", "many_settings"),
    *("one_node", "reach", "writes", "beside", "beside.engine"),
    *("failover --when resting --kills 3", "failover --when unasked --kills 2"),
    *("idle", "growth", "catch_up", "regions"),
)

for measurement in MEASUREMENTS:
    server = ["tests/postgres.sh"] if measurement == "reach" else []
    words = ["-m", *f"benchmarks.{measurement}".split()]
    print("--", *server, "python", *words, flush=True)
    subprocess.run([*server, sys.executable, *words], check=True)  # noqa: S603 - our own command
