"""Blocking HTTP/1.1 and HTTP/2 connections with one interface, for one exchange at a time.

Headers are lists of pairs, with HTTP/2's pseudo-fields in both versions. The frames are made here, because python3-h2
takes ten times as long.
"""
import socket
import struct

import hpack

PATIENCE = 30
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM = ACK = 1
END_HEADERS, INITIAL_WINDOW_SIZE, NO_ERROR, CANCEL = 4, 4, 0, 8
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
WINDOW, LARGEST_FRAME = 1 << 30, 16384


class Cut(Exception):
    """The connection or the stream ended before the message did."""


class Connection:
    def __init__(self, sock):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(PATIENCE)
        self.sock, self.input = sock, sock.makefile("rb")

    def close(self):
        self.input.close()
        self.sock.close()

    def take(self, size):
        if len(data := self.input.read(size)) < size:
            raise Cut("closed")
        return data


class Http1(Connection):
    chunks_out = chunks_in = in_chunk = False
    left = 0

    def send_headers(self, fields, end):
        named = dict(fields)
        start = (f"HTTP/1.1 {named[':status']} Reason" if ":status" in named
                 else f"{named[':method']} {named[':path']} HTTP/1.1\r\nhost: {named[':authority']}")
        self.chunks_out = not end and "content-length" not in named and named.get(":status") != "103"
        coding = [("transfer-encoding", "chunked")] if self.chunks_out else []
        self.sock.sendall(start.encode() + b"\r\n" + self._lines([f for f in fields if f[0][0] != ":"] + coding))

    @staticmethod
    def _lines(fields):
        return "".join(f"{name}: {value}\r\n" for name, value in fields).encode() + b"\r\n"

    def send_body(self, body, end=False, trailers=()):
        if self.chunks_out:
            body = b"%x\r\n%s\r\n" % (len(body), body) if body else b""
            body += b"0\r\n" + self._lines(trailers) if end else b""
        self.sock.sendall(body)

    def reset(self, _):
        self.sock.shutdown(socket.SHUT_RDWR)

    def _line(self):
        if not (line := self.input.readline()).endswith(b"\n"):
            raise Cut("closed")
        return line.decode().rstrip("\r\n")

    def _fields(self):
        return [(name, value.strip()) for name, _, value in (f.partition(":") for f in iter(self._line, ""))]

    def read_headers(self, bodiless=False):
        first, second, *_ = self._line().split(" ")
        fields = self._fields()
        named = dict(fields)
        bodiless |= second in ("103", "204", "304")
        self.chunks_in = not bodiless and "transfer-encoding" in named
        self.in_chunk = False
        self.left = 0 if bodiless or self.chunks_in else int(named.get("content-length", 0))
        return ([(":status", second)] if "/" in first else [(":method", first), (":path", second)]) + fields

    def read_part(self):
        """Bytes of the body; at its end, the list of trailers."""
        if self.chunks_in and not self.left:
            if self.in_chunk:
                # Not sooner: HAProxy may send a chunk's line end only with the next chunk.
                self._line()
            self.left, self.in_chunk = int(self._line(), 16), True
            if not self.left:
                return self._fields()
        if not self.left:
            return []
        if not (part := self.input.read1(self.left)):
            raise Cut("closed")
        self.left -= len(part)
        return part


class Http2(Connection):
    def __init__(self, sock, client):
        super().__init__(sock)
        self.client, self.decoder, self.parts = client, hpack.Decoder(), []
        self.stream = self.served = -1
        self.first_window, self.window, self.stream_window = 65535, 65535, 0
        if client:
            sock.sendall(PREFACE)
        else:
            self.take(len(PREFACE))
        self._send(SETTINGS, 0, 0, struct.pack("!HI", INITIAL_WINDOW_SIZE, WINDOW))
        self._send(WINDOW_UPDATE, 0, 0, struct.pack("!I", WINDOW))

    def _send(self, kind, flags, stream, payload=b""):
        self.sock.sendall(struct.pack("!IBI", len(payload) << 8 | kind, flags, stream) + payload)

    def _begin(self, stream):
        self.stream, self.stream_window, self.parts = stream, self.first_window, []

    def _send_block(self, fields, end):
        def text(string):
            size = len(string)
            return (bytes([size]) if size < 127 else bytes([127, 128 | (size - 127) & 127, (size - 127) >> 7])) + string

        block = b"".join(b"\0" + text(name.encode()) + text(value.encode()) for name, value in fields)
        self._send(HEADERS, END_HEADERS | (END_STREAM if end else 0), self.stream, block)

    def send_headers(self, fields, end):
        if self.client:
            self._begin(self.stream + 2)
        self._send_block(fields, end)

    def send_body(self, body, end=False, trailers=()):
        stream = self.stream
        while body:
            if stream != self.stream or any(isinstance(part, Cut) for part in self.parts):
                return
            if (size := min(len(body), LARGEST_FRAME, self.window, self.stream_window)) <= 0:
                self._receive()
                continue
            last = end and not trailers and size == len(body)
            self._send(DATA, END_STREAM if last else 0, self.stream, body[:size])
            if last:
                return
            body, self.window, self.stream_window = body[size:], self.window - size, self.stream_window - size
        if end and trailers:
            self._send_block(trailers, True)
        elif end:
            self._send(DATA, END_STREAM, self.stream)

    def reset(self, code):
        self._send(RST_STREAM, 0, self.stream if self.client else self.served, struct.pack("!I", code))

    def _receive(self):
        size_and_kind, flags, stream = struct.unpack("!IBI", self.take(9))
        kind, payload = size_and_kind & 255, self.take(size_and_kind >> 8)
        if kind == HEADERS:
            payload = self.decoder.decode(payload)
            if not self.client and stream > self.stream:
                self._begin(stream)
        if kind == SETTINGS and not flags & ACK:
            window = dict(struct.iter_unpack("!HI", payload)).get(INITIAL_WINDOW_SIZE, self.first_window)
            self.first_window, self.stream_window = window, self.stream_window + window - self.first_window
            self._send(SETTINGS, ACK, 0)
        elif kind == PING and not flags & ACK:
            self._send(PING, ACK, 0, payload)
        elif kind == WINDOW_UPDATE and stream == 0:
            self.window += int.from_bytes(payload, "big")
        elif stream != self.stream:
            return
        elif kind == WINDOW_UPDATE:
            self.stream_window += int.from_bytes(payload, "big")
        elif kind == RST_STREAM:
            self.parts.append(Cut(f"reset {int.from_bytes(payload, 'big')}"))
        elif kind in (HEADERS, DATA):
            self.parts += [payload] if payload else []
            self.parts += [[]] if flags & END_STREAM else []

    def read_part(self):
        while not self.parts:
            self._receive()
        if isinstance(part := self.parts.pop(0), Cut):
            raise part
        return part

    def read_headers(self, bodiless=False):
        while not self.client and self.stream == self.served:
            self._receive()
        self.served = self.stream
        return [tuple(field) for field in self.read_part()]
