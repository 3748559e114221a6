# For scripts that play configurations with TLS as people write them: certificates, servers behind, and what is seen of each.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"; printf 'subjectAltName=DNS:app.test,DNS:www.app.test\n' > names
signed site /CN=app.test ca -extfile names; signed user "/O=Org/CN=user one" ca; certificate other rsa /CN=other.test
mkdir certs; cp site.pem certs/a.pem; cp other.pem certs/b.pem; printf 'site.pem app.test\nother.pem *.other.test\n' > list
cat > server.py <<'P'
import http.server, ssl, threading
class H(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        text = " ".join(f"{k.lower()}={v}" for k, v in sorted(self.headers.items()) if k.lower().startswith("x-")) + "\n"
        self.send_response(200); self.send_header("content-length", str(len(text))); self.end_headers(); self.wfile.write(text.encode())
    def log_message(self, *a): pass
plain = http.server.ThreadingHTTPServer(("127.0.0.1", 9001), H)
tls = http.server.ThreadingHTTPServer(("127.0.0.1", 9002), H)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER); context.load_cert_chain("site.pem")
tls.socket = context.wrap_socket(tls.socket, server_side=True)
threading.Thread(target=plain.serve_forever, daemon=True).start(); tls.serve_forever()
P
python3 server.py 2>/dev/null & server=$!
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9002' 2>/dev/null
run() { # run NAME: the sections on standard input, then the clients' requests
  { cat <<L; cat; } > haproxy.cfg
global
  log stdout format raw local0
  stats socket $PWD/sock level admin
  ssl-default-bind-ciphers ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384
  ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384
  ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  log global
  option httplog
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request set-log-level silent
  http-request return status 200
L
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001; echo "== $1"
}
ask() { curl -sk -m 30 --cacert ca.pem --resolve '*:8443:127.0.0.1' --resolve '*:8080:127.0.0.1' -w '%{http_code} %{ssl_verify_result} %header{location}%header{strict-transport-security}\n' "$@" | sed 's/ *$//; /^$/d'; }
end() { # the log without times and ports, and the columns about TLS
  idle
  printf 'show stat\n' | socat -t 30 - ./sock | awk -F, 'NR==1 { for (i = 1; i <= NF; i++) if ($i ~ /^(ssl_(sess|reused|failed_h)|# pxname|svname|hrsp_2xx)/) c[i] = 1 }
    $1 !~ /^up/ && NF { s = ""; for (i = 1; i <= NF; i++) if (i in c) s = s " " $i; print s }' | grep -v '# pxname'
  kill -USR1 $p; wait $p
  grep -v '^Proxy' lines | sed -E 's/^[^ ]+ \[[^]]*\]/C [T]/; s! [-0-9]+/[-0-9]+/[-0-9]+/[-0-9+]+/[-0-9+]+ ! T !; s! [-0-9]+/[-0-9]+/[0-9]+ ! T !; s! [0-9]+/[0-9]+/[0-9]+/[0-9]+/[0-9]+ [0-9]+/[0-9]+! Q!; s! [0-9]+ -- ! N -- !; s/ \(error:.*//' |
    sorted
}
