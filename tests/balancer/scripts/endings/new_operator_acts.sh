# Commands find a backend that has its frontend's name. Its queue fails at once when its last server goes.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal
serve <<'X'
frontend api
  bind 127.0.0.1:8002
  default_backend api
backend api
  server a 127.0.0.1:9000 maxconn 1 on-marked-down shutdown-sessions
backend portless
  server a localhost check
X
api 'set weight api/a 7; get weight api/a; enable dynamic-cookie backend api; set maxconn frontend api 9'
api 'add server api/b 127.0.0.1:9000; del server api/b'
until_true is DOWN counter portless a status
for command in 'shutdown sessions server api/a' 'disable server api/a'; do
  : >seen
  code 8002/hang >/dev/null & until_true is 1 held /hang
  code 8002/queued & until_true is 1 counter api BACKEND qcur
  api "$command"
  wait $!; echo ", run $(held /queued)"
done
#> 7 (initial 1)
#> New server registered.
#> Server deleted.
#> 200, run 1
#> 503, run 0
