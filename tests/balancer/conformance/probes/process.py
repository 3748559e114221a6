"""The process: its account, its limits, its start and its stop."""

import os
import re
import resource
import signal
import socket
import subprocess
from pathlib import Path
from time import sleep

from engine import ask, put, sh

from .balancer import (
    ONE,
    PROGRAM,
    balancer,
    each_global,
    listen,
    loads,
    pid,
    probe,
    say,
    stat,
    stop,
    together,
    until,
    write,
)
from .clients import connect, content, fetch, head, is_open, lasts, raw, request, response, sent, talk, tls
from .servers import OK, body, certificate, echo, must, serve_on, server, web


@probe("global user", "global group")
def account():
    os.setgroups([5, 6])
    forms = ["user nobody", "group daemon", "user nobody | group daemon"]
    each_global(forms, ONE, lambda: sh(f'grep -hE "^(Uid|Gid|Groups)" /proc/{pid()}/task/*/status | sort -u').split())
    say("unknown", [loads(ONE, f"{word} missing") for word in ("user", "group")])


@probe("global hard-stop-after")
def hard_stop():
    web(9000)
    process = balancer(listen(0) + listen(1, "mode tcp"), "hard-stop-after 2000")
    http, tcp = sent(0, request("/hold")), connect(8001)
    sleep(0.3)
    process.send_signal(signal.SIGUSR1)
    together(http=lambda: lasts(http), tcp=lambda: lasts(tcp), exit=lambda: process.wait(9))


@probe("global nbthread")
def nbthread():
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    forms = ["", "nbthread 3", "nbthread 3 | thread-hard-limit 2"]
    each_global(forms, ONE, lambda: re.findall("Nbthread.*", ask("show info")))


@probe("global pidfile")
def pidfile():
    for n, options in enumerate(["-D", "-D -W", "-D -p other"]):
        write(listen(n), f"pidfile pid{n}")
        must(f'{" ".join(PROGRAM)} -f lb.cfg {options} >/dev/null 2>&1')
        worker = until(pid)
        parent = int(Path(f"/proc/{worker}/stat").read_text().split()[3])
        roles = {f"{worker}\n": "worker", f"{parent}\n": "master"}
        say(options, [Path(file).exists() and roles.get(Path(file).read_text()) for file in (f"pid{n}", "other")])


@probe("global maxconn", "maxconn")
def maxconn():
    web(9000)
    for form in [
        ("maxconn 2", "", ""),
        ("", "maxconn 2", ""),
        ("maxconn 2", "maxconn 0", ""),
        ("maxconn 9", "", "-n 2"),
        ("maxconn 2 | maxconn 9", "", ""),
    ]:
        process = balancer(listen(0, form[1]), form[0], form[2].split())
        held = [sent(0), sent(0)]
        served = [content(response(c)) for c in held]
        third = connect(wait=0.7)
        served.append(talk(third)[:12])
        held[0].close()
        third.settimeout(2)
        say(form, (served, response(third)[:12]))
        stop(process)
    resource.setrlimit(resource.RLIMIT_NOFILE, (500, 9000))
    balancer(ONE, "maxconn 2000")
    say("descriptors", resource.prlimit(pid(), resource.RLIMIT_NOFILE)[0] > 4000)


@probe("global tune.bufsize", "global tune.maxrewrite")
def buffer_size():
    web(9000, lambda received: body(b"ok", b"x: %b\r\n" % (b"x" * int(received.split()[1][1:]))))
    for form, sizes in {
        "": (15000, 15800, 17000),
        "tune.bufsize 32768": (31000, 33000),
        "tune.maxrewrite 4096": (12000, 13000),
        "tune.maxrewrite 15000": (7800, 9000),
    }.items():
        process = balancer(ONE + listen(1, "http-request add-header y %[req.fhdr(x),bytes(0,3000)]"), form)
        for size in sizes:
            header = f'x: {"x" * size}\r\n'
            say(
                (form, size),
                dict(request=fetch(0, "/1", header), response=fetch(0, f"/{size}"), rewrite=fetch(1, "/1", header)),
            )
        stop(process)
    say("too large", loads(ONE, "tune.bufsize 268435456"))


