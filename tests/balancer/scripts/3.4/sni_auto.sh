# sni-auto and check-sni-auto take the name from the Host header, unless the server line has one.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate
serve 'max-spread-checks 1' <<'X'
frontend origin
  bind 127.0.0.1:9000 ssl crt site.pem
  log stdout format raw local0
  log-format "%HU %[ssl_fc_sni]"
  http-request return status 200 hdr sni "[%[ssl_fc_sni]]"
listen w
  bind 127.0.0.1:8002
  use-server %[path,field(2,/)] if TRUE
  default-server ssl verify none sni-auto
  server auto 127.0.0.1:9000
  server off 127.0.0.1:9000 no-sni-auto
  server own 127.0.0.1:9000 sni str(own.test)
defaults
  timeout connect 60s
  timeout server 60s
  default-server ssl verify none check inter 1m check-sni-auto
backend option
  option httpchk GET /check-option HTTP/1.1 a.test:8443
  server s 127.0.0.1:9000
backend rule
  option httpchk
  http-check send uri-lf /check-%[srv_name] hdr Host %[srv_name].test
  server auto 127.0.0.1:9000
  server off 127.0.0.1:9000 no-check-sni-auto
  server own 127.0.0.1:9000 check-sni named.test
backend connect
  option httpchk
  http-check connect default
  http-check send uri /check-connect hdr Host a.test
  server s 127.0.0.1:9000
X
for step in 'auto a.test' 'auto b.test:8443' 'auto 192.0.2.1' auto 'off a.test' 'own a.test'; do
  read -r server host <<<"$step"
  echo "$step: $(get -H "Host:$host" -w '%header{sni}' "127.0.0.1:8002/$server")"
done
all_checked() { [ "$(grep -c ^/check lines)" -ge 5 ]; }
until_true all_checked
grep ^/check lines | sorted | uniq
#> auto a.test: [a.test]
#> auto b.test:8443: [b.test]
#> auto 192.0.2.1: [192.0.2.1]
#> auto: []
#> off a.test: []
#> own a.test: [own.test]
#> /check-auto auto.test
#> /check-connect -
#> /check-off -
#> /check-option a.test
#> /check-own named.test
