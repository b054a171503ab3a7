#!/bin/sh
# dockerd.sh NAMESPACE: runs a Docker daemon in that network namespace, and prints its new folder.
# At the end of the input, which also comes if the test is killed, it removes everything.
set -u
namespace=$1

# The path of a socket must be short, and images are too large for a folder in memory.
folder=$(mktemp -d /var/tmp/raft-config-docker-XXXXXXXX) || exit
cgroup=$(basename "$folder")
echo '{}' >"$folder/daemon.json"

# Whatever its options say, dockerd writes to these folders, and looks in /run for the machine's
# containerd. So it gets empty ones, which no other process sees.
# shellcheck disable=SC2016 # for the inner shell
with_empty_folders='
for path in /run /opt /etc/docker; do
    test ! -d "$path" || mount -t tmpfs tmpfs "$path" || exit
done
exec "$@"'

# Not `ip netns exec`, which hides the cgroups.
nsenter --net="$namespace" unshare --mount --propagation private sh -c "$with_empty_folders" sh \
    dockerd \
    --host "unix://$folder/docker.sock" \
    --config-file "$folder/daemon.json" \
    --data-root "$folder/data" \
    --exec-root "$folder/exec" \
    --pidfile "$folder/dockerd.pid" \
    --exec-opt native.cgroupdriver=cgroupfs \
    --cgroup-parent "$cgroup" \
    --dns 127.0.0.1 \
    >"$folder/dockerd.log" 2>&1 &
daemon=$!
echo "$folder"

read -r _
kill "$daemon" # it stops its containers first
wait "$daemon"
rm -rf "$folder"
find /sys/fs/cgroup -type d -path "*/$cgroup*" -delete
