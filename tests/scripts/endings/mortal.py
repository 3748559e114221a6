"""A web server that writes each request that it runs to `seen`, and ends it as its target says.

/die closes without a response, and /reset with a reset. /cut closes within the body. /hang never responds.
/half closes within the headers.
After /last the next request meets the close of the idle connection, and is not run.
"""

import select
import socket
import socketserver
import struct


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        while line := self.rfile.readline():
            target, length = line.split()[1].decode(), 0
            while header := self.rfile.readline().strip():
                length = int(header[15:]) if header.startswith(b"content-length:") else length
            self.rfile.read(length)
            with open("seen", "a") as seen:
                print(target, file=seen)
            if not self.respond(target.partition("?")[0]):
                return

    def respond(self, path: str) -> bool:
        if path == "/reset":
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            socket.close(self.request.detach())
        elif path == "/half":
            self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent")
        elif path not in ("/die", "/hang"):
            close = "connection: close\r\n" * (path == "/close")
            self.wfile.write(f"HTTP/1.1 200 OK\r\n{close}content-length: {2 + (path == '/cut')}\r\n\r\nok".encode())
        if path in ("/last", "/hang"):
            select.select([self.request], [], [])
        return path not in ("/die", "/reset", "/half", "/cut", "/hang", "/last", "/close")


socketserver.ThreadingTCPServer.request_queue_size = 99
socketserver.ThreadingTCPServer(("127.0.0.1", 9000), Handler).serve_forever()
