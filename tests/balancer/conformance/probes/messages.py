"""What HTTP options do to messages and connections."""

import re
import socket
import struct
import zlib
from contextlib import suppress
from http.client import HTTPConnection
from time import sleep

from engine import sh

from .balancer import ONE, balancer, each, listen, loads, pair, probe, say, stop, until
from .clients import connect, content, fetch, head, post, raw, request, response, rest, sent, talk
from .servers import OK, body, mirror, numbered, server


def closing(pairs, first=""):
    numbered(more=lambda received: b"x-got: %b\r\n" % b"".join(re.findall(rb"connection: (\S+)", received)))
    balancer(first + "".join(pair(n, *form) for n, form in enumerate(pairs)))
    for n, form in enumerate(pairs):
        c = connect(8000 + n)
        one = talk(c)
        sleep(0.1)
        two = talk(c)
        say(
            form,
            (
                re.findall("(?:x-got|connection): .*", one),
                "client kept",
                two[:4] == "HTTP",
                "server kept",
                content(one) == content(two),
            ),
        )


@probe("option http-keep-alive")
def keep_alive_mode():
    option = "option http-keep-alive"
    closing([(option, option), (option, ""), ("", option)], " option http-server-close\n")


@probe("option forwardfor")
def forwardfor():
    def section(n, form):
        frontend, backend = ("" if words is None else "option forwardfor " + words for words in form)
        return pair(n, "http-request set-src hdr(k) | " + frontend, backend)

    mirror()
    forms = [
        ("", None),
        (None, ""),
        ("header X-F", "header X-B"),
        ("header X-F", ""),
        ("if-none", None),
        ("if-none", ""),
        ("", "if-none"),
        ("if-none", "if-none"),
        ("except 127.0.0.0/8", None),
        ("except 127.0.0.0/8", ""),
        (None, "except 2001:db8::/32"),
    ]
    each(
        forms,
        lambda n: [
            re.findall("x-.*", fetch(n, more=more)) for more in ("", "X-Forwarded-For: own\r\n", "k: 2001:db8::1\r\n")
        ],
        section,
    )


@probe("option http-buffer-request")
def buffer_request():
    def observe(n):
        c = connect(8000 + n, 1)
        early = talk(c, post(b"ab")[:-1])[:12]
        return early, early == "silence" and talk(c, b"b")[:12], raw(n, post(b"x" * 30000)[:-1])[:12]

    server(9000, lambda c: (head(c), c.sendall(OK), rest(c)))
    option = "option http-buffer-request"
    forms = [("", ""), (option, ""), ("", option), (option + " | http-request deny if { req.body -m str ab }", "")]
    each(forms, observe, lambda n, form: pair(n, *form), at_once=True)


@probe("compression algo", "compression type")
def compression():
    text = b"x" * 3000
    kind = b"content-type: text/plain\r\n"
    replies = {str(code): body(text, kind, code) for code in (200, 201, 202, 203, 206, 404)}
    for line in (
        "cache-control: no-transform",
        "content-encoding: br",
        'etag: "a"',
        "etag: bad",
        'etag: "a"\r\netag: "b"',
    ):
        replies[line] = body(text, kind + line.encode() + b"\r\n")
    replies |= {
        "HTTP/1.0": replies["200"].replace(b"1.1", b"1.0"),
        "no length": b"HTTP/1.1 200 OK\r\n" + kind + b"\r\n" + text,
        "multipart": body(text, b"content-type: multipart/x\r\n"),
    }
    server(9000, lambda c: c.sendall(list(replies.values())[int(head(c).split()[1][1:])]))

    def encoding(n, reply=0, accepted="gzip, deflate", agent="x"):
        client = HTTPConnection("127.0.0.1", 8000 + n, timeout=5)
        client.request("GET", f"/{reply}", headers={"accept-encoding": accepted, "user-agent": agent})
        received = client.getresponse()
        data = received.read()
        wrapper = "plain" if data == text else "damaged"
        for name, bits in dict(gzip=31, zlib=15, raw=-15).items():
            with suppress(zlib.error):
                wrapper = name if zlib.decompress(data, bits) == text else wrapper
        return wrapper, [received.getheader(name) for name in ("content-encoding", "etag", "vary", "warning")]

    forms = [
        "gzip",
        "deflate",
        "raw-deflate",
        "identity",
        "deflate gzip",
        "gzip | compression type a/b text/plain",
        "gzip | compression type a/b",
    ]
    each(
        forms,
        lambda n: [encoding(n, 0, accepted) for accepted in ("gzip, deflate", "br", "gzip;q=0")],
        lambda n, form: listen(n, "compression algo " + form),
    )
    for i, name in enumerate(replies):
        say(name, encoding(0, i))
    for agent in (
        "Mozilla/4.7",
        "Mozilla/4.0 (compatible; MSIE 6.0; Windows NT 5.1; SV1)",
        "Mozilla/4.0 (compatible; MSIE 7.0; x)",
    ):
        say(agent, encoding(0, agent=agent))


