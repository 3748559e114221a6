# Even without redispatch, a sticky client leaves the queue of a server that goes into maintenance.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
holder
serve <<'X'
listen w
  bind 127.0.0.1:8002
  cookie S
  server a 127.0.1.1:9000 cookie a
  server b 127.0.1.2:9000 cookie b maxconn 1
X
code 8002/first -b S=b >first & until_true is 1 held /first
text 8002/now -b S=b & until_true is 1 counter w b qcur
api show sess older 1h
api disable server w/b
wait $!
#> 127.0.1.1
