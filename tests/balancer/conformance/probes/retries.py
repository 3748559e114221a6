"""Retries, and requests whose client has left."""

import collections
import socket
from time import sleep

from .balancer import each, listen, logged, probe, rows, say, stat
from .clients import content, fetch, lasts, message, post, raw, request, response, sent
from .servers import OK, black_hole, body, server, web


@probe("retries", "option redispatch")
def redispatch():
    def observe(n):
        return (
            lasts(sent(n, request(more="cookie: C=d\r\nconnection: close\r\n"))),
            [(row["wretr"], row["wredis"]) for row in rows() if row["pxname"] == f"l{n}"][-1],
        )

    web(9000)
    forms = [
        "",
        "retries 1",
        "retries 4 | timeout connect 250",
        "retries 0 | option redispatch",
        "option redispatch | no option redispatch",
        "option redispatch | default-server backup",
    ] + [f"option redispatch {interval}" for interval in ("", 0, 1, 2, -2)]
    each(
        forms, observe, lambda n, form: listen(n, "cookie C | server dead 127.0.0.1:1 cookie d | " + form), at_once=True
    )


@probe("retry-on")
def retry_on():
    runs = collections.Counter()
    faults = "empty junk part slow 401 403 404 408 421 425 429 500 501 502 503 504".split()

    def serve(c):
        path = message(c).split()[1].decode()
        runs[path] += 1
        fault = path.split("/")[1]
        if fault == "slow":
            sleep(5)
        c.sendall(
            body(b"", b"connection: close\r\n", int(fault))
            if fault.isdigit()
            else dict(junk=b"junk\r\n\r\n", part=OK[:20]).get(fault, b"")
        )

    def observe(n):
        codes = [fetch(n, f"/{fault}/{n}") for fault in faults]
        return codes[:4], [fault for fault in faults if runs[f"/{fault}/{n}"] > 1]

    server(9000, serve)
    forms = [
        "all-retryable-errors",
        "none",
        "conn-failure",
        "empty-response",
        "junk-response",
        "response-timeout",
        "401 403 404 408 421 425 429 501",
        "500 | retry-on 503",
    ]
    each(
        forms,
        observe,
        lambda n, form: listen(n, "retries 1 | timeout connect 500 | timeout server 1s | retry-on " + form),
        more=listen(20, "retry-on none", to="127.0.0.1:1") + listen(21, "retry-on 503", to="127.0.0.1:1"),
        at_once=True,
    )
    for size in 1000, 20000, 200000:
        raw(0, post(b"x" * size, f"/503/{size}"))
        say(f"body of {size}", runs[f"/503/{size}"])
    for n in 20, 21:
        say(f"refused connection {n}", (fetch(n), stat(f"s{n}")["wretr"]))


@probe("option abortonclose")
def abortonclose():
    got = []

    def answer(received):
        got.append(received.split()[1])
        sleep(1)
        return OK

    def observe(n):
        with sent(n):
            sleep(0.3)
            c = sent(n, request(f"/{n}"))
            sleep(0.1)
            c.shutdown(socket.SHUT_WR)
            sleep(2)
            return b"/%d" % n in got, content(response(c)) == "ok"

    web(9000, answer)
    forms = ["", "option abortonclose", "option abortonclose | no option abortonclose"]
    each(
        forms,
        observe,
        lambda n, form: listen(n, form, "maxconn 1"),
        more=listen(9, "option abortonclose", to=black_hole()),
        at_once=True,
    )
    c = sent(9)
    sleep(0.3)
    say("while connecting", logged(c.close, r" l9 .* - - (..)"))
