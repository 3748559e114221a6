# The proto of switch-mode and of a bind decides which HTTP clients are served.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
door() {
  printf '%s\n' "frontend f$1" 'mode tcp' "bind 127.0.0.1:$1 $2" 'tcp-request inspect-delay 60s' \
    "tcp-request content $3 if { req.len gt 0 }" 'default_backend a'
}
serve < <(door 8002 '' 'switch-mode http proto h1'; door 8003 '' 'switch-mode http proto h2'
  door 8004 '' 'switch-mode http'; door 8005 'proto none' 'switch-mode http'; door 8006 'proto none' accept)
for port in {8002..8006}; do echo "$(code "$port") $(code "$port" --http2-prior-knowledge)"; done
#> 200 000
#> 000 200
#> 200 200
#> 000 000
#> 000 000
