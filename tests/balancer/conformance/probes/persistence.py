"""Cookies and stick tables."""

import base64
import re
import struct
import time
from time import sleep

from engine import ask, sh

from .balancer import balancer, each, listen, loads, probe, say
from .clients import connect, content, fetch, post, raw, request, status, talk
from .servers import body, named, server, web


@probe("cookie", "server cookie", "dynamic-cookie-key")
def cookie():
    web(9000, lambda received: body(received, b"set-cookie: C=app; path=/x\r\n" * (b"/set" in received)))
    requests = [
        request(),
        request("/set"),
        post(b""),
        request(more="cookie: a=1; C=s; b=2\r\n"),
        request("/set", "cookie: C=s\r\n"),
        request("/set", "cookie: C=s~app\r\n"),
        request(more="cookie: C=unknown\r\n"),
    ]
    forms = [
        "",
        "rewrite",
        "prefix",
        "prefix indirect",
        "prefix | use-server s4 if TRUE",
        "insert",
        "insert indirect",
        "insert nocache",
        "insert postonly",
        "insert indirect preserve",
        "insert httponly secure domain .a.test domain .b.test attr A=1 attr B",
        "insert | balance first | server bare 127.0.0.1:9000",
        "insert dynamic | dynamic-cookie-key k | balance first | server bare 127.0.0.1:9000",
    ]
    each(
        forms,
        lambda n: [re.findall(r"\S*(?:cookie|cache-control): [^\r]*", raw(n, data)) for data in requests],
        lambda n, form: listen(n, "cookie C " + form, "cookie s"),
    )
    for form in "insert rewrite", "insert prefix", "rewrite preserve", "insert attr a;b":
        say("loads " + form, loads(listen(0, "cookie C " + form)))


@probe()
def cookie_dates():
    def date(age):
        """A cookie counts time in units of 4 s, in five digits of base 64."""
        return "|" + base64.b64encode(struct.pack(">I", int(time.time()) - age)).decode()[:5]

    def visit(n, ages):
        received = raw(n, request(more=f'cookie: C=s{"".join(map(date, ages))}\r\n'))
        return content(received), received.count("|")

    named(9000, 9001)
    forms = ["maxidle 100", "maxlife 1000", "maxidle 100 maxlife 1000"]
    each(
        forms,
        lambda n: [visit(n, ages) for ages in [(), (50, 50), (200, 200), (50, 2000), (-3600, -3600), (-90000, -90000)]],
        lambda n, form: listen(
            n, f"cookie C insert indirect {form} | balance first | server a 127.0.0.1:9001 cookie a", "cookie s"
        ),
    )


@probe("stick on", "stick match", "stick store-request")
def stick_on():
    named(9000, 9001)
    forms = [
        "stick on src",
        "stick match src | stick store-request src",
        "stick on src unless { src 127.0.0.2 }",
        "stick on src table l0",
    ]
    each(
        forms,
        lambda n: [fetch(n, source=f"127.0.0.{host}") for host in (2, 2, 3, 3, 2)],
        lambda n, form: listen(n, "stick-table type ip size 9 | server a 127.0.0.1:9001 | " + form),
    )
    for verb in "disable", "enable":
        ask(verb + " server l0/a")
        say(verb, fetch(0, source="127.0.0.2"))


