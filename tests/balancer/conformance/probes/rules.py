"""Conditions and actions."""

import ctypes
import os
import re
import socket
from time import sleep

from engine import put

from .balancer import ONE, balancer, each, listen, loads, log, pair, probe, rows, say, together
from .clients import connect, content, fetch, lasts, login, raw, request, rest, sent, status, talk
from .servers import body, mirror, server, web


@probe("action add-header", "action set-header", "action replace-header")
def headers():
    lines = "x-a: one, two\r\nX-A: One\r\n"
    web(9000, lambda received: body(received, lines.encode()))
    forms = [
        "add-header X-A %[src]",
        "set-header X-A %[hdr(x-a)]+",
        "set-header x-a %[hdr(no)]",
        r"replace-header X-a o(ne) \1-%fp",
        r"replace-header x-a ^(.*),(.*)$ \2;\1",
    ]
    each(
        forms,
        lambda n: re.findall("x-[ab]:.*", raw(n, request(more=lines))),
        lambda n, form: listen(
            n, f"http-request {form} | http-request add-header x-b %[hdr(x-a)] | http-response {form}"
        ),
    )


@probe("action set-path", "converter regsub")
def set_path():
    mirror()
    forms = [
        "/p%[path]",
        "%[path,regsub(a+,x)]",
        "%[path,regsub(a,x,g)]",
        "%[path,regsub(a,,ig)]",
        r"""'%[path,regsub("(a+)(b)?","\2\1",i)]'""",
    ]
    each(
        forms,
        lambda n: [
            content(raw(n, request(target, method="OPTIONS")))[:30] for target in ("/Ab/aab?a", "http://a/a?q", "*")
        ],
        lambda n, form: listen(n, "http-request set-path " + form),
    )


@probe("action return", "action deny")
def own_responses():
    put("page", body(b"page", code=404).decode())
    put("text", "%[src]")
    put("empty", "")
    put("large", "x" * 17000)
    web(9000)
    replies = [
        "",
        "status 599 content-type a/b",
        "status 404 default-errorfiles hdr x y",
        "status 404 errorfile page content-type a/b hdr x y",
        "status 404 errorfiles e",
        "content-type a/b file empty",
    ]
    replies += [
        f"content-type a/b {source} hdr x %[src]"
        for source in ("file text", "lf-file text", "string %[src]", "lf-string %[src]")
    ]
    forms = [
        f"{action} {reply}"
        for action in ("http-request return", "http-request deny", "http-response deny")
        for reply in replies
    ]
    each(
        forms + ["http-request deny deny_status 404", "http-request deny | http-request return"],
        lambda n: sorted(re.sub(r"(?s)<html.*|content-length: \d\d+", "", raw(n)).split("\r\n")),
        lambda n, form: listen(n, "errorfile 404 page | " + form),
        more="http-errors e | errorfile 404 page",
    )
    for form in (
        "status 199",
        "status 600",
        "string x",
        "file text",
        "status 418 default-errorfiles",
        "content-type a/b file large",
    ):
        say("loads " + form, loads(listen(0, "http-request return " + form)))


@probe("errorfile")
def errorfile():
    codes = [200, 400, 401, 403, 404, 405, 407, 408, 410, 413, 414, 425, 429, 431, 500, 501, 502, 503, 504]
    put("page", body(b"own", code=503).decode())
    web(9000, lambda _: body(b"server", code=503))
    os.mkdir("jail")
    each(
        codes,
        raw,
        lambda n, code: listen(n, f"errorfile {code} page | http-request deny deny_status {code}"),
        "chroot jail",
        listen(30, "errorfile 503 page") + listen(31, "errorfile 503 page", "disabled"),
    )
    say("other code", loads(listen(0, "errorfile 418 page")))
    for name, text in dict(invalid="no HTTP", large=body(b"x" * 17000).decode()).items():
        put("page", text)
        say(name, loads(listen(0, "errorfile 503 page")))
    say("the server's error", raw(30))
    say("read once", raw(31))


