"""Servers whose addresses come from names."""

import collections
import socket
import struct
import time
from functools import partial
from time import sleep

from .balancer import ONE, balancer, each, listen, loads, probe, rows, say, stat, stop, try_start, until
from .clients import content, head, raw
from .servers import RESOLVERS, body, datagrams, dns, dns_response, replace_file, serve_on, server


def address(n):
    row = stat(f"s{n}")
    return row["addr"], row["status"]


def resolved(n, lines, options=""):
    """A server with resolvers of its own."""
    return f"resolvers r{n} | {lines}\n" + listen(n, "", f"resolvers r{n} init-addr none {options}", "app.test:9000")


@probe("server init-addr")
def init_addr():
    replace_file("/etc/hosts", "127.0.0.7 known.test\n")
    replace_file("/etc/nsswitch.conf", "hosts: files\n")
    stop(
        each(
            [
                "known.test:1",
                "known.test:1 init-addr none",
                "known.test:1 init-addr 127.0.0.8,libc",
                "known.test:1 init-addr last,libc,none",
                "other.test:1 init-addr libc,::1",
                "other.test:1 init-addr last,libc,none",
            ],
            address,
            lambda n, form: listen(n, to=form),
        )
    )
    for form in "other.test:1", "known.test:1 init-addr last":
        say("starts " + form, bool(try_start(listen(0, to=form))))


@probe("server-template")
def server_template():
    def observe(n):
        sleep(1.5)
        servers = [row for row in rows() if row["pxname"] == f"l{n}"][1:-1]
        return [(row["svname"], row["weight"]) for row in servers], sorted(row["addr"] for row in servers)

    dns(["127.0.0.2", "127.0.0.3"])
    forms = ["a 2 127.0.0.1:80 weight 7", "a 4-6 app.test:80 resolvers r init-addr none", "a 0-1 127.0.0.1"]
    each(forms, observe, lambda n, form: listen(n, "server-template " + form, to=""), more=RESOLVERS, at_once=True)


@probe("resolvers nameserver", "resolvers parse-resolv-conf", "server resolve-prefer")
def nameservers():
    def slow(query):
        sleep(0.2)
        return dns_response(query, ["127.0.0.3"])

    def stream(c):
        while size := c.recv(2, socket.MSG_WAITALL):
            reply = dns_response(c.recv(int.from_bytes(size), socket.MSG_WAITALL), ["127.0.0.4"])
            c.sendall(struct.pack(">H", len(reply)) + reply)

    def observe(n):
        sleep(3)
        return address(n)

    dns(["127.0.0.2", "::1"])
    datagrams(("127.0.0.1", 53), slow)
    datagrams(("127.0.0.1", 54), partial(dns_response, code=3))
    server(55, stream)
    replace_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
    both, late, ipv4 = "nameserver a 127.0.0.1:5353", " | nameserver b 127.0.0.1:53", "resolve-prefer ipv4"
    forms = [
        (both, ""),
        (both, ipv4),
        (both, "resolve-prefer ipv6"),
        (both + late, ipv4),
        ("nameserver a 127.0.0.1:54" + late, ipv4),
        ("nameserver a tcp@127.0.0.1:55", ""),
        ("parse-resolv-conf", ipv4),
    ]
    each(forms, observe, lambda n, form: resolved(n, *form), at_once=True)


@probe("resolvers hold")
def hold():
    codes = dict(nx=3, refused=5, other=2, timeout=None)
    failing = set()

    def answer(n, code, query):
        return code and dns_response(query, code=code) if n in failing else dns_response(query, ["127.0.0.2"])

    def section(n, form):
        datagrams(("127.0.0.1", 5000 + n), partial(answer, n, codes[form[0]]))
        return resolved(
            n,
            f"nameserver a 127.0.0.1:{5000 + n} | timeout resolve 200 | timeout retry 200 | hold {form[1]} 2s",
            "resolve-prefer ipv4",
        )

    def observe(n):
        until(lambda: address(n)[0])
        failing.add(n)
        sleep(0.8)
        early = address(n)
        sleep(4)
        late = address(n)
        failing.remove(n)
        sleep(1.5)
        return early, late, address(n)

    each([(name, name) for name in codes] + [("nx", "valid"), ("refused", "nx")], observe, section, at_once=True)


@probe("resolvers timeout", "resolvers resolve_retries", "resolvers accepted_payload_size")
def queries():
    got = collections.defaultdict(list)

    def answer(n, kind, query):
        got[n].append((time.monotonic(), query))
        return dict(valid=dns_response(query, ["::1"]), nx=dns_response(query, code=3)).get(kind)

    def section(n, form):
        datagrams(("127.0.0.1", 5000 + n), partial(answer, n, form[0]))
        return resolved(n, f"nameserver a 127.0.0.1:{5000 + n} | {form[1]}")

    def observe(n):
        """Each query's second, type and announced payload size."""
        begun = until(lambda: got[n])[0][0]
        sleep(4.6)
        return [
            (round(at - begun), query[-14], int.from_bytes(query[-8:-6])) for at, query in got[n] if at - begun < 4.5
        ]

    forms = [
        ("valid", ""),
        ("valid", "timeout resolve 2s | accepted_payload_size 4096"),
        ("silent", "timeout resolve 9s"),
        ("silent", "timeout resolve 9s | timeout retry 2s | resolve_retries 2"),
        ("nx", "timeout resolve 9s"),
    ]
    each(forms, observe, section, at_once=True)
    say("largest size", [loads(ONE + RESOLVERS + f" accepted_payload_size {size}") for size in (65535, 65536)])


@probe("server resolvers")
def resolvers():
    addresses = ["127.0.0.2"]
    dns(addresses)
    serve_on(socket.AF_INET, ("", 9000), lambda c: (head(c), c.sendall(body(c.getsockname()[0].encode())), c.close()))
    balancer(
        RESOLVERS
        + listen(0, "", "init-addr last,none check resolvers r", "app.test:9000")
        + listen(1, "", "init-addr none resolvers r", "app.test:9000")
    )
    sleep(2)
    say("first", [content(raw(n)) for n in (0, 1)])
    addresses[0] = "127.0.0.3"
    sleep(2)
    say("changed", [content(raw(n)) for n in (0, 1)])
    say("unknown", loads(listen(0, "", "resolvers x", "localhost:1")))
