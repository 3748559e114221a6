# Servers that speak TLS: their certificates are checked, they are asked for by name, and a kept connection serves its own name.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"
printf 'subjectAltName=DNS:good.test,DNS:other.test\n' > names
signed server /CN=server ca -extfile names; signed user "/CN=user one" ca
cat > server.py <<'P'
import socket, ssl, threading
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("server.pem"); context.load_verify_locations("ca.pem"); context.verify_mode = ssl.CERT_OPTIONAL
context.set_alpn_protocols(["http/1.1"])
names = {}
context.sni_callback = lambda s, name, _: names.__setitem__(s, name)
number = 0
def serve(plain, number):
    try:
        s = context.wrap_socket(plain, server_side=True)
        while (data := s.recv(65536)):
            subject = s.getpeercert() and s.getpeercert()["subject"][-1][0][1]
            text = f"{number} sni={names.get(s)} user={subject} alpn={s.selected_alpn_protocol()} resumed={s.session_reused}\n"
            s.sendall(f"HTTP/1.1 200 OK\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode())
    except OSError:
        pass
listener = socket.create_server(("127.0.0.1", 9443), backlog=100)
while True:
    number += 1
    threading.Thread(target=serve, args=(listener.accept()[0], number), daemon=True).start()
P
python3 server.py & server=$!
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9443' 2>/dev/null
proxy() { # proxy OPTIONS of server
  cat > haproxy.cfg <<L
global
  nbthread 1
defaults
  mode http
  http-reuse always
  timeout client 60s
  timeout server 60s
  timeout connect 60s
  retries 0
listen up
  bind 127.0.0.1:8001
  http-request return status 200
listen web
  bind 127.0.0.1:8002
  http-response set-header x "%[ssl_bc],%[ssl_bc_protocol],%[ssl_bc_alpn],%[ssl_bc_is_resumed],%[ssl_s_s_dn],%[ssl_s_i_dn(CN)]"
  server s 127.0.0.1:9443 ssl $*
L
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001
}
end() { kill $p; wait $p; }
ask() { get -w '%{http_code} %header{x}\n' 127.0.0.1:8002 "$@" | sed -E 's/^[0-9]+ //; /^ *$/d; /^</d'; }
proxy verify none; ask; end
proxy verify required ca-file ca.pem verifyhost good.test alpn h2,http/1.1 crt user.pem; ask; end
proxy verify required ca-file ca.pem verifyhost bad.test; ask; end
proxy verify required ca-file server.pem; ask; end
proxy 'verify required ca-file ca.pem sni str(bad.test)'; ask; end
proxy verify none 'sni req.hdr(host)' no-ssl-reuse
for host in good.test other.test good.test; do get -H "host: $host" 127.0.0.1:8002 | cut -d' ' -f1,2 >> kept; done; end
# The third request has the first one's connection.
awk '{ print $2, n[$1]++ ? "again" : "new" }' kept
proxy verify none force-tlsv12 pool-max-conn 0; ask; ask; end
kill $server
#> sni=None user=None alpn=None resumed=False
#> 1,TLSv1.3,,0,/CN=server,Test CA
#> sni=None user=user one alpn=http/1.1 resumed=False
#> 1,TLSv1.3,http/1.1,0,/CN=server,Test CA
#> No server is available to handle this request.
#> No server is available to handle this request.
#> No server is available to handle this request.
#> sni=good.test new
#> sni=other.test new
#> sni=good.test again
#> sni=None user=None alpn=None resumed=False
#> 1,TLSv1.2,,0,/CN=server,Test CA
#> sni=None user=None alpn=None resumed=True
#> 1,TLSv1.2,,1,/CN=server,Test CA
