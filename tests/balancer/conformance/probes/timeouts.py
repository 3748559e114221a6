"""Time-outs, in whole seconds."""

import itertools
import re
import socket
import time
from time import sleep

from engine import put, sh

from .balancer import ONE, PROGRAM, balancer, each, listen, log, pair, probe, say, stat, together, verdict
from .clients import connect, head, lasts, post, request, response, sent, talk
from .servers import OK, black_hole, body, server, thread, web


@probe("timeout client", "timeout http-request")
def client_timeouts():
    def drip(n):
        c = sent(n, b"GET / HTTP/1.1\r\n")
        for _ in range(2):
            sleep(0.5)
            c.sendall(b"a: b\r\n")
        return lasts(c, 4)

    def unread():
        with sent(6):
            sleep(6)
            return re.findall(r" l6 .* - - (..)", log())

    web(9000)
    web(9001, lambda _: body(bytes(20_000_000)))
    client, headers = "timeout client 2s", "timeout http-request 2s"
    upload = post(b"ab")[:-1]
    balancer(
        listen(0, client)
        + listen(1, headers)
        + listen(2, headers + " | option http-buffer-request")
        + listen(3, headers + " | errorfile 408 /dev/null")
        + pair(4, "mode tcp", headers)
        + pair(5, "", headers)
        + listen(6, "timeout client 1s", to="127.0.0.1:9001")
        + listen(7, client + " | mode tcp")
    )
    together(
        silent=lambda: lasts(connect()),
        inactivity=lambda: drip(0),
        deadline=lambda: drip(1),
        slow_server=lambda: lasts(sent(0, request("/hold"))),
        body=lambda: lasts(sent(1, upload)),
        buffered_body=lambda: lasts(sent(2, upload)),
        no_page=lambda: drip(3),
        tcp_frontend=lambda: drip(4),
        backend=lambda: drip(5),
        unread=unread,
        tcp=lambda: lasts(connect(8007)),
    )
    say("state", re.findall(r" l1 .* 408 \d+ - - (..)", log()))


@probe("timeout client-fin", "timeout server-fin")
def half_closed():
    def serve(c):
        if c.recv(1) == b"s":
            c.shutdown(socket.SHUT_WR)
        sleep(30)

    def observe(n):
        closer = forms[n][0]
        c = sent(n, closer[:1].encode())
        sleep(0.3)
        if closer == "client":
            c.shutdown(socket.SHUT_WR)
        sleep(2.5)
        return stat(f"s{n}")["scur"]

    forms = list(
        itertools.product(["client", "server", "nobody"], ["", "timeout client-fin 1s", "timeout server-fin 1s"])
    )
    server(9000, serve)
    each(forms, observe, lambda n, form: listen(n, "mode tcp | timeout tunnel 20s | " + form[1]), at_once=True)


@probe("timeout queue")
def timeout_queue():
    def observe(n):
        with sent(n, request("/hold")):
            sleep(0.3)
            return lasts(sent(n, request(more="connection: close\r\ncookie: C=s\r\n")))

    web(9000)
    forms = ["timeout queue 1s", "timeout queue 2000 | cookie C", "timeout connect 2s", "mode tcp | timeout queue 1s"]
    each(forms, observe, lambda n, form: listen(n, form, "maxconn 1 cookie s"), at_once=True)


@probe("timeout check")
def timeout_check():
    server(9000, lambda c: sleep(30))
    hole = black_hole()
    forms = list(
        itertools.product(
            ["timeout connect 1s", "timeout check 1s", "timeout check 3s | timeout connect 1s"],
            ["127.0.0.1:9000", hole],
        )
    )
    each(
        forms,
        lambda n: (verdict(n), round(int(stat(f"s{n}")["check_duration"]) / 1000)),
        lambda n, form: listen(n, "option httpchk | " + form[0], "check inter 2s", form[1]),
        "max-spread-checks 100",
    )


@probe("timeout connect")
def timeout_connect():
    server(9000, lambda c: sleep(30))
    hole = black_hole()
    balancer(
        listen(0, "timeout connect 1s | retries 0", to=hole)
        + listen(1, "timeout connect 1s", "maxconn 1")
        + listen(2, "timeout connect 2s | http-request tarpit")
        + listen(3, "timeout connect 1s | retries 2", to=hole)
        + listen(4, "timeout connect 0", to=hole)
    )
    held = sent(1)
    sleep(0.3)
    close = request(more="connection: close\r\n")
    together(
        **{
            k: lambda n=n: lasts(sent(n, close))
            for n, k in enumerate(["connect", "queue", "tarpit", "retries", "infinite"])
        }
    )
    held.close()
    put("n.cfg", ONE)
    say("warning", "WARNING" in sh(" ".join(PROGRAM) + " -c -f n.cfg"))


