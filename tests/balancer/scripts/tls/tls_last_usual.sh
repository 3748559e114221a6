# The last ten of thirty configurations with TLS as people write them.
. "$0/tls_shapes.sh"
run 'the usual fields' <<'L'
frontend web
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  option forwardfor
  http-request set-header X-Forwarded-Proto https if { ssl_fc }
  http-request set-header X-Forwarded-Proto http unless { ssl_fc }
  http-request set-header X-Forwarded-Port %[dst_port]
  http-request add-header X-Forwarded-Host %[req.hdr(host)]
  http-response set-header Strict-Transport-Security "max-age=16000000; includeSubDomains; preload;" if { ssl_fc }
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask http://app.test:8080/; ask https://app.test:8443/; end
run 'servers in HTTP/2 without TLS' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem alpn h2,http/1.1
  default_backend grpc
backend grpc
  server a 127.0.0.1:9003 proto h2 pool-max-conn 0
frontend server
  no log
  bind 127.0.0.1:9003 proto h2
  http-request return status 200 content-type text/plain lf-string "%[req.ver] %[method] %[path] %[req.hdr(te)]\n"
L
ask -H 'te: trailers' https://app.test:8443/a; ask --http1.1 -d x https://app.test:8443/b; end
run 'servers in HTTP/2 over TLS' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem alpn h2,http/1.1
  default_backend app
backend app
  server a 127.0.0.1:9003 ssl verify none alpn h2 pool-max-conn 0
frontend server
  no log
  bind 127.0.0.1:9003 ssl crt site.pem alpn h2
  http-request return status 200 content-type text/plain lf-string "%[req.ver] %[ssl_fc_alpn]\n"
L
ask https://app.test:8443/a; end
run 'statistics for those with a password' <<'L'
listen stats
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  stats enable
  stats uri /stats
  stats auth admin:secret
L
ask -o /dev/null https://app.test:8443/stats; ask -o /dev/null -u admin:secret https://app.test:8443/stats; end >told; grep -v ' T [24]0' told
printf 'app.test app\nwww.app.test www\n' > hosts.map
run 'backends by a map of names' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  use_backend %[ssl_fc_sni,lower,map(hosts.map,none)]
backend app
  http-request return status 200 content-type text/plain string "app\n"
backend www
  http-request return status 200 content-type text/plain string "www\n"
backend none
  http-request deny deny_status 404
L
ask https://app.test:8443/; ask https://WWW.app.test:8443/; ask -o /dev/null https://x.test:8443/; end
run 'one name for the site' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  http-request redirect prefix https://www.app.test code 301 if { hdr(host) -i -m beg app.test }
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask https://app.test:8443/x?y; ask https://www.app.test:8443/x; end
run 'who comes too often' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  stick-table type ip size 100k expire 30m store http_req_rate(10m)
  http-request track-sc0 src
  http-request deny deny_status 429 if { sc_http_req_rate(0) gt 2 }
  http-request return status 200 content-type text/plain string "ok\n"
L
ask -o /dev/null https://app.test:8443/a https://app.test:8443/b https://app.test:8443/c https://app.test:8443/d; end
run 'names that are not here' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem strict-sni
  http-request deny deny_status 421 unless { hdr(host),field(1,:) -i -m end app.test }
  http-request return status 200 content-type text/plain string "ok\n"
L
ask https://app.test:8443/; ask -o /dev/null -H 'host: x.test' https://app.test:8443/; ask https://x.test:8443/; end
run 'pages made smaller' <<'L'
listen web
  bind 127.0.0.1:8443 ssl crt site.pem alpn h2,http/1.1
  compression algo gzip
  compression type text/plain
  http-request return status 200 content-type text/plain string "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\n"
L
ask --compressed https://app.test:8443/; end >told; sed 's/ 200 [0-9]* / 200 N /' told
run 'what a connection agreed on decides' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem alpn h2,http/1.1 ssl-min-ver TLSv1.2
  use_backend old if { ssl_fc_protocol TLSv1.2 }
  use_backend two if { ssl_fc_alpn h2 }
  default_backend one
backend old
  http-request return status 200 content-type text/plain string "old\n"
backend two
  http-request return status 200 content-type text/plain string "two\n"
backend one
  http-request return status 200 content-type text/plain string "one\n"