@probe("action track-sc", "fetch sc_http_req_rate")
def tracking():
    def entries(n):
        return sorted(
            re.findall(r"(?:key|\w+_c[nu][tr])=\S+", line)
            for line in ask(f"show table l{n}").splitlines()
            if "key=" in line
        )

    def observe(n):
        c = connect(8000 + n)
        rates = [re.findall("rate: .*", talk(c, request(path))) for path in ("/a", "/a", "/b")]
        c.sendall(request("/hold"))
        sleep(0.3)
        early = entries(n)
        sleep(3.5)
        return rates, early, entries(n)

    table = "stick-table type string size 9 expire 2s store conn_cur,conn_cnt,http_req_cnt,http_req_rate(1m)"
    web(9000)
    forms = [
        "tcp-request connection track-sc0 src",
        "tcp-request content track-sc0 path",
        "http-request track-sc0 path | http-request track-sc0 src",
        "http-request track-sc0 hdr(no) | http-request track-sc0 src | http-request track-sc2 path",
        "http-response track-sc0 status",
        "http-request track-sc0 src table other",
    ]
    each(
        forms,
        observe,
        lambda n, form: listen(n, f"{table} | {form} | http-response set-header rate %[sc_http_req_rate(0)]"),
        more="backend other | " + table,
        at_once=True,
    )
    say(
        "counters",
        [
            loads(listen(0, table + " | http-request track-sc3 src"), settings)
            for settings in ("", "tune.stick-counters 4")
        ],
    )


@probe("stick-table")
def stick_table():
    forms = [
        "ip size 1k",
        "ipv6 size 1m expire 2s",
        "integer size 2 nopurge",
        "string len 4 size 10",
        "binary len 3 size 10",
        "string size 1g",
    ]
    balancer(
        "".join(
            listen(
                n, f"stick-table type {form} store http_req_cnt | http-request track-sc0 hdr(k) | http-request return"
            )
            for n, form in enumerate(forms)
        )
    )
    for n, form in enumerate(forms):
        for key in "1.2.3.4", "7", "-9", "::ffff:1.2.3.4", "a" * 40:
            raw(n, request(more=f"k: {key}\r\n"))
        say(form, sorted(re.findall(r"size:.*|key=\S+|cnt=\d+", ask(f"show table l{n}"))))
    sleep(4)
    say("expired", ask("show table l1"))
    say("mandatory", [loads(listen(0, "stick-table " + form)) for form in ["type ip", "size 1"]])


@probe("peers disabled")
def peers_disabled():
    got = []
    server(9001, got.append)
    balancer(
        "peers p\n disabled\n peer me 127.0.0.1:7000\n peer other 127.0.0.1:9001\n"
        " table t type ip size 9 store http_req_cnt\n"
        + listen(0, "stick-table type ip size 9 peers p | http-request track-sc0 src | http-request return"),
        "localpeer me",
    )
    say("served", status())
    sleep(1.5)
    say("silent", (len(got), sh("ss -Hltn sport = :7000")))
    say("table", "key=" in ask("show table l0"))


@probe("stick store-response")
def store_response():
    for port in 9000, 9001:
        web(port, lambda received, port=port: body(b"%d" % port, b"a: a%d\r\nb: b%d\r\n" % (port, port)))
    table = "stick-table type string size 99 | server x 127.0.0.1:9001 id 5 | stick match hdr(k) | "
    store = "stick store-response res.hdr"
    forms = [
        f"{store}(a) | {store}(b)",
        f"{store}(no) | {store}(b)",
        f"{store}(a) if {{ status 404 }}",
        f"stick store-request path | {store}(a)",
        " | ".join(f"{store}(a) table t{i}" for i in range(9)),
        f"http-response set-header a new | {store}(a)",
    ]
    balancer(
        "".join(listen(n, table + form) for n, form in enumerate(forms))
        + "".join(f"backend t{i}\n stick-table type string size 9\n" for i in range(9))
        + listen(9, "server y 127.0.0.1:9001 id 5 | stick match hdr(k) table l0")
        + listen(
            10,
            "mode tcp | stick-table type string size 9 | tcp-response content accept if { res.len gt 8 } | "
            "stick store-response res.payload(0,4)",
        )
    )
    for n in [*range(len(forms)), 10]:
        raw(n)
        raw(n)
        say(n, sorted(re.findall(r"key=(\S+) .*server_id=(\d+)", ask(f"show table l{n}"))))
    say("eight", [ask(f"show table t{i}").count(" key=") for i in range(9)])
    for n in 0, 9:
        say(f"sticks {n}", [content(raw(n, request(more="k: a9001\r\n"))) for _ in range(3)])
