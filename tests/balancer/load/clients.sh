#!/usr/bin/env bash
# What clients of TLS and HTTP/2 get from ours and from haproxy: for each the lines compared, and those that differ.
#   clients.sh [OURS [ORIGINAL]]     commands; needs root, nghttp2-client, gnutls-bin, sslscan and python3-grpcio
tests="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
[ $$ = 1 ] || exec unshare --net --pid --fork --kill-child --mount-proc bash "$0" "$@"
work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT; cd "$work" && ip link set lo up || exit
. "$tests/balancer/scripts/lib.sh"; . "$tests/balancer/scripts/tls_lib.sh"
certificate a rsa /CN=localhost -addext subjectAltName=DNS:localhost; certificate b ec /CN=b.test
cat > rpc.py <<'P'
import concurrent.futures, grpc, sys
if sys.argv[1:]:
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(), [grpc.method_handlers_generic_handler("rpc", {
        "one": grpc.unary_unary_rpc_method_handler(lambda m, c: c.set_trailing_metadata([("last", "word")]) or m),
        "many": grpc.stream_stream_rpc_method_handler(lambda all, c: all),
        "fail": grpc.unary_unary_rpc_method_handler(lambda m, c: c.abort(grpc.StatusCode.NOT_FOUND, "gone"))})])
    server.add_insecure_port("127.0.0.1:9001"); server.start(); open("ready", "w"); server.wait_for_termination()
channel = grpc.secure_channel("localhost:8443", grpc.ssl_channel_credentials(open("a.pem", "rb").read()), [("grpc.enable_http_proxy", 0)])
for path, size in ("rpc/one", 5), ("rpc/one", 3000000), ("rpc/fail", 1), ("rpc/none", 1), ("dead/one", 1):
    try: said, call = channel.unary_unary("/" + path).with_call(bytes(size), timeout=20); print(len(said), call.trailing_metadata())
    except grpc.RpcError as e: print(e.code(), e.details())
print(sum(map(len, channel.stream_stream("/rpc/many")(map(bytes, range(500)), timeout=20))))
P
/usr/bin/python3 rpc.py serve & until_true test -e ready
{ listen 8001; cat <<'L'; } > haproxy.cfg
listen front
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl crt a.pem crt b.pem alpn h2,http/1.1
  use_backend %[path,word(1,/)]
  server s 127.0.0.1:8001
backend rpc
  server s 127.0.0.1:9001 proto h2
backend dead
L
url=https://127.0.0.1:8443
ask_curl() { for way in "--http2 $url" "--http1.1 $url" "-0 --no-alpn $url" "-I $url" "-d a $url" $url/dead --http2{,-prior-knowledge}" 127.0.0.1:8080"; do get -ki $way; done; }
ask_nghttp() { for way in '' --continuation '-b 99' '-w 2' '-c 0' '-m 3'; do nghttp -nv $way $url | grep -oE 'recv \(stream.*|error_code=\w*' | sort; done; }
ask_grpcio() { /usr/bin/python3 rpc.py; }
ask_sslscan() { sslscan --no-colour 127.0.0.1:8443 | grep .; }
ask_gnutls() { for name in localhost b.test; do gnutls-cli --insecure --alpn h2 --sni-hostname $name -p 8443 127.0.0.1 </dev/null | grep -aE '^- (Desc|Appl|Opti|Hand)'; done; }
ask_openssl() {
  for way in '' '-servername b.test' '-alpn h2' '-alpn none' '-tls1_1 -cipher ALL@SECLEVEL=0' '-groups P-384' '-tls1_2 -sess_'{out,in}' session'; do
    hello $way; grep -aE '^(New|Reused|Server Temp)' seen
  done
}
clients=(curl nghttp grpcio sslscan gnutls openssl) side=0 status=0
for program in "${1:-$tests/../out/buoy balancer}" "${2:-$tests/tools/newest.sh}"; do
  "$tests/tools/deployed.sh" $program -db -f haproxy.cfg >log 2>&1 & p=$!
  up 8001; for client in "${clients[@]}"; do "ask_$client" > "$client.$side" 2>/dev/null; done
  kill $p; wait $p; side=1
done
for client in "${clients[@]}"; do
  echo "$client: $(wc -l < "$client.1") lines"; [ -s "$client.1" ] && diff "$client".{0,1} || status=1
done
exit $status