@probe("timeout tunnel")
def timeout_tunnel():
    def serve(c):
        received = head(c)
        if b"/drip" in received:
            for _ in range(4):
                sleep(1)
                c.sendall(b"x")
        elif received:
            # A response to the close of a silent tunnel would race with the close towards the client.
            c.sendall(
                b"HTTP/1.1 200 OK\r\n\r\n"
                if received[:1] == b"C"
                else b"HTTP/1.1 101 S\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n"
            )
        sleep(30)

    server(9000, serve)
    server(9001, lambda c: (c.shutdown(socket.SHUT_WR), sleep(30)))
    timeouts = "timeout client 1s | timeout server 1s | timeout tunnel 3s"
    balancer(
        listen(0, timeouts)
        + listen(1, "mode tcp | " + timeouts)
        + listen(2, "mode tcp | timeout tunnel 1s")
        + listen(3, "mode tcp | timeout tunnel 9s | timeout client-fin 1s", to="127.0.0.1:9001")
        + "frontend f\n bind :8004\n timeout client 1s\n default_backend l0\n"
    )
    upgrade = request(more="connection: upgrade\r\nupgrade: x\r\n")
    half_closed = connect(8003)
    together(
        upgrade=lambda: lasts(sent(0, upgrade)),
        connect=lambda: lasts(sent(0, b"CONNECT a:1 HTTP/1.1\r\nhost: a:1\r\n\r\n")),
        tcp=lambda: lasts(connect(8001)),
        shorter=lambda: lasts(connect(8002)),
        one_way=lambda: lasts(sent(1, request("/drip"))),
        backend=lambda: lasts(sent(4, upgrade)),
        fin=lambda: (sleep(3), stat("s3")["scur"]),
    )
    half_closed.close()


@probe("timeout server")
def timeout_server():
    def serve(c):
        received = head(c)
        if b"/body" in received:
            c.sendall(OK[:-1])
        if b"/drip" in received:
            for part in OK[:9], OK[9:20], OK[20:30], OK[30:]:
                sleep(1)
                c.sendall(part)
            return
        if b"/hint" in received:
            for _ in range(4):
                sleep(1)
                c.sendall(b"HTTP/1.1 102 P\r\n\r\n")
            c.sendall(OK)
        sleep(30)

    server(9000, serve)
    balancer(listen(0, "timeout server 2s | option httpclose") + listen(1, "timeout server 2s | mode tcp"))

    def upload():
        c = sent(0, request(more="content-length: 99999999\r\n", method="POST"))
        thread(c.sendall, b"x" * 30000000)
        sleep(7)
        return re.findall(r" (\d+) \d+ - - (..).*POST", log())

    together(
        **{p: lambda p=p: lasts(sent(0, request(p))) for p in ["/", "/body", "/drip", "/hint"]},
        tcp=lambda: lasts(connect(8001)),
        unread=upload,
        slow_client=lambda: lasts(sent(0, request(more="content-length: 9\r\n", method="PUT") + b"x")),
    )


@probe("timeout http-keep-alive")
def keep_alive():
    web(9000)
    timeouts = "timeout http-keep-alive 2s | timeout http-request 4s"
    balancer(
        listen(0, timeouts)
        + listen(1, "timeout http-request 1s")
        + listen(2, "timeout client 3s")
        + listen(3, timeouts + " | option http-ignore-probes")
        + listen(6, "timeout http-keep-alive 4s | timeout http-request 1s")
        + "frontend t\n mode tcp\n bind :8004\n default_backend l0\nfrontend h\n bind :8005\n default_backend l0\n"
    )

    def after(n, then=b""):
        c = connect(8000 + n)
        talk(c)
        if then:
            sleep(1)
            c.sendall(then)
        return lasts(c, 6)

    together(
        idle=lambda: after(0),
        begun=lambda: after(0, b"G"),
        empty_line=lambda: after(0, b"\r\n"),
        request=lambda: after(1),
        client=lambda: after(2),
        probes=lambda: after(3, b"G"),
        tcp_frontend=lambda: after(4),
        backend=lambda: after(5),
        longer=lambda: after(6),
        first=lambda: lasts(connect(8006)),
    )


@probe("timeout tarpit")
def timeout_tarpit():
    balancer(
        listen(0, "timeout tarpit 1s | http-request tarpit")
        + listen(1, "timeout connect 2s | http-request tarpit")
        + "frontend f\n bind :8002\n timeout tarpit 3s\n default_backend l1\nfrontend g\n bind :8003\n"
        " http-request tarpit\n default_backend l1\n"
    )

    def one(n):
        c = connect(8000 + n)
        c.sendall(request())
        begun = time.monotonic()
        return response(c)[:12], round(time.monotonic() - begun)

    together(**{str(n): lambda n=n: one(n) for n in range(4)})