@probe("option httpclose")
def httpclose():
    option = "option httpclose"
    closing(
        [
            (option, ""),
            ("", option),
            (option, option),
            (option, option + "\n option http-pretend-keepalive"),
            ("option http-server-close\n " + option, ""),
            (f"{option}\n no {option}", ""),
            (option + "\n option http-keep-alive", ""),
        ]
    )


@probe("option http-server-close")
def server_close():
    option = "option http-server-close"
    closing(
        [
            (option, ""),
            ("", option),
            ("", option + "\n option http-pretend-keepalive"),
            ("option httpclose\n " + option, ""),
            (f"{option}\n no {option}", ""),
            (option, "option http-keep-alive"),
            (option, "option httpclose"),
        ]
    )
    c = sent(0, request() * 3)
    say("pipeline", [response(c)[:12] for _ in range(3)])


@probe("http-reuse")
def http_reuse():
    forms = [
        ("never", ""),
        ("safe", ""),
        ("aggressive", ""),
        ("always", ""),
        ("always", "pool-max-conn 0"),
        ("always", "pool-conn-name hdr(k)"),
        ("always", "send-proxy"),
        ("always | http-request set-bc-tos hdr(k)", ""),
        ("always", "pool-purge-delay 0"),
    ]
    for n in range(len(forms) + 1):
        numbered(9000 + n)
    process = balancer(
        "".join(listen(n, "http-reuse " + form, s, f"127.0.0.1:{9000 + n}") for n, (form, s) in enumerate(forms)),
        "nbthread 1",
    )

    def client(n, *keys):
        with connect(8000 + n) as c:
            r = [content(talk(c, request(more=f"k: {k}\r\n"))) for k in keys]
        sleep(0.05)
        return r

    for n, form in enumerate(forms):
        say(form, [client(n, 4), client(n, 4, 4), client(n, 4), client(n, 8)])

    # HAProxy purges all servers in one task, which sleeps for 5 s once another server has an idle connection.
    stop(process)
    balancer(listen(9, "http-reuse always", "pool-purge-delay 300", "127.0.0.1:9009"), "nbthread 1")

    # Without the keyword the connection would outlast this wait.
    say("purged", [client(9, 4), until(lambda: not sh("ss -Htn state established dport 9009"), 4), client(9, 4)])


@probe("option forwarded")
def forwarded():
    mirror()
    forms = [
        "",
        "host by by_port",
        "for_port",
        "host for-expr src,xxh32,hex for_port-expr int(10)",
        "host-expr str(h.test) by-expr str(_x) for",
        "by-expr hdr(no) for-expr str(a!b) by_port-expr hdr(no)",
        "for-expr ipv6(::1) for_port-expr str(p)",
        "host-expr hdr(no) proto",
        "| no option forwarded",
    ]
    balancer(
        "".join(listen(n, "option forwarded " + form) for n, form in enumerate(forms))
        + listen(20, "bind /run/w/u | option forwarded by for for_port")
        + listen(21, to="/run/w/u")
        + "frontend f\n bind :8022\n option forwarded\n default_backend l8\n"
    )
    for n, form in [*enumerate(forms), (21, "unix"), (22, "frontend")]:
        say(f"[{form}]", re.findall("forwarded.*", raw(n, request(more="forwarded: for=192.0.2.1\r\n"))))


