"""Requests that keep their place until they are released, and their server."""

import contextlib
import random
import socket
import ssl
import threading
from collections.abc import Callable
from io import BufferedReader

PATIENCE = 20
BODY = random.Random(1).randbytes(900_000)
RESPONSE = b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n"

# So much of a large body flows before its receiver stalls. By then a balancer has seen that it is worth a pipe.
FIRST_PART = 400_000

TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


def spawn(work: Callable[..., object], *arguments: object) -> threading.Thread:
    def until_ended() -> None:
        with contextlib.suppress(OSError):
            work(*arguments)

    thread = threading.Thread(target=until_ended, daemon=True)
    thread.start()
    return thread


def narrow_socket() -> socket.socket:
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    s.setsockopt(socket.SOL_TCP, socket.TCP_MAXSEG, 8000)  # The loopback's segments would not fit that window.
    return s


def first_line(reader: BufferedReader) -> list[bytes]:
    words = reader.readline().split()
    while reader.readline().strip():
        pass
    return words


class Request:
    def __init__(self, transfer: str) -> None:
        self.upload = BODY if "upload" in transfer else b""
        self.download = BODY if "download" in transfer else b""
        self.has_tls = "TLS" in transfer
        self.is_whole = False

        # It is under way and stalls, or it has failed.
        self.settled, self.released, self.ended = threading.Event(), threading.Event(), threading.Event()

    def receive(self, reader: BufferedReader, expected: bytes) -> bool:
        first = reader.read(min(len(expected), FIRST_PART))
        self.settled.set()
        self.released.wait()
        return first + reader.read(len(expected) - len(first)) == expected

    def send(self, connection: socket.socket, number: int) -> None:
        try:
            with TLS.wrap_socket(connection) if self.has_tls else connection as s, s.makefile("rb") as reader:
                s.sendall(b"PUT /%d HTTP/1.1\r\nhost: a\r\ncontent-length: %d\r\n\r\n" % (number, len(self.upload)))
                s.sendall(self.upload)
                if first_line(reader)[1:2] == [b"200"]:
                    self.is_whole = not self.download or self.receive(reader, self.download)
        finally:
            self.settled.set()
            self.ended.set()


class Site:
    """The clients of one port, and the server on the next."""

    def __init__(self, port: int) -> None:
        self.port, self.checks = port, 0
        self.requests: list[Request] = []
        self.arrivals: list[Request] = []
        self.listener = narrow_socket()
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.listener.bind(("127.0.0.1", port + 1))
        self.listener.listen(999)
        spawn(self.accept)

    def begin(self, transfer: str) -> Request:
        self.requests.append(request := Request(transfer))
        connection = narrow_socket()
        connection.settimeout(3 * PATIENCE)
        connection.connect(("127.0.0.1", self.port))
        spawn(request.send, connection, len(self.requests) - 1)
        return request

    def accept(self) -> None:
        while True:
            spawn(self.serve, self.listener.accept()[0])

    def serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as reader:
            while words := first_line(reader):
                if words[1] == b"/check":
                    self.checks += 1
                    return connection.sendall(RESPONSE % 0)
                self.arrivals.append(request := self.requests[int(words[1][1:])])
                if request.download or request.receive(reader, request.upload):
                    connection.sendall(RESPONSE % len(request.download) + request.download)

    def close(self) -> None:
        for request in self.requests:
            request.released.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
