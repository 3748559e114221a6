"""Listening sockets, connections to servers, and the PROXY protocol."""

import json
import os
import re
import socket
from pathlib import Path
from time import sleep

from engine import put, sh

from .balancer import balancer, each, listen, loads, logged, pair, probe, say, stop
from .clients import connect, content, fetch, head, is_open, raw, request, response, rest, sent, talk, tls
from .servers import body, certificate, echo, mirror, must, named, serve_on, server, web


@probe("bind user", "bind group", "global unix-bind")
def socket_owner():
    os.mkdir("under")
    balancer(
        "frontend f | bind /a user nobody group daemon | bind /b | bind :80 user nobody group daemon",
        "unix-bind prefix /run/w/under user bin group bin",
    )
    for file in "under/a", "under/b":
        say(file, (Path(file).owner(), Path(file).group()))


@probe("bind v4v6", "bind v6only")
def families():
    forms = [":::8000", ":::8001 v4v6", ":::8002 v6only v4v6", ":8003 v4v6", ":::8004 v6only"]
    for only in "01":
        put("/proc/sys/net/ipv6/bindv6only", only)
        process = balancer("frontend f" + "".join(f" | bind {form}" for form in forms))
        for n, form in enumerate(forms):
            say((only, form), (is_open(8000 + n), is_open(8000 + n, "::1")))
        stop(process)


@probe("bind tfo")
def fast_open():
    def has_data_in_syn(n):
        with socket.socket() as c:
            c.sendto(request(), socket.MSG_FASTOPEN, ("127.0.0.1", 8000 + n))
            return content(response(c)), bool(c.getsockopt(socket.SOL_TCP, socket.TCP_INFO, 8)[5] & 32)

    put("/proc/sys/net/ipv4/tcp_fastopen", "3")
    web(9000)
    each(
        ["tfo | bind /run/w/u tfo", ""],
        lambda n: [has_data_in_syn(n) for _ in range(2)],
        lambda n, form: listen(n, bind=form),
    )


@probe("option tcpka", "option clitcpka", "option srvtcpka")
def tcp_keepalive():
    def timers(n):
        web(9000 + n)
        with sent(n, request("/hold")):
            sleep(0.5)
            return ["keepalive" in sh(f"ss -Htno {end}") for end in (f"sport = :{8000 + n}", f"dport = :{9000 + n}")]

    forms = [
        ("", ""),
        ("option tcpka", ""),
        ("", "option tcpka"),
        ("option clitcpka", "option srvtcpka"),
        ("option tcpka | no option clitcpka", ""),
    ]
    each(forms, timers, lambda n, form: pair(n, *form, f"127.0.0.1:{9000 + n}"), at_once=True)


PROXY_HEADERS = {
    "v1": b"PROXY TCP4 192.0.2.1 192.0.2.2 11 22\r\n",
    "v1 IPv6": b"PROXY TCP6 2001:db8::1 2001:db8::2 11 22\r\n",
    "v2": b"\r\n\r\n\0\r\nQUIT\n" + bytes.fromhex("2111000c c0000201 c0000202 000b 0016"),
}


@probe("bind accept-proxy", "fetch src", "fetch dst_port")
def accept_proxy():
    mirror()
    balancer(
        listen(
            0,
            "option forwardfor | tcp-request connection set-var(sess.a) src | "
            "tcp-request session set-var(sess.b) src | "
            "http-request set-header x %[var(sess.a)],%[var(sess.b)],%[dst],%[dst_port] | "
            "http-request set-dst-port int(5) | http-request set-header y %[dst_port]",
            bind="accept-proxy",
        )
    )
    for name, header in (
        PROXY_HEADERS | dict(unknown=b"PROXY UNKNOWN\r\n", missing=b"", bad=b"PROXY TCP4 x\r\n")
    ).items():
        say(name, logged(lambda: content(raw(0, header + request())), r"(?m)^(\S+):\d+ "))


