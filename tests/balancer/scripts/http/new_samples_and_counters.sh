# Samples and counters that came after 2.6, or that see a PROXY header or an unfinished request.
# shellcheck shell=bash
openssl genrsa -out key 2>/dev/null; openssl rsa -in key -pubout -out public.pem 2>/dev/null
serve "  tune.stick-counters 5\n  stats socket $PWD/numbered severity-output number" <<'C'
frontend f
  bind 127.0.0.1:8002
  bind 127.0.0.1:8003 accept-proxy
  log stdout format raw local0
  log-format "%ST %r"
  option http-buffer-request
  stick-table type ip size 1k store http_req_cnt
  http-request track-sc4 src
  http-request set-var(txn.jwt) http_auth_bearer,jwt_verify(PS256,public.pem)
  http-request return status 200 content-type text/plain lf-string "%[var(txn.jwt)]\n" if { path /jwt }
  http-request return status 200 content-type text/plain lf-string "%[fc_src] %[src] %[fc_dst_port] %[dst_port]\n" if { path /ends }
  http-request return status 200 content-type text/plain lf-string "%[sc_http_req_cnt(4)] %[urlp(id,,i)] [%[urlp(id)]]\n"
C
get '127.0.0.1:8002/?ID=7'; get '127.0.0.1:8002/?id=8'
b64() { basenc --base64url -w0 | tr -d =; }
t=$(printf '{"alg":"PS256"}' | b64).$(printf '{}' | b64)
for padding in pss pkcs1; do
  options=(-sigopt "rsa_padding_mode:$padding"); [ $padding = pkcs1 ] || options+=(-sigopt rsa_pss_saltlen:digest)
  get -H "authorization: Bearer $t.$(printf %s "$t" | openssl dgst -sha256 -sign key "${options[@]}" | b64)" 127.0.0.1:8002/jwt
done
printf 'PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\nGET /ends HTTP/1.0\r\n\r\n' | socat -t 30 - TCP:127.0.0.1:8003,shut-none | tail -1
printf 'POST /order HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\nab' | socat -t 30 - TCP:127.0.0.1:8002 >/dev/null
echo 'get weight no/no' | socat -t 30 - ./numbered | cut -c1-4 | grep .
finish; grep -o "POST.*" lines
#> 1 7 []
#> 2 8 [8]
#> 1
#> 0
#> 127.0.0.1 192.0.2.1 8003 2
#> [3]:
#> POST /order HTTP/1.1
