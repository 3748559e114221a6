"""What health checks send, and how they judge the response."""

import re
import socket
import struct
from contextlib import suppress
from functools import partial
from time import sleep

from .balancer import balancer, each, listen, loads, log, probe, say, stat, until, verdict
from .clients import fetch, head, rest
from .servers import OK, body, certificate, echo, serve_on, server, tls_context, tls_server, web


def result(n):
    return verdict(n), stat(f"s{n}")["check_code"], re.findall(r"my-\w+", stat(f"s{n}")["last_chk"])


@probe(
    "server check",
    "server check-ssl",
    "server port",
    "server addr",
    "server check-send-proxy",
    "server check-sni",
    "http-check connect",
)
def check_transport():
    def serve(n, c):
        seen = [c.getpeername()[0], c.getsockname(), c.recv(5, socket.MSG_PEEK)]
        if seen[-1][:1] == b"\x16":
            c = context.wrap_socket(c, server_side=True)
            seen[-1] = ("TLS", c.asked, c.selected_alpn_protocol())
        got.setdefault(n, seen)
        head(c)
        c.sendall(OK)
        rest(c)

    def section(n, form):
        for port in 9000 + n, 9100 + n:
            serve_on(socket.AF_INET, ("", port), partial(serve, n))
        return listen(
            n, "option httpchk | " + form[0], "check inter 1s verify none " + form[1], f"127.0.0.1:{9000 + n}"
        ).replace("OTHER", str(9100 + n))

    certificate()
    context = tls_context()
    context.set_alpn_protocols(["http/1.1"])
    got = {}
    forms = [
        ("", options)
        for options in [
            "",
            "ssl sni str(x) alpn http/1.1",
            "ssl port OTHER",
            "ssl addr 127.0.0.2",
            "check-ssl port OTHER check-sni y check-alpn http/1.1",
            "ssl no-check-ssl",
            "send-proxy",
            "send-proxy-v2",
            "send-proxy port OTHER",
            "send-proxy addr 127.0.0.2 check-send-proxy",
        ]
    ]
    forms += [
        ("http-check connect " + words, "ssl")
        for words in [
            "",
            "default",
            "default port OTHER",
            "port int(OTHER) addr 127.0.0.3",
            "send-proxy",
            "ssl sni z alpn http/1.1",
            "proto h2",
            "linger",
        ]
    ]
    forms += [
        ("source 127.0.0.5", ""),
        ("http-check connect", "port OTHER"),
        ("http-check connect ssl", "ssl alpn http/1.1"),
    ]
    web(9500)
    each(
        forms,
        lambda n: (verdict(n) == "L7OK", got.get(n)),
        section,
        more=listen(30, "", "port 1", "127.0.0.1:9500")
        + listen(31, "", "check inter 1s", "127.0.0.1:9500")
        + listen(32, "", "check inter 1s check-ssl verify none")
        + listen(
            33,
            "option httpchk | http-check connect | http-check send uri / | http-check expect status 200 | "
            "http-check connect port 1 comment my-step",
            "check inter 1s",
        ),
    )
    say("unchecked", fetch(30))
    say("transport only", [verdict(31), verdict(32)])
    say("second connection", result(33))
    say("no port", loads(listen(0, "option httpchk | http-check connect", "check", "127.0.0.1")))


@probe("http-check send")
def http_check_send():
    got = {}

    def section(n, form):
        web(9000 + n, lambda received: got.setdefault(n, received) and OK)
        return listen(n, "option httpchk | http-check send " + form, "check inter 1s", f"127.0.0.1:{9000 + n}")

    forms = [
        "hdr X %[srv_name]",
        "meth PURGE uri /a?%b",
        "uri-lf /%[be_name] ver HTTP/1.1",
        "meth POST body %a",
        "body-lf %[srv_name] hdr content-length 99 hdr transfer-encoding chunked",
        "hdr connection keep-alive",
        "uri http://a/x ver HTTP/1.1 hdr host b",
    ]
    each(forms, lambda n: (verdict(n), sorted(got[n].split(b"\r\n"))), section)


