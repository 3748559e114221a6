# Without a free descriptor no listener spins, and each accepts again afterwards.
# shellcheck shell=bash
{
  listen 8001 '  localpeer one'
  printf 'peers pair\n  peer one 127.0.0.1:8002\n  peer two 127.0.0.1:8009\n  table t type ip size 10\n'
  printf 'log-forward relay\n  bind 127.0.0.1:8003\n  log stdout format raw local0\n'
} >haproxy.cfg
"$HAPROXY" -W -S 127.0.0.1:8004 -db -f haproxy.cfg >relayed 2>log & p=$!
up 8001
until_true eval 'echo @1 show version | socat -t 30 - tcp:127.0.0.1:8004 | grep -q compatible'
worker=$(pgrep -P $p)
limit() { prlimit -p $p -n"$1":; prlimit -p "$worker" -n"$1":; }
ticks() { awk '{ n += $14 + $15 } END { print n }' "/proc/$p/stat" "/proc/$worker/stat"; }
limit 3
for port in 8001 8002 8003 8003 8004; do socat -u /dev/null tcp:127.0.0.1:$port; done
before=$(ticks); sleep 2
[ $(($(ticks) - before)) -lt 40 ] && echo idle
limit 1000
get 127.0.0.1:8001
echo show proc | socat -t 30 - tcp:127.0.0.1:8004 | grep -o master
echo '<13>again' | socat -u - tcp:127.0.0.1:8003
until_true grep -q again relayed
kill $p; wait $p
#> idle
#> hello
#> master
