# Old keywords have their meaning of HAProxy 3.2, and the log knows a server's connection after its end.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a,O=b -keyout - >a.pem 2>/dev/null
socat TCP-LISTEN:9001,bind=127.0.0.1,fork 'SYSTEM:echo weight\:20' & listens 9001
serve 'zero-warning\nserver-state-file none-yet\nmaxconn 100\nset-dumpable off' <<'X'
frontend f
  bind 127.0.0.1:8002
  bind 127.0.0.1:8443 ssl crt a.pem
  stick-table type ipv4 size 9 store gpc(2)
  stats uri /stats
  stats admin if TRUE
  errorloc 414 /long
  http-request set-var(txn.a) str(a),digest(blake2s256),bytes(0,2),hex
  http-request set-var(txn.b) int(5),http_date(0,ms),word(3,:)
  http-request return content-type t lf-string "%[var(txn.a)] %[var(txn.b)] %[int(0),utime(%-d)]\n" if { path / }
  http-request return hdr set-cookie a=1 hdr etag e if { dst_port 8443 }
  http-request use-service prometheus-exporter if { path /metrics }
  http-response pause 1
  http-response set-status 299 if { capture.req.uri /metrics }
  use_backend %[path,word(1,/)]
backend first
  dispatch 127.0.0.1:9
backend slow
  timeout tarpit 1ms
  http-request tarpit deny_status 429
  server s 127.0.0.1:9 weight 100 agent-check agent-port 9001 agent-inter 50ms
backend cookie
  option checkcache
  server s 127.0.0.1:8443 ssl verify none
listen dispatch
  mode tcp
  bind 127.0.0.1:8003
  log stderr format raw local0
  log-format "%tsc %r"
  dispatch 127.0.0.1:8001
  use-server s if { src 127.0.0.2 }
  server s 127.0.0.1:8002
listen logged
  bind 127.0.0.1:8004
  log stdout format raw local0
  log-format "%ST %[method] %si:%sp %[ssl_bc_protocol] %[ssl_s_s_dn(,0,rfc2253)] %B"
  retries 0
  server dead 127.0.0.1:9
  server tls 127.0.0.1:8443 ssl verify none
X
text 8003; text 8003 --interface 127.0.0.2
for path in 8002/{slow,cookie,metrics} {8001,8002}/"$(many 17000)" 8004 8004; do code "$path"; echo; done | xargs
code 8002 -H "a: $(many 15900)"; echo
for site in 127.0.0.1:8002 other.test; do
  code 8002/stats --http2-prior-knowledge -d 'b=slow&s=s&action=ready' -H "Origin: http://$site" -D - |
    grep -o 'st=....'
done
until_true is 20 counter slow s weight
api 'set table f key 10.0.0.1 data.gpc[1] 5; set table f key 10.0.0.2 data.gpc[0] 5'
api 'show table f data.gpc[1] gt 0' | grep -o 'key=[^ ]*'
idle; exec 3<>/dev/tcp/127.0.0.1/8003
sessions() { api show sess "$@" | grep -c proto=tcp; }
until_true is 1 sessions backend dispatch
echo "$(sessions frontend f) $(sessions server dispatch/s)"
exec 3>&-
finish; cut -d' ' -f1-5 lines
#> hello
#> 4A0D 00.005 GMT 1
#> 429 502 299 414 302 503 200
#> 431
#> st=DONE
#> st=DENY
#> key=10.0.0.1
#> 0 0
#> 503 GET 127.0.0.1:9 - -
#> 200 GET 127.0.0.1:8443 TLSv1.3 CN=a\,O=b
