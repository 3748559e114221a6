"""Servers that record what they get: HTTP/1, HTTP/2, TLS, PROXY, plain TCP, health checks, DNS and syslog."""

import base64
import contextlib
import hashlib
import re
import socket
import ssl
import struct
import threading
import zlib
from collections.abc import Callable
from io import BufferedReader
from typing import Any

import h2.config
import h2.connection
import h2.events
import h2.exceptions

from .config import Config, Place, Record, ServerLine, Words, after
from .sandbox import Networks
from .traffic import example

Headers = list[tuple[str, str]]


class Surroundings:
    """What the clients and servers of one run share. Requests are known by their numbers."""

    def __init__(self, config: Config) -> None:
        self.config, self.net, self.server_tls = config, Networks(config), tls_context(True, ["h2", "http/1.1"])
        self.requests: dict[int, Record] = {}
        self.arrivals: dict[int, list[Record]] = {}
        self.probes: dict[str, set[str]] = {}


def spawn(f: Callable[..., object], *args: object) -> threading.Thread:
    def quiet() -> None:
        with contextlib.suppress(OSError, ValueError, h2.exceptions.H2Error):
            f(*args)

    t = threading.Thread(target=quiet, daemon=True)
    t.start()
    return t


def digest(data: bytes) -> str:
    return data.decode("latin1") if len(data) < 200 else f"{len(data)} bytes, crc {zlib.crc32(data):x}"


def read_headers(f: BufferedReader) -> tuple[str, Headers, dict[str, str]]:
    first, headers = f.readline().decode("latin1").rstrip("\r\n"), []
    while first and (line := f.readline().decode("latin1").rstrip("\r\n")):
        name, _, value = line.partition(":")
        headers.append((name, value.strip(" ")))
    return first, headers, {n.lower(): v for n, v in headers}


def read_body(f: BufferedReader, fields: dict[str, str], until_close: bool) -> tuple[bytes, bool]:
    """The body, and whether it was whole."""
    if "chunked" in fields.get("transfer-encoding", ""):
        body = b""
        while line := f.readline():
            if not int(line, 16):
                while f.readline().strip():
                    pass
                return body, True
            body += f.read(int(line, 16))
            f.readline()
        return body, False
    if "content-length" in fields:
        body = f.read(int(fields["content-length"]))
        return body, len(body) == int(fields["content-length"])
    return f.read() if until_close else b"", True


def http2(client: bool) -> Any:
    c = h2.connection.H2Connection(
        h2.config.H2Configuration(
            client,
            "latin1",
            validate_inbound_headers=False,
            normalize_inbound_headers=False,
            validate_outbound_headers=False,
        )
    )
    encode = c.encoder.encode  # this library's Huffman coder takes a second for a large cookie
    c.encoder.encode = lambda headers: encode(headers := list(headers), huffman=all(len(h[1]) < 200 for h in headers))
    c.initiate_connection()
    return c


