# TLS at run time: "set server ssl", the certificate of a deleted server, a chain's file, and what "add server" refuses.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext subjectKeyIdentifier=hash -addext basicConstraints=critical,CA:true
echo authorityKeyIdentifier=keyid >ext; signed client /CN=client ca -extfile ext
mkdir chains; openssl x509 -in ca.pem -out chains/ca.crt
cat >server.py <<'P'
import http.server, socket, ssl
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER); tls.load_cert_chain("ca.pem")
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def setup(self):
        self.kind = b"TLS\n" if self.request.recv(1, socket.MSG_PEEK) == b"\x16" else b"plain\n"
        if self.kind == b"TLS\n": self.request = tls.wrap_socket(self.request, server_side=True)
        super().setup()
    def do_GET(self):
        self.send_response(200); self.send_header("content-length", len(self.kind)); self.end_headers()
        self.wfile.write(self.kind)
http.server.ThreadingHTTPServer(("127.0.0.1", 9001), Handler).serve_forever()
P
python3 server.py 2>/dev/null & up 9001
serve <<'C'
listen b
  bind 127.0.0.1:8002
  http-reuse always
  default-server ssl verify none
  server s 127.0.0.1:9001 no-ssl pool-purge-delay 60s
backend plain
  mode tcp
  balance roundrobin
  server s 127.0.0.1:9001
C
ask() { for _ in 1 2 3; do get 127.0.0.1:8002; done | xargs; }
ask; api set server b/s ssl on; ask; api set server b/s ssl off; ask
api set server plain/s ssl on
api add server plain/t 127.0.0.1:9001 proto h2
finish; rm -f sock
serve '  issuers-chain-path chains' <<'C'
backend b
  balance roundrobin
  server s 127.0.0.1:9001 ssl crt client.pem ca-file ca.pem disabled
C
api show ssl cert client.pem | grep -A1 '^Status\|^Chain Filename' | grep -v '^Serial: '
api del server b/s; api show ssl cert client.pem | grep Status
api "set ssl ca-file ca.pem <<"$'\n'"$(cat chains/ca.crt)"$'\n'; api abort ssl ca-file ca.pem
api new ssl crl-file x; touch idx; printf '[ca]\ndefault_ca=a\n[a]\ndatabase=idx\ndefault_md=sha256\n' >c.cnf
api "set ssl crl-file x <<"$'\n'"$(openssl ca -config c.cnf -gencrl -crldays 1 -cert ca.pem -keyfile ca.pem)"$'\n'
api abort ssl crl-file x
finish
#> plain plain plain
#> server ssl setting updated.
#> TLS TLS TLS
#> server ssl setting updated.
#> plain plain plain
#words> This server has no TLS settings to switch on. Put 'ssl' on its 'default-server' line
#words> This 'proto' does not fit the backend's mode.
#> Status: Used
#> Chain Filename: chains/ca.crt
#> Server deleted.
#> Status: Unused
#> transaction created for CA ca.pem!
#> Transaction aborted for certificate 'ca.pem'!
#> New CRL file created 'x'!
#> transaction created for CRL x!
#> Transaction aborted for certificate 'x'!