@probe("server send-proxy", "server send-proxy-v2")
def send_proxy():
    def first_bytes(c, data=b""):
        c.sendall(data + b"hello")
        echoed = b""
        while not echoed.endswith(b"hello") and (part := c.recv(999)):
            echoed += part
        return echoed

    certificate()
    server(9000, echo)
    for form in "send-proxy", "send-proxy-v2":
        process = balancer(
            listen(0, "mode tcp | bind /run/w/u", form, bind="accept-proxy")
            + listen(1, "mode tcp | tcp-request session set-src-port int(7)", form, bind="ssl crt localhost.pem alpn a")
        )
        for name, header in PROXY_HEADERS.items():
            say((form, name), first_bytes(connect(), header))
        say((form, "ALPN"), first_bytes(tls(1, alpn=["a"])))
        c = socket.socket(socket.AF_UNIX)
        c.connect("u")
        say((form, "unix"), first_bytes(c))
        stop(process)


@probe("server proto")
def server_proto():
    got = []
    server(9000, lambda c: got.append(c.recv(14)))

    def first_bytes(n):
        raw(n)
        return got[-1]

    each(
        [("http", "h1"), ("http", "h2"), ("tcp", "none")],
        first_bytes,
        lambda n, form: listen(n, f"retries 0 | mode {form[0]}", f"proto {form[1]}"),
    )
    for mode, proto in ("tcp", "h2"), ("http", "none"), ("http", "x"):
        say(f"loads {mode} {proto}", loads(listen(0, f"mode {mode}", f"proto {proto}")))


@probe("bind namespace", "server namespace")
def namespace():
    must("ip netns add inner; ip -n inner link set lo up")
    web(9000)
    balancer(listen(0, "", "namespace inner", "127.0.0.1:8001") + listen(1, bind="namespace inner"))
    say("through the namespace", fetch(0))
    say("outside", is_open(8001))


@probe()
def inherited_socket():
    for n, state in enumerate(["bound", "listening"]):
        inherited = socket.socket()
        inherited.bind(("127.0.0.1", 8000 + n))
        if state == "listening":
            inherited.listen()
        process = balancer(
            f"frontend f | bind fd@{inherited.fileno()} | http-request return", pass_fds=[inherited.fileno()]
        )
        say(state, is_open(8000 + n) and raw(n))
        stop(process)


@probe("fetch dst")
def destination_behind_nat():
    must('nft "add table ip t; add chain ip t o { type nat hook output priority 0; }"')
    must("nft add rule ip t o tcp dport 81 redirect to :8000")
    balancer(listen(0, "http-request return hdr x %[src],%[dst],%[dst_port]"))
    say("direct", raw(0))
    say("redirected", talk(socket.create_connection(("127.0.0.8", 81), 5)))


@probe("server")
def server_address():
    def here(c):
        received = head(c)
        c.sendall(body(f'{str(c.getsockname())[:20]} {re.findall(b"x-n.*", received)}'.encode()))

    for family, address in [
        (socket.AF_INET, ("", 9000)),
        (socket.AF_INET, ("127.0.0.2", 8002)),
        (socket.AF_INET, ("", 9003)),
        (socket.AF_INET, ("", 7004)),
        (socket.AF_INET6, ("::1", 9100)),
        (socket.AF_UNIX, "u.sock"),
        (socket.AF_UNIX, "\0a".ljust(108, "\0")),
        (socket.AF_UNIX, "\0z"),
        (socket.AF_INET, ("", 9012)),
    ]:
        serve_on(family, address, here)
    forms = [
        "0.0.0.0:9000",
        "*:9000",
        "127.0.0.2",
        "127.0.0.1:+1000",
        "127.0.0.1:-1000",
        "ipv6@::1:9100",
        "[::1]:9100",
        "unix@u.sock",
        "abns@a",
        "abnsz@z",
        '"${NET}.5:9000"',
        "ipv4@localhost:9000",
        "ipv4@:+1000",
        ":9000",
    ]
    balancer(
        "".join(listen(n, "http-send-name-header x-n", to=form) for n, form in enumerate(forms)), "setenv NET 127.0.0"
    )
    for n, form in enumerate(forms):
        say(form, content(raw(n)))


