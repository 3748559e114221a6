"""Runs one generated file with HAProxy (twice) and with Buoy, and compares cell by cell.

A row is a name and some sections. In them @N is the row's number, and @P, @Q and @R are its ports.
A column is a function of the row's number that returns {part: value}. The row's log lines are added as parts.
A line that HAProxy refuses is left out. One that only Buoy refuses is reported, and left out for both.
"""

import collections
import os
import re
import socket
import ssl
import struct
import subprocess
import threading
import time
import zlib

import hpack

from accepted import Cell, reason_for

RESULTS = []

DEPLOYED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tools/deployed.sh")
PROGRAMS = {"haproxy": [DEPLOYED, os.environ["HAPROXY"]], "buoy": [DEPLOYED, os.environ["BUOY"], "balancer"]}
threading.excepthook = lambda a: None if issubclass(a.exc_type, (OSError, ValueError)) else threading.__excepthook__(a)


def sh(c):
    return subprocess.run(c, shell=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="latin1").stdout


def put(name, text):
    open(name, "w", encoding="latin1", newline="").write(text)


def keywords(kind):
    return [
        line for line in sh(f"{os.environ['HAPROXY']} -dK{kind} -q -c -f /dev/null").splitlines() if line[:1] != "#"
    ]


def ask(command, path="/run/w/ask"):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(20)
        s.connect(path)
        s.sendall(command.encode("latin1") + b"\n")
        s.shutdown(1)
        return s.makefile("rb").read().decode("latin1")


# Messages
def read_head(f):
    lines = []
    while line := f.readline().decode("latin1").rstrip("\r\n"):
        lines.append(line)
    return lines


def field(lines, name):
    return next((line.split(":", 1)[1].strip() for line in lines[1:] if line.lower().startswith(name + ":")), "")


def read_body(f, lines, to_end):
    if "chunked" in field(lines, "transfer-encoding"):
        d = b""
        while n := int(f.readline().split(b";")[0], 16):
            d += f.read(n)
            f.readline()
        lines += ["trailer " + line for line in read_head(f)]
        return d
    return f.read(int(n)) if (n := field(lines, "content-length")) else f.read() if to_end else b""


def shown(lines, body):
    """Without framing, the order among different names, and the wording of built-in pages."""
    if body and field(lines, "content-encoding") in ("gzip", "deflate"):
        try:
            body = zlib.decompress(body, 47)
        except zlib.error:
            body = b"BAD COMPRESSION " + body
    rest = [line for line in lines[1:] if not re.match("(?i)(content-length|transfer-encoding|connection):", line)]
    rest = [re.sub(r"^age: \d+", "age: N", line) for line in rest]
    if re.match(rb"(?i)<html><body><h1>\d|<!doctype|<\?xml|# (pxname|HELP)", body):
        body = b"(page)"
    return " | ".join([lines[0], *sorted(rest, key=lambda line: line.split(":")[0].lower()), body.decode("latin1")])


# Servers: 9000 and 9001 are plain, 9443 has TLS. The request's "reply" header chooses from REPLIES.
SEEN, REPLIES = [], {}


def reply(status="200 OK", headers="", body="hello"):
    return f"HTTP/1.1 {status}\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}"


def serve(c, port):
    c.setsockopt(6, socket.TCP_NODELAY, 1)
    if port == 9443:
        c = SERVER_TLS.wrap_socket(c, True)
    with c, c.makefile("rb") as f:
        if f.peek(1)[:1] == b"\x16":
            f.read1()
            c.sendall(b"\x16\x03\x03\x00\x2a\x02\x00\x00\x26\x03\x03" + bytes(36))
            return
        while lines := read_head(f):
            SEEN.append(f"{port} " + shown(lines, read_body(f, lines, False)))
            r = REPLIES.get(field(lines, "reply"), REPLIES[""])
            if lines[0].startswith("HEAD"):
                r = r[: r.find("\r\n\r\n") + 4]
            c.sendall(r.encode("latin1"))
            if not r.startswith("HTTP/1.1") or "close" in field(lines, "connection") or lines[0].endswith("1.0"):
                return


