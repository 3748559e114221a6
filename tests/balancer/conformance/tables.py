"""The tables. Keywords come from `haproxy -dK`; arguments and traffic from inputs.py."""

import itertools
import re
import ssl
import time

from engine import (
    CLIENT_TLS,
    REPLIES,
    SEEN,
    P,
    Q,
    R,
    ask,
    compare,
    connect,
    http1,
    http2,
    keywords,
    put,
    reply,
    request,
)
from inputs import (
    ACTION_ARGUMENTS,
    ALIASES,
    CHECK_REPLIES,
    CHECKS,
    COMMON,
    CONDITIONS,
    CONVERTER_ARGUMENTS,
    DIRECTIVES,
    FETCH_ARGUMENTS,
    HEADERS,
    LEFT_OUT,
    PAIRS,
    PATTERNS,
    PROXY,
    REQUESTS,
    RESPONSES,
    SETTINGS,
    SIZED,
    TABLE,
    TARGET,
    TRAFFIC,
    VALUES,
    VARIES,
)

BINDS = (
    " bind :@P name plain\n bind :@Q ssl crt site.pem ca-file ca.pem verify optional\n bind :::@R v4v6 accept-proxy\n"
)
# phase: its column in -dKsmp, its section, its rule
PHASES = {
    "connection": (0, "f", "tcp-request connection"),
    "session": (1, "f", "tcp-request session"),
    "content": (2, "f", "tcp-request content"),
    "request": (3, "f", "http-request"),
    "be_content": (6, "b", "tcp-request content"),
    "be_request": (7, "b", "http-request"),
    "tcp_response": (11, "b", "tcp-response content"),
    "be_response": (12, "b", "http-response"),
    "response": (16, "f", "http-response"),
    "after": (16, "f", "http-after-response"),
}


def calls(name, signature, known):
    for pattern, arguments in known.items():
        if re.fullmatch(pattern, name):
            return [f"{name}({a})" if a else name for a in arguments.split(" ")]
    needed = [
        {"table": "f@N", "integer": "0", "backend": "b@N", "frontend": "f@N", "server": "b@N/s", "user list": "people"}[
            a
        ]
        for a in (signature or "").split("[")[0].split(",")
        if a
    ]
    return [f"{name}({','.join(needed)})" if needed else name]


def all_fetches():
    for line in keywords("smp"):
        places, name, signature, kind = re.match(r"\[ (.*?) \] ([^(:]+)(?:\((.*)\))?: (\w+)", line).groups()
        if not re.match(LEFT_OUT, name):
            for call in calls(name, signature, FETCH_ARGUMENTS):
                yield call, [p == "Y" for p in places.split()], ",hex" if kind == "bin" else ""


def exchange(talk, base, *requests, source, **how):
    return lambda n: {
        "client": talk(connect(base + n, f"127.0.0.{source}", **how), *requests),
        "server": " || ".join(SEEN),
    }


def quiet(columns):
    return {name: lambda n, c=c: c(n) and {} for name, c in columns.items()}


def outcomes():
    def post(more=""):
        return request(TARGET, HEADERS + more, "POST", "a=1&b=x+y", "Shop.test:8080")

    return {
        "http1": exchange(http1, P, post(), request("/second"), source=2),
        "http2": exchange(http2, Q, post("do: tls\r\n"), request("/second"), source=3, tls="h2"),
        "tls1.2": exchange(http1, Q, request(TARGET, HEADERS), source=4, tls="http/1.1"),
        "proxy": exchange(http1, R, post(), source=5, first=PROXY),
        **{
            do: exchange(http1, P, request(TARGET, HEADERS + f"do: {do}\r\nreply: {do}\r\n"), source=6 + i)
            for i, do in enumerate(["deny", "redirect", "dead", "404", "garbage", "chunked"])
        },
        "bad": exchange(http1, P, "no request\r\n\r\n", source=20),
    }


