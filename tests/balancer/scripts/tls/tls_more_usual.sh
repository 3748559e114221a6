# Ten more configurations with TLS as people write them.
. "$0/tls_shapes.sh"
run 'HTTP/2 for clients, HTTP/1.1 for servers' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem alpn h2,http/1.1
  http-request set-header X-Forwarded-Proto https
  http-request set-header X-Version %[req.ver]
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask https://app.test:8443/a https://app.test:8443/b; ask --http1.1 https://app.test:8443/; end
run 'names are looked at first: some pass through, some end here' <<'L'
frontend tls
  mode tcp
  no log
  bind 127.0.0.1:8443
  tcp-request inspect-delay 60s
  tcp-request content accept if { req.ssl_hello_type 1 }
  use_backend through if { req.ssl_sni -i www.app.test }
  default_backend here
backend through
  mode tcp
  server a 127.0.0.1:9002
backend here
  mode tcp
  server a 127.0.0.1:9003 send-proxy-v2
frontend inner
  bind 127.0.0.1:9003 ssl alpn http/1.1 crt site.pem accept-proxy
  http-request set-header X-From %[src]
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask https://www.app.test:8443/; ask https://app.test:8443/; end
run 'redirects the old way, and challenges of an authority' <<'L'
frontend web
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  acl challenge path_beg /.well-known/acme-challenge/
  redirect scheme https code 301 if !{ ssl_fc } !challenge
  use_backend challenges if challenge
  default_backend app
backend challenges
  http-request return status 200 content-type text/plain lf-string "%[path,field(-1,/)]\n"
backend app
  server a 127.0.0.1:9001
L
ask http://app.test:8080/.well-known/acme-challenge/token; ask http://app.test:8080/; ask https://app.test:8443/; end
run 'what a client showed, for the server' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem ca-file ca.pem verify optional crt-ignore-err all ca-ignore-err all
  http-request set-header X-SSL %[ssl_fc]
  http-request set-header X-SSL-Client-Verify %[ssl_c_verify]
  http-request set-header X-SSL-Client-DN %{+Q}[ssl_c_s_dn]
  http-request set-header X-SSL-Client-CN %{+Q}[ssl_c_s_dn(cn)]
  http-request set-header X-SSL-Issuer %{+Q}[ssl_c_i_dn]
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask --cert user.pem https://app.test:8443/; ask --cert other.pem https://app.test:8443/; ask https://app.test:8443/; end
printf 'site.pem [verify required ca-file ca.pem] app.test\nother.pem [alpn h2 ssl-min-ver TLSv1.3]\n' > closed
run 'a list: one name for members only, HTTP/2 for the rest' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt-list closed
  http-request return status 200 content-type text/plain lf-string "%[ssl_fc_sni] %[ssl_c_s_dn(CN)] %[req.ver]\n"
L
ask --cert user.pem https://app.test:8443/; ask --tls-max 1.2 https://app.test:8443/; ask https://other.test:8443/; ask --tls-max 1.2 https://other.test:8443/; end
run 'servers by their own names, and checked' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  default_backend app
backend app
  http-reuse always
  option httpchk
  http-check send meth GET uri / ver HTTP/1.1 hdr host app.test
  http-check expect status 200
  default-server ssl verify required ca-file ca.pem sni req.hdr(host),field(1,:) check check-sni app.test inter 60s
  server a 127.0.0.1:9002
  server b 127.0.0.1:9002 backup
L
ask https://app.test:8443/; ask https://www.app.test:8443/; ask https://wrong.test:8443/ | tail -1; end >told; grep -v '^\[\|^Server\|^Health\|^ app' told
run 'a cookie for TLS only' <<'L'
listen web
  bind 127.0.0.1:8443 ssl alpn http/1.1 crt site.pem
  cookie SRV insert indirect nocache httponly secure
  default-server ssl verify none
  server a 127.0.0.1:9002 cookie a
  server b 127.0.0.1:9002 cookie b
L
ask -o /dev/null -D - https://app.test:8443/ | tr -d '\r' | grep -i '^set-cookie'; ask -b SRV=b https://app.test:8443/; end
run 'clients stay by the number of their TLS session' <<'L'
listen tls
  mode tcp
  option tcplog
  bind 127.0.0.1:8443
  balance roundrobin
  stick-table type binary len 32 size 30k expire 30m
  acl clienthello req.ssl_hello_type 1
  acl serverhello res.ssl_hello_type 2
  tcp-request inspect-delay 60s
  tcp-request content accept if clienthello
  tcp-response content accept if serverhello
  stick on payload_lv(43,1) if clienthello
  stick store-response payload_lv(43,1) if serverhello
  option ssl-hello-chk
  server a 127.0.0.1:9002
L
ask https://app.test:8443/; printf 'show table tls\n' | socat -t 30 - ./sock | grep '^#'; end
run 'old options' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem no-sslv3 no-tlsv10 no-tlsv11 ciphers ECDHE-ECDSA-AES128-GCM-SHA256 force-tlsv12
  http-request return status 200 content-type text/plain lf-string "%sslv %sslc\n"
L
ask --http1.1 https://app.test:8443/; ask --tlsv1.3 https://app.test:8443/; end
run 'a log format of its own' <<'L'
frontend web
  bind 127.0.0.1:8443 ssl alpn none crt site.pem
  log-format "%ft %b/%s %ST %{+Q}r sni=%[ssl_fc_sni] %sslv %sslc alpn=%[ssl_fc_alpn] resumed=%[ssl_fc_is_resumed] cert=%[ssl_f_s_dn(CN)]"
  default_backend app