def listen(port):
    s = socket.create_server(("0.0.0.0", port), backlog=999)

    def accept():
        while True:
            threading.Thread(target=serve, args=(s.accept()[0], port), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def prepare():
    global SERVER_TLS
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -utf8"
    sh(f"{new} -keyout ca.key -out ca.pem -subj /O=Lab/CN=authority")
    for name, subject in (
        ("site", "/CN=shop.test"),
        ("user", "/C=DE/O=Müller, Inc./OU=one/OU=two/CN=a user/emailAddress=u@shop.test"),
    ):
        sh(
            f'{new} -keyout k -out c -CA ca.pem -CAkey ca.key -subj "{subject}" -addext '
            f"subjectAltName=DNS:shop.test,IP:10.1.1.1,email:u@shop.test,URI:spiffe://shop.test/a; "
            f"cat c ca.pem k >{name}.pem"
        )
    SERVER_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    SERVER_TLS.load_cert_chain("site.pem")
    for alpn in "h2", "http/1.1":
        t = CLIENT_TLS[alpn] = ssl._create_unverified_context(certfile="user.pem")
        t.set_alpn_protocols([alpn])
    CLIENT_TLS["http/1.1"].maximum_version = ssl.TLSVersion.TLSv1_2
    REPLIES.setdefault("", reply())
    for port in 9000, 9001, 9443:
        listen(port)


# Clients
CLIENT_TLS = {}


def request(target="/", headers="", method="GET", body="", host="shop.test", version="1.1"):
    return (
        f"{method} {target} HTTP/{version}\r\n"
        + (f"Host: {host}\r\n" if host is not None else "")
        + headers
        + (f"Content-Length: {len(body)}\r\n" if body and "chunked" not in headers else "")
        + "\r\n"
        + body
    )


def connect(port, source="127.0.0.1", tls=None, first=b"", session=None):
    c = socket.socket()
    c.settimeout(2)
    c.setsockopt(6, socket.TCP_NODELAY, 1)
    c.setsockopt(0, 24, 1)  # IP_BIND_ADDRESS_NO_PORT
    c.bind((source, 0))
    c.connect(("127.0.0.1", port))
    c.sendall(first)
    return CLIENT_TLS[tls].wrap_socket(c, server_hostname="Shop.test", session=session) if tls else c


def http1(c, *requests):
    got = []
    with c, c.makefile("rb") as f:
        try:
            for r in requests:
                c.sendall(r.encode("latin1"))
                while (lines := read_head(f)) and lines[0][9:12] in ("100", "102", "103"):
                    got.append(shown(lines, b""))
                if not lines:
                    raise OSError
                got.append(
                    shown(
                        lines,
                        b""
                        if r.startswith("HEAD") or lines[0][9:12] in ("101", "204", "304")
                        else read_body(f, lines, True),
                    )
                )
        except TimeoutError:
            got.append("silence")
        except (OSError, ValueError):
            got.append("closed")
    return " || ".join(got)


def frame(kind, flags, stream, data=b""):
    return len(data).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + data


def http2(c, *requests):
    # The statistics page outgrows the default windows.
    window = (1 << 30).to_bytes(4, "big")
    got, decoder, out = (
        [],
        hpack.Decoder(1 << 22),
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"\0\4" + window) + frame(4, 1, 0) + frame(8, 0, 0, window),
    )
    with c, c.makefile("rb") as f:
        try:
            for i, r in enumerate(requests):
                head, _, body = r.partition("\r\n\r\n")
                lines = head.split("\r\n")
                method, target, _ = lines[0].split(" ")
                pairs = [
                    (":method", method),
                    (":scheme", "https"),
                    (":authority", field(lines, "host")),
                    (":path", target),
                ]
                pairs += [(n.lower(), v.strip()) for n, v in (line.split(":", 1) for line in lines[1:]) if n != "Host"]
                block = hpack.Encoder().encode([(n, v.encode("latin1"), True) for n, v in pairs], huffman=False)
                for at in range(0, len(block), 16000):
                    out += frame(
                        9 if at else 1,
                        4 * (at + 16000 >= len(block)) | (not at and not body),
                        2 * i + 1,
                        block[at : at + 16000],
                    )
                c.sendall(out + (frame(0, 1, 2 * i + 1, body.encode("latin1")) if body else b""))
                out = data = block = b""
                lines = []
                ended = False
                while not ended or block:
                    h = f.read(9)
                    kind, flags, stream = struct.unpack(">BBI", h[3:])
                    d = f.read(int.from_bytes(h[:3], "big"))
                    if stream != 2 * i + 1:
                        continue
                    if kind == 3:
                        raise OSError
                    if kind == 0:
                        data += d
                    if kind in (1, 9):
                        block += d
                    if kind in (1, 9) and flags & 4:
                        lines += [(n + b": " + v).decode("latin1") for n, v in decoder.decode(block, True)]
                        block = b""
                    ended |= kind < 2 and flags & 1
                got.append(shown(lines, data))
        except TimeoutError:
            got.append("silence")
        except (OSError, struct.error):
            got.append("closed")
    return " || ".join(got)


P, Q, R = 10000, 14000, 18000

# The comparison
HEAD = """global
 stats socket /run/w/ask level admin
 log stdout len 60000 format raw local0
 maxconn 3000
 nbthread 1
 expose-experimental-directives
 %s
defaults base
 mode http
 log global
 retries 0
 timeout connect 5s
 timeout client 20s
 timeout server 21s
"""