@probe("action redirect")
def redirect_rule():
    web(9000)
    forms = [
        "http-request set-path /new | http-request redirect prefix /%[method] | http-request deny",
        "http-response redirect location /%[status] code 301 | http-response deny",
    ]
    each(forms, raw)
    say("prefix in a response", loads(listen(0, "http-response redirect prefix /x")))


@probe("action set-var", "action set-var-fmt", "fetch var")
def variables():
    def twice(n):
        with connect(8000 + n) as c:
            return [re.findall("x: (.*)\r", talk(c, request(path))) for path in ("/a", "/b")]

    def section(n, rule):
        name = re.search(r"\w+\.v", rule)[0]
        return listen(n, f"{rule} | http-response set-header x %[var({name})],%[var({name},none)]")

    web(9000)
    forms = [f"http-request set-var({scope}.v,ifnotset) path" for scope in ("proc", "sess", "txn", "req")] + [
        "http-response set-var(res.v) status",
        "http-request set-var-fmt(txn.v) %HM-%[path]",
        "http-request set-var(txn.v) str()",
        "http-request set-var(txn.v,ifnotempty) str()",
        "http-request set-var(txn.v) int(5) | http-request set-var(txn.v,ifgt) int(3)",
        "tcp-request connection set-var(sess.v) src",
        "tcp-request session set-var(txn.v) src",
    ]
    each(forms, twice, section)
    say("parent", loads(listen(0, "http-request set-var(ptxn.v) src")))


@probe(
    "acl",
    "fetch path",
    "fetch path_beg",
    "fetch path_end",
    "fetch path_reg",
    "fetch path_sub",
    "fetch path_dir",
    "fetch hdr",
    "fetch req.hdr",
    "fetch hdr_beg",
    "fetch hdr_end",
    "fetch hdr_sub",
    "fetch hdr_dom",
    "fetch hdr_reg",
    "fetch method",
)
def conditions():
    requests = [
        request("/a/b.c?d", "k: one, two\r\nK: x.three\r\n"),
        request("http://a/a", 'k: "one, two"\r\n', "PURGE"),
        request("/A/%62", "k: two\r\n", "get"),
        request("*", method="OPTIONS"),
        request("/z", method="purge"),
    ]
    web(9000)
    forms = [
        "path /a",
        "path /a | acl a path /z",
        "path_beg /a/",
        "path_beg -i /a/",
        "path_end .c",
        "path_reg ^/.$",
        "path_sub b",
        "path_dir a",
        "hdr(k) two",
        "req.hdr(K,1) -m str two",
        "req.hdr(k,-2) -m str two",
        "hdr_beg(k) tw",
        "hdr_end(k) ne",
        "hdr_sub(k) ,",
        "hdr_dom(k) three",
        "hdr_reg(k) ^t",
        "method GET",
        "method get",
        "method PURGE",
        "method -i PURGE",
    ]
    each(
        forms,
        lambda n: [raw(n, data)[9:12] for data in requests],
        lambda n, form: listen(n, f"acl a {form} | http-request deny if a"),
    )
    say("anonymous defaults", loads(" acl a path /\n" + ONE))
    say("not inherited", loads("defaults d | mode http | acl a path /\nfrontend f | bind :80 | http-request deny if a"))


