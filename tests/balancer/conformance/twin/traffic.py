"""Derives requests from a file. A request is a dict; keys that begin with "+" are headers."""

import base64
import ipaddress
import os
import random
import re
from collections.abc import Iterator
from re import _parser  # type: ignore[attr-defined]
from typing import Any

from .config import Config, Record, Section, Words, after, is_rule

EXTRAS = 24  # how many near misses and odd connections are sent
UPGRADE: Record = {
    "+Connection": "keep-alive, Upgrade",
    "+Upgrade": "websocket",
    "+Sec-WebSocket-Key": "dHdpbnR3aW50d2ludHdpbg==",
    "+Sec-WebSocket-Version": "13",
    "how": "upgrade",
}
GZIP: Record = {"+Accept-Encoding": "gzip, deflate, br, zstd"}
CACHED: Record = {"query": "cached", "answer": {"Cache-Control": "public, max-age=600"}}
SHAPES: dict[str, Record] = {  # what browsers, programs and servers do on any site
    "head": {"method": "HEAD"},
    "post": {"method": "POST", "body": 30},
    "empty post": {"method": "POST", "+Content-Length": "0"},
    "upload": {"method": "PUT", "body": 60000},
    "chunked upload": {"method": "POST", "body": 3000, "chunked": 1},
    "expect": {"method": "POST", "body": 2000, "+Expect": "100-continue"},
    "query": {"query": "a=1&b=%C3%A4+x&c[]=/y|z"},
    "preflight": {
        "method": "OPTIONS",
        "+Origin": "https://other.test",
        "+Access-Control-Request-Method": "PUT",
        "status": 204,
    },
    "large": GZIP | {"size": 70000},
    "chunked": GZIP
    | {"size": 5000, "how": "chunked", "answer": {"Content-Type": "application/json", "Vary": "Origin"}},
    "until close": {"how": "close"},
    "304": GZIP | {"+If-None-Match": '"1"', "status": 304},
    "range": GZIP | {"+Range": "bytes=0-29", "status": 206, "answer": {"Content-Range": "bytes 0-29/99"}},
    "login": {
        "status": 302,
        "answer": {
            "Location": "http://site.test/home",
            "Set-Cookie": "JSESSIONID=a; Path=/\nb=2; Expires=Wed, 01 Jan 2031 00:00:00 GMT",
        },
    },
    "401": {"status": 401, "answer": {"WWW-Authenticate": 'Basic realm="app"'}},
    "404": {"status": 404},
    "503": {"status": 503},
    "forwarded": {
        "+X-Forwarded-For": "203.0.113.7, 10.1.1.1",
        "+X-Forwarded-Proto": "https",
        "+X-Real-IP": "203.0.113.7",
        "+Referer": 'https://a.test/?q="#{x}|',
    },
    "cookies": {"+Cookie": 'a=1; j={"k":1,"l":2}; big=' + "c" * 5000},
    "cacheable": CACHED,
    "cached": CACHED,
    "websocket": UPGRADE,
    "h2c offer": {
        "method": "POST",
        "body": 9,
        "+Connection": "Upgrade, HTTP2-Settings",
        "+Upgrade": "h2c",
        "+HTTP2-Settings": "AAMAAABk",
    },
    "old": {"version": "1.0"},
    "no host": {"version": "1.0", "host": ""},
    "close": {"+Connection": "close"},
    "absolute": {"absolute": 1},
    "kept": {"times": 3},
    "server silent": {"how": "silence"},
    "server garbage": {"how": "garbage"},
    "server cut": {"how": "cut"},
}
KNOWN = {
    "LOCALHOST": ["src", "127.0.0.1"],
    "METH_GET": ["method", "GET", "HEAD"],
    **{"METH_" + m: ["method", m] for m in "POST PUT HEAD DELETE OPTIONS TRACE".split()},
}


def example(pattern: str) -> str:
    """A text that the regular expression probably matches."""

    def one(op: object, x: Any) -> str:
        match str(op):
            case "LITERAL":
                return chr(x)
            case "ANY" | "NOT_LITERAL" | "NEGATE":
                return "x"
            case "RANGE":
                return chr(x[0])
            case "CATEGORY":
                return {"CATEGORY_DIGIT": "1", "CATEGORY_SPACE": " "}.get(str(x), "x")
            case "IN":
                return one(*x[0])
            case "BRANCH":
                return many(x[1][0])
            case "SUBPATTERN":
                return many(x[3])
            case "MAX_REPEAT" | "MIN_REPEAT":
                return many(x[2]) * max(int(x[0]), 1)
        return ""

    def many(items: Any) -> str:
        return "".join(one(*i) for i in items)

    try:
        return many(_parser.parse(pattern))
    except re.error:
        return "x"