ENDS = " http-request deny if { req.hdr(do) deny }\n http-request redirect location /x if { req.hdr(do) redirect }\n"
SERVERS = (
    " use-server t if { req.hdr(do) tls }\n use-server d if { req.hdr(do) dead }\n"
    " server s 127.0.0.1:9000 maxconn 50\n server d 127.0.0.1:9 weight 0\n"
    " server t 127.0.0.1:9443 weight 0 ssl verify none sni str(shop.test)\n"
)


def keeps_idle(call):
    """Otherwise `bc_reused` would depend on how long the other rows take."""
    return " default-server pool-purge-delay 1h\n" * ("bc_reused" in call)


def fetch_rows(mode):
    for call, places, text in all_fetches():
        s, log = {"f": "", "b": keeps_idle(call)}, ""
        if re.match("sc|src_|table", call):
            s["f"] += (
                TABLE
                + " tcp-request connection track-sc0 src\n"
                + (" http-request" if mode == "http" else " tcp-request content")
                + " track-sc1 src,ipmask(31),concat(x)\n"
            )
        if call.startswith("sc2"):
            s["f"] = s["f"].replace("track-sc1", "track-sc2")
        if "capture" in call:
            s["f"] += " capture request header a len 9\n capture response header a len 9\n"
        if "unique-id" in call:
            s["f"] += " unique-id-format %ci-%f\n"
        if "req.body" in call:
            s["f"] += " option http-buffer-request\n"
        if mode == "tcp":
            s["f"] += " mode tcp\n tcp-request inspect-delay 30ms\n"
            s["b"] += " mode tcp\n tcp-response inspect-delay 30ms\n"
        for phase, (place, section, rule) in PHASES.items():
            if mode == "tcp" and rule[0] == "h" or (call, phase) == ("ssl_fc_curve", "connection"):
                continue  # no handshake yet, which 3.2.26 does not survive
            v = ("sess." if place < 2 else "txn.") + phase
            if mode == "tcp" and place in (2, 11):
                s[section] += f" {rule} set-var(txn.wait) int(1) if {{ re{'q' if place == 2 else 's'}.len gt 0 }}\n"
            if places[place]:
                s[section] += f" {rule} set-var({v}) {call}{text}\n"
                log += f"~{phase}=%[var({v}),json]"
            # In a condition HAProxy takes any fetch in any phase, with a warning.
            elif mode == "http":
                s[section] += f" {rule} set-var({v}) str(found) if {{ {call} -m found }}\n"
                log += f"~{phase}?=%[var({v})]"
        if places[18]:
            log += f"~log=%[{call}{text},json]"
        yield (
            call,
            (
                f"frontend f@N\n{BINDS} log-format %B:row@N{log}\n"
                f"{s['f']}{ENDS * (mode == 'http')} default_backend b@N\nbackend b@N\n{s['b']}"
                + (SERVERS if mode == "http" else " server s 127.0.0.1:9000")
            ),
        )


def fetches():
    compare("fetches", fetch_rows("http"), quiet(outcomes()), COMMON, SETTINGS, VARIES, whole=False)


def tcp():
    out = ssl.MemoryBIO()
    try:
        CLIENT_TLS["h2"].wrap_bio(ssl.MemoryBIO(), out, server_hostname="Shop.test").do_handshake()
    except ssl.SSLWantReadError:
        hello = out.read().decode("latin1")
    columns = {
        "hello": exchange(http1, P, hello, source=30),
        **{k: v for k, v in outcomes().items() if k in ("tls1.2", "proxy")},
    }
    compare("tcp", fetch_rows("tcp"), quiet(columns), COMMON, SETTINGS, VARIES, whole=False)