@probe("tcp-request connection", "tcp-request content", "action accept", "action reject")
def tcp_rules():
    def observe(n):
        results = [fetch(n, source=f"127.0.0.{host}") for host in (1, 2)]
        sleep(0.4)
        row = next(row for row in rows() if row["pxname"] == f"l{n}")
        return results, [row[name] for name in ("dcon", "dses", "dreq", "dresp", "stot")], log().count(f" l{n} ")

    phases = ["tcp-request connection", "tcp-request session", "tcp-request content", "tcp-response content"]
    web(9000)
    defaults = "defaults d | mode http | tcp-request connection accept if { src 127.0.0.2 }\n"
    forms = [f"{phase} accept if {{ src 127.0.0.2 }} | {phase} reject" for phase in phases] + [
        "http-request reject",
        "tcp-request connection set-src ipv4(127.0.0.3) if { src 127.0.0.1 } | "
        "tcp-request connection reject if { src 127.0.0.1 }",
    ]
    each(
        forms,
        observe,
        more=pair(8, "tcp-request content accept", "tcp-request content reject if { path /x }")
        + defaults
        + "frontend f | bind :8009 | tcp-request connection reject | default_backend b8",
        at_once=True,
    )
    c = connect(8008)
    say("each request", [talk(c), talk(c, request("/x"))])
    say("defaults first", [fetch(9), fetch(9, source="127.0.0.2")])
    say("defaults of a listen", loads(defaults + ONE))
    say("anonymous defaults", loads(" tcp-request content accept\n" + ONE))


@probe("tcp-request inspect-delay")
def inspect_delay():
    def half_closed():
        c = sent(0)
        c.shutdown(socket.SHUT_WR)
        return lasts(c)

    def in_parts():
        c = sent(2, b"GET /x HT")
        sleep(0.5)
        c.sendall(b"TP/1.0\r\n\r\n")
        return lasts(c)

    delay = "mode tcp | tcp-request inspect-delay 2s | tcp-request content "
    wait = delay + "accept if WAIT_END"
    server(9000, lambda c: (c.sendall(b"hi"), c.shutdown(socket.SHUT_WR), rest(c)))
    balancer(
        listen(0, wait)
        + pair(1, wait, wait)
        + listen(2, delay + "reject if { path /x }")
        + listen(3, wait + " | timeout client 1s")
        + listen(4, "mode tcp | tcp-request content reject if { req.len gt 0 }")
    )
    together(
        waits=lambda: lasts(sent(0)),
        twice=lambda: lasts(sent(1)),
        half_closed=half_closed,
        full=lambda: lasts(sent(0, b"x" * 20000)),
        in_parts=in_parts,
        no_match=lambda: lasts(connect(8002)),
        not_http=lambda: lasts(sent(2, b"\0\r\n\r\n")),
        client_timeout=lambda: lasts(connect(8003)),
        no_delay=lambda: lasts(connect(8004)),
    )


@probe("action use-service")
def use_service():
    put(
        "s.lua",
        'core.register_service("t","tcp",function(a) a:send("hi") end) '
        'core.register_service("q","tcp",function(a) end) core.register_service("h","http",function(a) end)',
    )
    mirror()
    balancer(
        listen(0, "http-request use-service prometheus-exporter if { path /metrics } | http-request deny")
        + listen(1, "mode tcp | tcp-request content use-service lua.t | tcp-request content reject")
        + listen(2, "mode tcp | tcp-request content use-service lua.q")
        + listen(3, "http-request use-service lua.h"),
        "lua-load s.lua",
    )
    say("final", [status("/metrics"), status("/x")])
    say("tcp", lasts(connect(8001)))
    say("closes", lasts(connect(8002)))
    say("no response", raw(3)[:12])
    for method in "HEAD", "POST":
        say(method, raw(0, request("/metrics", method=method))[:12])
    say("no name", loads(listen(0, "http-request use-service")))


@probe("action del-header")
def del_header():
    lines = "X-Ab: 1\r\nx-ab: 2\r\nX-Abc: 3\r\nY-X-Ab: 4\r\n"
    web(9000, lambda received: body(received, lines.encode()))
    forms = ["X-Ab", "X-Ab -m str", "X-A -m beg", "AB -m end", "-AB -m sub", "^x-.b$ -m reg", "^X-A.* -m reg"]
    balancer(
        "".join(
            listen(n, f'http-request del-header {form} | http-{"after-" * (n % 2)}response del-header {form}')
            for n, form in enumerate(forms)
        )
    )
    for n, form in enumerate(forms):
        say(form, re.findall(r"[bc]: (\d)", raw(n, request(more=lines))))


