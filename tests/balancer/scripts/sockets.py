"""Raw clients and servers for the scripts' Python parts. A script runs them with PYTHONPATH="$0"."""
import contextlib
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

OK = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM = ACK = 1
END_HEADERS = 4


def serve(port, handler):
    listener = socket.create_server(("127.0.0.1", port), backlog=1000)

    def handle(connection):
        with connection, contextlib.suppress(OSError):
            handler(connection)

    def accept():
        while True:
            threading.Thread(target=handle, args=listener.accept()[:1], daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()


def connect(port, first=b""):
    connection = socket.create_connection(("127.0.0.1", port), timeout=40)
    connection.sendall(first)
    return connection


def read_until(connection, end=b"\r\n\r\n"):
    text = b""
    while not text.endswith(end) and (byte := connection.recv(1)):
        text += byte
    return text


def status(connection):
    return read_until(connection)[9:12].decode()


def in_parallel(function, items):
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


def frame(kind, flags=0, stream=1, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def frames(connection):
    """Yields kind, flags and payload."""
    reader = connection.makefile("rb", buffering=1024)
    while len(header := reader.read(9)) == 9:
        yield header[3], header[4], reader.read(int.from_bytes(header[:3], "big"))


def http2_request(path, end=True):
    """All that a new connection sends for one GET, or for an open POST. Its windows are wide."""
    wide = struct.pack(">I", 1 << 24)
    block = (b"\x82" if end else b"\x83") + b"\x86\x01\x01h\x04" + bytes([len(path)]) + path
    return (PREFACE + frame(SETTINGS, 0, 0, b"\0\4" + wide) + frame(SETTINGS, ACK, 0)
            + frame(WINDOW_UPDATE, 0, 0, wide) + frame(HEADERS, END_HEADERS | end, 1, block))
