# Ten configurations with TLS as people write them: what clients get, what servers are told, the log and the counters.
. "$0/tls_shapes.sh"
run 'a site: one certificate, HTTP goes to HTTPS' <<'L'
frontend web
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl crt site.pem alpn http/1.1
  http-request redirect scheme https code 301 unless { ssl_fc }
  http-request set-header X-Forwarded-Proto https
  http-response set-header Strict-Transport-Security max-age=63072000
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask http://app.test:8080/x; ask https://app.test:8443/x; end
run 'a folder of certificates' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt certs strict-sni
  http-request set-header X-Name %[ssl_fc_sni]
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask https://app.test:8443/; ask https://other.test:8443/; ask https://third.test:8443/; end
run 'a list, and a backend by name' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt-list list
  use_backend other if { ssl_fc_sni -m end .other.test }
  default_backend app
backend app
  http-request return status 200 content-type text/plain string "app\n"
backend other
  http-request return status 200 content-type text/plain string "other\n"
L
ask https://app.test:8443/; ask https://x.other.test:8443/; end
run 'clients with certificates' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem ca-file ca.pem verify required
  http-request set-header X-User %{+Q}[ssl_c_s_dn(cn)]
  http-request set-header X-Dn %[ssl_c_s_dn]
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask --cert user.pem https://app.test:8443/; ask --tls-max 1.2 https://app.test:8443/; end
run 'clients that may have one' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem ca-file ca.pem verify optional
  http-request deny deny_status 403 if { path_beg /admin } !{ ssl_c_used }
  default_backend app
backend app
  http-request set-header X-Verify %[ssl_c_verify]
  server a 127.0.0.1:9001
L
ask https://app.test:8443/; ask https://app.test:8443/admin; ask --cert user.pem https://app.test:8443/admin; end
run 'TLS ends here, bytes go on' <<'L'
listen tcp
  mode tcp
  option tcplog
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  server a 127.0.0.1:9001
L
ask https://app.test:8443/; end
run 'encrypted again, unchecked' <<'L'
listen web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  server a 127.0.0.1:9002 ssl verify none
L
ask https://app.test:8443/; end
run 'encrypted again, checked by name' <<'L'
listen web
  bind 127.0.0.1:8080
  http-request set-header X-Bc %[ssl_fc]
  server a 127.0.0.1:9002 ssl verify required ca-file ca.pem sni str(app.test)
L
ask http://app.test:8080/; end
run 'passed through by name' <<'L'
frontend tls
  mode tcp
  option tcplog
  bind 127.0.0.1:8443
  tcp-request inspect-delay 60s
  tcp-request content accept if { req.ssl_hello_type 1 }
  use_backend app if { req.ssl_sni -i app.test }
backend app
  mode tcp
  server a 127.0.0.1:9002
L
# The first line is written only when the server has closed, too.
ask https://app.test:8443/; until_true grep -q app/a lines; ask https://other.test:8443/; end
run 'behind another balancer' <<'L'
listen web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem accept-proxy
  http-request set-header X-From %[src]
  server a 127.0.0.1:9001
L
ask --haproxy-protocol https://app.test:8443/; end
kill $server
#> == a site: one certificate, HTTP goes to HTTPS
#> 301 0 https://app.test:8080/x
#> x-forwarded-proto=https
#> 200 20 max-age=63072000
#>  web FRONTEND 1 1 0 0
#>  app a 1 0 0 0
#>  app BACKEND 1 0 0 0
#> C [T] web web/<NOSRV> T 301 95 - - LR-- Q "GET /x HTTP/1.1"
#> C [T] web~ app/a T 200 139 - - ---- Q "GET /x HTTP/1.1"
#> == a folder of certificates
#> x-name=app.test
#> 200 20
#> x-name=other.test
#> 200 18
#> 000 1
#>  web FRONTEND 2 2 0 1
#>  app a 2 0 0 0
#>  app BACKEND 2 0 0 0
#> C [T] web/1: SSL handshake failure
#> C [T] web~ app/a T 200 131 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 133 - - ---- Q "GET / HTTP/1.1"
#> == a list, and a backend by name
#> app
#> 200 20
#> other
#> 200 18
#>  web FRONTEND 2 2 0 0
#>  app BACKEND 1 0 0 0
#>  other BACKEND 1 0 0 0
#> C [T] web~ app/<NOSRV> T 200 75 - - LR-- Q "GET / HTTP/1.1"
#> C [T] web~ other/<NOSRV> T 200 77 - - LR-- Q "GET / HTTP/1.1"
#> == clients with certificates
#> x-dn=/O=Org/CN=user one x-user=user one
#> 200 20
#> 000 1
#>  web FRONTEND 1 1 0 1
#>  app a 1 0 0 0
#>  app BACKEND 1 0 0 0
#> C [T] web/1: SSL handshake failure
#> C [T] web~ app/a T 200 155 - - ---- Q "GET / HTTP/1.1"
#> == clients that may have one
#> x-verify=0
#> 200 20
#> <html><body><h1>403 Forbidden</h1>
#> Request forbidden by administrative rules.
#> </body></html>
#> 403 20
#> x-verify=0
#> 200 20
#>  web FRONTEND 2 3 0 0
#>  app a 2 0 0 0
#>  app BACKEND 2 0 0 0
#> C [T] web~ app/a T 200 126 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 126 - - ---- Q "GET /admin HTTP/1.1"
#> C [T] web~ web/<NOSRV> T 403 192 - - PR-- Q "GET /admin HTTP/1.1"
#> == TLS ends here, bytes go on
#> 200 20
#>  tcp FRONTEND  1 0 0
#>  tcp a  0 0 0
#>  tcp BACKEND  0 0 0
#> C [T] tcp~ tcp/a T N -- T 0/0
#> == encrypted again, unchecked
#> 200 20
#>  web FRONTEND 1 1 0 0
#>  web a 1 1 0 0
#>  web BACKEND 1 1 0 0
#> C [T] web~ web/a T 200 115 - - ---- Q "GET / HTTP/1.1"
#> == encrypted again, checked by name
#> x-bc=0
#> 200 0
#>  web FRONTEND 1 0 0 0
#>  web a 1 1 0 0
#>  web BACKEND 1 1 0 0
#> C [T] web web/a T 200 121 - - ---- Q "GET / HTTP/1.1"
#> == passed through by name
#> 200 20
#> 000 1
#>  tls FRONTEND  0 0 0
#>  app a  0 0 0
#>  app BACKEND  0 0 0
#> C [T] tls app/a T N -- T 0/0
#> C [T] tls tls/<NOSRV> T 0 SC T 0/0
#> == behind another balancer
#> x-from=127.0.0.1
#> 200 20
#>  web FRONTEND 1 1 0 0
#>  web a 1 0 0 0
#>  web BACKEND 1 0 0 0
#> C [T] web~ web/a T 200 132 - - ---- Q "GET / HTTP/1.1"
