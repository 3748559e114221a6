# What follows a number is never dropped in silence, also where HAProxy drops it.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
cat >a.cfg <<'X'
global
  zero-warning
  maxpipes 2k
  tune.bufsize 32k
  tune.maxrewrite 1k
  tune.sndbuf.client 1M
ring r
  size 1m
listen l
  bind 127.0.0.1:80
  timeout client 1s
  timeout server 1s
  timeout connect 1s
  tcp-request inspect-delay 1m30s
  server s 127.0.0.1:81 weight 1.5 maxconn 10,000
X
"$HAPROXY" -c -f a.cfg >said 2>&1; echo "exit $?"
sed -n 's/.*parsing //p' said
#> exit 0
#> [a.cfg:3] : '2k' is read as 2; expected a whole number without a unit.
#> [a.cfg:5] : '1k' is read as 1; expected a whole number without a unit.
#> [a.cfg:14] : '1m30s' is read as 60000 ms; expected a whole number with one of us, ms, s, m, h and d.
#> [a.cfg:15] : '1.5' is read as 1; expected a whole number without a unit.
#> [a.cfg:15] : '10,000' is read as 10; expected a whole number without a unit.
