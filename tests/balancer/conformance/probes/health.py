"""When health checks run, and what follows from them."""

import re
import time
from time import sleep

from engine import ask

from .balancer import ONE, balancer, each, listen, loads, log, probe, say, stat, stop, until
from .clients import head, lasts, request, sent
from .servers import OK, body, server, web


def checked(port, verdicts):
    """A server whose checks pass (+), fail (-) or hang (?) in turn. Returns the list of their times."""
    times = []

    def serve(c):
        head(c)
        times.append(time.time())
        outcome = verdicts[min(len(times), len(verdicts)) - 1]
        sleep(9) if outcome == "?" else c.sendall(
            OK if outcome == "+" else b"HTTP/1.1 500 x\r\ncontent-length: 0\r\n\r\n"
        )

    server(port, serve)
    return times


@probe("server rise", "option log-health-checks")
def rise():
    def section(n, form):
        checked(9000 + n, "-+-+++")
        return listen(n, "option httpchk | timeout check 2s | " + form, "check inter 200", f"127.0.0.1:{9000 + n}")

    def observe(n):
        until(lambda: f"Server l{n}/s{n} is UP" in log())
        ask(f"disable server l{n}/s{n}")
        sleep(0.3)
        return re.findall(rf"(?m)^(?:Health check for server l{n}/.*status: (.*)|Server l{n}/s{n} is (\w+))", log())

    each(["", "option log-health-checks", "option log-health-checks | default-server rise 4"], observe, section)


@probe("server on-marked-down")
def on_marked_down():
    def observe(n):
        c = sent(n, request("/hold"))
        until(lambda: stat(f"s{n}")["scur"] == "1")
        failing.add(b"/%d" % n)
        until(lambda: stat(f"s{n}")["status"] == "DOWN")
        sleep(0.3)
        return lasts(c, 1)[0], re.findall(rf" l{n} .* (D)\S+ \d+/", log())

    failing = set()
    web(9000, lambda received: body(b"", code=500 if received.split()[1] in failing else 200))
    option = "on-marked-down shutdown-sessions"
    each(
        [("tcp", ""), ("tcp", option), ("http", option)],
        observe,
        lambda n, form: listen(
            n, f"mode {form[0]} | timeout check 2s | option httpchk /{n}", "check inter 200 " + form[1]
        ),
        at_once=True,
    )


@probe("global spread-checks")
def spread_checks():
    for percent in 0, 50:
        times = [checked(9000 + percent + n, "+") for n in range(20)]
        process = balancer(
            "".join(
                listen(n, "option httpchk", "check inter 1s", f"127.0.0.1:{9000 + percent + n}") for n in range(20)
            ),
            f"spread-checks {percent}",
        )
        until(lambda: min(map(len, times)) > 2)
        stop(process)
        errors = sorted(abs(later - earlier - 1) for one in times for earlier, later in zip(one, one[1:]))
        say(percent, 0.09 < errors[len(errors) // 2] < 0.5)
    say("range", loads(ONE, "spread-checks 51"))


@probe("server inter", "server fastinter", "server downinter")
def inter():
    forms = [
        ("inter 1s fastinter 500000us downinter 1500", "++-----+++"),
        ("", "+"),
        ("inter 1s", "?"),
        ("inter 1s downinter 1500", "--+++"),
    ]
    times = [checked(9000 + n, verdicts) for n, (_, verdicts) in enumerate(forms)]
    balancer(
        "".join(
            listen(n, "option httpchk", "check " + form, f"127.0.0.1:{9000 + n}") for n, (form, _) in enumerate(forms)
        )
    )
    sleep(12)
    for form, t, count in zip(forms, times, [9, 3, 3, 5]):
        say(form, [round((b - a) * 2) / 2 for a, b in zip(t, t[1:])][:count])
    say("spread", max(t[0] for t in times) - min(t[0] for t in times) > 0.1)


@probe("server fall")
def fall():
    forms = [("", "+---"), ("fall 5", "+-----"), ("", "+--+--+--+"), ("fall 1", "+-+"), ("", "-+")]
    for n, (_, verdicts) in enumerate(forms):
        checked(9000 + n, verdicts)
    balancer(
        "".join(
            listen(
                n,
                "option httpchk | timeout check 2s | option log-health-checks",
                "check inter 400 " + form,
                f"127.0.0.1:{9000 + n}",
            )
            for n, (form, _) in enumerate(forms)
        )
    )
    sleep(6)
    for n, form in enumerate(forms):
        say(form, re.findall(rf"(?m)^Health check for server l{n}/.*status: (.*)", log()))