@probe("global lua-load")
def lua_load():
    put("a.lua", 'local own = 1; count = 0; given = table.concat(table.pack(...), "+")')
    put(
        "b.lua",
        """core.register_fetches("f", function()
            count = count + 1
            return table.concat({given, count, core.thread, tostring(own)}, " ")
        end)""",
    )
    balancer(
        listen(0, "http-request return content-type a/b lf-string %[lua.f]"),
        "nbthread 2 | lua-load a.lua x y | lua-load b.lua",
    )
    say("one state", [fetch(0) for _ in range(6)])


@probe("global ulimit-n")
def ulimit_n():
    for settings in "ulimit-n 9000", "ulimit-n 9000\n maxconn 100":
        process = balancer(ONE, settings)
        say(
            repr(settings),
            (
                re.findall(r"open files +(\d+)", open(f"/proc/{pid()}/limits").read()),
                re.findall("(?:Ulimit-n|Maxconn): .*", ask("show info")),
            ),
        )
        stop(process)
    put("n.cfg", "global\n ulimit-n 5000\n stats socket /run/w/ask\n" + ONE)
    sh(" ".join(PROGRAM) + " -D -f n.cfg >/dev/null 2>&1")
    say("maxconn follows", round(int(re.search(r"Maxconn: (\d+)", ask("show info"))[1]), -3))


@probe("global chroot")
def chroot():
    os.mkdir("jail")
    certificate()
    serve_on(socket.AF_UNIX, "jail/s", lambda c: (head(c), c.sendall(OK)))
    os.chmod("jail/s", 0o777)
    balancer(listen(0, to="/s", bind="ssl crt localhost.pem"), "chroot jail\n user nobody")
    say("root", [os.readlink(f"/proc/{pid()}/{x}") for x in ("root", "cwd")])
    say("served", talk(tls(0)))


@probe("global daemon")
def daemon():
    for n, option in enumerate([[], ["-db"], ["-Ws"], ["-W"]]):
        write(listen(n, "http-request return"), "daemon")
        process = subprocess.Popen(
            [*PROGRAM, "-f", "lb.cfg", "-p", "pid", *option], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        until(lambda: is_open(8000 + n))
        sleep(2)
        say(option, (process.poll(), raw(n)[:12], os.getsid(pid()) != os.getsid(0)))


@probe("global master-worker")
def master_worker():
    server(9000, echo)
    for option in "", "no-exit-on-failure":
        process = balancer(listen(0, "mode tcp"), "master-worker " + option)
        sleep(1)
        first = pid()
        c = connect()
        sleep(0.2)
        process.send_signal(signal.SIGUSR2)
        until(lambda: pid() not in (None, first))
        sleep(2)
        say(f"reload {option}", (first != process.pid, pid() != first, talk(c)))
        os.kill(pid(), 9)
        sleep(3)
        say(f"worker dies {option}", (process.poll(), talk(c)[:3] == "GET"))


@probe("global insecure-fork-wanted")
def fork_wanted():
    for settings, args in (
        ("", []),
        ("insecure-fork-wanted", []),
        ("insecure-fork-wanted\n no insecure-fork-wanted", []),
        ("", ["-dI"]),
    ):
        process = balancer(
            listen(0, "option external-check | external-check command /bin/true", "check inter 500"),
            "user nobody\n external-check\n " + settings,
            args=args,
        )
        sleep(2)
        say((settings, args), stat("s0")["status"])
        stop(process)


@probe("global gid")
def gid():
    os.setgroups([5, 6])
    for settings in "gid 77", "gid 77\n uid 88", "uid 88":
        process = balancer(ONE, settings)
        say(repr(settings), sh(f'cat /proc/{pid()}/task/*/status | grep -E "^(Gid|Groups)" | sort -u').split())
        stop(process)
