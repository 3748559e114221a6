# A balancer and a daemon that can start no thread go on, name the shortage, and catch up when it is over.
# The limit of a user's threads does not bind root, so both run as a user that nothing else has.
# shellcheck shell=bash disable=SC2154,SC2016
as_user=(setpriv --reuid 54321 --regid 54321 --clear-groups)
allow_threads() { "${as_user[@]}" prlimit --pid "$1" --nproc="$2:"; }
plenty=$(ulimit -u)

serve '  uid 54321\n  gid 54321' <<END
listen page
  bind 127.0.0.1:8002
  stats uri /
log-forward relay
  bind 127.0.0.1:8003
  log stdout format raw local0
END
allow_threads "$p" 1
seq 8 | xargs -P 8 -I{} curl -s -m 30 -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002 | uniq
#> 200
kill -HUP "$p"; until_true grep -q 'SIGHUP' log
echo '<13>late but not lost' | socat -u - TCP:127.0.0.1:8003
until_true grep -o 'no thread can be started.*threads' log
#> no thread can be started for 'buoy-forward': there is a shortage of threads
allow_threads "$p" "$plenty"
until_true grep -o 'late but not lost' lines
#> late but not lost
allow_threads "$p" 1
kill -USR1 "$p"; wait "$p"; echo "exit $?"
#> exit 0

buoy=$(realpath "$PROGRAM")
ip link add eth0 up type veth peer name port; ip link set port up; ip address add 10.7.0.1/24 dev eth0
printf 'totem {\n version: 2\n cluster_name: t\n crypto_cipher: none\n crypto_hash: none\n}
nodelist {\n node {\n  ring0_addr: 10.7.0.1\n  name: lb1\n  nodeid: 1\n }\n}\n' >corosync.conf
export BUOY_RUN=$PWD/run BUOY_STATE=$PWD/state
powers=+net_admin,+net_raw,+dac_override
"${as_user[@]}" --inh-caps $powers --ambient-caps $powers "$buoy" cluster -c corosync.conf 2>log & p=$!
until_true eval '"$buoy" crm_mon -1 2>/dev/null | grep -q "Online: . lb1"'
printf 'property stonith-enabled=no no-quorum-policy=ignore\nprimitive a IPaddr2 params ip=10.7.0.20\ncommit\n' |
  "$buoy" crm configure >&2
until_true eval 'ip address | grep -q 10.7.0.20'
"$buoy" status >/dev/null
allow_threads "$p" 1
until_true eval 'ip route replace "10.9.$((++n % 256)).0/24" via 10.7.0.2
  "$buoy" status >/dev/null; grep -q "for .routes" log'
grep -o -m1 "no thread can be started for 'routes'" log
#> no thread can be started for 'routes'
"$buoy" crm_mon -1 | grep -o 'Online: . lb1'
#> Online: [ lb1
