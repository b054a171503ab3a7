"""The tables of docs/design/benchmarks.md, one after the other, each in a process of its own.

They need etcd, Redis and PostgreSQL, which `.ci/run` installs.
"""

import subprocess
import sys

MEASUREMENTS = (
    *("read", "conditions", "named_lists", "long_lists", "page --rounds 50 --requests 10"),
    *("writes --rounds 8", "beside --rounds 3", "one_node"),
    *("request --rounds 50", "start --starts 9", "admin --saves 5", "reach --changes 9"),
    *("beside.engine --rounds 2", "many_settings --repeat 3"),
    *("other_times", "other_times --scheduled 1000 --past 10000"),
    *("failover --when resting --kills 2", "failover --when unasked --kills 1", "idle"),
    *("scheduled_saves", "own_celery"),
    # Without these arguments, the old sites take half an hour or more, and 15 GB of disk.
    "growth --sites list --nodes 3 --changes 700",
)

for measurement in MEASUREMENTS:
    server = ["tests/postgres.sh"] if measurement.startswith("reach") else []
    words = ["-m", *f"benchmarks.{measurement}".split()]
    print("--", *server, "python", *words, flush=True)
    subprocess.run([*server, sys.executable, *words], check=True)  # noqa: S603 - our own command
