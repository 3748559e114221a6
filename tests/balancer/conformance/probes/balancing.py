"""How a backend and a server are chosen."""

import collections
from time import sleep

from engine import ask

from .balancer import balancer, each, listen, loads, pair, probe, rows, say, stat, stop
from .clients import content, fetch, post, raw, request, response, rest, sent, shares
from .servers import named, server, web


def farm(n, lines):
    """Three servers, a to c, on the ports 9001 to 9003."""
    return listen(
        n,
        lines + "".join(f" | server {name} 127.0.0.1:{9001 + i} cookie {name}" for i, name in enumerate("abc")),
        to="",
    )


@probe("balance roundrobin", "balance static-rr", "server weight", "default-server")
def weights():
    def observe(n):
        before = shares(n)
        refused = bool(ask(f"set weight l{n}/s{n} 1").strip())
        shares(n)
        return before, refused, shares(n), fetch(n, more="cookie: C=z\r\n")

    named(9000, 9001, 9002)
    servers = (
        " | cookie C | server one 127.0.0.1:9001 | default-server weight 3 | "
        "server zero 127.0.0.1:9002 weight 0 cookie z"
    )
    each(["", "balance roundrobin", "balance static-rr"], observe, lambda n, form: listen(n, form + servers))
    say("range", [loads(listen(0, "", f"weight {weight}")) for weight in (256, 257)])


@probe("balance leastconn", "balance first", "balance random")
def by_load():
    def observe(n):
        held = []
        for _ in range(3):
            held.append(sent(n, request("/hold")))
            sleep(0.15)
        return [row["scur"] for row in rows() if row["pxname"] == f"l{n}"]

    named(9000, 9001, 9002, 9003)
    forms = [
        "balance leastconn",
        "balance first | default-server maxconn 2",
        "balance first | default-server maxconn 1 | server x 127.0.0.1:9000 id 9 weight 99",
        "balance random(90)",
    ]
    each(forms, observe, farm, more=farm(8, "balance leastconn") + farm(9, "balance random"), at_once=True)
    say("equal load", {fetch(8) for _ in range(12)})
    ask("set weight l9/a 0")
    say("random", {fetch(9) for _ in range(50)})