EXPECT_OPTIONS = [
    "ok-status L7OKC string one",
    "ok-status L4OK on-success my-%[srv_name] string one",
    "error-status L7OKC string no",
    "error-status L6RSP on-error my-%[srv_name] string no",
    "comment my-text string no",
    "status-code int(7) string one",
    "min-recv 0 string two",
    "min-recv 7 ! rstring two",
    "string two",
    "! string two",
    "! string no",
    "rstring ^o.*o",
    "! rstring one",
    "string-lf %[str(two)]",
    "string far",
]


@probe("http-check expect")
def http_check_expect():
    def serve(c):
        head(c)
        first, second = body(b"one two" + b"." * 20000 + b"far", b"X-Key: a, bc\r\n", 404).split(b"one")
        c.sendall(first + b"one")
        sleep(0.5)
        c.sendall(second)
        rest(c)

    forms = [
        "status 200,400-410",
        "! status 404",
        "rstatus ^4",
        "! rstatus ^5",
        "hdr name X-KEY",
        "hdr name -m beg x- value bc",
        "hdr name -m end key value -m sub c",
        "hdr name -m reg ^x value -m reg ^A",
        "hdr name-lf %[str(x-key)] value-lf %[str(a)]",
        "fhdr name x-key value bc",
        'fhdr name x-key value "a, bc"',
        "status 404 | http-check disable-on-404",
    ]
    server(9000, serve)
    each(
        forms + EXPECT_OPTIONS,
        result,
        lambda n, form: listen(n, "option httpchk | http-check expect " + form, "check inter 1m"),
        "max-spread-checks 100",
    )


@probe("option tcp-check", "tcp-check expect")
def tcp_check_expect():
    def serve(c):
        c.sendall(b"one")
        sleep(0.5)
        c.sendall(b" two\0end" + b"." * 20000 + b"far")
        rest(c)

    server(9000, serve)
    server(9001, rest)
    forms = EXPECT_OPTIONS + [
        "binary 6F00",
        "rbinary 6F0065",
        "binary-lf %[str(two),hex]",
        "string end",
        "rstring end",
        "tout-status L4TOUT string x | default-server port 9001",
    ]
    each(
        forms,
        result,
        lambda n, form: listen(n, "timeout check 2s | option tcp-check | tcp-check expect " + form, "check inter 1m"),
        "max-spread-checks 100",
    )


@probe("tcp-check send", "tcp-check send-lf", "tcp-check send-binary")
def tcp_check_send():
    server(9000, echo)
    forms = [
        [],
        ["send QUIT"],
        [r"send a\ %b\r\n", "expect binary 612025620d0a"],
        ["send a", "send-binary 62", "expect string ab", "send c", "expect rstring ^c"],
        [
            "set-var(check.v) str(x)",
            "send-lf %[var(check.v)]",
            "expect string x",
            "unset-var(check.v)",
            "send-lf %[var(check.v,y)]",
            "expect string y",
        ],
        ["send a", "comment my-step", "expect ! string a"],
    ]
    each(
        forms, result, lambda n, steps: listen(n, " | tcp-check ".join(["option tcp-check", *steps]), "check inter 1s")
    )


@probe("option mysql-check")
def mysql_check():
    def packet(number, data):
        return struct.pack("<HxB", len(data), number) + data

    def serve(n, refuses, c):
        error = b"\xff\x15\x04my-refusal"
        c.sendall(packet(0, error if refuses == "host" else b"\x0a8.0.0\0" + bytes(40)))
        data = b""
        with suppress(OSError):
            data = c.recv(999)
            c.sendall(packet(2, error if refuses == "user" else bytes(7)))
        got.setdefault(n, (data + rest(c)).hex())

    def section(n, form):
        server(9000 + n, partial(serve, n, form[1]))
        return listen(n, "mode tcp | option mysql-check " + form[0], "check inter 1s", f"127.0.0.1:{9000 + n}")

    got = {}
    forms = [("", ""), ("user u", ""), ("user u pre-41", ""), ("user u post-41", "user"), ("", "host")]
    each(forms, lambda n: (result(n), until(lambda: n in got) and got[n]), section)


@probe("option ssl-hello-chk")
def ssl_hello_check():
    def section(n, reply):
        server(9000 + n, lambda c: (got.add(c.recv(999)[:3]), c.sendall(reply)))
        return listen(n, "mode tcp | option ssl-hello-chk", "check inter 1s", f"127.0.0.1:{9000 + n}")

    got = set()
    each([b"\x16\3\0\0\4\2\0\0\0", b"\x15\3\0\0\2\2\x28", b"HTTP/1.0 400", b""], verdict, section)
    say("sent", got)


