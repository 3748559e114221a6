"""Versions, ciphers and protocols of TLS."""

import os
import ssl
from contextlib import suppress
from time import sleep

from engine import ask, put

from .balancer import ONE, PROGRAM, balancer, each, each_global, listen, loads, probe, say, stop
from .clients import connect, content, fetch, handshake, head, raw, request, rest, talk, tls
from .servers import body, certificate, must, server, tls_server, web


@probe("bind alpn", "bind no-alpn", "bind ssl", "fetch ssl_fc")
def alpn():
    certificate()
    rule = "http-request return hdr x %[ssl_fc],%[path]"
    forms = ["", "alpn h2", "alpn http/1.1,h2", "alpn h2 alpn x", "alpn h2 no-alpn", " | mode tcp"]
    each(
        forms,
        lambda n: [tls(n, alpn=offer).selected_alpn_protocol() for offer in (["h2", "http/1.1"], ["http/1.1"], ["x"])],
        lambda n, form: listen(n, bind="ssl crt localhost.pem " + form),
        more=listen(8, "bind :8009 | " + rule, bind="ssl crt localhost.pem"),
    )
    say("deciphered", [talk(tls(8)), raw(9), raw(8)[:4] == "HTTP"])


@probe("global ssl-default-bind-ciphers", "global ssl-default-bind-options")
def bind_defaults():
    certificate()
    bind = "ssl crt localhost.pem "
    proxies = listen(0, bind=bind) + listen(1, bind=bind + "ciphers ECDHE-ECDSA-AES128-SHA ssl-max-ver TLSv1.3")
    ciphers = "ssl-default-bind-ciphers ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384"
    forms = [
        ciphers,
        ciphers + " | ssl-default-bind-options prefer-client-ciphers",
        "ssl-default-bind-options ssl-max-ver TLSv1.2 no-tls-tickets",
    ]
    each_global(
        forms, proxies, lambda: [handshake(n) + handshake(n, "-tls1_2", "New, .*|session ticket:") for n in (0, 1)]
    )


@probe("global ssl-default-server-options", "global ssl-default-server-ciphersuites")
def server_defaults():
    def serve(c):
        head(c)
        c.sendall(body(f"{c.version()} {c.cipher()[0]}".encode()))

    certificate()
    tls_server(9000, serve)
    forms = [
        "ssl-default-server-options ssl-max-ver TLSv1.2",
        "ssl-default-server-options no-tlsv13",
        "ssl-default-server-ciphersuites TLS_CHACHA20_POLY1305_SHA256",
    ]
    each_global(
        forms,
        listen(0, "", "ssl verify none")
        + listen(1, "", "ssl verify none ssl-max-ver TLSv1.3 ciphersuites TLS_AES_128_GCM_SHA256"),
        lambda: (fetch(0), fetch(1)),
    )


@probe("global ssl-dh-param-file", "global tune.ssl.default-dh-param")
def dh_parameters():
    # Some systems' OpenSSL has no DHE, so the client and Buoy run on HAProxy's libraries.
    newest = os.environ["HAPROXY"]
    openssl = f"NEWEST_PROGRAM=/usr/bin/openssl {newest}"
    if PROGRAM[1] != newest:
        PROGRAM[1:2] = ["env", f"NEWEST_PROGRAM={PROGRAM[1]}", newest]
    certificate(key="rsa:2048")
    make = "openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe"
    must(f"{make}3072 >dh; {make}2048 | cat localhost.pem - >own.pem")
    forms = [
        "",
        "tune.ssl.default-dh-param 2048",
        "tune.ssl.default-dh-param 4096",
        "tune.ssl.default-dh-param 2048 | ssl-dh-param-file dh",
    ]
    each_global(
        forms,
        listen(0, bind="ssl crt localhost.pem") + listen(1, bind="ssl crt own.pem"),
        lambda: [handshake(n, "-tls1_2 -cipher kDHE", "Temp Key.*", openssl) for n in (0, 1)],
    )
    say("too small", loads(ONE, "tune.ssl.default-dh-param 512"))


