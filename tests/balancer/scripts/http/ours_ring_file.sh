# A ring's file keeps its size and the newest lines, outlives a crash, and is rotated by a start but not by a check.
# shellcheck shell=bash
cat >sections <<'X'
ring r
  format raw
  backing-file events
frontend f
  bind 127.0.0.1:8002
  log ring@r local0
  log-format "%HP %HQ"
  http-request return
X
serve <sections
get "127.0.0.1:8002/[1-40]?$(printf %0900d 0)"
until_true eval 'api show events r | grep -q ^/40'
kill -KILL $!; wait; "$HAPROXY" -c -q -f haproxy.cfg; stat -c '%n %s %a' events*
tac -s '' events | tr -d '\0' | tail -n +2 | cut -d' ' -f1 | xargs
serve <sections; stat -c '%n %s' events*
#> events 16384 600
#> /23 /24 /25 /26 /27 /28 /29 /30 /31 /32 /33 /34 /35 /36 /37 /38 /39 /40
#> events 16384
#> events.bak 16384
