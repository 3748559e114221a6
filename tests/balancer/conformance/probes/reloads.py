"""What outlasts a reload or a soft stop."""

import os
import re
import signal
from time import sleep

from engine import ask, put, sh

from .balancer import ONE, balancer, listen, pid, probe, rows, say, stop, try_start, until
from .clients import connect, fetch, is_open, request, response, sent, status, talk
from .servers import web


@probe("global server-state-file", "global server-state-base", "load-server-state-from-file", "server-state-file-name")
def server_state():
    def farm(source, weight):
        return listen(
            0,
            f"load-server-state-from-file {source} | server edited 127.0.0.1:1 weight {weight}"
            + " | server name localhost:1 | server fixed localhost:1 init-addr 127.0.0.9,last",
        )

    process = balancer(farm("none", 5))
    for change in (
        "s0 weight 7",
        "s0 state drain",
        "s0 addr 127.0.0.4 port 4",
        "edited weight 8",
        "edited state maint",
        "name addr 127.0.0.2",
        "fixed addr 127.0.0.3",
    ):
        ask("set server l0/" + change)
    os.mkdir("base")
    for file in "state", "base/other", "base/l0":
        put(file, ask("show servers state"))
    stop(process)
    base = "server-state-base base"
    for source, settings in [
        ("global", "server-state-file state"),
        ("global", base + " | server-state-file other"),
        ("global", base + " | server-state-file /run/w/state"),
        ("local", base),
        ("local | server-state-file-name state", ""),
        ("none", "server-state-file state"),
        ("global", "server-state-file missing"),
    ]:
        process = balancer(farm(source, 6), settings)
        say((source, settings), [(row["status"], row["weight"], row["addr"]) for row in rows()[1:-1]])
        stop(process)


@probe("bind expose-fd")
def expose_fd():
    def sockets():
        return set(re.findall(r"ino:\d+", sh("ss -Hltne sport = :8000")))

    web(9000)
    settings = "stats socket /run/w/plain level admin"
    old = balancer(ONE, settings)
    before = sockets()
    new = balancer(ONE, settings, ["-x", "/run/w/ask", "-sf", str(old.pid)])
    say("handed over", (old.wait(9), sockets() == before, fetch(0)))
    say("not exposed", bool(try_start(ONE, settings, ["-x", "/run/w/plain", "-sf", str(new.pid)])))


@probe("global grace", "fetch stopping")
def grace():
    process = balancer(listen(0, "monitor-uri / | monitor fail if { stopping }"), "grace 2s")
    say("before", status())
    process.send_signal(signal.SIGUSR1)
    sleep(0.7)
    say("during", status())
    say("after", (process.wait(9), is_open(8000)))


@probe("option idle-close-on-response")
def idle_close():
    web(9000)
    process = balancer(listen(0) + listen(1, "option idle-close-on-response"))
    clients = [sent(0), sent(1)]
    say("before", [response(c) for c in clients])
    process.send_signal(signal.SIGUSR1)
    sleep(2)
    say("after", [talk(c) for c in clients])


@probe("global mworker-max-reloads")
def max_reloads():
    web(9000)
    process = balancer(listen(0, "mode tcp"), "master-worker | mworker-max-reloads 1")
    c = connect()
    sleep(1)
    for count in 1, 2:
        worker = pid()
        process.send_signal(signal.SIGUSR2)
        until(lambda: pid() not in (None, worker))
        sleep(1.5)
        say(count, talk(c))


@probe()
def table_after_reload():
    proxies = "peers p | peer me 127.0.0.1:7000\n" + listen(
        0, "stick-table type ip size 9 peers p store http_req_cnt,conn_cur | http-request track-sc0 src"
    )
    web(9000)
    old = balancer(proxies, "localpeer me")
    # HAProxy hands its tables over only after it has waited 10 s for peers.
    sleep(11)
    with sent(0, request("/hold")):
        fetch(0)
        balancer(proxies, "localpeer me", ["-sf", str(old.pid)])
        sleep(2)
        say("entries", re.findall(r"(?:key|conn_cur|http_req_cnt)=\S+", ask("show table l0")))
