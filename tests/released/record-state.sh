#!/usr/bin/env bash
# record-state.sh PROGRAM DIRECTORY: runs a release as two nodes and a witness, and keeps what they stored.
# Needs root, iproute2, socat, python3, gcc and openssl. All of it runs in namespaces of its own.
# The keys it makes protect nothing.
set -euo pipefail
if [ $$ != 1 ]; then exec unshare --net --mount --pid --fork --kill-child --mount-proc bash "$0" "$@"; fi
program="$(realpath "$1")"; mkdir -p "$2"; to="$(realpath "$2")"; here="$(realpath "$(dirname "$0")")"
mount -t tmpfs tmpfs /run; mkdir /run/work; cd /run/work

await() { for _ in $(seq 600); do "$@" >/dev/null 2>&1 && return; sleep 0.1; done; echo "never: $*" >&2; exit 1; }
on() { local n="$1"; shift; BUOY_RUN="$PWD/run$n" BUOY_STATE="$PWD/node$n" ip netns exec "n$n" "$program" "$@"; }
reached() { on 1 crm status | grep 'both nodes reach it'; }

ip link add br0 type bridge; ip addr add 10.9.0.3/24 dev br0; ip link set br0 up
sed 's/127\.0\.0\./10.9.0./; s/cipher: none/cipher: aes256/; s/hash: none/hash: sha256/' "$here/corosync.conf" >ring
head -c 256 /dev/urandom >authkey; chmod 600 authkey
for n in 1 2; do
  ip netns add "n$n"
  ip link add "p$n" type veth peer name eth0 address "02:00:00:00:00:0$n" netns "n$n"
  ip link set "p$n" master br0 up
  ip -n "n$n" addr add "10.9.0.$n/24" dev eth0; ip -n "n$n" addr add "fd09::$n/64" dev eth0 nodad
  ip -n "n$n" link set eth0 up; ip -n "n$n" link set lo up
  on "$n" cluster -c ring --authkey authkey >"log$n" 2>&1 &
done
"$program" witness --state witness >said 2>&1 &
await on 1 crm configure property stonith-enabled=false
await on 1 crm configure primitive vip IPaddr2 params ip=10.9.0.20 op monitor interval=10s
await grep 'witness add' said
on 1 crm cluster witness add 10.9.0.3 "$(awk '/witness add/ { print $NF; exit }' said)"
await reached

# A balancer tells its daemon of the account and the certificate in its files, so no CA has to run. The certificate
# lasts a century, for a stored one is dropped when it expires.
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500)
openssl req -x509 "${new_key[@]}" -subj '/CN=Test CA' -keyout ca.key -out ca.pem 2>/dev/null
openssl req -x509 "${new_key[@]}" -subj /CN=app.test -addext subjectAltName=DNS:app.test -CA ca.pem -CAkey ca.key \
  -addext basicConstraints=CA:FALSE -keyout app.key -out app.crt 2>/dev/null
cat app.crt app.key >app.pem
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out account.key
BUOY_BALANCER_SOCKET="$PWD/run1/balancer.sock" on 1 balancer -f "$here/acme.cfg" -db >log 2>&1 &
await grep certificate: node2/acme
await grep account: node2/acme
await grep 10.9.0.1 node2/stations

