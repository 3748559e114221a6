"""A web server that writes each request that it runs to `seen`, and ends it as its target says.

/die closes without a response, and /reset with a reset.
/cut closes within the body. /hang never responds. /half closes within the headers.
After /last the next request meets the close of the idle connection, and is not run: it is still on its way then.
After /stall that close comes late, when the request has arrived and is unread.
"""

import ctypes
import select
import socket
import socketserver
import struct
import subprocess
import time

SO_ATTACH_FILTER, LOAD_BYTE, JUMP_IF_SET, RETURN, TCP_FLAGS, PUSH = 26, 0x30, 0x45, 6, 13, 8
# Acknowledgements pass. Without them the response times out, and the congestion window then holds the FIN back.
STEPS = [(LOAD_BYTE, 0, 0, TCP_FLAGS), (JUMP_IF_SET, 0, 1, PUSH), (RETURN, 0, 0, 0), (RETURN, 0, 0, 0xFFFF)]
DROP_DATA = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in STEPS))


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
        if path == "/last":
            program = struct.pack("HP", len(STEPS), ctypes.addressof(DROP_DATA))
            self.request.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, program)
        if path == "/reset":
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            socket.close(self.request.detach())
        elif path == "/half":
            self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent")
        elif path not in ("/die", "/hang"):
            close = "connection: close\r\n" * (path == "/close")
            self.wfile.write(f"HTTP/1.1 200 OK\r\n{close}content-length: {2 + (path == '/cut')}\r\n\r\nok".encode())
        while path == "/last" and not self.is_request_on_its_way():
            time.sleep(0.02)
        if path == "/hang":
            select.select([self.request], [], [])
        if path == "/stall":
            select.select([self.request], [], [])
            time.sleep(0.3)
            socket.close(self.request.detach())
        return path not in ("/stall", "/die", "/reset", "/half", "/cut", "/hang", "/last", "/close")

    def is_request_on_its_way(self) -> bool:
        """Or the balancer has closed the connection."""
        its_end = ["sport", f"{self.client_address[1]}", "dport", "9000"]
        queues = subprocess.check_output(["ss", "-Htn", "state", "established", *its_end]).split()
        return queues[1:2] != [b"0"]


socketserver.ThreadingTCPServer.request_queue_size = 99
socketserver.ThreadingTCPServer(("127.0.0.1", 9000), Handler).serve_forever()
