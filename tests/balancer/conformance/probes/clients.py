"""Clients of the probes. Those that take a number n connect to port 8000 + n."""

import base64
import collections
import re
import socket
import ssl
import time
from contextlib import suppress

from engine import sh


def connect(port=8000, wait=20, source="127.0.0.1"):
    return socket.create_connection(("127.0.0.1", port), wait, (source, 0))


def request(path="/", more="", method="GET"):
    return f"{method} {path} HTTP/1.1\r\nhost: a\r\n{more}\r\n".encode()


def post(data, path="/", more=""):
    return request(path, f"{more}content-length: {len(data)}\r\n", "POST") + data


def login(account):
    return f"authorization: Basic {base64.b64encode(account.encode()).decode()}\r\n"


def head(c):
    """Reads a message's headers, and nothing behind them."""
    data, end = b"", b"\r\n\r\n"
    while not data.endswith(end):
        waiting = b"" if isinstance(c, ssl.SSLSocket) else c.recv(65536, socket.MSG_PEEK)
        if not (part := c.recv(max(1, len((data + waiting).partition(end)[0]) - len(data)))):
            break
        data += part
    return data


def message(c):
    data = head(c)
    length = re.search(rb"(?i)content-length: (\d+)", data)
    size = len(data) + (int(length[1]) if length else 0)
    while len(data) < size and (part := c.recv(size - len(data))):
        data += part
    return data


def response(c):
    try:
        return message(c).decode("latin1")
    except TimeoutError:
        return "silence"
    except OSError:
        return ""


def rest(c):
    data = b""
    with suppress(OSError):
        while part := c.recv(1 << 20):
            data += part
    return data


def talk(c, data=None):
    with suppress(OSError):
        c.sendall(data or request())
    return response(c)


def sent(n, data=None):
    c = connect(8000 + n)
    c.sendall(data or request())
    return c


def raw(n, data=None, source="127.0.0.1"):
    with suppress(ConnectionResetError), connect(8000 + n, 6, source) as c:
        return talk(c, data)
    return ""


def content(received):
    return received.partition("\r\n\r\n")[2]


def fetch(n, path="/", more="", source="127.0.0.1"):
    """The body of a 200 response, and the status of any other."""
    received = raw(n, request(path, more), source)
    return content(received) if received[9:12] == "200" else received[9:12]


def shares(n, count=12, more=""):
    return sorted(collections.Counter(fetch(n, more=more) for _ in range(count)).items())


def get(path="/", more="", port=8000):
    with connect(port) as c:
        c.sendall(request(path, "connection: close\r\n" + more))
        return rest(c).decode("latin1")


def status(path="/", more="", port=8000):
    return get(path, more, port)[9:12]


def is_open(port, host="127.0.0.1"):
    with suppress(ConnectionRefusedError), socket.create_connection((host, port)):
        return True
    return False


def lasts(c, limit=5):
    """Whole seconds until the peer closes, and the beginning of what it has sent."""
    c.settimeout(limit)
    begun = time.monotonic()
    data = rest(c)
    return round(time.monotonic() - begun), data[:12]


def tls(n, name="localhost", certificate=None, alpn=None):
    context = ssl._create_unverified_context(certfile=certificate)
    if alpn:
        context.set_alpn_protocols(alpn)
    return context.wrap_socket(connect(8000 + n), server_hostname=name)


def handshake(n, options="", pattern="New, .*", openssl="openssl"):
    output = sh(f"{openssl} s_client -no-CAfile -no-CApath -connect 127.0.0.1:{8000 + n} {options} </dev/null")
    assert "CONNECTED" in output, output
    return re.findall(pattern, output)