@probe("option httpchk")
def httpchk():
    forms = [
        "",
        "/a?b=%20",
        "GET /",
        "GET / HTTP/1.1",
        "GET / HTTP/1.1 h-%[srv_name]",
        "OPTIONS * HTTP/1.1 | http-check send hdr Host www | mode tcp",
        "/302",
        "/404",
        "/100",
        "/999",
        "POST /",
        "HEAD /",
        r"GET / HTTP/1.1\r\nHost:\ x",
    ]
    got = {}

    def serve(c, n):
        got[n] = received = head(c)
        code = re.search(rb" /(\d+)", received)
        if b"/999" not in received:
            c.sendall(b"HTTP/1.0 %b x\r\n\r\n" % (code[1] if code else b"200"))

    say("old form", loads(listen(0, "option httpchk " + forms.pop())))
    for n in range(len(forms)):
        server(9000 + n, lambda c, n=n: serve(c, n))
    balancer(
        "".join(
            listen(n, "option httpchk " + form, "check inter 700", f"127.0.0.1:{9000 + n}")
            for n, form in enumerate(forms)
        )
    )
    sleep(2.5)
    for n, form in enumerate(forms):
        say(f"[{form}]", (got.get(n), stat(f"s{n}")["status"]))


@probe("tcp-check connect")
def tcp_check_connect():
    certificate()
    got = {}

    def plain(c):
        c.sendall(b"hi")
        data = b""
        local = c.getsockname()
        try:
            while part := c.recv(999):
                data += part
            got[local[1]] = (local[0], data[:10], "FIN")
        except OSError:
            got[local[1]] = (local[0], data[:10], "RST")

    forms = [
        ("", ""),
        ("linger", ""),
        ("port int(9002)", "port 1"),
        ("addr 127.0.0.3", ""),
        ("send-proxy", ""),
        ("default", "send-proxy"),
        ("", "send-proxy"),
        ("", "ssl verify none"),
        ('port 1 comment "my text"', ""),
        ("ssl sni x alpn b", "verify none"),
        ("ssl", "verify none alpn a check-sni y"),
        ("default", "ssl verify none check-sni y check-alpn b"),
        ("default sni z", "ssl verify none check-sni y"),
    ]
    for n in range(9):
        serve_on(socket.AF_INET, ("", 9000 + n), plain)
    for n in range(9, 13):
        tls_server(
            9000 + n,
            lambda c, n=n: (
                got.__setitem__(9000 + n, (c.asked, c.selected_alpn_protocol())),
                c.sendall(b"hi"),
                sleep(0.3),
            ),
            alpn=["a", "b"],
        )
    balancer(
        "".join(
            listen(
                n,
                "mode tcp | option tcp-check | tcp-check comment c | tcp-check set-var(check.a) int(1) | "
                f"tcp-check connect {form} | tcp-check expect string hi | timeout check 2s",
                "check inter 900 " + options,
                f"127.0.0.1:{9000 + n}",
            )
            for n, (form, options) in enumerate(forms)
        )
    )
    sleep(3)
    for n, form in enumerate(forms):
        say(form, (got.get(9000 + n), stat(f"s{n}")["status"]))
    say("comment", "my text" in log())
    say("no port", loads(listen(0, "option tcp-check | tcp-check connect", "check", "127.0.0.1")))
    say("connect later", loads(listen(0, "option tcp-check | tcp-check send a | tcp-check connect", "check")))


@probe("option redis-check")
def redis_check():
    got = set()
    forms = [[b"+PONG\r\n"], [b"-NOAUTH x\r\n"], [b"+PO", b"NG\r\n"], [b"+PONG"], []]
    for n, form in enumerate(forms):
        server(9000 + n, lambda c, form=form: (got.add(c.recv(99)), [(c.sendall(x), sleep(0.1)) for x in form]))
    balancer(
        "".join(
            listen(n, "mode tcp | option redis-check", "check inter 800", f"127.0.0.1:{9000 + n}") for n in range(5)
        )
    )
    sleep(2.5)
    say("sent", got)
    for n, form in enumerate(forms):
        say(form, stat(f"s{n}")["status"])
