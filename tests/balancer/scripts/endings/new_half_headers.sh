# Half of a response's headers is junk, so retry-on empty-response does not run the request again.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal
serve <<'X'
listen empty
  bind 127.0.0.1:8002
  retry-on empty-response
  server s 127.0.0.1:9000
listen junk
  bind 127.0.0.1:8003
  retry-on junk-response
  server s 127.0.0.1:9000
X
for port in 8002 8003; do echo "$(code "$port/half?$port" -d x), run $(held "/half?$port")"; done
#> 502, run 1
#> 502, run 4
