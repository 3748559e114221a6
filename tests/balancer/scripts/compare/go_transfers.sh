# Go's client and server move 100 MB in each direction over HTTP/2, at a limited rate.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate; go_peer
./peer serve & listens 9443
serve <<'X'
listen w
  bind 127.0.0.1:8002 ssl crt site.pem
  server s 127.0.0.1:9443 ssl verify none alpn h2
X
truncate -s 100000000 file
curl -sk -m 90 --limit-rate 20M -F f=@file https://127.0.0.1:8002/ >upload &
./peer download https://127.0.0.1:8002/
wait $!; cat upload
#> 200 100000000
#> HTTP/2.0 100000000