def logs():
    """Each fetch and alias in a section without any rule; each alias also in rules."""
    items = [
        f"%[{c}{t},json]"
        for c, places, t in all_fetches()
        if places[18] and not re.match("sc|src_.*_|table|src_.*gp", c)
    ] + ["%" + f + a for a in ALIASES for f in ("", "{+Q}", "{+X}", "{+Q,+E}")]
    rows = [
        (
            i,
            f"frontend f@N\n{BINDS} log-format %B:row@N~log={i}\n default_backend b@N\nbackend b@N\n"
            f"{keeps_idle(i)} server s 127.0.0.1:9000",
        )
        for i in items
    ]
    used = "request", "be_request", "response", "after"
    for a in ALIASES:
        s = {
            x: "".join(f" {PHASES[p][2]} set-var-fmt(txn.{p}) %{a}\n" for p in used if PHASES[p][1] == x) for x in "fb"
        }
        rows.append(
            (
                f"%{a} in rules",
                f"frontend f@N\n{BINDS} log-format "
                f"%B:row@N~log=%{a}{''.join(f'~{p}=%[var(txn.{p})]' for p in used)}\n"
                f" capture request header a len 9\n"
                f" capture response header a len 9\n capture cookie a len 20\n unique-id-format %ci-%HM\n"
                f"{s['f']}{ENDS} default_backend b@N\nbackend b@N\n{s['b']}{SERVERS}",
            )
        )
    compare("logs", rows, quiet(outcomes()), COMMON, SETTINGS, VARIES)


def answer(e, rule="http-request", before=""):
    return (
        f"listen f@N\n bind :@P\n no log\n option http-buffer-request\n"
        f'{before} {rule} set-var(txn.v) "{e}"\n'
        f' {rule} return status 200 content-type t lf-string "<%[var(txn.v),json]>" if {{ '
        f"var(txn.v) -m found }}\n"
        f" {rule} return status 200 content-type t string none\n server s 127.0.0.1:9000"
    )


def value(r):
    return lambda n: {"value": re.sub(r"^HTTP/1.. 200 OK \| content-type: t \| ", "", http1(connect(P + n), r))}


def messages():
    """Each fetch that reads a message, on many spellings of it."""

    def rows(pattern, rule):
        return [(c, answer(c + t, rule)) for c, _, t in all_fetches() if re.match(pattern, c)]

    REPLIES.update({str(i): r for i, r in enumerate(RESPONSES)})
    compare(
        "requests",
        rows(
            r"base|path|url|query|method|http_auth|cookie|capture.req.[muv]|req\.(f?hdr|cook|body|ver)", "http-request"
        ),
        {r: value(r) for r in REQUESTS},
        COMMON,
    )
    compare(
        "responses",
        rows(r"status|cookie|hdr|res\.(f?hdr|cook|body|ver)", "http-response"),
        {r: value(request(headers=f"reply: {i}\r\n")) for i, r in enumerate(RESPONSES)},
        COMMON,
    )


def converters():
    rows = []
    for line in keywords("cnv"):
        name, signature, kind = re.match(r"([^(:]+)(?:\((.*)\))?: (\w+)", line).groups()
        before = (
            TABLE + " http-request track-sc0 req.fhdr(in) if { req.fhdr(in) -m sub 1 }\n" if "table" in name else ""
        )
        if not re.match(LEFT_OUT, name):
            rows += [
                (
                    c,
                    answer(
                        f"req.fhdr(in),{c}".replace("\\", "\\\\").replace("$", "\\$") + ",hex" * (kind == "bin"),
                        before=before,
                    ),
                )
                for c in calls(name, signature, CONVERTER_ARGUMENTS)
            ]
    compare(
        "converters",
        rows,
        {v: value(request(headers=f"in: {v}\r\n")) for v in VALUES},
        COMMON,
        SETTINGS,
        "table_(expire|idle|bytes)",
    )