def refusals(program, lines):
    """Blanks the lines that the program refuses, and returns them."""
    found = []
    while True:
        put("lb.cfg", "".join(line + "\n" for _, line in lines))
        p = subprocess.run(
            [*PROGRAMS[program], "-c", "-f", "lb.cfg"],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="latin1",
        )
        if not p.returncode:
            return found
        alerts = [line for line in p.stdout.split("\n[") if "ALERT]" in line[:8]]
        bad = {
            int(m[1]) - 1: line
            for line in alerts
            if (m := re.search(r"lb\.cfg:(\d+)", line)) and lines[int(m[1]) - 1][1][:1] == " "
        }
        if not bad:
            rows = {int(m[1]): line for line in alerts if (m := re.search(r"\b[fb](\d+)\b", line))}
            bad = {i: rows[n] for i, (n, line) in enumerate(lines) if n in rows and line}
        if not bad:
            raise SystemExit(f"{program} ({p.returncode}): {alerts or p.stdout[-900:]}")
        for i, why in bad.items():
            found.append((*lines[i], why))
            lines[i] = (lines[i][0], "")


def start(program, file="lb.cfg"):
    p = subprocess.Popen(
        [*PROGRAMS[program], "-db", "-f", file], stdout=open("lb.log", "w"), stderr=open("lb.err", "w")
    )
    while True:
        try:
            if "Pid" in ask("show info"):
                return p
        except OSError:
            time.sleep(0.1)
        if p.poll() is not None:
            raise SystemExit(f"{program}: " + sh("tail -n 5 lb.err"))


def observe(program, rows, columns):
    p, cells = start(program), {}
    log = open("lb.log", encoding="latin1", newline="\n")
    for name, column in columns.items():
        for n in rows:
            SEEN.clear()
            try:
                parts = column(n)
            except OSError:
                parts = {"client": "closed", "server": ""}
            for part, value in parts.items():
                cells[n, name, part] = value
            if p.poll() is not None:
                cells[n, name, "exit"] = sh("grep -v WARN lb.err | tail -n 12") or str(p.returncode)
                p = start(program)
                log.seek(0)
        if os.path.getsize("lb.log"):
            time.sleep(0.3)
        count = collections.Counter()
        for line in log.read().split("\n"):
            if m := re.search(r"row(\d+)~(.*)", line):  # formats begin with %B, or HAProxy logs early
                n = int(m[1])
                count[n] += 1
                for part in m[2].split("~"):
                    key, _, value = part.partition("=")
                    cells[n, name, key + ("" if count[n] == 1 else f"#{count[n]}")] = value
    p.kill()
    p.wait()
    return cells


def compare(table, rows, columns, common="", settings="", varies="$^", whole=True):
    """Adds a table to RESULTS. With `whole`, a refused line takes its row out.

    Only "has a value" counts in the rows that `varies` matches, and where two runs of HAProxy disagree.
    """
    rows = [r for r in rows if re.search(os.environ.get("ONLY", ""), r[0])]
    lines = [(-1, line) for line in (HEAD % settings + common).split("\n")]
    for n, (_, text) in enumerate(rows):
        for mark, base in ("@N", 0), ("@P", P), ("@Q", Q), ("@R", R):
            text = text.replace(mark, str(base + n))
        lines += [(n, line) for line in text.split("\n")]
    invalid = refusals("haproxy", lines)
    gone = {n for n, *_ in invalid if whole}
    if os.environ.get("VERBOSE"):
        print(*(f"invalid: {line[:80]} {why[-150:]}" for _, line, why in invalid), sep="\n")
    refused = [r for r in refusals("buoy", lines) if r[0] not in gone]
    gone |= {n for n, *_ in refused if whole}

    def absent(value):
        return value in (None, "", "-")

    def run(numbers):
        theirs, ours, again = (observe(p, numbers, columns) if columns else {} for p in ("haproxy", "buoy", "haproxy"))

        def differs(k):
            if theirs.get(k) == again.get(k) and not re.search(varies, rows[k[0]][0]):
                return theirs.get(k) != ours.get(k)
            return absent(theirs.get(k)) == absent(again.get(k)) != absent(ours.get(k))

        keys = sorted(theirs.keys() | ours.keys())
        return len(keys), {
            k: Cell(table, rows[k[0]][0], k[1], k[2], theirs.get(k) or "", ours.get(k) or "")
            for k in keys
            if differs(k)
        }

    numbers = [n for n in range(len(rows)) if n not in gone]
    count, wrong = run(numbers)
    # A stall makes a response or a log line late, so a new difference must show twice. Rows may depend on each other.
    if any(not reason_for(cell) for cell in wrong.values()) and not os.environ.get("ONCE"):
        repeated = run(numbers)[1]
        wrong = {k: cell for k, cell in wrong.items() if k in repeated or reason_for(cell)}
    cells = [
        *wrong.values(),
        *(Cell(table, rows[n][0], "refused", line.strip(), "", why[-160:]) for n, line, why in refused),
    ]
    RESULTS.append((table, count or len(numbers), cells))
