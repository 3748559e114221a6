# When peers connect again, an entry that was acknowledged does not overwrite a newer one.
# RealTime: HAProxy ends its first resync after 10 s
# shellcheck shell=bash source=/dev/null
relay() { socat TCP-LISTEN:7003,reuseaddr TCP:127.0.0.1:7002 & link=$!; }
for n in 1 2; do
  { listen 800$n "  localpeer p$n\n  stats socket $PWD/s$n level admin"; cat <<C; } >$n.cfg
peers p
  peer p1 127.0.0.1:$((n == 1 ? 7001 : 7009))
  peer p2 127.0.0.1:$((n == 2 ? 7002 : 7003))
backend t
  stick-table type string size 100 expire 100s peers p store gpc0
C
  "$HAPROXY" -db -f $n.cfg 2>>log & up 800$n
done
at() { echo "${*:2}" | socat -t 30 - "./s$1" | grep -oE '(key|gpc0)=\w+' | xargs -r; }
has() { [ -n "$(at "$1" show table t key "$2")" ]; }
relay; sleep 11 # both have ended their first resync
at 1 set table t key one data.gpc0 0; at 2 set table t key two data.gpc0 0; at 1 set table t key idle data.gpc0 0
until_true has 2 idle; until_true has 1 two; sleep 0.2
kill "$link"; wait "$link"
at 2 set table t key one data.gpc0 1; at 1 set table t key two data.gpc0 1
at 1 set table t key end1 data.gpc0 0; at 2 set table t key end2 data.gpc0 0
relay; until_true has 2 end1; until_true has 1 end2
for n in 1 2; do echo "p$n: $(at $n show table t key one), $(at $n show table t key two)"; done
#> p1: key=one gpc0=1, key=two gpc0=1
#> p2: key=one gpc0=1, key=two gpc0=1