def entries(path: str) -> list[str]:
    return (
        [line.strip() for line in open(path, encoding="latin1") if line.strip() and line.strip()[0] != "#"][:8]
        if os.path.isfile(path)
        else []
    )


def basic(pair: str) -> Record:
    return {"+Authorization": "Basic " + base64.b64encode(pair.encode("latin1")).decode()}


def satisfy(config: Config, words: Words) -> list[Record]:
    """Changes to a request, each of which should make this ACL true."""
    name, argument = re.findall(r"^([\w.]*)(?:\(([^,)]*))?", words[0])[0]
    name, method = re.findall(r"^(.*?)(?:_(beg|end|sub|dir|dom|reg|len|cnt|val|ip))?$", name)[0]
    name, patterns, rest = re.sub(r"^req[._]", "", name), [], list(words[1:])
    while rest:
        w = rest.pop(0)
        if w == "-m" and rest:
            method = rest.pop(0)
        elif w == "-f" and rest:
            patterns += entries(rest.pop(0))
        elif w not in ("-i", "--", "-n", "eq", "ge", "le", "lt"):
            patterns.append(str(int(rest.pop(0)) + 1) if w == "gt" and rest and rest[0].isdigit() else w)
    if m := re.search(r",map_?(\w*)\(([^,)]+)", words[0]):
        method, patterns = m[1], [e.split()[0] for e in entries(m[2])]
    if name == "var":
        source = next(
            (w[2] for w in config.lines if w[1:2] == [f"set-var({argument})"] and not w[2].startswith("var")), None
        )
        return satisfy(config, [source, "-m", method or "str"] + patterns) if source else []
    if name.startswith("http_auth"):
        return [
            basic(f"{w[1]}:{after(w, 'insecure-password', 'twin')}")
            for s in config.of("userlist")
            if s.name == argument
            for w in s.all("user")
        ]
    out: list[Record] = []
    for p in (patterns or ["x"])[:3]:
        p = example(p) if method == "reg" else p
        if name in ("path", "url", "pathq", "capture.req.uri"):
            out.append({"suffix": p} if method == "end" else {"path": p if p[:1] == "/" else "/" + p})
        elif name == "base":
            out.append({"host": p.partition("/")[0], "path": "/" + p.partition("/")[2]})
        elif (
            name in ("ssl_sni", "ssl_fc_sni")
            or name in ("hdr", "fhdr")
            and argument.lower() == "host"
            and method != "cnt"
        ):
            out.append({"host": "www" * p.startswith(".") + p + "test" * p.endswith(".")})
        elif name in ("hdr", "fhdr") and argument and (method, p) != ("cnt", "0"):
            out.append(
                UPGRADE
                if p.lower() in ("websocket", "upgrade")
                else {}
                if argument.lower() == "content-length"
                else {"+" + argument: p.split("/")[0] if method == "ip" else p}
            )
        elif name == "capture.req.hdr":
            out.append({"+Origin": "https://other.test"})
        elif name in ("res.hdr", "shdr"):
            out.append({"answer": {argument: p}})
        elif name == "status" and p[:3].isdigit():
            out.append({"status": max(200, int(p[:3]))})
        elif name == "cook":
            out.append({"+Cookie": f"a=1; {argument}={p}"})
        elif name in ("urlp", "url_param", "query"):
            out.append({"query": f"{argument}={p}" if argument else p})
        elif name == "method":
            out.append({"method": p.upper()})
        elif name == "payload":
            out.append({"raw": bytes.fromhex(p).decode("latin1") if method == "bin" else p})
        elif name == "src" and re.fullmatch(r"[\d.]{7,}(/\d+)?", p):
            net = ipaddress.ip_network(p, False)
            out.append({"src": str(net[min(5, net.num_addresses - 1)])} if net.prefixlen else {})
        elif re.match(r"(sc\d?|src)_.*(rate|cur)", name) and p.isdigit() and int(p) < 110:
            out.append({"burst": int(p) + 3} | ({"status": 404} if "err" in name else {}))
    return out


