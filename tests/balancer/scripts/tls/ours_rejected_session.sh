# A server may abort every handshake that resumes, as OpenSSL does if it asks for a certificate and has no session
# context. The session is dropped then, and a retry resumes none, even if another client has left one meanwhile.
# shellcheck shell=bash
# shellcheck source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=a.test
python3 - <<'X' &
import os, socket, ssl, subprocess, threading
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("site.pem")
full = {}

def serve(plain, port):
    # Only a ticket makes a hello longer than the first one.
    hello = plain.recv(16384, socket.MSG_PEEK)
    if len(hello) > full.setdefault(port, len(hello)):
        plain.recv(16384)
        plain.sendall(b"\x15\x03\x03\x00\x02\x02\x50")
        plain.recv(1)
        if os.path.exists("overtake"):
            os.remove("overtake")
            subprocess.run(["curl", "-s", "127.0.0.1:8003"], check=True)
        return plain.close()
    with context.wrap_socket(plain, server_side=True) as secure:
        secure.recv(16384)
        secure.sendall(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")

def accept(port):
    with socket.create_server(("127.0.0.1", port)) as listener:
        while True:
            threading.Thread(target=serve, args=(listener.accept()[0], port)).start()

for port in 8443, 8444:
    threading.Thread(target=accept, args=(port,)).start()
X
listens() { [ "$(ss -Htln 'sport = 8443 or sport = 8444' | wc -l)" = 2 ]; }
until_true listens
serve <<'C'
listen once
  bind 127.0.0.1:8002
  retries 0
  server s 127.0.0.1:8443 ssl verify none force-tlsv12
listen twice
  bind 127.0.0.1:8003
  retries 1
  server s 127.0.0.1:8444 ssl verify none
C
get -o /dev/null -w '%{http_code}\n' '127.0.0.1:8002/[1-3]' | xargs
get 127.0.0.1:8003; touch overtake
get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8003
#> 200 503 200
#> 200
