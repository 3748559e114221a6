# An HTTP/2 POST that a server has received is cancelled, not refused: the client would send it again.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
holder
serve <<'X'
listen w
  bind 127.0.0.1:8002
  errorfile 502 /dev/null
  server s 127.0.0.1:9000
X
curl -sS -m 30 --http2-prior-knowledge -d a 127.0.0.1:8002/pay 2>error & until_true is 1 held /pay
api shutdown sessions server w/s
wait $!; grep -o CANCEL error; held /pay
#> CANCEL
#> 1
