# Which connections are kept: with pool-conn-name, several destinations, a frontend's httpclose and shutdown session.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
certificate; mortal
serve <<'X'
listen named
  bind 127.0.0.1:8002
  server s 127.0.0.1:9004 ssl verify none sni query pool-conn-name str(all) pool-purge-delay 1h
listen chosen
  bind 127.0.0.1:8003
  http-request set-dst-port query
  option transparent
frontend closing
  bind 127.0.0.1:8004
  option httpclose
  default_backend shared
backend shared
  http-reuse always
  server s 127.0.0.1:9001 pool-purge-delay 1h
listen offset
  bind 127.0.0.1:8006
  server s 127.0.0.1:+995 pool-purge-delay 1h
listen waiting
  bind 127.0.0.1:8005
  server s 127.0.0.1:9000
frontend behind
  bind 127.0.0.1:9001-9003
  bind 127.0.0.1:9004 ssl crt site.pem
  http-request return content-type text/plain lf-string "%[src_port] %[dst_port]\n"
X
connections() { get "127.0.0.1:$1" | grep ' 900' | sort | uniq -c | awk '{ print $1 }' | xargs; } # requests on each
connections '8002/?tenant[1-6]'; connections '8003/[1-4]?[9001-9003]'; connections '8004/[1-3]'
# A server that follows the client's port does not get an idle connection for each idle client.
for _ in $(seq 30); do
  exec {idle}<>/dev/tcp/127.0.0.1/8006; printf 'GET / HTTP/1.1\r\nhost: a\r\n\r\n' >&$idle; read -r _ <&$idle
done
[ "$(ss -Htn state established dport 9001 | wc -l)" -gt 15 ] || echo few
exec 3<>/dev/tcp/127.0.0.1/8005
printf 'GET /hang HTTP/1.1\r\nhost: a\r\n\r\n' >&3; until_true is 1 held /hang
api "shutdown session $(api show sess | grep fe=waiting | cut -d: -f1)"
timeout 30 cat <&3 >/dev/null; [ $? = 124 ] || echo closed
#> 6
#> 4 4 4
#> 3
#> few
#> closed