# Releases with "buoy apply" also store files, a journal and clients, and a balancer alone has a file for ACME.
more=()
if "$program" apply --help >/dev/null 2>&1; then
  more=(node2/{clients,files,journal} alone/account.key{,.state})
  mkdir alone; cat ca.{pem,key} >alone/ca.pem; cp app.pem alone/server.pem
  sed 's/-days 30/-days 36500/' "$here/../balancer/scripts/acme_ca.py" >alone/ca.py
  ip link set lo up
  env -C alone python3 ca.py >log 2>&1 &
  await socat /dev/null TCP:127.0.0.1:9001
  CHALLENGES=127.0.0.1:8080 env -C alone "$program" balancer -f "$here/acme-alone.cfg" -db >log 2>&1 &
  await grep certificate: alone/account.key.state
  mkdir lb; echo '/a b' >lb/paths.map; chmod 640 lb/paths.map
  printf '%s\n' 'listen web' ' bind :80' ' mode http' ' timeout client 1h' \
    " http-request return status 200 hdr to %[path,map($PWD/lb/paths.map)]" >lb/haproxy.cfg
  on 1 crm configure primitive lb ocf:heartbeat:haproxy params conffile="$PWD/lb/haproxy.cfg"
  on 1 crm configure group service vip lb
  on 1 crm_resource --wait
  on 1 apply
  on 1 crm resource move service lb2
  on 1 crm_resource --wait
  socat -u TCP:10.9.0.20:80,sourceport=40000 /dev/null &
  await test -s node2/clients/vip
  if "$program" --help | grep '^ *\(buoy \)\?probe' >/dev/null; then
    on 1 probe add http://www.example.com/a --status 200
  fi
  if "$program" --help | grep '^ *\(buoy \)\?alert' >/dev/null; then
    more+=(node2/alerts)
    on 1 alert add http://user:throwaway@10.9.0.3:1/hook
    await grep recipient: node2/alerts
  fi
fi

# Releases with "buoy kubernetes" also have formats in the run directory, and those of a pod. The pod's watchdog is a
# plain file, for which a preloaded library accepts the ioctls.
if "$program" --help | grep '^ *\(buoy \)\?kubernetes' >/dev/null; then
  more+=(run pod/{authkey,kubernetes.crm})
  mkdir run upper overlay; cp -r run2/{parameters,balancer-lb.loaded} run
  mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=overlay overlay /etc
  mkdir -p /etc/{corosync,haproxy}; mount -t tmpfs tmpfs /etc/corosync; mount -t tmpfs tmpfs /etc/haproxy
  gcc -shared -fPIC -o watchdog.so -x c - <<<"#include <sys/syscall.h>
    long syscall(long, ...);
    int ioctl(int fd, long call, void *p) { return (call >> 8 & 255) == 'W' ? 0 : syscall(SYS_ioctl, fd, call, p); }"
  ip netns add n3; ip -n n3 link add eth0 type veth peer name eth1; ip -n n3 addr add 10.8.0.1/24 dev eth0
  for link in lo eth0 eth1; do ip -n n3 link set "$link" up; done
  touch device; printf %064d 0 >secret; ln -s node3 pod
  LD_PRELOAD="$PWD/watchdog.so" SBD_WATCHDOG_DEV="$PWD/device" \
    on 3 kubernetes run --address 10.8.0.20 --node cp1=10.8.0.1 --key secret >log3 2>&1 &
  await test -s pod/kubernetes.crm
  on 3 crm --force configure property stonith-watchdog-timeout=10s stonith-enabled=true
  await cp run3/watchdog run

  # Releases that record how a daemon ended also keep the key of a changed secret.
  if [ -e run2/exits ]; then
    more+=(next/authkey.next)
    cp run2/exits run; mkdir node4; cp pod/authkey node4; printf %064d 1 >secret; ln -s node4 next
    ip netns add n4; ip -n n4 link add eth0 up type veth peer name eth1; ip -n n4 addr add 10.8.0.1/24 dev eth0
    on 4 kubernetes run --address 10.8.0.20 --node cp1=10.8.0.1 --node cp2=10.8.0.2 --key secret >log4 2>&1 &
    await test -s next/authkey.next
  fi
fi

# The witness stores an owner when the nodes lose each other.
ip link set p1 down
await grep -r '^owner 2' witness

cp -r node2/{acme,cib,ringid_2,stations} "${more[@]}" "$to"; rm "$to/cib/cluster.lock"
mkdir -p "$to/witness"; cp witness/*.cluster "$to/witness"