def merged(a: Record, b: Record) -> Record:
    if "path" in a and a["path"].startswith(b.get("path", "?")):
        b = b | {"path": a["path"]}
    return a | b


def variants(config: Config, section: Section, rule: Words) -> tuple[list[Record], list[Record]]:
    """For a rule: changes that make its plain ACLs true, and changes that make its negated ones true."""
    start = next((i for i, w in enumerate(rule) if w in ("if", "unless")), len(rule))
    plain: list[Record] = []
    negated: list[Record] = []
    term: list[Record] = [{}]
    rest, negate = rule[start + 1 :] + ["or"], False
    while rest:
        w = rest.pop(0)
        negate, w = negate ^ w.startswith("!"), w.lstrip("!")
        if w.lower() in ("or", "||"):
            plain, term = plain + term, [{}]
        elif w:
            lines = [a[2:] for a in section.all("acl", w)] or [KNOWN.get(w, ["none"])]
            if w == "{":
                lines, rest = [rest[: rest.index("}")]], rest[rest.index("}") + 1 :]
            ways = [x for line in lines for x in satisfy(config, line)] or [{}]
            if negate:
                negated += [merged(term[0], x) for x in ways]
            else:
                term = [merged(t, ways[0]) for t in term] + [merged(term[0], x) for x in ways[1:]]
            negate = False
    for sample in re.findall(r"%\[([^]]*,map[^]]*)\]", " ".join(rule[:start])):
        plain += [plain[0] | x for x in satisfy(config, [sample])]
    if rule[1] in ("replace-path", "replace-uri", "replace-pathq") and example(rule[2])[:1] == "/":
        plain.append(plain[0] | {"path": example(rule[2])})
    if rule[1] in ("del-header", "set-header", "add-header", "replace-header", "replace-value") and not re.match(
        "(?i)host|conn|upgr|content-[le]|transfer", rule[2]
    ):
        value = example(rule[3]).strip() if rule[1][0] == "r" else "earlier"
        header: Record = {"answer": {rule[2]: value}}
        plain.append(plain[0] | ({"+" + rule[2]: value} if rule[0] == "http-request" else header))
    return (negated or [{}], plain) if "unless" in rule else (plain, negated)


def near(r: Record) -> Iterator[Record]:
    """Requests that only just match, or only just do not."""
    if "path" in r:
        yield from (r | {"path": p} for p in (r["path"].rstrip("/") + "/a.b?c=d", r["path"].upper(), r["path"] + "x"))
    if "host" in r:
        yield from (r | {"host": h} for h in (r["host"].upper(), r["host"].split(":")[0] + ":443"))


def of_section(
    config: Config, s: Section, base: Record
) -> tuple[list[Record], Record, list[tuple[Words, list[Record], list[Record]]]]:
    """The requests for a section's rules, and one that should get past its guards."""
    out: list[Record] = []
    key: Record = {}
    rules = [(w, *variants(config, s, w)) for w in s.all() if is_rule(w)]
    for w, _, against in rules:
        if against and {"deny", "auth", "reject", "silent-drop", "tarpit"} & set(w[1:3]):
            key = against[0] | key
    key |= base
    for w, matching, against in rules:
        out += (
            [merged(key, x) for x in matching + against]
            + [merged(base, matching[0])]
            + [key | x | {"near": 1} for x in near(matching[0]) if "burst" not in x]
        )
        if w[0] == "use-server":
            # Three in a row, since the server whose turn it is may be the rule's. An empty change matches nothing.
            sure = [x for x in matching[:1] if x or len(w) == 2]
            out += [merged(key, x) | {"tied to": w[1], "why": f"tied {n}"} for x in sure for n in range(3)]
    if "+Authorization" in key:
        out.append(key | basic("nobody:wrong"))
    if s.all("stats"):
        page, login = s.value("stats", "uri", default="/haproxy?stats"), basic(s.value("stats", "auth", default="a:b"))
        out += [key | {"path": page}, key | login | {"path": page}, key | login | {"path": page + ";csv"}]
    out += [key | {"path": w[1]} for w in s.all("monitor-uri")]
    return out, key, rules


