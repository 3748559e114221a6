#!/usr/bin/env bash
# image.sh ARCHIVE: unpacks an image that ./buoy package made and runs a cluster of one node in it, as a container would: with nothing
# but what the image has. Needs root. Prints what a client gets from the floating address.
set -euo pipefail
if [ $# = 1 ]; then
  work="$(mktemp -d)"; trap 'rm -rf --one-file-system "$work"' EXIT
  timeout 60 unshare --net --mount --uts --pid --fork --kill-child bash "$0" "$1" "$work"; exit
fi
work="$2"
mkdir "$work/image" "$work/root"; tar -C "$work/image" -xzf "$1"; cd "$work/image/blobs/sha256"
for blob in *; do echo "$blob  $blob"; done | sha256sum -c --quiet
tar -C "$work/root" -xf "$(grep -o '"layers":.*' -- * | grep -o 'sha256:[0-9a-f]*' | cut -d: -f2)"
cd "$work/root"; mkdir -p proc dev etc/corosync; mount -t proc proc proc; mount --bind /dev dev
hostname n1; ip link set lo up; ip link add eth0 type veth peer name other; ip link set other up; ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0
printf 'global\n  user haproxy\n  group haproxy\ndefaults\n  mode http\n  timeout client 5s\n  timeout connect 1s\n  timeout server 5s
listen a\n  bind :8443\n  http-request return status 200 content-type text/plain string "hello from a pod\\n"\n' >etc/haproxy/haproxy.cfg
printf 'totem {\n  version: 2\n  cluster_name: pod\n}\nnodelist {\n  node {\n    ring0_addr: 192.0.2.1\n    name: n1\n    nodeid: 1\n  }\n}
quorum {\n  provider: corosync_votequorum\n}\n' >etc/corosync/corosync.conf
head -c 256 /dev/urandom >etc/corosync/authkey
chroot . /usr/bin/buoy cluster >log 2>&1 & daemon=$!
until chroot . /usr/bin/buoy crm_mon -1 >/dev/null 2>&1; do sleep 0.1; done
printf 'property stonith-enabled=no\nprimitive address ocf:heartbeat:IPaddr2 params ip=192.0.2.20\nprimitive haproxy ocf:heartbeat:haproxy
colocation c inf: address haproxy\norder o inf: address haproxy\n' | chroot . /usr/bin/buoy crm configure || { cat log >&2; exit 1; }
chroot . /usr/bin/buoy crm_resource --wait
curl -sS -m 5 192.0.2.20:8443 || { cat log >&2; exit 1; }
kill $daemon; wait $daemon