def acls():
    """Each method and flag: alone, from a file, in a long list, and among enough rules for the index."""
    rows = []
    for method, patterns in PATTERNS.items():
        filler = {"ip": "203.0.113.%d", "int": "77700%d", "len": "90%d", "bin": "ffee0%d"}.get(method, "filler%d")
        for pattern, flag in itertools.product(
            patterns, ["-n"] if method == "ip" else [""] if method in ("int", "len", "bool", "found") else ["", "-i"]
        ):
            k = len(rows)
            put(f"one{k}", pattern + "\n")
            put(f"many{k}", "".join(filler % i + "\n" for i in range(9)) + pattern + "\n")
            words = pattern if method in ("int", "len", "bool", "found") else f"-- '{pattern}'"

            def test(what, fetch="req.fhdr(in)"):
                return f"{fetch} {flag} -m {method} {what}"

            forms = {
                "inline": test(words),
                "values": test(words, "req.hdr(in)"),
                "indexed": test(words, "req.fhdr(in,1)"),
            }
            if method not in ("bool", "found"):
                forms |= {
                    "file": test(f"-f one{k}"),
                    "list": test(f"-f many{k}"),
                    **{f"other{i}": test(filler % i, "req.fhdr(in,1)") for i in range(4)},
                }
            if " " in pattern and method in ("int", "len"):
                del forms["file"], forms["list"]
            rows.append(
                (
                    f"-m {method} {flag} {pattern}",
                    "listen f@N\n bind :@P\n no log\n"
                    + "".join(
                        f" http-request set-var-fmt(txn.v) %[var(txn.v)]{f}, if {{ {t} }}\n" for f, t in forms.items()
                    )
                    + " http-request return status 200 content-type t lf-string <%[var(txn.v)]>",
                )
            )
    named = [
        f"{k}{'(a)' * bool(re.match('hdr|cook', k))} {flag} {p}"
        for k in (line.split()[0] for line in keywords("acl"))
        if re.match("base|path|url(?!p)|hdr|cook", k)
        for flag, p in (
            [("", "gt 4")]
            if "len" in k
            else [("", "10.0.0.0/8")]
            if "_ip" in k
            else [("", "admin /admin 1"), ("-i", "Shop.test .PHP x")]
        )
    ]
    conditions = [
        (
            c,
            f"listen f@N\n bind :@P\n no log\n"
            f" http-request return status 200 content-type t string yes if {c}\n"
            f" http-request return status 200 content-type t string no",
        )
        for c in [f"{{ {t} }}" for t in named] + CONDITIONS
    ]
    compare("acls", rows, {v: value(request(headers=f"in: {v}\r\n")) for v in VALUES})
    compare("conditions", conditions, {r: value(r) for r in REQUESTS}, COMMON, SETTINGS)


LOG = (
    " log-format '%B:row@N~log=%ci %b/%s %ST %tsc %rc %hr %hs %CC %CS %r v:%[var(sess.v)] "
    "m:%[str(k),map(virt@m@N)] dst:%[dst]'\n"
)


def site(f="", b="", d=""):
    counted = re.search("sc-|track-|stick ", f + b)
    return (
        f"defaults d@N from base\n{d}\nfrontend f@N from d@N\n{BINDS}{LOG}"
        + (TABLE + " tcp-request connection track-sc0 src\n" if counted else "")
        + " declare capture response len 9\n" * ("id 0" in f + b)
        + f"{f}\n default_backend b@N\n"
        f"backend b@N from {'base' if re.search('(http|tcp)-(re[qs]|after)', d) else 'd@N'}\n{b}\n"
        + ("" if "\n server" in "\n" + b else " server s 127.0.0.1:9000 cookie s")
    )


def traffic():
    def with_table(n):
        time.sleep(0.002)
        return {
            "table": " | ".join(
                sorted(
                    re.sub(r"^\S+| (exp|shard|use|bytes\S*)=\d+| \S+=0\b", "", line)
                    for line in ask(f"show table f{n}").split("\n")
                    if "key=" in line
                )
            )
        }

    columns = {name: exchange(http1, P, *r, source=2) for name, r in TRAFFIC.items()}
    return {
        **columns,
        "http2": exchange(http2, Q, *TRAFFIC["get"], source=3, tls="h2"),
        "proxy": exchange(http1, R, *TRAFFIC["get"], source=5, first=PROXY),
        "table": with_table,
    }


