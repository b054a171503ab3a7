#!/usr/bin/env bash
# Runs a command with a MariaDB of its own, and with the variables that lead the tests there:
#     tests/mysql.sh .venv/bin/python -m pytest tests/app/storage
# MYSQLD=/path/to/mysqld takes that server instead, which may be MySQL 8. The driver is PyMySQL,
# or mysqlclient with RAFT_CONFIG_TEST_DRIVER=mysqlclient.
# The server lives in a temporary directory, listens on a socket in there and nowhere else, and is
# gone when the command ends. It flushes as a real one does, and its collation ignores case.
set -euo pipefail

server=${MYSQLD:-$(PATH=$PATH:/usr/sbin command -v mariadbd || true)}
if [ -z "$server" ]; then
    echo "tests/mysql.sh: install MariaDB first (Debian: apt-get install mariadb-server)." >&2
    exit 1
fi

dir=$(mktemp -d /tmp/raft_config_mysql.XXXXXX)
pid=
trap '[ -z "$pid" ] || { kill -KILL $pid; wait $pid; } 2>/dev/null || true; rm -rf "$dir"' EXIT
fail() { cat "$dir/log" >&2; exit 1; }

# A server that starts deletes all temporary tables in its tmpdir, also those of others.
options=(--no-defaults --datadir="$dir/data" --tmpdir="$dir" --user="$(id -un)")
if [[ $("$server" --version) == *MariaDB* ]]; then
    mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db \
        >"$dir/log" 2>&1 || fail
else
    options+=(--mysqlx=OFF)
    "$server" "${options[@]}" --initialize-insecure >"$dir/log" 2>&1 || fail
fi
"$server" "${options[@]}" --skip-networking --socket="$dir/socket" --pid-file="$dir/pid" \
    --character-set-server=utf8mb4 --max-connections=500 >>"$dir/log" 2>&1 &
pid=$!

for _ in $(seq 600); do
    [ -S "$dir/socket" ] && break
    sleep 0.1
done
[ -S "$dir/socket" ] || fail

export RAFT_CONFIG_TEST_DB=mysql MYSQL_UNIX_PORT="$dir/socket"
"$@"
