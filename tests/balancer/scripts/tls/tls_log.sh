# What the log tells of TLS: option httpslog, and handshakes that fail. The reason in brackets is not in every release.
. "$0/tls_lib.sh"
certificate server rsa /CN=server
cat > haproxy.cfg <<'L'
global
  stats socket unix@sock level admin
  log stdout format raw local0
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request return status 200
listen web
  log global
  option httpslog
  bind 127.0.0.1:8443 name in ssl alpn http/1.1 crt server.pem
  bind 127.0.0.1:8002
  http-request return status 200 content-type text/plain string "hello\n"
listen hasty
  log global
  option httpslog
  timeout client 500
  bind 127.0.0.1:8444 name in ssl alpn http/1.1 crt server.pem
L
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
# Lines of requests count the open connections.
up 8001; idle
get -k --tls-max 1.2 --resolve a.test:8443:127.0.0.1 https://a.test:8443/one; idle
get -k https://127.0.0.1:8443/two; idle
get 127.0.0.1:8002/three; idle
hello -tls1_1 -cipher ALL:@SECLEVEL=0
timeout 30 bash -c 'exec 3<>/dev/tcp/127.0.0.1/8443; printf "GET / HTTP/1.0\r\n\r\n" >&3; od -An -tx1 <&3 | head -1'
timeout 30 bash -c 'exec 3<>/dev/tcp/127.0.0.1/8443; exec 3>&-'
timeout 30 bash -c 'exec 3<>/dev/tcp/127.0.0.1/8444; cat <&3'; idle
get -k https://127.0.0.1:8443/four
kill -USR1 $p; wait $p
grep -v '^Proxy .* stopped' lines | sed -E 's/^[^ ]+ \[[^]]*\]/CLIENT [TIME]/; s/ \(error:.*//; s!/<NOSRV> [-0-9/]+ !/<NOSRV> TIMES !' |
  sorted
#> hello
#> hello
#> hello
#> alert 70
#> hello
#> CLIENT [TIME] hasty/in: Timeout during SSL handshake
#> CLIENT [TIME] web web/<NOSRV> TIMES 200 77 - - LR-- 1/1/0/0/0 0/0 "GET /three HTTP/1.1" 0/-/-/-/0 -/-/-
#> CLIENT [TIME] web/in: Connection closed during SSL handshake
#> CLIENT [TIME] web/in: SSL handshake failure
#> CLIENT [TIME] web/in: SSL handshake failure
#> CLIENT [TIME] web~ web/<NOSRV> TIMES 200 77 - - LR-- 1/1/0/0/0 0/0 "GET /four HTTP/1.1" 0/0000000000000000/0/0/0 -/TLSv1.3/TLS_AES_256_GCM_SHA384
#> CLIENT [TIME] web~ web/<NOSRV> TIMES 200 77 - - LR-- 1/1/0/0/0 0/0 "GET /one HTTP/1.1" 0/0000000000000000/0/0/0 a.test/TLSv1.2/ECDHE-RSA-AES256-GCM-SHA384
#> CLIENT [TIME] web~ web/<NOSRV> TIMES 200 77 - - LR-- 1/1/0/0/0 0/0 "GET /two HTTP/1.1" 0/0000000000000000/0/0/0 -/TLSv1.3/TLS_AES_256_GCM_SHA384
