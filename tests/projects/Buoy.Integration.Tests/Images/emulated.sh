#!/usr/bin/env bash
# emulated.sh ARCHIVE QEMU: runs the program of an image under qemu-user, with the image's libraries, in namespaces of its own. Needs
# root. There is no floating address here: qemu-user has neither nf_tables' netlink nor bpf(2).
set -euo pipefail
if [ $# = 2 ]; then
  work="$(mktemp -d)"; trap 'rm -rf --one-file-system "$work"' EXIT
  timeout -s KILL 180 unshare --net --mount --uts --pid --fork --kill-child --mount-proc bash "$0" "$(realpath "$1")" "$2" "$work"; exit
fi
cd "$3"; mkdir root; tar -xzf "$1"; tar -C root -xf "$(ls -S blobs/sha256/* | sed -n 1p)"
# qemu looks for every path in the image first.
rm -r root/{tmp,run,var}; buoy=("$2" -L "$PWD/root" root/usr/bin/buoy)
trap 'tail -n 20 ./*.log >&2' ERR
soon() { for _ in {1..300}; do "$@" 2>/dev/null && return; sleep 0.1; done; return 1; }
get() { curl -fsk --noproxy '*' -m 20 "$@"; }
mount -t tmpfs none /run; hostname n1; ip link set lo up; export BUOY_STATE="$PWD/state"

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout site.pem.key -out site.pem 2>/dev/null
head -c 20000000 /dev/urandom >large; python3 -m http.server -b 127.0.0.1 8000 >/dev/null 2>&1 &
soon get -Io /dev/null 127.0.0.1:8000
printf 'defaults\n timeout client 20s\n timeout connect 5s\n timeout server 20s\nlisten tcp\n bind :81\n server s 127.0.0.1:8000 check
listen web\n mode http\n bind :80\n bind :443 ssl crt site.pem alpn h2\n server s 127.0.0.1:8000\n' >haproxy.cfg
"${buoy[@]}" balancer -db -f haproxy.cfg >balancer.log 2>&1 &
soon get -Io /dev/null 127.0.0.1
for url in 127.0.0.1:81 127.0.0.1 https://127.0.0.1; do get $url/large | cmp - large; done
# Several events in one call of epoll_wait: its struct differs between processors.
[ "$(get -Z --parallel-immediate --parallel-max 5 '127.0.0.1/haproxy.cfg?[1-100]' 2>/dev/null | grep -c ^defaults)" = 100 ]

head -c 256 /dev/urandom >authkey; chmod 400 authkey
printf 'totem {\n version: 2\n cluster_name: c\n crypto_cipher: aes256\n crypto_hash: sha256\n}\nnodelist {\n node {\n ring0_addr: 127.0.0.1\n name: n1
 nodeid: 1\n }\n}\nquorum {\n provider: corosync_votequorum\n}\n' >corosync.conf
mkdir -p lib/ocf/resource.d/test
cat >lib/ocf/resource.d/test/Mark <<'END'
#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="Mark"><parameters/><actions/></resource-agent>' ;;
start) touch /run/mark ;; stop) rm -f /run/mark ;; monitor) [ -e /run/mark ] || exit 7 ;;
esac
END
chmod +x lib/ocf/resource.d/test/Mark; mount -t overlay -o "lowerdir=$PWD/lib:/usr/lib" none /usr/lib
"${buoy[@]}" cluster -c corosync.conf --authkey authkey >cluster.log 2>&1 & daemon=$!
"${buoy[@]}" console >console.log 2>&1 &
shows() { [[ "$(get 127.0.0.1:9665)" == *"$1"* ]]; }
soon shows ">online<"
printf 'property stonith-enabled=no\nprimitive mark ocf:test:Mark\n' | "${buoy[@]}" crm configure
soon shows ">Started<"
kill $daemon; wait $daemon; [ ! -e /run/mark ]; grep -q Mark state/cib/cib.xml
echo "all went well"