@probe("bind")
def bind():
    for form in [
        ":80,:443",
        "*:80",
        ":::80",
        "ipv6@:80",
        "ipv4@localhost:80",
        "127.0.0.1:2000-2002,127.0.0.2:7",
        "[::1]:80",
        "::1:80-81",
        "unix@rel.sock",
        "/run/w/abs.sock",
        "abnsz@z",
        '"${A-127.0.0.4}:80"',
        "tcp6@:80",
        "127.0.0.1",
        ":90-80",
        "udp@:80",
        ":80, :81",
        ":80,",
    ]:
        section = f"frontend f\n bind {form}\n"
        if not loads(section):
            say(form, "refused")
            continue
        process = balancer(section)
        say(
            form,
            sorted(
                {
                    re.sub(r"\.\d+\.tmp", "", line.split()[4])
                    for line in sh("ss -Hlntx").splitlines()
                    if "ask" not in line
                }
            ),
        )
        stop(process)


@probe("server proxy-v2-options")
def proxy_v2_options():
    certificate()
    certificate("client")
    got = []

    def serve(c):
        received = c.recv(16, socket.MSG_WAITALL)
        got.append(c.recv(received[14] * 256 + received[15], socket.MSG_WAITALL)[12:])

    forms = [
        "ssl",
        "cert-cn",
        "ssl-cipher",
        "cert-sig",
        "cert-key",
        "authority",
        "unique-id",
        "ssl,cert-cn,authority,unique-id",
        "crc32c",
    ]
    server(9000, serve)
    balancer(
        "".join(
            listen(
                n,
                "mode tcp | unique-id-format id-%fp",
                "send-proxy-v2 proxy-v2-options " + form,
                bind="ssl crt localhost.pem verify optional ca-file client.pem",
            )
            for n, form in enumerate(forms)
        )
    )
    for n, form in enumerate(forms):
        rest(tls(n, certificate="client.pem"))
        rest(tls(n, None))
        say(form, [g[:3] if form == "crc32c" else g for g in got[-2:]])


@probe("backlog")
def backlog():
    balancer(
        listen(0, "backlog 77")
        + listen(1, "maxconn 55")
        + listen(2)
        + listen(3, "backlog 77", bind="backlog 33")
        + listen(4, "maxconn 55", bind="maxconn 22")
    )
    for n in range(5):
        say(n, {line.split()[2] for line in sh(f"ss -Hltn sport = :{8000 + n}").splitlines()})


@probe("bind mode")
def bind_mode():
    balancer(
        "frontend f\n bind /run/w/a mode 604\n bind /run/w/b\n bind :80 mode 600\n",
        "unix-bind mode 640\n stats socket /run/w/c",
    )
    for form in "abc":
        say(form, oct(os.stat(form).st_mode))


@probe("server source")
def source():
    server(9000, lambda c: (head(c), c.sendall(body(json.dumps(c.getpeername()).encode())), rest(c)))
    checks = set()
    server(9001, lambda c: checks.add(c.getpeername()[0]))
    forms = [
        "127.0.0.5",
        "127.0.0.5:2000",
        "127.0.0.5:2100-2103",
        "127.0.0.5 usesrc 127.0.0.6",
        "0.0.0.0 usesrc hdr_ip(k,-1)",
        "127.0.0.5 usesrc clientip",
        "127.0.0.5 interface lo",
        "127.0.0.5 usesrc 127.0.0.6:2200",
    ]
    balancer(
        "".join(listen(n, "source 127.0.0.9", "source " + form) for n, form in enumerate(forms))
        + listen(9, "option httpchk", "source 127.0.0.5 usesrc 127.0.0.6 check inter 300", "127.0.0.1:9001")
    )
    for n, form in enumerate(forms):
        say(form, re.sub(r"\d{5}|(?<=210)\d", "N", content(raw(n, request(more="k: 127.0.0.7, 127.0.0.8\r\n")))))
    held = [connect(8002) for _ in range(3)]
    say("range", [talk(c)[:12] for c in held])
    sleep(1)
    say("check", checks)


@probe("option transparent")
def transparent():
    named(9000, 9001)
    must('nft "add table ip t; add chain ip t o { type nat hook output priority 0; }"')
    must("nft add rule ip t o ip saddr 127.0.0.7 tcp dport 9001 redirect to :8000")
    balancer(listen(0, "maxconn 50 | option transparent | cookie C", "cookie s"))
    for more in "", "cookie: C=s\r\n":
        say(
            repr(more),
            content(talk(socket.create_connection(("127.0.0.1", 9001), 5, ("127.0.0.7", 0)), request(more=more))),
        )
