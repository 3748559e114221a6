"""Log targets, formats and captures."""

import re
import signal
import socket
from time import sleep

from engine import ask

from .balancer import (
    ONE,
    balancer,
    each,
    each_global,
    listen,
    loads,
    log,
    logged,
    pair,
    probe,
    rows,
    say,
    stop,
    until,
    verdict,
)
from .clients import connect, fetch, get, head, lasts, raw, request, talk
from .servers import OK, body, datagrams, mirror, server, udp, web


def without_numbers(text):
    """Hides dates, times, ports and PIDs, but keeps the priority."""
    return re.sub(r"(?<![<\d])\d+", "N", text)


@probe("log", "global log")
def log_targets():
    forms = [f"format {name} local1" for name in "local rfc3164 rfc5424 priority short timed iso raw".split()]
    forms += ["kern", "cron2", "auth2 notice", "ftp debug debug", "len 80 format raw user", "sample 1,3-4:5 user"]
    got = [udp(600 + n) for n in range(len(forms))]
    socket.sethostname("node.test")

    def received(n):
        for path in "a", "b", "c", "d" * 90, "e":
            fetch(n, "/" + path)
            sleep(0.05)
        sleep(0.3)
        return sorted(map(without_numbers, got[n]))

    web(9000)
    stop(
        each(
            forms,
            received,
            lambda n, form: listen(n, f"no log | log 127.0.0.1:{600 + n} {form} | log-format %B,%HP"),
            "log-tag tag",
            at_once=True,
        )
    )
    lines = []
    datagrams(("::1", 514), lines.append, socket.AF_INET6)
    datagrams("syslog", lines.append, socket.AF_UNIX)
    datagrams(("127.0.0.1", 514), lines.append)
    server(700, lambda c: lines.append(c.recv(9999)))

    def lengths(n):
        lines.clear()
        _, printed = logged(lambda: fetch(n, "/" + "x" * 700), "/x.*")
        until(lambda: lines or printed)
        return [len(line) for line in lines + printed]

    forms = ["127.0.0.1", "[::1]:514", "/run/w/syslog", "tcp@127.0.0.1:700", "stderr", "fd@1", "stdout len 2000"]
    # A HAProxy that has logged over IPv4 does not reach an IPv6 target, so each target gets its own process.
    for target in forms:
        section = listen(0, f"no log | log {target} format raw user | log-format %HP%HP%B")
        process = balancer(section)
        say(target, lengths(0))
        stop(process)
    say("lengths", [loads(ONE, f"log stdout len {size} user") for size in (79, 80, 65535, 65536)])


@probe()
def log_levels():
    frontend, backend, capped = udp(601), udp(602), udp(603)
    web(9000)
    process = balancer(
        pair(0, "log 127.0.0.1:601 kern", "log 127.0.0.1:602 kern", "127.0.0.1:9000 check inter 1h"),
        "log 127.0.0.1:603 kern notice err",
    )
    verdict(0)
    fetch(0)
    ask("set server b0/s0 health down")
    ask("set server b0/s0 health up")
    process.send_signal(signal.SIGUSR1)
    process.wait(9)
    sleep(0.2)
    for name, got in dict(frontend=frontend, backend=backend, capped=capped).items():
        say(name, sorted(line[:3] for line in got))


@probe("global log-send-hostname")
def send_hostname():
    def header():
        got.clear()
        raw(0)
        return without_numbers(until(lambda: got)[0])

    got = udp(514)
    socket.sethostname("node.test")
    forms = ["", "log-send-hostname", "log-send-hostname other"]
    each_global(forms, listen(0, "log 127.0.0.1 user | log-tag tag | log-format x | http-request return"), header)


@probe("log-format", "option httplog", "option tcplog")
def formats():
    def line(n):
        return [without_numbers(text) for text in logged(lambda: get(port=8000 + n))[1]]

    server(9000, lambda c: (head(c), c.sendall(OK)))
    forms = [
        "",
        "option httplog clf",
        "option httplog clf | option httplog",
        "log-format x | option httplog",
        "log-format x | option tcplog",
        "mode tcp | option tcplog",
        "mode tcp | option tcplog clf",
        "option httpslog | log-format x | log-format %HM,%B",
    ]
    each(
        forms,
        line,
        more="defaults | log global\n" + listen(20) + "defaults | log global | log-format inherited\n" + listen(21),
    )
    say("no format", line(20))
    say("from defaults", line(21))


