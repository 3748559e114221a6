# Rules that do not wait see the bytes that came with the connection.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
listen l
  mode tcp
  bind 127.0.0.1:8002 defer-accept
  tcp-request inspect-delay 10s
  tcp-request content set-var(sess.first) req.payload(0,8)
  tcp-request content reject if { var(sess.first) -m sub bad }
  server s 127.0.0.1:8001
X
echo "$(code 8002/bad) $(code 8002/good)"
#> 000 200