def with_cookies(backend: Section, route: Record) -> list[Record]:
    cookie = (backend.all("cookie") or [[]])[-1]
    if not cookie:
        return []
    values = [after(s.words, "cookie", "none") for s in backend.servers[:3]] + ["stale"]
    return [
        route | {"+Cookie": f"a=1; {cookie[1]}={v}{'~id' * ('prefix' in cookie)}; z=2", "why": "cookie"} for v in values
    ] + [route | {"answer": {"Set-Cookie": cookie[1] + "=id; Path=/"}, "why": "cookie set"}]


def derive(config: Config) -> tuple[list[Record], dict[str, list[Record]]]:
    """All requests for the first phase, and for each backend the requests that should lead to it."""
    requests: list[Record] = []
    extras: list[Record] = []
    routes: dict[str, list[Record]] = {}
    for fe in config.frontends:
        own, key, rules = of_section(config, fe, {})
        ways = [
            (w[1], merged(key, x))
            for w, xs, _ in rules
            if w[0] == "use_backend"
            for x in (xs if "%" in w[1] else xs[:1])
            if "burst" not in x
        ]
        ways.insert(0, (fe.value("default_backend", default=fe.name), key))
        for name, route in ways:
            if be := config.backends.get(name):
                more, passing, _ = of_section(config, be, route)
                route |= passing
                own += (
                    more
                    + with_cookies(be, route)
                    + [route | {"why": f"spread {n}"} for n in range(min(4, 2 * len(be.servers) - 1))]
                )
                if be.all("stick") or be.value("balance") == "source":
                    own += [{"src": f"198.51.100.{n // 2 + 1}"} | route | {"why": f"returns {n}"} for n in range(6)]
        served = [(n, r) for n, r in ways if n in config.backends and config.backends[n].servers]
        behind = [config.backends[name] for name, _ in served]
        binds = {"ssl" in b.words: b for b in reversed(fe.binds) if not b.quic}
        for bind in (b for b in fe.binds if not b.quic):
            tls = "ssl" in bind.words
            entry: Record = {
                "bind": config.binds.index(bind),
                "tls": tls or not fe.http and bool(re.search("req.ssl_", str(fe.lines))),
            }
            entry |= {"h2": 1} if after(bind.words, "proto") == "h2" else {}
            requests += [entry, key | entry]
            if bind is not binds[tls]:
                continue
            for i, r in enumerate(own):
                is_extra = "near" in r or not tls and True in binds and "burst" not in r
                (extras if is_extra else requests).append(
                    r | entry | ({"h2": 1} if tls and i % 2 and fits_http2(r) else {})
                )
            if not tls:
                # Where a rule may wait for the first bytes, each request also comes late.
                waits = any(s.all("tcp-request", "inspect-delay") for s in [fe, *behind])
                late = [key] + [r for r in own if waits and not {"near", "burst", "why"} & set(r)]
                requests += [r | entry | {"late": 1} for r in late]
            odd: list[Record] = [{"raw": "\x01", "why": "not HTTP"}, {"raw": "", "empty": 1, "why": "no bytes"}]
            odd += [{"raw": "\x01", "body": 200000, "why": "bulk"}, {"raw": "\x01", "half": 1, "why": "half close"}] * (
                not fe.http
            )
            odd += [{"why": why, why: 1} for why in ("tls12", "no certificate", "no sni")] * tls + [
                {"tls": False, "why": "no TLS"}
            ] * entry["tls"]
            extras += [key | entry | r for r in odd]
            for name, route in served:
                routes.setdefault(name, []).append(route | entry)
    requests, extras = ([*{repr(sorted(r.items())): r for r in rs}.values()] for rs in (requests, extras))
    return requests + random.Random(1).sample(extras, min(len(extras), EXTRAS)), routes


def fits_http2(r: Record) -> bool:
    return not {"version", "absolute", "+Connection", "burst", "raw"} & set(r) and r.get("why") != "spread 0"


def shaped(config: Config, good: dict[str, Record]) -> list[Record]:
    """Deals the shapes out over the ways that reach an HTTP server: each once in HTTP/1, and once in HTTP/2."""
    ways = [r for name, r in good.items() if config.backends[name].http]
    secure = [r | {"h2": 1} for r in ways if "ssl" in config.binds[r["bind"]].words]
    return [
        rs[0 if shape is CACHED else i % len(rs)] | shape | {"why": why}
        for rs in (ways, secure)
        if rs
        for i, (why, shape) in enumerate(SHAPES.items())
        if rs is ways or fits_http2(shape)
    ]
