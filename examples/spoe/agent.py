#!/usr/bin/env python3
"""agent.py PORT: a small SPOE agent that denies requests for hidden files."""
import io
import socketserver
import sys

HELLO, NOTIFY, AGENT_HELLO, ACK = 1, 3, 101, 103
Arguments = dict[bytes, bytes | int]


def number(n: int) -> bytes:
    if n < 240:
        return bytes([n])
    out, n = [n & 255 | 240], n - 240 >> 4
    while n >= 128:
        out, n = [*out, n & 255 | 128], n - 128 >> 7
    return bytes([*out, n])


def text(s: bytes) -> bytes:
    return number(len(s)) + s


def set_variable(name: bytes, value: bytes) -> bytes:
    """A string in the scope txn."""
    return b"\1\3\2" + text(name) + b"\x08" + text(value)


class Frame(io.BytesIO):
    def number(self) -> int:
        n, shift = self.read(1)[0], 4
        more = n >= 240
        while more:
            byte = self.read(1)[0]
            n, shift, more = n + (byte << shift), shift + 7, byte >= 128
        return n

    def text(self) -> bytes:
        return self.read(self.number())

    def value(self) -> bytes | int:
        flags, kind = divmod(self.read(1)[0], 16)
        if kind < 6:
            return flags if kind < 2 else self.number()
        return self.read(4 if kind == 6 else 16) if kind < 8 else self.text()


class Agent(socketserver.StreamRequestHandler):
    disable_nagle_algorithm, capabilities, frame_size = True, b"pipelining", 16380

    def send(self, kind: int, ids: bytes, payload: bytes) -> None:
        frame = bytes([kind, 0, 0, 0, 1]) + ids + payload
        self.wfile.write(len(frame).to_bytes(4, "big") + frame)

    def handle(self) -> None:
        while length := self.rfile.read(4):
            frame = Frame(self.rfile.read(int.from_bytes(length, "big")))
            kind, ids = frame.read(5)[0], number(frame.number()) + number(frame.number())
            if kind == HELLO:
                self.send(AGENT_HELLO, ids, text(b"version") + b"\x08" + text(b"2.0")
                          + text(b"max-frame-size") + b"\3" + number(self.frame_size)
                          + text(b"capabilities") + b"\x08" + text(self.capabilities))
            elif kind == NOTIFY:
                self.judge(ids, frame.text(), {frame.text(): frame.value() for _ in range(frame.read(1)[0])})
            else:
                return

    def judge(self, ids: bytes, message: bytes, arguments: Arguments) -> None:
        path = arguments.get(b"path")
        is_hidden = isinstance(path, bytes) and b"/." in path
        self.send(ACK, ids, set_variable(b"verdict", b"deny" if is_hidden else b"allow"))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 128


if __name__ == "__main__":
    Server(("127.0.0.1", int(sys.argv[1])), Agent).serve_forever()