backend app
  server a 127.0.0.1:9001
L
ask https://app.test:8443/; ask https://127.0.0.1:8443/; end
kill $server
#> == HTTP/2 for clients, HTTP/1.1 for servers
#> x-forwarded-proto=https x-version=2.0
#> 200 20
#> x-forwarded-proto=https x-version=2.0
#> 200 0
#> x-forwarded-proto=https x-version=1.1
#> 200 20
#>  web FRONTEND 3 2 0 0
#>  app a 3 0 0 0
#>  app BACKEND 3 0 0 0
#> C [T] web~ app/a T 200 153 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 153 - - ---- Q "GET https://app.test:8443/a HTTP/2.0"
#> C [T] web~ app/a T 200 153 - - ---- Q "GET https://app.test:8443/b HTTP/2.0"
#> == names are looked at first: some pass through, some end here
#> 200 20
#> x-from=127.0.0.1
#> 200 20
#>  tls FRONTEND  0 0 0
#>  through a  0 0 0
#>  through BACKEND  0 0 0
#>  here a  0 0 0
#>  here BACKEND  0 0 0
#>  inner FRONTEND 1 1 0 0
#>  app a 1 0 0 0
#>  app BACKEND 1 0 0 0
#> C [T] inner~ app/a T 200 132 - - ---- Q "GET / HTTP/1.1"
#> == redirects the old way, and challenges of an authority
#> token
#> 200 0
#> 301 0 https://app.test:8080/
#> 200 20
#>  web FRONTEND 2 1 0 0
#>  challenges BACKEND 1 0 0 0
#>  app a 1 0 0 0
#>  app BACKEND 1 0 0 0
#> C [T] web challenges/<NOSRV> T 200 77 - - LR-- Q "GET /.well-known/acme-challenge/token HTTP/1.1"
#> C [T] web web/<NOSRV> T 301 94 - - LR-- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 115 - - ---- Q "GET / HTTP/1.1"
#> == what a client showed, for the server
#> x-ssl=1 x-ssl-client-cn=user one x-ssl-client-dn=/O=Org/CN=user one x-ssl-client-verify=0 x-ssl-issuer=/CN=Test CA
#> 200 20
#> x-ssl=1 x-ssl-client-cn=other.test x-ssl-client-dn=/CN=other.test x-ssl-client-verify=18 x-ssl-issuer=/CN=other.test
#> 200 20
#> x-ssl=1 x-ssl-client-cn= x-ssl-client-dn= x-ssl-client-verify=0 x-ssl-issuer=
#> 200 20
#>  web FRONTEND 3 3 0 0
#>  app a 3 0 0 0
#>  app BACKEND 3 0 0 0
#> C [T] web~ app/a T 200 193 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 231 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 233 - - ---- Q "GET / HTTP/1.1"
#> == a list: one name for members only, HTTP/2 for the rest
#> app.test user one 1.1
#> 200 20
#> 000 1
#> other.test  2.0
#> 200 18
#> 000 1
#>  web FRONTEND 2 2 0 2
#> C [T] web/1: SSL handshake failure
#> C [T] web/1: SSL handshake failure
#> C [T] web~ web/<NOSRV> T 200 88 - - LR-- Q "GET https://other.test:8443/ HTTP/2.0"
#> C [T] web~ web/<NOSRV> T 200 94 - - LR-- Q "GET / HTTP/1.1"
#> == servers by their own names, and checked
#> 200 20
#> 200 20
#> 503 20
#>  web FRONTEND 2 3 0 0
#> C [T] web~ app/a T 200 115 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 200 115 - - ---- Q "GET / HTTP/1.1"
#> C [T] web~ app/a T 503 217 - - SC-- Q "GET / HTTP/1.1"
#> == a cookie for TLS only
#> set-cookie: SRV=a; path=/; HttpOnly; Secure
#> 200 20
#>  web FRONTEND 2 2 0 0
#>  web a 1 1 0 0
#>  web b 1 1 0 0
#>  web BACKEND 2 2 0 0
#> C [T] web~ web/a T 200 115 - - --NI Q "GET / HTTP/1.1"
#> C [T] web~ web/b T 200 115 - - --VN Q "GET / HTTP/1.1"
#> == clients stay by the number of their TLS session
#> 200 20
#> # table: tls, type: binary, size:30720, used:1
#>  tls FRONTEND  0 0 0
#>  tls a  0 0 0
#>  tls BACKEND  0 0 0
#> C [T] tls tls/a T N -- T 0/0
#> == old options
#> TLSv1.2 ECDHE-ECDSA-AES128-GCM-SHA256
#> 200 20
#> 000 1
#>  web FRONTEND 1 1 0 1
#> C [T] web/1: SSL handshake failure
#> C [T] web~ web/<NOSRV> T 200 110 - - LR-- Q "GET / HTTP/1.1"
#> == a log format of its own
#> 200 20
#> 200 20
#>  web FRONTEND 2 2 0 0
#>  app a 2 0 0 0
#>  app BACKEND 2 0 0 0
#> web~ app/a 200 "GET / HTTP/1.1" sni=- TLSv1.3 TLS_AES_128_GCM_SHA256 alpn=- resumed=0 cert=app.test
#> web~ app/a 200 "GET / HTTP/1.1" sni=app.test TLSv1.3 TLS_AES_128_GCM_SHA256 alpn=- resumed=0 cert=app.test