@probe("option dontlog-normal", "option dontlognull")
def omitted_lines():
    def visit(n):
        for code in 200, 404, 500, 403:
            fetch(n, f"/{code}")
        connect(8000 + n).close()
        silent = lasts(connect(8000 + n))
        raw(n, b"bad\r\n\r\n")
        sleep(0.4)
        errors = [row["ereq"] for row in rows() if row["pxname"] == f"l{n}"][0]
        return silent, errors, sorted(re.findall(rf" l{n} .* (\S+) \d+ - - (..)", log()))

    web(9000, lambda received: body(b"", code=int(received[5:8])))
    forms = [
        "option dontlog-normal",
        "option dontlognull",
        "option dontlognull | no option dontlognull",
        "option dontlog-normal | option redispatch 1 | balance first | server dead 127.0.0.1:1",
    ]
    each(
        forms,
        visit,
        lambda n, form: listen(n, form + " | timeout http-request 1s | http-request deny if { path /403 }"),
        at_once=True,
    )


@probe("capture request", "capture response", "action capture", "declare")
def captures():
    headers = "a: first\r\nA: x y, last\r\nb: 123456\r\n"
    web(9000, lambda _: body(b"ok", headers.encode()))
    forms = [
        (f"capture {side} header B len 3 | capture {side} header no len 3 | capture {side} header a len 99", "")
        for side in ("request", "response")
    ]
    forms += [
        ("capture response header b len 1 | capture request header b len 2 | http-request capture method len 2", ""),
        ("declare capture request len 4", "http-request capture hdr(b) id 0 | http-request capture path id 5"),
        (
            "http-request capture path len 4 | declare capture response len 4",
            "http-response capture capture.req.hdr(0) id 0",
        ),
        ("capture request header b len 2 | use_backend l9", ""),
    ]
    each(
        forms,
        lambda n: logged(lambda: fetch(n, more=headers), r"\{.*\}"),
        lambda n, form: pair(n, *form),
        more=listen(9, "http-request capture method len 9"),
    )
    say("in defaults", loads(" capture request header a len 1\n" + ONE))


@probe("unique-id-format", "unique-id-header")
def unique_id():
    def twice(n):
        with connect(8000 + n) as c:
            return [re.findall("x-id.*", talk(c, request(path, "x-id: own\r\n"))) for path in ("/a", "/b")]

    mirror()
    forms = [
        "unique-id-format %{+X}o%ci:%fp_%[path] | unique-id-header X-Id",
        "unique-id-format %[path]",
        "unique-id-header X-Id",
    ]
    each(forms, lambda n: logged(lambda: twice(n)), lambda n, form: listen(n, form + " | log-format %ST,%ID"))


@probe("action set-log-level")
def set_log_level():
    web(9000)
    got = udp(514)
    forms = [
        p + " set-log-level err"
        for p in ["tcp-request content", "tcp-response content", "http-request", "http-response", "http-after-response"]
    ] + [
        "http-request set-log-level silent",
        "http-request set-log-level silent | http-response set-log-level alert",
        "option log-separate-errors | http-request set-log-level debug | http-request deny deny_status 500",
        "option dontlog-normal | http-request set-log-level err",
    ]
    balancer("".join(listen(n, form) for n, form in enumerate(forms)), "log 127.0.0.1 local0")
    for n, form in enumerate(forms):
        got.clear()
        raw(n)
        sleep(0.3)
        say(form, [g[:5] for g in got])


@probe("log-forward maxconn")
def forward_maxconn():
    got = udp(514)
    balancer(
        ONE + "log-forward a\n bind :8001\n log 127.0.0.1 local0\nlog-forward b\n bind :8002\n maxconn 2\n"
        " log 127.0.0.1 local0\n"
    )
    for n, count in (1, 14), (2, 3):
        got.clear()
        clients = [connect(8000 + n) for _ in range(count)]
        for c in clients:
            c.sendall(b"<13>hello\n")
        sleep(1)
        say(f"{n} open", len(got))
        for c in clients:
            c.close()
        sleep(2)
        say(f"{n} closed", len(got))
