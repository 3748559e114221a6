# A client that can use ECDSA gets it, and any other RSA. The error log names a refused certificate.
# shellcheck shell=bash
# shellcheck disable=SC2086 # several options in one variable
for kind in rsa 'ec -pkeyopt ec_paramgen_curve:P-256'; do
  openssl req -x509 -nodes -newkey $kind -subj /CN=a.x -keyout key -out crt 2>/dev/null; cat key crt >"${kind%% *}.pem"
done
printf 'rsa.pem [alpn h2] a.x\nec.pem [alpn http/1.1] a.x\n' >options; printf 'ec.pem [alpn h2] a.x\nrsa.pem *.x\n' >wild
serve <<'X'
frontend f
  bind :8002 ssl crt-list options
  bind :8003 ssl crt-list wild
  bind :8004 ssl crt rsa.pem crt ec.pem ciphers ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES128-GCM-SHA256
frontend verifies
  bind :8005 ssl crt ec.pem ca-file rsa.pem verify required
  log stdout format raw local0
  error-log-format "refused %[ssl_c_s_dn]"
X
for port in 8002 8003 8004; do
  for option in -tls1_3 -tls1_2 '-sigalgs RSA-PSS+SHA256'; do
    openssl s_client -connect 127.0.0.1:$port -servername a.x -alpn h2,http/1.1 $option </dev/null 2>&1 |
      sed -nE 's/^(Peer signature type|ALPN protocol): (..).*/\U\2/p'
  done | xargs
done
get -k -E ec.pem https://127.0.0.1:8005; finish; cat lines
#> EC HT EC HT RS H2
#> EC H2 EC H2 RS H2
#> EC H2 EC H2 RS H2
#> no answer
#> refused /CN=a.x
