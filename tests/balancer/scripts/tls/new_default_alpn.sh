# A TLS bind in HTTP mode offers HTTP/2 unless its line says otherwise.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
for name in a b c; do certificate $name ec /CN=$name.test; done
printf 'a.pem\nb.pem [no-alpn]\nc.pem [ssl-min-ver TLSv1.2]\n' >list
offer() { hello -connect "127.0.0.1:$1" -alpn h2,http/1.1 "${@:2}"; }
serve <<'C'
frontend web
  bind 127.0.0.1:8443 ssl crt a.pem
  bind 127.0.0.1:8444 ssl crt a.pem no-alpn
  bind 127.0.0.1:8445 ssl crt a.pem alpn http/1.1
  bind 127.0.0.1:8446 ssl crt a.pem npn http/1.1
  bind 127.0.0.1:8447 ssl crt-list list
  http-request return status 200
listen plain
  mode tcp
  bind 127.0.0.1:8448 ssl crt a.pem
  server s 127.0.0.1:8001
C
for version in --http2 --http1.1; do get -k $version -w '%{http_version} %{http_code}\n' https://127.0.0.1:8443; done
for port in 8444 8445 8446 8448; do offer $port; done
offer 8447 -servername b.test; offer 8447 -servername c.test
finish; rm -f sock
serve '  tune.bufsize 8192' <<'C'
frontend small
  bind 127.0.0.1:8443 ssl crt a.pem
C
offer 8443 | grep -c h2
finish
#> 2 200
#> 1.1 200
#> CN=a.test ECDSA
#> CN=a.test ECDSA alpn http/1.1
#> CN=a.test ECDSA
#> CN=a.test ECDSA
#> CN=b.test ECDSA
#> CN=c.test ECDSA alpn h2
#> 0
