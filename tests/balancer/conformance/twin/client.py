"""Sends one derived request on a connection of its own, and returns what came back."""

import functools
import socket
import ssl
import time
import zlib
from io import BufferedReader

import h2.events
import h2.exceptions

from .config import BALANCER, Record
from .standins import Headers, Surroundings, digest, http2, read_body, read_headers, tls_context

PATIENCE = 9

# A late client sends its first bytes so long after its connection, in seconds.
LATE = 0.05


@functools.cache
def context(h2: bool, certificate: bool, old: bool) -> ssl.SSLContext:
    return tls_context(
        False, ["h2"] * h2 + ["http/1.1"], certificate, ssl.TLSVersion.TLSv1_2 if old else ssl.TLSVersion.TLSv1_3
    )


def connect(lab: Surroundings, number: int, r: Record, seen: Record) -> socket.socket:
    bind = lab.config.binds[r["bind"]]
    host, port = bind.at
    source = r.get("src", f"100.{64 + number % 7}.{number // 200}.{number % 200 + 1}")
    if host in ("0.0.0.0", "::"):
        host = (
            "127.0.0.1"
            if source.startswith("127.")
            else BALANCER[6 if host == "::" and "src" not in r and (number % 2 or "v4v6" not in bind.words) else 4]
        )
    inside = port is None or lab.config.loopback(host) or lab.config.beside_balancer((source, 0))
    s = lab.net.unbound((host, port), inside)
    s.settimeout(PATIENCE)
    if port is not None:
        # The handshake's last ACK waits for the first bytes, so both balancers find them when they accept.
        s.setsockopt(socket.SOL_TCP, socket.TCP_DEFER_ACCEPT, "late" not in r)
        s.bind((host if inside else f"2001:db8::{number + 1:x}" if ":" in host else source, 21000 + number))
    s.connect(host if port is None else (host, port))
    if "accept-proxy" in bind.words:
        s.sendall(f"PROXY TCP4 {source} 192.0.2.200 {21000 + number} 443\r\n".encode())
    if "late" in r:
        time.sleep(LATE)
    if r["tls"]:
        name = None if "no sni" in r else r.get("host", "site.test").split(":")[0].encode("latin1").lstrip(b".") or None
        s = context("h2" in r, "no certificate" not in r, "tls12" in r).wrap_socket(s, server_hostname=name)
        seen["tls"] = f"{s.version()} {s.cipher()} {s.selected_alpn_protocol()}"
    return s


def record(seen: Record, status: str, headers: Headers, body: bytes, whole: bool) -> None:
    fields = {n.lower(): v for n, v in headers}
    if body and whole and fields.get("content-encoding") in ("gzip", "deflate"):
        body = zlib.decompress(body, 47)
    if b"Statistics Report" in body or body.startswith((b"# pxname", b"# HELP")):
        body = b"statistics"
    seen.update(status=(seen.get("status", "") + " " + status).strip(), headers=headers, body=digest(body), whole=whole)


def send(lab: Surroundings, number: int, r: Record) -> Record:
    seen: Record = {}
    try:
        with connect(lab, number, r, seen) as s, s.makefile("rb") as f:
            if "raw" in r:
                size = r.get("body", 100)
                if "empty" not in r:
                    s.sendall(
                        f"{r['raw']}twin {number} {0 if 'half' in r else size}\n".encode("latin1").ljust(size, b".")
                    )
                if "empty" in r or "half" in r:
                    socket.socket.shutdown(s, socket.SHUT_WR)
                data = f.read()
                return seen | {"body": digest(data[:12] if data.startswith(b"HTTP/") else data)}
            target = (r.get("path", "/") + r.get("suffix", "")).replace("//", "/").replace(" ", "%20") + (
                "?" + r["query"] if "query" in r else ""
            )
            named = {
                n.lower(): (n[1:], v)
                for n, v in (
                    {"+User-Agent": "Mozilla/5.0 (X11, twin)", "+Accept": "*/*", "+X-Twin": str(number)} | r
                ).items()
                if n[0] == "+"
            }
            headers, body = list(named.values()), b"b" * r.get("body", 0)
            if body and "chunked" not in r:
                headers.append(("Content-Length", str(len(body))))
            exchange = (
                send_http2
                if (s.selected_alpn_protocol() == "h2" if isinstance(s, ssl.SSLSocket) else "h2" in r)
                else send_http1
            )
            exchange(s, f, r, r.get("method", "GET"), r.get("host", "site.test"), target, headers, body, seen)
    except TimeoutError:
        seen["end"] = "no answer"
    except ConnectionRefusedError:
        seen["end"] = "refused"
    except OSError:
        seen |= {"body": ""} if "raw" in r else {"end": "closed"}
    except (ValueError, zlib.error, h2.exceptions.H2Error) as e:
        seen["end"] = "unreadable: " + type(e).__name__
    return seen


def send_http1(
    s: socket.socket,
    f: BufferedReader,
    r: Record,
    method: str,
    host: str,
    target: str,
    headers: Headers,
    body: bytes,
    seen: Record,
) -> None:
    if "chunked" in r:
        headers, body = headers + [("Transfer-Encoding", "chunked")], b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
    head = f"{method} {('http://' + host) * ('absolute' in r)}{target} HTTP/{r.get('version', '1.1')}\r\n"
    head += "".join(f"{n}: {v}\r\n" for n, v in [("Host", host)] * bool(host) + headers) + "\r\n"
    for _ in range(r.get("times", 1)):
        s.sendall(head.encode("latin1") + (b"" if "+Expect" in r else body))
        if f.peek(1)[:1] != b"H":
            raise ConnectionError
        line, got, fields = read_headers(f)
        if line[9:12] == "100":
            s.sendall(body)
        while line[9:12] in ("100", "103"):
            line, got, fields = read_headers(f)
        seen["line"] = line
        if line[9:12] == "101":
            s.sendall(b"ping")
        record(
            seen,
            line[9:12],
            got,
            *((b"", True) if method == "HEAD" or line[9:12] in ("204", "304") else read_body(f, fields, True)),
        )
        if "close" in fields.get("connection", ""):
            break


def send_http2(
    s: socket.socket,
    f: BufferedReader,
    r: Record,
    method: str,
    host: str,
    target: str,
    headers: Headers,
    body: bytes,
    seen: Record,
) -> None:
    h = http2(True)
    headers = [(n, part) for n, v in headers for part in (v.split("; ") if n == "Cookie" else [v])]  # as browsers do
    for stream in range(1, 2 * r.get("times", 1), 2):
        h.send_headers(
            stream,
            [(":method", method), (":authority", host), (":scheme", "https"), (":path", target)] + headers,
            end_stream=not body,
        )
        for i in range(0, len(body), 16000):
            h.send_data(stream, body[i : i + 16000], end_stream=i + 16000 >= len(body))
        got, data, end = [("", "")], b"", None
        while end is None:
            s.sendall(h.data_to_send())
            if not (chunk := f.read1(65536)):
                raise ConnectionError
            for e in h.receive_data(chunk):
                if isinstance(e, h2.events.ResponseReceived):
                    got = [(n, v) for n, v in e.headers]
                elif isinstance(e, h2.events.DataReceived):
                    data += e.data
                    h.acknowledge_received_data(e.flow_controlled_length, stream)
                elif (
                    isinstance(e, (h2.events.StreamEnded, h2.events.StreamReset))
                    and end is None
                    and e.stream_id == stream
                ):
                    end = isinstance(e, h2.events.StreamEnded)
        record(seen, got[0][1], got[1:], data, end)