def actions():
    listed = [line.strip().rstrip("*") for line in keywords("cfg")]
    rows = []
    for phase, (_, section, rule) in PHASES.items():
        names = [line.split()[-1] for line in listed if line.startswith(rule + " ")] + [
            "accept",
            "reject",
            "track-sc",
            "capture",
            "close",
        ] * (rule[0] == "t")
        for name in (n for n in names if not re.match(LEFT_OUT, n)):
            for rest in next((v for k, v in ACTION_ARGUMENTS.items() if re.fullmatch(k, name)), [""]):
                if phase == "tcp_response" and name in ("reject", "close"):
                    # Without the wait, HAProxy's rule races with its sending of the request.
                    rest = " if { res.len gt 0 }\n tcp-response inspect-delay 1s"
                rows.append(
                    (
                        f"{phase}: {name}{rest}",
                        site(**{section: f" {rule} {name}{rest}\n {rule} set-var(sess.v,ifnotset) str(next)"}),
                    )
                )
    compare("actions", rows, traffic(), COMMON, SETTINGS)


def directives():
    rows = [
        (f"{where}: {text}", site(**{where: " " + text.replace(" ;; ", "\n ")}))
        for places, text in DIRECTIVES
        for where in places
    ]
    rows += [(f"f: {f} b: {b}", site(*(" " + t.replace(" ;; ", "\n ") for t in (f, b)))) for f, b in PAIRS]
    compare("directives", rows, traffic(), COMMON, SETTINGS)


def checks():
    REPLIES.update(CHECK_REPLIES)
    rows = [
        (
            f"{r}: {c.split('@H')[1]}",
            "backend b@N\n "
            + c.replace("@H", r).replace(" ;; ", "\n ")
            + "\n server s 127.0.0.1:9000 check inter 2s fall 1 rise 1",
        )
        for c in CHECKS
        for r in CHECK_REPLIES
    ]

    def state(n):
        time.sleep(6 * (n == 0))
        f = ask(f"show stat b{n} 4 -1").split("\n")[1].split(",")
        return {"status": f[17], "check": f[36].lstrip("* ")}

    for i, s in enumerate(["", "tune.bufsize 65536\n tune.http.maxhdr 200"]):
        compare(f"checks{i}", rows, {"state": state}, "listen l\n bind :8000\n", s)


def sizes():
    """Long values, with the default buffer and with a larger one."""

    def short(parts):
        return {k: re.sub(r"(.{1,4}?)\1{30,}", lambda m: f"<{len(m[0])} bytes>", v) for k, v in parts.items()}

    for buffer, lengths in (16384, (300, 1100, 4200, 7000, 9000)), (131072, (9000, 17000, 40000)):
        columns = {}
        put("big.html", "p" * lengths[-1])
        put("big.http", reply("403 No", body="p" * lengths[-1]))
        for k in lengths:
            REPLIES[f"long{k}"] = reply(headers=f"a: {'r' * k}\r\n")
            for name, r in (
                ("header", request(headers=f"a: {'x' * k}\r\n")),
                ("query", request("/p?a=" + "x" * k)),
                ("body", request(method="POST", body="a=" + "x" * k)),
                ("reply", request(headers=f"reply: long{k}\r\n")),
            ):
                columns[f"{name} {k}"] = lambda n, r=r: short(exchange(http1, P, r, source=2)(n))
            columns[f"http2 {k}"] = lambda n, k=k: short(
                exchange(http2, Q, request(headers=f"a: {'x' * k}\r\nreply: long{k}\r\n"), source=2, tls="h2")(n)
            )
        compare(
            f"sizes{buffer}",
            [(t[:130], site(" no log\n " + t.replace(" ;; ", "\n "))) for t in SIZED],
            columns,
            COMMON,
            f"tune.bufsize {buffer}",
        )