@probe("action replace-path")
def replace_path():
    mirror()
    forms = [r"(.*) /foo\1", r"/foo/(.*) /\1", r"bar /x%[hdr(host)]", r"^/foo(/)?(.*) /\2", r"^/foo(.*) \1"]
    balancer("".join(listen(n, "http-request replace-path " + form) for n, form in enumerate(forms)))
    for n, form in enumerate(forms):
        for path in "/foo/bar?q=1", "http://a/foo/bar?q=/foo/", "/foo?x":
            say((form, path), content(raw(n, request(path))).split("\r")[0])


@probe("action auth")
def auth():
    put("e", "HTTP/1.1 401 Own\r\nwww-authenticate: A\r\nWWW-Authenticate: B\r\nx: y\r\ncontent-length: 3\r\n\r\nown")
    forms = [
        "http-request auth | http-request deny",
        'http-request auth realm "a b"',
        "errorfile 401 e | http-request auth",
        "option http-use-proxy-header | http-request auth",
        "http-error status 401 content-type a/b lf-string %[path] hdr www-authenticate C | http-request auth",
    ]
    balancer("".join(listen(n, form) for n, form in enumerate(forms)))
    for n, form in enumerate(forms):
        say(form, raw(n))
    c = connect()
    say("kept", [talk(c)[:12], talk(c)[:12]])


@probe("redirect")
def redirect():
    forms = [
        "redirect location /a%20b%[path] drop-query",
        "redirect prefix /p code 301",
        "redirect prefix / drop-query append-slash code 303",
        "redirect prefix /p append-slash",
        "redirect scheme https code 307",
        "redirect scheme https drop-query code 308",
        "redirect location / set-cookie A=1",
        "redirect location / clear-cookie A=",
        "redirect location / set-cookie-fmt A=%[src]",
        "redirect location /l?x keep-query",
        "http-request redirect location %[hdr(no)] ignore-empty",
        "http-request redirect prefix %[str(/)]",
        "redirect location /l append-slash",
    ]
    web(9000)
    balancer("".join(listen(n, form) for n, form in enumerate(forms)))
    for n, form in enumerate(forms):
        say(
            form,
            [
                re.sub(r"HTTP/1.1|content-length: 0|\r\n", "", raw(n, r))
                for r in [
                    request("/x?q"),
                    request("/x/"),
                    request("*", method="OPTIONS"),
                    request("http://a"),
                    b"GET /? HTTP/1.0\r\n\r\n",
                ]
            ],
        )
    say("code 304", loads(listen(0, "redirect location / code 304")))


@probe("userlist user", "fetch http_auth")
def user():
    crypt = ctypes.CDLL("libcrypt.so.1").crypt
    crypt.restype = ctypes.c_char_p
    salts = ["ab", "$1$abc", "$5$abc", "$6$rounds=1000$abc", "$2b$04$" + "a" * 21 + "e", "$y$j9T$abcdefgh"]
    os.mkdir("jail")
    balancer(
        "userlist u\n group g users u0,u1\n group h\n user p insecure-password a:b groups g,h\n user none\n"
        + "".join(f" user u{n} password '{crypt(b'pw', salt.encode()).decode()}'\n" for n, salt in enumerate(salts))
        + listen(
            0,
            "http-request return status 201 if { http_auth_group(u) g } | "
            "http-request return status 200 if { http_auth(u) } | http-request deny",
        ),
        "chroot jail",
    )
    for name, password in [(f"u{n}", "pw") for n in range(6)] + [("p", "a:b"), ("P", "a:b")]:
        say(name, [status(more=login(f"{name}:{tried}")) for tried in (password, "no")])