@probe("balance source", "balance uri", "balance url_param", "balance hdr", "balance hash", "hash-type")
def hashes():
    """Leaves out use_domain_only, with which HAProxy's choices change from run to run."""

    def choices(n):
        return "".join(
            fetch(n, f'{"http://a" * (i % 2)}/{i}/{i * i}?k={i * 7}', f"k: w{i}.d{i // 2}.test\r\n", f"127.0.0.{i}")[-1]
            for i in range(1, 11)
        )

    def observe(n):
        before = choices(n)
        ask(f"disable server l{n}/b")
        return before, choices(n), bool(ask(f"set weight l{n}/a 2").strip())

    forms = [
        "source",
        "uri",
        "uri whole",
        "uri len 2",
        "uri depth 1",
        "uri path-only",
        "url_param k",
        "hdr(K)",
        "hash path,upper",
        "source | hash-type consistent",
    ]
    forms += [
        f"url_param k | hash-type {kind}"
        for kind in (
            "consistent",
            "consistent sdbm",
            "map-based djb2",
            "map-based crc32",
            "map-based none",
            "map-based sdbm avalanche",
        )
    ]
    named(9001, 9002, 9003)
    stop(each(forms, observe, lambda n, form: farm(n, "balance " + form)))
    each(["balance url_param k check_post", "balance hdr(no)", "balance hash hdr(no)"], shares, farm)
    say("in the body", [content(raw(0, post(b"a=1&k=%d" % (i // 2)))) for i in range(8)])
    say("wt6", loads(farm(0, "hash-type map-based wt6")))


@probe("balance rdp-cookie")
def rdp_cookie():
    header = bytes.fromhex("03000020 1be00000000000")
    for port in 9001, 9002, 9003:
        server(port, lambda c, port=port: (c.recv(99), c.sendall(b"%d" % port)))
    forms = ["rdp-cookie", "rdp-cookie(MSTSHASH)", "rdp-cookie(other)"]
    each(
        forms,
        lambda n: [rest(sent(n, header + b"Cookie: mstshash=u%d\r\n" % (i // 2))) for i in range(6)],
        lambda n, form: farm(
            n,
            f"mode tcp | balance {form}" + " | tcp-request inspect-delay 1s | tcp-request content accept if RDP_COOKIE",
        ),
    )


@probe("server backup")
def backup():
    named(9000, 9001, 9002, 9003)
    balancer(farm(0, "cookie C | server main 127.0.0.1:9000 cookie c | default-server backup"))
    for command in "enable server l0/main", "disable server l0/main", "disable server l0/a":
        ask(command)
        say(command, (shares(0, 4), [fetch(0, more=f"cookie: C={name}\r\n") for name in "bc"]))


@probe("use_backend", "default_backend", "mode")
def use_backend():
    named(9000, 9001, 9002)
    others = "backend x | server s 127.0.0.1:9001\n" + listen(20, to="127.0.0.1:9002") + "frontend none | bind :8021\n"
    forms = [
        "use_backend x if { path /x } | use_backend l20",
        "use_backend x unless { path /x }",
        "use_backend x if { path /x } | default_backend l20",
        "use_backend %[path,bytes(1)] | use_backend x | default_backend l20",
        "mode tcp | use_backend x if { src 127.0.0.1 }",
        "mode tcp",
    ]
    each(forms, lambda n: [fetch(n, path) for path in ("/x", "/y", "/none", "/not HTTP")], more=others)
    say("no backend", fetch(21))
    say("unknown", [loads(listen(0, word + " x")) for word in ("use_backend", "default_backend")])
    say("HTTP to TCP", loads(pair(0, "", "mode tcp")))


@probe("use-server")
def use_server():
    named(9000, 9001, 9002, 9003)
    down = "server x 127.0.0.1:9000 check port 1 inter 100 | use-server x if TRUE | use-server c if TRUE"

    def observe(n):
        sleep(1)
        return [fetch(n, "/b"), fetch(n, "/z"), fetch(n, "/b", "cookie: C=c\r\n")]

    forms = [
        "use-server b if { path /b } | use-server c if TRUE",
        "use-server b unless { path /b }",
        down,
        down + " | option persist",
        down + " | force-persist if { path /b }",
        "use-server %[path,bytes(1)] if TRUE | use-server c if TRUE",
        "redirect location / | use-server b if TRUE",
        "default-server weight 0 | use-server b if { path /b }",
    ]
    each(forms, observe, lambda n, form: farm(n, "balance first | cookie C | " + form), at_once=True)
    say("unknown", loads(listen(0, "use-server x if TRUE")))


@probe("server maxconn", "server minconn", "fullconn")
def server_limits():
    def observe(n):
        held = []
        for _ in range(6):
            held.append(sent(n, request("/hold")))
            sleep(0.1)
        sleep(0.3)
        return [(row["scur"], row["qcur"], row["slim"]) for row in rows() if row["pxname"] == f"l{n}"][1:]

    web(9000)
    forms = [
        ("", "maxconn 0"),
        ("", "maxconn 2"),
        ("fullconn 100", "minconn 2 maxconn 4"),
        ("fullconn 2", "minconn 1 maxconn 4"),
        ("fullconn 12", "minconn 1 maxconn 6"),
    ]
    each(
        forms,
        observe,
        lambda n, form: listen(n, *form),
        more=listen(8, "", "maxconn 1")
        + pair(9, "maxconn 200")
        + pair(10, "maxconn 300 | use_backend b9 if TRUE")
        + pair(11, "maxconn 500 | use_backend %[str(b9)]"),
        at_once=True,
    )
    say("idle clients take no slot", [content(response(c)) for c in [sent(8), sent(8), sent(8)]])
    say("automatic", [row["slim"] for row in rows() if row["pxname"] == "b9"])


@probe("server slowstart")
def slowstart():
    web(9000)
    balancer(listen(0, "", "weight 100 check inter 200 slowstart 4s") + listen(1, "", "maxconn 10 slowstart 1h"))
    say("at the start", stat("s0")["weight"])
    for n in 0, 1:
        ask(f"disable server l{n}/s{n}; enable server l{n}/s{n}")
    held = [sent(1, request("/hold")) for _ in range(3)]
    sleep(2)
    say("growing", 10 < int(stat("s0")["weight"]) < 90)
    say("connections", (len(held), stat("s1")["scur"]))
    sleep(4)
    say("grown", stat("s0")["weight"])


@probe("option allbackups")
def allbackups():
    named(9001, 9002)
    backups = "server b1 127.0.0.1:9001 backup weight 1 | server b2 127.0.0.1:9002 backup weight 3"
    kinds = ["roundrobin", "static-rr", "uri", "leastconn", "first"]
    balancer(
        " option allbackups\n"
        + "".join(listen(n, f"balance {kind} | {backups}", "disabled") for n, kind in enumerate(kinds))
        + listen(5, "no option allbackups | " + backups, "disabled")
        + listen(6, backups, "weight 0")
    )
    for n, kind in enumerate(kinds + ["no", "weight 0"]):
        counts = collections.Counter(fetch(n, f"/{i}") for i in range(40))
        # With leastconn the counts depend on how soon each request's end is noticed.
        say(kind, sorted(counts if kind == "leastconn" else counts.items()))
    ask("disable server l5/b1")
    say("next", fetch(5))


@probe("server id")
def server_id():
    balancer(
        listen(
            0,
            "server a 127.0.0.1:1 | server b 127.0.0.1:1 id 1 | server c 127.0.0.1:1 id 9 | "
            "server-template t 2 127.0.0.1:1",
        )
    )
    ask("add server l0/d 127.0.0.1:1")
    say("ids", [(r["svname"], r["sid"]) for r in rows()])
    say("refused", [loads(listen(0, "server a 127.0.0.1:1 id 1", f"id {i}")) for i in (1, 0, -1)])