@probe("fetch req.ssl_sni", "fetch req_ssl_sni", "fetch req.ssl_hello_type", "fetch req_ssl_hello_type")
def client_hello():
    def hello(name):
        output = ssl.MemoryBIO()
        with suppress(ssl.SSLWantReadError):
            ssl._create_unverified_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname=name).do_handshake()
        return output.read()

    def route(c, data):
        c.sendall(data[:20])
        sleep(0.1)
        c.sendall(data[20:])
        return c.recv(5)

    def section(n, prefix):
        return listen(
            n,
            f"mode tcp | bind :{8010 + n} ssl crt localhost.pem | tcp-request inspect-delay 1s"
            + f" | tcp-request content accept if {{ {prefix}ssl_hello_type 1 }}"
            + f" | use-server x if {{ {prefix}ssl_sni a.test }} | server x 127.0.0.1:9001 weight 0",
        )

    certificate()
    server(9000, lambda c: (c.sendall(b"other"), rest(c)))
    server(9001, lambda c: (c.sendall(b"named"), rest(c)))
    inputs = [hello("a.test"), hello("xa.test"), hello(None), hello("b") + hello("a.test"), request()]
    each(
        ["req.", "req_"],
        lambda n: [route(connect(8000 + n), data) for data in inputs] + [route(tls(10 + n, "a.test"), request())],
        section,
        at_once=True,
    )


@probe("global ssl-default-bind-ciphersuites")
def default_ciphersuites():
    certificate()
    put("list", "localhost.pem [alpn h2]\n")
    balancer(
        listen(0, bind="ssl crt localhost.pem")
        + listen(1, bind="ssl crt localhost.pem ciphersuites TLS_AES_128_GCM_SHA256")
        + listen(2, bind="ssl crt-list list"),
        "ssl-default-bind-ciphersuites TLS_AES_128_CCM_SHA256:TLS_CHACHA20_POLY1305_SHA256",
    )
    for n, option in (
        (0, ""),
        (1, ""),
        (2, "-servername localhost"),
        (0, "-tls1_2"),
        (0, "-ciphersuites TLS_AES_128_CCM_SHA256"),
        (0, "-ciphersuites TLS_AES_256_GCM_SHA384"),
    ):
        say(f"{n} {option}", handshake(n, option))


@probe("bind ssl-min-ver")
def ssl_min_ver():
    certificate()
    bind = "ssl crt localhost.pem ciphers ALL:@SECLEVEL=0 "
    forms = ["", "ssl-min-ver TLSv1.0", "ssl-min-ver TLSv1.3", "ssl-max-ver TLSv1.2", "ssl-min-ver SSLv3"]
    for settings in "", "ssl-default-bind-options ssl-min-ver TLSv1.1", "ssl-default-bind-options no-sslv3 no-tlsv10":
        process = balancer("".join(listen(n, bind=bind + form) for n, form in enumerate(forms)), settings)
        for n, form in enumerate(forms):
            say(
                (settings, form),
                [
                    "NONE" not in str(handshake(n, f"-cipher ALL:@SECLEVEL=0 -{version}"))
                    for version in ["tls1", "tls1_1", "tls1_2", "tls1_3"]
                ],
            )
        stop(process)


@probe("global ssl-default-server-ciphers")
def default_server_ciphers():
    certificate()
    seen = set()
    tls_server(9000, lambda c: (head(c), c.sendall(body(c.cipher()[0].encode()))), ssl.TLSVersion.TLSv1_2)
    tls_server(9001, lambda c: seen.add(c.cipher()[0]), ssl.TLSVersion.TLSv1_2)
    balancer(
        listen(0, "", "ssl verify none")
        + listen(1, "", "ssl verify none ciphers ECDHE-ECDSA-AES128-GCM-SHA256")
        + listen(2, "option httpchk", "check check-ssl verify none inter 500", "127.0.0.1:9001")
        + listen(3, to=""),
        "ssl-default-server-ciphers ECDHE-ECDSA-CHACHA20-POLY1305",
    )
    ask("add server l3/d 127.0.0.1:9000 ssl verify none; enable server l3/d")
    sleep(1.5)
    for n in (0, 1, 3):
        say(n, content(raw(n)))
    say("check", seen)


@probe("global tune.ssl.maxrecord")
def maxrecord():
    certificate()
    web(9000, lambda received: body(b"x" * 9000))
    balancer(listen(0, bind="ssl crt localhost.pem"), "tune.ssl.maxrecord 1419")
    c = tls(0)
    c.sendall(request())
    say("first record", len(c.recv(99999)) <= 1419)


@probe("server no-ssl")
def no_ssl():
    got = []
    server(9000, lambda c: got.append(c.recv(1)))
    lines = "retries 0 | default-server ssl verify none"
    balancer(listen(0, lines, "no-ssl") + listen(1, lines + " | default-server no-ssl"))
    for n in 0, 1:
        raw(n)
        say(n, got[-1])
    for option in "on", "off":
        ask("set server l0/s0 ssl " + option)
        raw(0)
        say(option, got[-1])
