# An HTTP check on an HTTP/1 connection never names a version above HTTP/1.1.
# shellcheck shell=bash
# shellcheck source=../uptime/lib.bash
. "$0/uptime/lib.bash"
: >seen
socat TCP-LISTEN:9000,fork,reuseaddr,backlog=64 SYSTEM:'head -1 >>seen' 2>/dev/null & listens 9000
versions=(HTTP/1.0 HTTP/1.2 HTTP/2 HTTP/2.0 HTTP/3 HTTP1.1 http/1.1)
serve 'max-spread-checks 1' < <(for i in "${!versions[@]}"; do
  printf 'backend b%s\noption httpchk GET /%s %s\nserver s 127.0.0.1:9000 check inter 1m\n' "$i" "${versions[i]}"{,}
done)
all_seen() { [ "$(sort -u seen | wc -l)" = ${#versions[@]} ]; }
until_true all_seen
tr -d '\r' <seen | sorted | uniq
#> GET /HTTP/1.0 HTTP/1.0
#> GET /HTTP/1.2 HTTP/1.1
#> GET /HTTP/2 HTTP/1.1
#> GET /HTTP/2.0 HTTP/1.1
#buoy> GET /HTTP/3 HTTP/1.1
#haproxy> GET /HTTP/3 HTTP/3
#> GET /HTTP1.1 HTTP1.1
#> GET /http/1.1 HTTP/1.1
