"""The options of server and bind lines, in each kind of section that has such a line."""

import re
import socket
import ssl
from contextlib import suppress
from time import sleep

from engine import ask, put, sh

from .balancer import ONE, listen, log, probe, say, stop, try_start
from .clients import connect, raw, request
from .servers import RESOLVERS, black_hole, certificate, dns, serve_on, tls_context, udp

TABLE = " table t type ip size 9\n"
OUT = dict(
    traffic=listen(0, "retries 0", to="LINE"),
    added=listen(0, "retries 0", to=""),
    check=listen(0, "option httpchk | http-request return", "check inter 300", "LINE"),
    ring="ring r\n timeout connect 1s\n timeout server 9s\n server s LINE\n"
    + listen(0, "log ring@r local0 | http-request return"),
    log_backend="backend b\n mode log\n server s LINE\n" + listen(0, "log backend@b local0 | http-request return"),
    peer="peers p\n bind 127.0.0.1:7000\n server me\n server s LINE\n" + TABLE + listen(0, "http-request return"),
    spoe="backend b\n mode spop\n server s LINE\n"
    + listen(0, "filter spoe engine e config spoe.cfg | http-request return"),
    nameserver="resolvers q\n nameserver s tcp@LINE\n"
    + listen(0, "http-request return", "resolvers q init-addr none", "x.test:1"),
)
AT = "127.0.0.1:9000 "
SERVERS = [
    AT,
    AT + "source 127.0.0.5",
    AT + "send-proxy",
    AT + "ssl verify none sni str(x)",
    AT + "ssl ca-file localhost.pem verifyhost other",
    AT + "ssl verify none ssl-max-ver TLSv1.2",
    "app.test:9000 resolvers r init-addr none",
    "localhost:9000 resolvers r",
    AT + "socks4 127.0.0.3:9000",
    AT + "tcp-ut 5s",
    AT + "disabled",
    "/run/w/server",
]
IN = dict(
    frontend=("frontend f\n bind LINE\n http-request return\n", request()),
    socket=("global\n stats socket LINE\n", b"show info\n"),
    peers=("peers p\n bind LINE\n server me\n server s 127.0.0.1:1\n" + TABLE, b"HAProxyS 2.1\nme\ns 1 1\n"),
    forward=("log-forward f\n bind LINE\n log 127.0.0.1 local0\n", b"<13>hello\n"),
)
BINDS = [
    ":7000",
    ":7000 interface v0",
    ":7000 accept-proxy",
    ":::7000 v6only",
    ":::7000 v4v6",
    "10.8.8.8:7000 transparent",
    ":7000 backlog 7",
    ":7000 maxconn 1",
    ":7000-7001",
    ":7001,:7000",
    ":7000 mss 1000",
    ":7000 ssl crt localhost.pem",
    ":7000 ssl crt localhost.pem verify required ca-file localhost.pem",
]
SPOE = """[e]
spoe-agent a
 messages m
 use-backend b
 timeout processing 300
spoe-message m
 args src
 event on-frontend-http-request
"""


def start_place(proxies, line):
    """Returns the process, and a note of the line's options that its warnings and alerts name."""
    put("lb.log", "")
    process = try_start(proxies.replace("LINE", line), "localpeer me")
    words = re.findall(r"[\w-]+", " ".join(re.findall(r"\[(?:WARNING|ALERT)\].*", log())))
    return process, ", ".join(f"names {word}" for word in line.split()[1:] if word in words and word[0].isalpha())


def outgoing(kind):
    def serve(c):
        ends = f"{c.getpeername()[0]} to {c.getsockname()[0]}" if c.family == socket.AF_INET else "unix"
        first = c.recv(5, socket.MSG_PEEK)
        if first[:1] == b"\x16":
            try:
                c = context.wrap_socket(c, server_side=True)
                seen.append(f"{ends} {c.version()} {c.asked}" if c.recv(1) else "TLS refused")
            except OSError:
                seen.append("TLS refused")
        elif first:
            seen.append(ends + " PROXY" * (first == b"PROXY"))

    certificate()
    context = tls_context()
    dns(["127.0.0.2"])
    put("spoe.cfg", SPOE)
    seen = []
    serve_on(socket.AF_INET, ("", 9000), serve)
    serve_on(socket.AF_UNIX, "server", serve)
    for line in SERVERS:
        seen.clear()
        process, note = start_place(RESOLVERS + OUT[kind], line)
        if not process:
            say(line, "refused", note)
            continue
        if kind == "added":
            ask(f"add server l0/s {line}; enable server l0/s")
        for _ in range(6):
            raw(0)
            sleep(0.5)
            if seen and "resolvers" not in line:
                break
        say(line, seen[-1:], note)
        stop(process)
        sleep(0.1)


def incoming(kind):
    certificate()
    black_hole()
    got = udp(514)
    section, hello = IN[kind]
    for line in BINDS:
        process, note = start_place(ONE + section, line)
        if not process:
            say(line, "refused", note)
            continue
        got.clear()
        sleep(0.2)
        detail, answer, held = "", b"", []
        if "backlog" in line:
            detail = sorted({row.split()[2] for row in sh("ss -Hltn sport = :7000").splitlines()})
        with suppress(OSError):
            if "maxconn" in line:
                held.append(connect(7000))
                sleep(0.2)
            c = connect(7000, 1)
            if "ssl" in line:
                c = ssl._create_unverified_context().wrap_socket(c)
            if "mss" in line:
                detail = c.getsockopt(socket.SOL_TCP, socket.TCP_MAXSEG) <= 1000
            c.sendall(b"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n" * ("proxy" in line) + hello)
            answer = c.recv(3)
        say(line, (answer or bool(got), detail), note)
        stop(process)


@probe()
def to_traffic():
    outgoing("traffic")


@probe()
def to_added():
    outgoing("added")


@probe()
def to_check():
    outgoing("check")


@probe()
def to_ring():
    outgoing("ring")


@probe()
def to_log_backend():
    outgoing("log_backend")


@probe()
def to_peer():
    outgoing("peer")


@probe()
def to_spoe():
    outgoing("spoe")


@probe()
def to_nameserver():
    outgoing("nameserver")


@probe()
def from_frontend():
    incoming("frontend")


@probe()
def from_socket():
    incoming("socket")


@probe()
def from_peers():
    incoming("peers")


@probe()
def from_forward():
    incoming("forward")
