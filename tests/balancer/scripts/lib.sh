# Read by every script here. $HAPROXY is the balancer under test; the folder and the network are the script's own.
listen() { # listen PORT [LINES of global]: a balancer's file with one proxy that answers "hello"
  printf 'global\n  nbthread 1\n%b\ndefaults\n  mode http\n  timeout client 60s\n  timeout server 60s\n  timeout connect 60s
listen a\n  bind 127.0.0.1:%s\n  http-request return status 200 content-type text/plain string "hello\\n"\n' "${2:-}" "$1"
}
get() { curl -s -m 30 "$@" || echo "no answer"; } # what a client gets, or that it gets nothing
unless_failed() { # ends the script if its balancer has exited with an alert: each further wait would take 30 s
  kill -0 "${!:-none}" 2>/dev/null || ! grep -qs '^\[ALERT' log || pgrep 'haproxy|buoy|ld-linux' >/dev/null ||
    { echo "the balancer did not start:"; cat log; exit 1; }
}
up() { # up PORT: waits until a client gets an answer
  for _ in $(seq 600); do curl -s -m 30 -o /dev/null "127.0.0.1:$1" && return; unless_failed; sleep 0.05; done
  echo "nothing answers on $1"
}
until_true() { # until_true COMMAND…
  for _ in $(seq 600); do "$@" && return; unless_failed; sleep 0.05; done; echo "never true: $*"
}
serve() { # serve [LINES of global] <SECTIONS: runs them beside the proxy of "listen 8001"; its log goes to "lines"
  { listen 8001 "  stats socket $PWD/sock level admin\n${MORE_GLOBAL:+$MORE_GLOBAL\n}${1:-}"; cat; } > haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  until_true eval '[ -S sock ] || ! kill -0 $p 2>/dev/null'
  [ -S sock ] && up 8001 || { echo "the balancer did not start:"; cat log; exit 1; }
}
finish() { kill -USR1 $p; wait $p; sed -i "/^Proxy .* stopped/d" lines; } # ends what "serve" runs, with all its lines written
api() { echo "$*" | socat -t 30 - ./sock | grep .; }
idle() { # waits until all connections are closed and counted: a client has its response before that
  until_true eval 'api show info | grep -qx "CurrConns: 0"'
}
sorted() { LC_ALL=C sort; } # for logs: two threads may write the lines of two clients in either order
