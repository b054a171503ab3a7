#!/usr/bin/env bash
# Runs a command with a PostgreSQL of its own, and with the variables that lead the tests there:
#     tests/postgres.sh .venv/bin/python -m pytest tests/app/storage
# The server lives in a temporary directory, listens on a socket in there and nowhere else, and is
# gone when the command ends. It flushes as a real one does: the tests are about that, too.
set -euo pipefail

dir=$(mktemp -d /tmp/raft_config_postgres.XXXXXX)
trap 'rm -rf "$dir"' EXIT
# This creates the data folder, and prints where PostgreSQL's programs are.
bin=$(python3 "$(dirname "$0")/support/postgres.py" "$dir/data")

as_owner=()
# PostgreSQL refuses to run as root.
if [ "$(id -u)" = 0 ]; then
    as_owner=(setpriv --reuid=postgres --regid=postgres --clear-groups)
fi

# Each thread of each web worker of three nodes may keep a connection.
"${as_owner[@]}" "$bin/postgres" -D "$dir/data" -k "$dir" -c max_connections=400 -c listen_addresses= >>"$dir.log" 2>&1 &
server=$!
# A test may have ended it, and begun another one that ends with the test.
trap 'kill -INT $server 2>/dev/null || true; wait $server 2>/dev/null || true; rm -rf "$dir" "$dir.log"' EXIT

for _ in $(seq 100); do
    "$bin/pg_isready" -q -h "$dir" && break
    sleep 0.1
done
"$bin/pg_isready" -q -h "$dir" || { cat "$dir.log" >&2; exit 1; }

export RAFT_CONFIG_TEST_DB=postgres PGHOST="$dir" PGUSER=postgres PGDATABASE=postgres
"$@"