L
ask https://app.test:8443/; ask --http1.1 https://app.test:8443/; ask --tls-max 1.2 https://app.test:8443/; end
kill $server
#> == the usual fields
#> x-forwarded-for=127.0.0.1 x-forwarded-host=app.test:8080 x-forwarded-port=8080 x-forwarded-proto=http
#> 200 0
#> x-forwarded-for=127.0.0.1 x-forwarded-host=app.test:8443 x-forwarded-port=8443 x-forwarded-proto=https
#> 200 20 max-age=16000000; includeSubDomains; preload;
#>  web FRONTEND 2 1 0 0
#>  app a 2 0 0 0
#>  app BACKEND 2 0 0 0
#> C [T] web app/a T 200 218 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 219 - - ---- Q "GET / HTTP/1.1"
#> == servers in HTTP/2 without TLS
#> 2.0 GET /a trailers
#> 200 20
#> 2.0 POST /b
#> 200 20
#>  web FRONTEND 2 2 0 0
#>  grpc a 2 0 0 0
#>  grpc BACKEND 2 0 0 0
#>  server FRONTEND 2 0 0 0
#> C [T] web~ grpc/a T 200 83 - - ---- Q "POST /b HTTP/1.1"
#> C [T] web~ grpc/a T 200 90 - - ---- Q "GET https://app.test:8443/a HTTP/2.0"
#> == servers in HTTP/2 over TLS
#> 2.0 h2
#> 200 20
#>  web FRONTEND 1 1 0 0
#>  app a 1 1 0 0
#>  app BACKEND 1 1 0 0
#>  server FRONTEND 1 1 0 0
#> C [T] web~ app/a T 200 76 - - ---- Q "GET https://app.test:8443/a HTTP/2.0"
#> == statistics for those with a password
#> 401 20
#> 200 20
#>  stats FRONTEND 1 2 0 0
#>  stats BACKEND 0 0 0 0
#> == backends by a map of names
#> app
#> 200 20
#> www
#> 200 20
#> 404 20
#>  web FRONTEND 2 3 0 0
#>  app BACKEND 1 0 0 0
#>  www BACKEND 1 0 0 0
#>  none BACKEND 0 0 0 0
#> C [T] web~ app/<NOSRV> T 200 75 - - LR-- Q "GET / HTTP/1.1"
#> C [T] web~ none/<NOSRV> T 404 182 - - PR-- Q "GET / HTTP/1.1"
#> C [T] web~ www/<NOSRV> T 200 75 - - LR-- Q "GET / HTTP/1.1"
#> == one name for the site
#> 301 20 https://www.app.test/x?y
#> 200 20
#>  web FRONTEND 1 2 0 0
#>  app a 1 0 0 0
#>  app BACKEND 1 0 0 0
#> C [T] web~ app/a T 200 115 - - ---- Q "GET /x HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 301 96 - - LR-- Q "GET /x?y HTTP/1.1"
#> == who comes too often
#> 200 20
#> ok
#> 200 0
#> <html><body><h1>429 Too Many Requests</h1>
#> You have sent too many requests in a given amount of time.
#> </body></html>
#> 429 0
#> <html><body><h1>429 Too Many Requests</h1>
#> You have sent too many requests in a given amount of time.
#> </body></html>
#> 429 0
#>  web FRONTEND 2 1 0 0
#> C [T] web~ web/<NOSRV> T 200 74 - - LR-- Q "GET /a HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 200 74 - - LR-- Q "GET /b HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 429 225 - - PR-- Q "GET /c HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 429 225 - - PR-- Q "GET /d HTTP/1.1"
#> == names that are not here
#> ok
#> 200 20
#> 421 20
#> 000 1
#>  web FRONTEND 1 2 0 1
#> C [T] web/1: SSL handshake failure
#> C [T] web~ web/<NOSRV> T 200 74 - - LR-- Q "GET / HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 421 214 - - PR-- Q "GET / HTTP/1.1"
#> == pages made smaller
#> aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
#> 200 20
#>  web FRONTEND 1 1 0 0
#>  web BACKEND 0 0 0 0
#> C [T] web~ web/<NOSRV> T 200 N - - LR-- Q "GET https://app.test:8443/ HTTP/2.0"
#> == what a connection agreed on decides
#> two
#> 200 20
#> one
#> 200 20
#> old
#> 200 20
#>  web FRONTEND 3 3 0 0
#>  old BACKEND 1 0 0 0
#>  two BACKEND 1 0 0 0
#>  one BACKEND 1 0 0 0
#> C [T] web~ old/<NOSRV> T 200 75 - - LR-- Q "GET https://app.test:8443/ HTTP/2.0"
#> C [T] web~ one/<NOSRV> T 200 75 - - LR-- Q "GET / HTTP/1.1"
#> C [T] web~ two/<NOSRV> T 200 75 - - LR-- Q "GET https://app.test:8443/ HTTP/2.0"