@probe("compression minsize-req", "compression minsize-res")
def minsize():
    def serve(c):
        received = head(c)
        n = int(received.split()[1][1:])
        more = b"content-type: text/plain\r\nx-got: %d\r\n" % (b"content-encoding" in received)
        sleep(0.1)
        c.sendall(
            body(b"x" * n, more)
            if n
            else b"HTTP/1.1 200 OK\r\n" + more + b"transfer-encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n"
        )
        rest(c)

    server(9000, serve)
    balancer(
        listen(
            0,
            "compression direction both | compression algo-req gzip | compression algo-res gzip | "
            "compression minsize-req 100 | compression minsize-res 1k",
        )
    )
    for n in 0, 99, 100, 1023, 1024:
        say(
            n,
            re.findall(
                "x-got.*|content-enc.*",
                raw(
                    0,
                    request(
                        f"/{n}", f"accept-encoding: gzip\r\ncontent-type: text/plain\r\ncontent-length: {n}\r\n", "POST"
                    )
                    + b"x" * n,
                ),
            ),
        )


@probe("global h1-case-adjust")
def case_adjust():
    mirror()
    both = "option h1-case-adjust-bogus-client | option h1-case-adjust-bogus-server"
    forms = [
        "",
        *both.split(" | "),
        both + " | http-request redirect location /",
        both + " | option httpclose | option forwardfor | http-send-name-header x-n",
        both + " | http-request deny",
    ]
    balancer(
        "".join(listen(n, form) for n, form in enumerate(forms)),
        "\n ".join(
            f"h1-case-adjust {name.lower()} {name}"
            for name in ["Content-Length", "HOST", "Location", "Connection", "X-Forwarded-For", "X-N"]
        ),
    )
    for n, form in enumerate(forms):
        say(f"[{form}]", sorted(re.findall(r"(?m)^[\w-]+:", raw(n))))
    say(
        "refused",
        [
            loads(ONE, settings)
            for settings in ["h1-case-adjust a B", "h1-case-adjust A a", "h1-case-adjust a A\n h1-case-adjust a A"]
        ],
    )


@probe("fcgi-app path-info")
def path_info():
    def serve(c):
        params = b""
        while True:
            _, kind, rid, n, pad = struct.unpack(">BBHHBx", c.recv(8, socket.MSG_WAITALL))
            data = c.recv(n + pad, socket.MSG_WAITALL)[:n] if n + pad else b""
            if kind == 4:
                params += data
            if kind == 5 and not n:
                break
        found = {}
        while params:
            name_size, value_size = params[:2]
            found[params[2 : 2 + name_size]] = params[2 + name_size : 2 + name_size + value_size]
            params = params[2 + name_size + value_size :]
        text = repr([found.get(k) for k in (b"SCRIPT_NAME", b"PATH_INFO", b"PATH_TRANSLATED")]).encode()
        for kind, data in (6, b"content-length: %d\r\n\r\n" % len(text) + text), (6, b""), (3, bytes(8)):
            c.sendall(struct.pack(">BBHHxx", 1, kind, rid, len(data)) + data)

    server(9000, serve)
    forms = [r"path-info ^(/.+\.php)(/.*)?$", r"path-info ^(/.+\.php)", ""]
    balancer(
        "".join(
            f"fcgi-app a{n}\n docroot /d\n {form}\n" + listen(n, f"use-fcgi-app a{n}", "proto fcgi")
            for n, form in enumerate(forms)
        )
    )
    for n in range(3):
        for path in "/a.php/b%20c", "/a%2ephp", "/x", "/a.php/%0a":
            reply = raw(n, request(path))
            say((n, path), reply[9:12] + content(reply)[:70])
