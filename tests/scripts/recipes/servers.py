"""The web servers of manual.sh. Each responds with the last number of its address. With an argument: a client."""
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

FRAME = b"\x81\x04ping"


class Site(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        if self.headers["Upgrade"] == "websocket":
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                             b"Sec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n")
            self.wfile.write(self.rfile.read(len(FRAME)))
            self.close_connection = True
            return
        text, status = self.connection.getsockname()[0].split(".")[-1], 200
        if self.path == "/health" and (text == "21" or self.headers["Host"] != "www.example.com"):
            status = 500
        if self.path == "/forwarded":
            text = " ".join(value for name, value in self.headers.items() if name.lower().startswith("x-forwarded"))
        self.send_response(status)
        self.send_header("Content-Length", str(len(text) + 1))
        self.end_headers()
        self.wfile.write(f"{text}\n".encode())

    def log_message(self, *_: object) -> None:
        pass


def websocket() -> None:
    with socket.create_connection(("127.0.0.1", 80), 30) as connection, connection.makefile("rb") as received:
        connection.sendall(b"GET / HTTP/1.1\r\nHost: www.example.com\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                           b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        print(received.readline().decode().strip())
        while received.readline().strip():
            pass
        connection.sendall(FRAME)
        print(received.read(len(FRAME))[2:].decode())


if sys.argv[1:]:
    websocket()
else:
    ThreadingHTTPServer(("", 8080), Site).serve_forever()
