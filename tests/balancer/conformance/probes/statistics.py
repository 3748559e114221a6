"""The statistics page and the monitor URI."""

import re
from time import sleep

from engine import ask, put

from .balancer import balancer, each, listen, log, probe, say, stat
from .clients import connect, get, login, post, raw, request, talk
from .servers import body, echo, named, server, web


@probe("stats uri", "stats auth", "stats realm", "stats refresh", "stats scope")
def stats_access():
    def pages(n):
        return [
            re.findall(
                r"(?m)^(?:HTTP/1.1 \d+|www-auth.*|refresh.*|l\d,BACKEND|ok$)", get(path, login(account), 8000 + n)
            )
            for path, account in [
                ("/haproxy?stats;csv", "a:b"),
                ("/haproxy?stats;norefresh", "c:d:e"),
                ("/haproxy?stats", "a:x"),
                ("/x?yz", "a:b"),
            ]
        ]

    web(9000)
    forms = [
        "stats auth a:b | stats auth c:d:e",
        r"stats auth a:b | stats realm My\ site",
        "stats realm x",
        "stats refresh 7",
        "stats refresh 2m",
        "stats scope . | stats scope l0 | stats scope missing",
        "stats uri /x?y",
        "stats uri /",
    ]
    each(forms, pages)


@probe("stats show-node", "stats show-desc", "stats show-legends", "bind name")
def stats_details():
    def shown(n):
        page = get("/haproxy?stats", port=8000 + n)
        return sorted(set(re.findall(r"my-\w+|127.0.0.1:9000|cap: |mode: |id: ", page)))

    forms = [
        "stats enable",
        "stats show-node",
        "stats show-node my-name",
        "stats show-desc",
        "stats show-desc my-own my-words",
        "stats show-legends",
    ]
    each(
        forms,
        shown,
        settings="node my-node | description my-text",
        more=listen(9, "option socket-stats | cookie my-cookie", "cookie my-value", bind="name my-socket"),
    )


@probe("stats admin")
def stats_admin():
    def disable(n, more="origin: http://a\r\n", padding=b""):
        ask("enable server l9/s9")
        received = raw(n, post(b"b=l9&action=maint&s=s9" + padding, "/haproxy?stats", more))
        return received[9:12], re.findall(r"st=\w+", received), stat("s9")["status"]

    forms = [
        "stats admin if TRUE",
        "stats enable",
        "stats admin unless LOCALHOST",
        "stats admin if TRUE | stats scope .",
    ]
    each(forms, disable, more=listen(9))
    for headers in (
        "",
        "origin: http://b\r\n",
        "origin: null\r\n",
        "referer: http://a/x\r\n",
        "referer: http://b/a\r\n",
        "origin: http://b\r\nreferer: http://a/\r\n",
    ):
        say(headers.split(), disable(0, headers))
    say("too long", disable(0, padding=b"&s=s9" * 4000))


@probe("option contstats")
def contstats():
    server(9000, echo)
    balancer(listen(0, "mode tcp | option contstats"))
    c = connect()
    for _ in range(7):
        talk(c)
        sleep(1)
    say("counted while open", [int(stat("FRONTEND")[name]) > 0 for name in ("bin", "bout")])


@probe("monitor-uri", "monitor")
def monitor():
    web(9000)
    put("page", body(b"own", code=202).decode())
    requests = [request("/m"), request("/m?q"), request("/mx"), request("http://a/m"), b"PUT /m HTTP/1.0\r\n\r\n"]
    forms = [
        "",
        "http-request deny",
        "tcp-request content reject",
        "monitor-uri /mx",
        "monitor-uri http://a/m",
        "monitor fail if FALSE | monitor fail if { nbsrv(l0) lt 2 }",
        "monitor fail unless METH_GET",
        "errorfile 200 page",
        "monitor fail if TRUE | errorloc 503 /x",
    ]
    each(
        forms,
        lambda n: ([raw(n, data)[9:12] for data in requests], sleep(0.4), log().count(f" l{n} ")),
        lambda n, form: listen(n, "monitor-uri /m | " + form),
        at_once=True,
    )


@probe("stats enable")
def stats_enable():
    named(9000)
    balancer(
        listen(0, "stats enable")
        + listen(1, "stats auth a:b | stats auth c:d | stats scope . | stats uri /admin?stats | stats refresh 5s")
    )
    say("uri", ["<html" in get(p) for p in ["/haproxy?stats", "/haproxy", "/haproxy?statsx", "http://a/haproxy?stats"]])
    say("realm", re.findall("www-auth.*", get("/admin?stats", port=8001)))
    login = "authorization: Basic Yzpk\r\n"
    say("scope", re.findall(r"l\d,\w+", get("/admin?stats;csv", login, 8001)))
    say("all", re.findall(r"l\d,\w+", get("/haproxy?stats;csv")))
    say("refresh", re.findall("(?m)^refresh.*", get("/admin?stats", login, 8001)))


@probe("stats hide-version")
def hide_version():
    balancer(listen(0, "stats hide-version") + listen(1, "stats enable"))
    for n in 0, 1:
        r = get("/haproxy?stats", port=8000 + n)
        say(n, (r[:12], "version 3.2" in r or "3.2.2" in r))
