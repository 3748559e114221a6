# Headers of an HTTP/2 client stay packed for a backend with an HTTP/2 server, and still reach its HTTP/1.1 server.
# shellcheck shell=bash
serve <<'C'
listen mixed
  bind 127.0.0.1:8002
  http-send-name-header x-server
  http-request set-header x-rule %[urlp(v),url_dec]
  use-server one if { path /1 }
  use-server two if { path /2 }
  server one 127.0.0.1:9000
  server two 127.0.0.1:9000 proto h2
frontend behind
  bind 127.0.0.1:9000
  option http-buffer-request
  http-request return status 200 content-type text/plain lf-string "%[req.ver] %[req.fhdr(host)] %[req.fhdr(x-server)] %[req.fhdr(x-rule)] %[req.body]\n"
C
ask() { get --http2-prior-knowledge -H 'host: a.test:80' -H 'x-server: mine' "$@"; }
for server in 1 2; do
  ask -d sized "127.0.0.1:8002/$server?v=a"
  printf unsized | ask -T - "127.0.0.1:8002/$server?v=b"
  ask -d split "127.0.0.1:8002/$server?v=a%0d%0ax-more:b"
done
finish
#> 1.1 a.test one a sized
#> 1.1 a.test one b unsized
#> 1.1 a.test one a%0D%0Ax-more:b split
#> 2.0 a.test two a sized
#> 2.0 a.test two b unsized
#> 2.0 a.test two a%0D%0Ax-more:b split
