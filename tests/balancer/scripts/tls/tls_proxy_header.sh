# What a server is told of a client's TLS by the PROXY protocol.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"; certificate server rsa /CN=server; signed user "/CN=user one" ca
cat > server.py <<'P'
import socket
l = socket.create_server(("127.0.0.1", 9001))
while True:
    s, _ = l.accept(); data = s.recv(65536)
    if not data: continue
    # The request may come after the header; a close before it is read would be a reset.
    while not data[16:].endswith(b"\r\n\r\n") and (more := s.recv(65536)): data += more
    n = int.from_bytes(data[14:16], "big"); at = 28; out = []
    def walk(b, depth):
        while b:
            t, n = b[0], int.from_bytes(b[1:3], "big"); v = b[3:3+n]; b = b[3+n:]
            out.append(f"{t:02x}=" + (v[:5].hex() if t == 0x20 else v.hex() if t in (3, 4) else v.decode()))
            if t == 0x20: walk(v[5:], 1)
    walk(data[28:16+n], 0)
    text = " ".join(o for o in out if o[:2] not in ("03", "04")) + "\n"
    s.sendall(f"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode()); s.close()
P
python3 server.py & server=$!
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9001' 2>/dev/null
proxy() {
  listen 8001 > haproxy.cfg
  printf 'listen web\n  bind 127.0.0.1:8443 ssl crt server.pem ca-file ca.pem verify optional alpn http/1.1\n  bind 127.0.0.1:8002\n  server s 127.0.0.1:9001 %s\n' "$*" >> haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001
}
end() { kill $p; wait $p; }
ask() { get -k --resolve a.test:8443:127.0.0.1 "$@"; }
for o in "send-proxy-v2-ssl" "send-proxy-v2-ssl-cn" "send-proxy-v2 proxy-v2-options ssl,cert-cn,ssl-cipher,cert-sig,cert-key,authority" "send-proxy-v2 proxy-v2-options cert-cn" "send-proxy-v2 proxy-v2-options ssl-cipher,authority" "send-proxy-v2 proxy-v2-options cert-sig"; do
proxy $o
ask --tls-max 1.2 --cert user.pem https://a.test:8443/; ask --tls-max 1.2 https://a.test:8443/;  ask 127.0.0.1:8002; end; done
kill $server
#> 01=http/1.1 20=0700000000 21=TLSv1.2
#> 01=http/1.1 20=0100000000 21=TLSv1.2
#> 20=0000000000
#> 01=http/1.1 20=0700000000 21=TLSv1.2 22=user one
#> 01=http/1.1 20=0100000000 21=TLSv1.2
#> 20=0000000000
#> 01=http/1.1 02=a.test 20=0700000000 21=TLSv1.2 22=user one 25=RSA2048 24=RSA-SHA256 23=ECDHE-RSA-AES256-GCM-SHA384
#> 01=http/1.1 02=a.test 20=0100000000 21=TLSv1.2 25=RSA2048 24=RSA-SHA256 23=ECDHE-RSA-AES256-GCM-SHA384
#> 20=0000000000
#> 01=http/1.1 20=0700000000 21=TLSv1.2 22=user one
#> 01=http/1.1 20=0100000000 21=TLSv1.2
#> 20=0000000000
#> 01=http/1.1 02=a.test 20=0700000000 21=TLSv1.2 23=ECDHE-RSA-AES256-GCM-SHA384
#> 01=http/1.1 02=a.test 20=0100000000 21=TLSv1.2 23=ECDHE-RSA-AES256-GCM-SHA384
#> 20=0000000000
#> 01=http/1.1 20=0700000000 21=TLSv1.2 24=RSA-SHA256
#> 01=http/1.1 20=0100000000 21=TLSv1.2 24=RSA-SHA256
#> 20=0000000000
