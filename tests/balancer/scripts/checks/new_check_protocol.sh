# A check keeps the server's protocol when it names a port, and offers the whole ALPN list.
# shellcheck shell=bash
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout c.key -out c 2>/dev/null
serve <<'C'
frontend out
  bind 127.0.0.1:9000 ssl crt c proto h2 alpn h2
  bind 127.0.0.1:9001 proto h2
  bind 127.0.0.1:9002 accept-proxy
  http-request return status 200
backend alpn
  option httpchk
  server s 127.0.0.1:9000 ssl verify none alpn h2,http/1.1 check
backend proto
  option httpchk
  server s 127.0.0.1:9009 proto h2 check port 9001
backend proxy
  option httpchk
  http-check connect default port 9002
  server s 127.0.0.1:9002 send-proxy check
C
results() { api show stat | grep ,s, | cut -d, -f1,37 | tr -d "* "; }
checked() { ! results | grep -qE ",(INI)?$"; }
until_true checked; results
#> alpn,L7OK
#> proto,L7OK
#> proxy,L7OK