class Server:
    """One address and port. SERVERS are the lines that name it."""

    def __init__(self, lab: Surroundings, at: Place, servers: list[ServerLine]) -> None:
        self.lab, self.at, self.name = lab, at, f"{at[0].strip(chr(0))}:{at[1]}"
        self.open: set[socket.socket] = set()
        backends = [s.backend for s in servers]
        self.options = {w[1] for b in backends for w in b.all("option")}
        self.script = backends[0].all("tcp-check") if "tcp-check" in self.options else []
        self.status, self.text = 200, "OK"
        for w in (w for b in backends for w in b.all("http-check", "expect") if "!" not in w):
            self.status = int(
                after(w, "status", example(after(w, "rstatus", str(self.status))).ljust(3, "0"))[:3].replace("x", "0")
            )
            self.text += after(w, "string", example(after(w, "rstring", "")))
        self.start()

    def start(self) -> None:
        self.listener = self.lab.net.bound(self.at)
        self.listener.listen(200)
        self.thread = spawn(self.accept, self.listener)

    def stop(self) -> None:
        for s in [self.listener, *self.open]:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(s, socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()

    def accept(self, listener: socket.socket) -> None:
        while True:
            spawn(self.serve, listener.accept()[0])

    def probed(self, what: str) -> None:
        self.lab.probes.setdefault(self.name, set()).add(what)

    def serve(self, c: socket.socket) -> None:
        seen = {"at": self.name}
        with contextlib.ExitStack() as stack:
            self.open.add(stack.enter_context(c))
            if "mysql-check" in self.options:
                hello = b"\x0a8.0.36\0" + bytes(45) + b"mysql_native_password\0"
                c.sendall(struct.pack("<I", len(hello)) + hello)
            elif "smtpchk" in self.options:
                c.sendall(b"220 twin\r\n")
            steps = [w for w in self.script if w[1] == "expect" or w[1].startswith("send")]
            self.send_expected(c, steps)
            start = c.recv(4096, socket.MSG_PEEK)
            if start.startswith(b"PROXY "):
                seen["proxy"] = c.recv(start.index(b"\n") + 1).decode()
            elif start.startswith(b"\r\n\r\n\0\r\nQUIT\n"):
                seen["proxy"] = c.recv(16 + int.from_bytes(start[14:16], "big"))[12:].hex()
            start = c.recv(4096, socket.MSG_PEEK)
            if b"HAPROXYSSLCHK" in start:
                self.probed("ssl-hello")
                return c.sendall(b"\x15\x03\x00\x00\x02\x02\x28")
            if start[:2] == b"\x16\x03":
                c = stack.enter_context(self.lab.server_tls.wrap_socket(c, server_side=True))
                self.open.add(c)
                seen["tls"] = f"{c.version()} sni={getattr(c, 'sni', None)}"
                seen["tls"] += f" alpn={c.selected_alpn_protocol()} certificate={bool(c.getpeercert())}"
            f = stack.enter_context(c.makefile("rb"))
            start = f.peek(1)
            if start.startswith(b"PRI * "):
                self.http2(c, f, seen)
            elif re.match(rb"[A-Z]+ \S* HTTP/", start) and (not steps or b"x-twin" in start.lower()):
                while self.http1(c, f, seen):
                    pass
            elif m := re.search(rb"twin (\d+) (\d+)\n", start):
                data = f.read(int(m[2])) if int(m[2]) else f.read()
                self.lab.arrivals.setdefault(int(m[1]), []).append(seen | {"body": digest(data)})
                c.sendall(data)
            else:
                while data := f.read1():
                    self.probed(repr(data))
                    del steps[:1]
                    self.send_expected(c, steps)
                    for option, answer in (
                        ("redis-check", b"+PONG\r\n"),
                        ("pgsql-check", b"R\0\0\0\x08\0\0\0\0"),
                        ("smtpchk", b"250 ok\r\n"),
                        ("mysql-check", b"\x07\0\0\x02\0\0\0\x02\0\0\0"),
                        ("ldap-check", bytes.fromhex("300c02010161070a010004000400")),
                    ):
                        if option in self.options:
                            c.sendall(answer)

    @staticmethod
    def send_expected(c: socket.socket, steps: list[Words]) -> None:
        while steps and steps[0][1] == "expect":
            w = steps.pop(0)
            c.sendall(
                bytes.fromhex(after(w, "binary", ""))
                or after(w, "string", example(after(w, "rstring", ""))).encode("latin1") + b"\r\n"
            )

    def answer(self, seen: Record, line: str, headers: Headers, body: bytes) -> tuple[int, Headers, bytes, str]:
        number = next((v for n, v in headers if n.lower() == "x-twin"), None)
        if number is None:
            self.probed(f"{line} {sorted(headers)} {digest(body)} {seen.get('tls', '')} {seen.get('proxy', '')[:4]}")
            return self.status, [], self.text.encode(), ""
        self.lab.arrivals.setdefault(int(number), []).append(
            seen | {"line": line, "headers": headers, "body": digest(body)}
        )
        r = self.lab.requests[int(number)]
        fields = {
            "Content-Type": "text/html; charset=utf-8",
            "Server": "twin",
            "X-Powered-By": "twin",
            "ETag": '"1"',
        } | r.get("answer", {})
        size = r.get("size", 30)
        return (
            r.get("status", 200),
            [(n, v) for n, vs in fields.items() for v in vs.split("\n")],
            (b"a line of the page\n" * (size // 19 + 1))[:size],
            r.get("how", ""),
        )

    def http1(self, c: socket.socket, f: BufferedReader, seen: Record) -> bool:
        line, headers, fields = read_headers(f)
        if not line:
            return False
        if "expect" in fields:
            c.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        status, out, body, how = self.answer(seen, line, headers, read_body(f, fields, False)[0])
        if how in ("silence", "garbage"):
            c.sendall(b"no protocol\r\n\r\n" * (how == "garbage"))
            return False
        last = (
            how in ("close", "cut")
            or "close" in fields.get("connection", "")
            or line.endswith("1.0")
            and "keep" not in fields.get("connection", "")
        )
        if how == "upgrade" and "upgrade" in fields:
            key = hashlib.sha1(
                (fields.get("sec-websocket-key", "") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()
            ).digest()
            status, out = (
                101,
                [
                    ("Connection", "Upgrade"),
                    ("Upgrade", fields["upgrade"]),
                    ("Sec-WebSocket-Accept", base64.b64encode(key).decode()),
                ],
            )
        elif how == "chunked":
            out, body = out + [("Transfer-Encoding", "chunked")], b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
        elif how != "close" and status not in (204, 304):
            out.append(("Content-Length", str(len(body) + 9 * (how == "cut"))))
        if status != 101:
            out.append(("Connection", "close" if last else "keep-alive"))
        head = f"HTTP/1.1 {status} Twin\r\n" + "".join(f"{n}: {v}\r\n" for n, v in out) + "\r\n"
        c.sendall(head.encode("latin1") + (b"" if line.startswith("HEAD") or status in (101, 204, 304) else body))
        if status == 101:
            c.sendall(f.read(4))
            return False
        return not last

    def http2(self, c: socket.socket, f: BufferedReader, seen: Record) -> None:
        h = http2(False)
        streams: dict[int, list[Any]] = {}
        while data := f.read1():
            for e in h.receive_data(data):
                if isinstance(e, h2.events.RequestReceived):
                    streams[e.stream_id] = [[tuple(x) for x in e.headers], b""]
                    if ("expect", "100-continue") in e.headers:
                        h.send_headers(e.stream_id, [(":status", "100")])
                    if (":method", "CONNECT") in e.headers:
                        h.reset_stream(e.stream_id)
                elif isinstance(e, h2.events.DataReceived):
                    streams[e.stream_id][1] += e.data
                    h.acknowledge_received_data(e.flow_controlled_length, e.stream_id)
                elif isinstance(e, h2.events.StreamEnded):
                    status, out, body, how = self.answer(seen, "HTTP/2", *streams[e.stream_id])
                    if how in ("silence", "garbage", "cut"):
                        h.reset_stream(e.stream_id, 2)
                        continue
                    empty = status in (204, 304) or (":method", "HEAD") in streams[e.stream_id][0]
                    h.send_headers(e.stream_id, [(":status", str(status))] + out, end_stream=empty)
                    if not empty:
                        h.send_data(e.stream_id, body[:9000], end_stream=True)
            c.sendall(h.data_to_send())


def nameserver(s: socket.socket, config: Config) -> None:
    while True:
        query, peer = s.recvfrom(2000)
        labels, i = [], 12
        while query[i]:
            labels.append(query[i + 1 : i + 1 + query[i]].decode().lower())
            i += query[i] + 1
        name, kind, records = ".".join(labels), query[i + 2], []
        known = config.pools.get(name) or [a for n, a in config.names.items() if n.rstrip(".") == name][:1]
        if kind == 33:
            records = [
                struct.pack(">HHHB", 1, 256, 8000, len(a) + 1) + b"h" + a.replace(".", "-").encode() + b"\4test\0"
                for a in known
            ]
        elif kind == 1:
            records = [
                socket.inet_aton(a) for a in ([labels[0][1:].replace("-", ".")] if name.startswith("h198-") else known)
            ]
        s.sendto(
            query[:2]
            + struct.pack(">5H", 0x8180, 1, len(records), 0, 0)
            + query[12 : i + 5]
            + b"".join(struct.pack(">HHHIH", 0xC00C, kind, 1, 60, len(r)) + r for r in records),
            peer,
        )


def syslog(s: socket.socket, name: str, lines: list[str]) -> None:
    while True:
        lines.append(name + " " + s.recv(65000).decode("latin1").rstrip("\n"))


def tls_context(
    server: bool, alpn: list[str], certificate: bool = True, newest: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3
) -> ssl.SSLContext:
    c = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT)
    c.check_hostname, c.verify_mode, c.maximum_version = False, ssl.CERT_OPTIONAL if server else ssl.CERT_NONE, newest
    c.set_alpn_protocols(alpn)
    if certificate:
        c.load_cert_chain("/stub/site.pem")
    if server:
        c.load_verify_locations("/stub/site.pem")
        c.sni_callback = lambda s, name, _: setattr(s, "sni", name)
    return c
