# Under overload a server gets as many requests as its limit says, and sticky clients pass the queue.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
holder
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  use_backend %[path,word(1,/)]
  default_backend sticky
backend fixed
  server s 127.0.0.1:9000 maxconn 3
backend half
  fullconn 24
  server s 127.0.0.1:9000 minconn 2 maxconn 10
backend full
  fullconn 8
  server s 127.0.0.1:9000 minconn 2 maxconn 5
backend cold
  server s 127.0.0.1:9000 maxconn 10 slowstart 1d
backend raised
  fullconn 1000
  server s 127.0.0.1:9000 minconn 2
backend sticky
  cookie S
  server a 127.0.1.1:9000 cookie a maxconn 1
  server b 127.0.1.2:9000 cookie b maxconn 1 weight 0
X
api 'disable server cold/s; enable server cold/s; set maxconn server raised/s 4'
clients=()
send() { curl -s -m 60 -Z --parallel-immediate "${@:2}" "127.0.0.1:8002/$1" 2>/dev/null & clients+=($!); }
arrived() { echo $(($(held "/$1") + $(counter "$1" BACKEND qcur))); }
for backend in fixed half full cold raised sticky; do
  send "$backend/[1-12]" >>served
  until_true is 12 arrived $backend

  # HAProxy looks at its queue only when a request ends or a limit is set.
  case $backend in half | full) api "set maxconn server $backend/s $(counter $backend s slim)" ;; esac
  until_true is 12 arrived $backend
  echo "$backend $(held /$backend)"
done
text 8002/now -b S=b

# One that waits for its own server is served when that has room, although older requests still wait.
send first -b S=b >>served; until_true is 1 held /first
send second -b S=b >>served; until_true is 1 counter sticky b qcur
api set maxconn server sticky/b 2; until_true is 1 held /second
rm hold; wait "${clients[@]}"
grep -c ^127 served
#> fixed 3
#> half 5
#> full 5
#> cold 1
#> raised 4
#> sticky 1
#> 127.0.1.2
#> 74
