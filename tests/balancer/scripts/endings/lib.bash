# What the scripts of this directory share.
# shellcheck source=../uptime/lib.bash
. "$0/uptime/lib.bash"
mortal() { : >seen; python3 "$0/endings/mortal.py" & listens 9000; }
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout site.pem -out site.pem -subj /CN=a 2>/dev/null
}
go_peer() { GOPROXY=off go build -o peer "$0/compare/peer.go"; }
end_second_requests() { # VERSION REUSE: each way in which a server can end the second request of a connection
  serve <<X
listen w
  bind 127.0.0.1:8002 ssl crt site.pem
  http-reuse $2
  log stdout format raw local0
  log-format "%HU %ST"
  server s 127.0.0.1:9000 pool-purge-delay 1h
X
  steps=("$1 "{'keep die POST','keep reset PATCH','last close POST','keep die PUT','stall close POST'})
  for step in "${steps[@]}"; do
    read -r version first second method <<<"$step"
    each=(-sk -m 30 "--http$version" -o /dev/null) name=${step// /-}
    api shutdown sessions server w/s >/dev/null # It closes the idle connections, each of which could cost a repeat.
    curl "${each[@]}" "https://127.0.0.1:8002/$first" \
      --next "${each[@]}" -w '%{http_code}' -X "$method" -d order "https://127.0.0.1:8002/$second?$name" >"$name"
  done
  finish
  for step in "${steps[@]}"; do
    name=${step// /-}
    logged=$(grep -F "?$name " lines | cut -d' ' -f2 | sorted | xargs)
    echo "$step: $(cat "$name"), run $(grep -cF "?$name" seen), logged $logged"
  done
}
