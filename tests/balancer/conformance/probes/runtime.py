"""The runtime API."""

import json
import re
import socket
from time import sleep

from engine import ask

from .balancer import ONE, balancer, listen, log, probe, rows, say, stat
from .clients import connect, get, lasts, request, rest, sent
from .servers import RESOLVERS, server, web


@probe("global stats", "bind level")
def stats_socket():
    levels = ["", "level user", "level operator", "level admin"]
    balancer(
        ONE,
        "stats timeout 2000"
        + "".join(f" | stats socket 127.0.0.1:{8001 + n} {level}" for n, level in enumerate(levels)),
    )
    for n, level in enumerate(levels, 1):
        say(
            level,
            [
                b"denied" in rest(sent(n, command + b"\n"))
                for command in (
                    b"show stat",
                    b"show sess",
                    b"clear counters",
                    b"clear counters all",
                    b"disable server l/a",
                )
            ],
        )
    say("timeout", lasts(connect(8001)))
    balancer(ONE, "stats socket ipv6@::1:7000")
    say("default timeout", lasts(socket.create_connection(("::1", 7000)), 13))


@probe()
def shutdown_session():
    server(9000, lambda c: sleep(30))
    balancer(listen(0) + listen(1, "mode tcp | option tcplog"))
    for n in 0, 1:
        c = connect(8000 + n)
        c.sendall(request())
        sleep(0.4)
        say(n, (ask("shutdown session " + re.search(rf"(?m)^(\w+):.*fe=l{n}", ask("show sess"))[1]), lasts(c)))
    sleep(0.3)
    say("flag", re.findall(r" (K)\S+ ", log()))
    say("unknown", ask("shutdown session 0x1"))


@probe()
def severity_output():
    balancer(ONE)
    for form in "none", "number", "string", "x":
        say(form, ask(f"set severity-output {form}; disable server x/y; set server l/a addr 127.0.0.1; get weight l/a"))
    say("next session", ask("disable server x/y"))


@probe()
def clear_counters():
    web(9000)
    balancer(
        listen(0, "option socket-stats | http-request deny if { path /d } | server dead 127.0.0.1:1 check inter 1h"),
        "stats socket /run/w/o level operator",
    )
    sleep(1)
    for path in ("/", "/", "/d"):
        get(path)
    sleep(2.5)
    say("level", ask("clear counters all", "/run/w/o"))
    ask("clear counters all")
    for row in rows():
        say(
            row["svname"],
            {
                name: row[name]
                for name in "smax stot bin bout dreq chkfail chkdown lbtot rate_max".split()
                + "hrsp_2xx hrsp_4xx req_tot conn_tot connect reuse req_rate_max".split()
                if row[name] not in ("", "0")
            },
        )


@probe()
def show_stat():
    balancer(
        RESOLVERS
        + listen(
            0,
            "id 7 | option socket-stats | server d 127.0.0.1:1 check inter 200 | "
            "server m 127.0.0.1:1 disabled | stats uri /",
        )
        + listen(1)
    )
    sleep(1)
    for form in [
        "",
        "7 -1 -1",
        "l1 3 -1",
        "-1 4 2",
        "up",
        "no-maint",
        "domain proxy",
        "l0 4 -1 up",
        "domain resolvers",
    ]:
        say(f"[{form}]", [line.split(",")[:2] for line in ask("show stat " + form).splitlines()[1:]])
    say("typed", re.findall(r"(?m)^\S*\.(?:pxname|bin|status|addr)\..*", ask("show stat 7 -1 -1 typed")))
    say("desc", ask("show stat typed desc").splitlines()[0].count(":"))
    say("json", json.loads(ask("show stat l1 4 -1 json"))[0][:3])
    say("positions", re.findall(r"\.(\d+\.(?:uweight|srid|proto|h1sess|ssl_sess))\.", ask("show stat l1 -1 -1 typed")))
    say("page", "F.7.0.0" in get("/;typed"))
    say("schema", list(json.loads(ask("show schema json"))))


@probe()
def show_events():
    balancer("ring r\n format raw\n" + listen(0, "log ring@r local0 | log-format %HP | http-request return"))
    get("/1")
    sleep(0.3)
    say("list", re.findall(r"(?m)^ +r .*", ask("show events")))
    say("dump", ask("show events r"))
    say("-0", ask("show events r -0"))
    for option in "-w", "-nw", "-w -n":
        s = socket.socket(socket.AF_UNIX)
        s.connect("ask")
        s.sendall(f"show events r {option}\n".encode())
        sleep(0.4)
        get("/2")
        sleep(0.6)
        s.sendall(b"\n")
        say(option, lasts(s, 2))


@probe()
def get_var():
    balancer(
        ONE,
        "stats socket /run/w/u level user\n"
        + "".join(
            f" set-var proc.v{n} {v}\n"
            for n, v in enumerate(["int(-3)", "str(a)", "bool(1)", "ipv4(1.2.3.4)", "ipv6(::1)", "bin(4100)"])
        ),
    )
    for v in [f"proc.v{n}" for n in range(7)] + ["txn.a"]:
        say(v, ask("get var " + v))
    say("level", ask("get var proc.v0", "/run/w/u"))


@probe()
def agent_port():
    server(9001, lambda change: change.sendall(b"50%\n"))
    server(9002, lambda change: change.sendall(b"20%\n"))
    balancer(listen(0, "", "weight 100 agent-check agent-port 9001 agent-inter 300") + listen(1))
    sleep(1)
    for change in "l0/s0 agent-port 9002", "l0/s0 agent-port 99999", "l1/s1 agent-port 9002":
        say(change, (ask("set server " + change), sleep(1), stat("s0")["weight"]))


@probe()
def show_backend():
    balancer(ONE + "frontend f\n bind :1\nbackend z\nbackend off\n disabled\n")
    say("list", ask("show backend"))
