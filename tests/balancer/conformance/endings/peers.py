"""One end of a connection in TCP, HTTP/1.1 or HTTP/2, which can stop in the middle of any message."""

import contextlib
import ctypes
import re
import socket
import struct

PATIENCE = 20
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY = 0, 1, 3, 4, 6, 7
END_STREAM, ACK, END_HEADERS = 1, 1, 4
REFUSED_STREAM, CANCEL = 7, 8
SO_ATTACH_FILTER, BPF_RET = 26, 6
INDEXED_STATUS = dict(enumerate("200 204 206 304 400 404 500".split(), 0x88))


class Ended(OSError):
    """The connection or the stream is over."""


class Refused(Ended):
    """The HTTP/2 peer says that it has not processed the request."""


class Peer:
    """Plain TCP, which is also what a tunnel of HTTP/1.1 carries."""

    def __init__(self, connection: socket.socket, is_client: bool) -> None:
        self.socket, self.is_client, self.buffer = connection, is_client, b""
        connection.settimeout(PATIENCE)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def fill(self) -> None:
        if not (more := self.socket.recv(65536)):
            raise Ended
        self.buffer += more

    def take(self, count: int) -> bytes:
        while len(self.buffer) < count:
            self.fill()
        taken, self.buffer = self.buffer[:count], self.buffer[count:]
        return taken

    def send(self, data: bytes) -> None:
        """A peer that cannot send any more may still have something to read."""
        with contextlib.suppress(OSError):
            self.socket.sendall(data)

    def request(self, method: str, length: int) -> bytes:
        return b"?"

    def response(self, length: int, is_tunnel: bool = False) -> bytes:
        return b"200"

    def read_headers(self) -> str:
        """Gives a response's status."""
        return self.take(3 if self.is_client else 1).decode()

    def write(self, data: bytes, is_last: bool = False) -> None:
        self.send(data)

    def read(self, count: int) -> bytes:
        return self.take(count)

    def stop_hearing(self) -> None:
        """From now on all that is sent to it stays on the way: a socket filter drops it."""
        drop_all = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RET, 0, 0, 0))
        self.socket.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(drop_all)))

    def end(self, how: str) -> None:
        with contextlib.suppress(OSError):
            if how == "half-closes":
                self.socket.shutdown(socket.SHUT_WR)
                return
            if how == "resets":
                self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            else:
                # Unread bytes would turn the close into a reset.
                self.socket.setblocking(False)
                self.socket.recv(65536)
        self.socket.close()


class Http1(Peer):
    UPGRADE = "connection: upgrade\r\nupgrade: chat\r\n"

    def request(self, method: str, length: int) -> bytes:
        if method == "upgrade":
            return f"GET / HTTP/1.1\r\nhost: a\r\n{self.UPGRADE}\r\n".encode()
        framing = f"content-length: {length}\r\n" if length else ""
        return f"{method} / HTTP/1.1\r\nhost: a\r\n{framing}\r\n".encode()

    def response(self, length: int, is_tunnel: bool = False) -> bytes:
        rest = f"101 Switching\r\n{self.UPGRADE}" if is_tunnel else f"200 OK\r\ncontent-length: {length}\r\n"
        return f"HTTP/1.1 {rest}\r\n".encode()

    def read_headers(self) -> str:
        while b"\r\n\r\n" not in self.buffer:
            self.fill()
        return self.take(self.buffer.index(b"\r\n\r\n") + 4)[9:12].decode()


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


class Http2(Peer):
    """It has one stream at a time, and decodes only the status."""

    def __init__(self, connection: socket.socket, is_client: bool) -> None:
        super().__init__(connection, is_client)
        self.stream, self.body, self.is_ended = -1, b"", False
        if is_client:
            self.send(PREFACE + frame(SETTINGS, 0, 0))
        else:
            self.send(frame(SETTINGS, 0, 0, struct.pack(">HI", 8, 1)))  # It takes upgrades (RFC 8441).
            self.take(len(PREFACE))

    def headers(self, fields: dict[str, str], is_last: bool) -> bytes:
        block = "".join(f"\0{chr(len(name))}{name}{chr(len(value))}{value}" for name, value in fields.items())
        return frame(HEADERS, END_HEADERS | END_STREAM * is_last, self.stream, block.encode())

    def request(self, method: str, length: int) -> bytes:
        self.stream += 2
        fields = {":method": method, ":scheme": "http", ":authority": "a", ":path": "/"}
        if method == "upgrade":
            return self.headers(fields | {":method": "CONNECT", ":protocol": "chat"}, False)
        return self.headers(fields | ({"content-length": str(length)} if length else {}), not length)

    def response(self, length: int, is_tunnel: bool = False) -> bytes:
        return self.headers({":status": "200"} | ({} if is_tunnel else {"content-length": str(length)}), False)

    def next(self, wanted: int) -> bytes:
        awaits_request = wanted == HEADERS and not self.is_client
        while True:
            length = int.from_bytes(self.take(3), "big")
            kind, flags, stream = struct.unpack(">BBI", self.take(6))
            payload = self.take(length)
            number = int.from_bytes(payload[:4], "big")
            if kind == wanted and (awaits_request or stream == self.stream):
                self.stream, self.is_ended = stream, bool(flags & END_STREAM)
                return payload
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.send(frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind == RST_STREAM and stream == self.stream and not awaits_request:
                raise Refused if number == REFUSED_STREAM else Ended
            elif kind == GOAWAY and self.is_client and number < self.stream:
                raise Refused

    def read_headers(self) -> str:
        block = self.next(HEADERS).lstrip(b"\x20")
        digits = re.search(rb"\d{3}", block)
        return INDEXED_STATUS.get(block[0], digits[0].decode() if digits else "")

    def write(self, data: bytes, is_last: bool = False) -> None:
        self.send(frame(DATA, END_STREAM * is_last, self.stream, data))

    def read(self, count: int) -> bytes:
        while len(self.body) < count:
            if self.is_ended:
                raise Ended
            self.body += self.next(DATA)
        taken, self.body = self.body[:count], self.body[count:]
        return taken

    def end(self, how: str) -> None:
        if how == "cancels":
            self.send(frame(RST_STREAM, 0, self.stream, CANCEL.to_bytes(4, "big")))
        else:
            super().end(how)


PEERS: dict[str, type[Peer]] = {"tcp": Peer, "h1": Http1, "h2": Http2}
