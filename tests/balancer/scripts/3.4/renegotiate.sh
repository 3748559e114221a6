# A server asks for a new TLS 1.2 handshake within a connection.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate
serve 'ssl-default-server-options no-renegotiate' <<'X'
listen w
  mode tcp
  bind 127.0.0.1:8002-8004
  use-server s%[dst_port] if TRUE
  default-server ssl verify none
  server s8002 127.0.0.1:9002
  server s8003 127.0.0.1:9003 renegotiate
  server s8004 127.0.0.1:9004 renegotiate no-renegotiate
X
answered() { grep -qE 'no_renegotiation' "said$n" || [ "$(grep -c '>>>.*Finished' "said$n")" = 2 ]; }
for n in 2 3 4; do
  mkfifo "keys$n"; exec 4<>"keys$n"
  stdbuf -oL openssl s_server -tls1_2 -msg -accept "127.0.0.1:900$n" -cert site.pem <&4 >"said$n" 2>&1 &
  listens "900$n"
  exec 5<>"/dev/tcp/127.0.0.1/800$n"; echo ping >&5
  until_true grep -q ^ping "said$n"
  echo r >&4
  until_true answered
  echo "s800$n: $(grep -c '>>>.*Finished' "said$n") handshakes"
done
#> s8002: 1 handshakes
#> s8003: 2 handshakes
#buoy> s8004: 1 handshakes
#haproxy> s8004: 2 handshakes
