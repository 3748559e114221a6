# An HTTP/2 client over TLS that stops reading holds one send buffer, and not two. It gets the rest when it reads on.
# shellcheck shell=bash
echo 4096 16384 131072 >/proc/sys/net/ipv4/tcp_wmem
echo 4096 65536 65536 >/proc/sys/net/ipv4/tcp_rmem
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout - >site.pem 2>/dev/null
serve <<'C'
listen w
  bind 127.0.0.1:8002 ssl crt site.pem alpn h2
  server s 127.0.0.1:9000
C
# shellcheck disable=SC2154
PYTHONPATH="$0" python3 -B - "$p" <<'P'
import ssl, sys
from time import sleep
from sockets import *
SIZE, CLIENTS = 1_000_000, 100
response = b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n" % SIZE + bytes(SIZE)
serve(9000, lambda c: read_until(c) and c.sendall(response))
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
tls.set_alpn_protocols(["h2"])
def download():
    client = tls.wrap_socket(connect(8002))
    client.sendall(http2_request(b"/"))
    return client
def size(client):
    count = 0
    for kind, flags, payload in frames(client):
        count += len(payload) * (kind == DATA)
        if kind == DATA and flags & END_STREAM:
            return count
def kilobytes():
    return int(open(f"/proc/{sys.argv[1]}/status").read().split("RssAnon:")[1].split()[0])
size(download())
before, clients = kilobytes(), [download() for _ in range(CLIENTS)]
sleep(1)
each = (kilobytes() - before) // CLIENTS
print("small" if each <= 100 else f"{each} kB each", set(map(size, clients[:5])))
P
#> small {1000000}
