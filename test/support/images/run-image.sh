#!/bin/sh
# Starts a node from the files of an image, and runs a job with it, without any network but loopback.
# Usage, as the first process of its own mount, process and network namespaces:
#   run-image.sh FOLDER USER:GROUP [VARIABLE=VALUE …] -- COMMAND …
set -eu
cd "$1"
user=$2
shift 2
ip link set lo up
mount -t proc proc proc
mount -t tmpfs tmpfs dev
mknod -m 666 dev/null c 1 3
mknod -m 666 dev/urandom c 1 9
mount -t tmpfs -o mode=1777 tmpfs tmp

while [ "$1" != -- ]; do
  export "${1?}"
  shift
done
shift
QUORATE_BOOTSTRAP=true chroot --userspec="$user" . "$@" >tmp/node.log 2>&1 &
node=$!
until [ -s data/admin.token ]; do
  kill -0 $node || { cat tmp/node.log >&2; exit 1; }
  sleep 0.1
done
QUORATE_TOKEN=$(cat data/admin.token)
export QUORATE_TOKEN
chroot --userspec="$user" . quorate run -- id -u
chroot --userspec="$user" . node -e 'fetch("http://127.0.0.1:8750/ui/").then((page) => process.exit(page.ok ? 0 : 1))'
kill $node
wait $node
