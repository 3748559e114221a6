"""The web servers of manual.sh. Each responds with the last number of its address. With an argument: a client."""
import contextlib
import socket
import socketserver
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

FRAME = b"\x81\x04ping"
PROXY_V2 = b"\r\n\r\n\0\r\nQUIT\n"
ILL: set[str] = set()


class Site(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # The balancer ends health checks and idle connections with a reset.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self) -> None:
        if self.headers["Upgrade"] == "websocket":
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                             b"Sec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n")
            self.wfile.write(self.rfile.read(len(FRAME)))
            self.close_connection = True
            return
        text, status = self.connection.getsockname()[0].split(".")[-1], 200
        if self.path == "/fall-ill":
            ILL.add(text)
        if self.path == "/recover":
            ILL.discard(text)
        if self.path == "/health" and (text in ILL or self.headers["Host"] != "www.example.com"):
            status = 404
        if self.path == "/forwarded":
            text = " ".join(f"{name}={value}".lower() for name, value in self.headers.items()
                            if "forwarded" in name.lower() or name.lower() == "x-real-ip")
        self.send_response(status)
        self.send_header("Content-Length", str(len(text) + 1))
        self.end_headers()
        self.wfile.write(f"{text}\n".encode())

    def log_message(self, *_: object) -> None:
        pass


class Proxied(socketserver.StreamRequestHandler):
    """Responds with the address in the PROXY header, and the client's first line."""

    def handle(self) -> None:
        header = self.rfile.read(16)
        if header.startswith(PROXY_V2 + b"\x21\x11"):
            addresses = self.rfile.read(int.from_bytes(header[14:], "big"))
            self.wfile.write(socket.inet_ntoa(addresses[:4]).encode() + b" " + self.rfile.readline())


def tcp() -> None:
    with socket.create_connection(("127.0.0.1", 8443), 30, ("127.0.0.9", 0)) as connection:
        connection.sendall(b"hello\n")
        print(connection.makefile().readline().strip())


def websocket() -> None:
    tls = ssl.create_default_context(cafile="site.pem")
    connection = tls.wrap_socket(socket.create_connection(("127.0.0.1", 443), 30), server_hostname="www.example.com")
    with connection, connection.makefile("rb") as received:
        connection.sendall(b"GET / HTTP/1.1\r\nHost: www.example.com\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                           b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        print(received.readline().decode().strip())
        while received.readline().strip():
            pass
        connection.sendall(FRAME)
        print(received.read(len(FRAME))[2:].decode())


if sys.argv[1:]:
    {"websocket": websocket, "tcp": tcp}[sys.argv[1]]()
else:
    for host in "192.168.4.23", "192.168.4.24":
        threading.Thread(target=socketserver.ThreadingTCPServer((host, 9443), Proxied).serve_forever).start()
    ThreadingHTTPServer(("", 8080), Site).serve_forever()
