"""The tables of settings, options, TLS and the runtime API, and of what has changed since HAProxy 2.6."""

import base64
import re
import ssl
import time
from pathlib import Path

from engine import CLIENT_TLS, REPLIES, SEEN, P, ask, compare, connect, http1, keywords, put, reply, request, sh
from inputs import COMMON, SETTINGS, TABLE, VARIES
from tables import all_fetches, exchange, outcomes, site, traffic


def lines_of(text):
    return " " + text.replace(" ;; ", "\n ")


def file(name):
    return Path(name).read_text()


def issue(name, subject):
    sh(
        f"openssl req -x509 -newkey rsa:2048 -nodes -keyout {name}.k -out {name}.c -CA ca.pem "
        f'-CAkey ca.key -set_serial 7 -subj "{subject}"; cat {name}.c ca.pem {name}.k >{name}.pem'
    )


def changes():
    """Old keywords whose text differs between the manuals of 2.6 and 3.2. Other tables have the remaining ones."""
    issue("signer", "/CN=signer")
    sh("mkdir nothing; openssl rsa -in signer.k -RSAPublicKey_out -out pkcs1.pub")
    signature = sh("printf e30.e30 | openssl dgst -sha256 -sign signer.k | basenc -w0 --base64url | tr -d =")
    samples = [
        f"str(e30.e30.{signature}),jwt_verify(RS256,pkcs1.pub)",
        "str(1g),hex2i",
        "str(abc),bytes(3),length",
        "uuid(7),bytes(14,1)",
        "be_name",
        "url_ip",
        "url_port",
        "str(admin/s),srv_is_up",
        "req.ver",
    ]
    fronts = [f"http-request set-header n <%[{s}]>" for s in samples] + [
        "stick-table type ipv4 size 9",
        "http-request silent-drop rst-ttl 9 if FALSE",
        "http-request set-timeout client 3s ;; http-request set-header n %[cur_client_timeout]",
        "errorfile 414 page.http ;; errorfile 431 page.http",
        "errorloc 431 /e",
        "errorfile 400 page.http",
        "http-error status 414 content-type a/b string no",
        "stats uri /form ;; stats admin if TRUE",
        "bind abnsz@a@N shards by-group",
        "bind abns@b@N ssl crt nothing strict-sni",
        "bind abns@c@N thread 1/all,1/1",
        "http-request use-service prometheus-exporter if { path /metrics } ;; "
        "http-response set-header n %[status] ;; http-response pause 1",
        "http-request use-service prometheus-exporter if { path /metrics } ;; http-response deny",
    ]
    backs = [
        "timeout tarpit 1ms ;; http-request tarpit",
        "option checkcache",
        "http-request cache-use store ;; http-response cache-store store",
        "balance hash path,length ;; hash-type map-based none ;; server s 127.0.0.1:9000 ;; server t 127.0.0.1:9001",
        "balance roundrobin ;; dispatch 127.0.0.1:9001",
        "dispatch 127.0.0.1:9001 ;; use-server s if METH_POST",
        "http-request use-service prometheus-exporter if { path /metrics } ;; http-response set-header n 1",
    ]
    rows = [(t[:130].replace(signature[:40], "SIGNATURE"), site(f=lines_of(t))) for t in fronts] + [
        (f"b: {t}", site(b=lines_of(t))) for t in backs
    ]
    for rule in "set-timeout server 3s", "capture path len 9":
        rows.append(
            (
                f"listen: {rule}",
                site(" use_backend l@N", " http-response set-header n %[cur_server_timeout]")
                + f"\nlisten l@N\n bind abns@l@N\n http-request {rule}\n"
                f" http-response set-header n %[cur_server_timeout]\n server s 127.0.0.1:9000",
            )
        )
    rows.append(
        (
            "set-timeout before use_backend",
            "listen f@N\n bind :@P\n http-request set-timeout server 3s\n"
            " http-response set-header n %[cur_server_timeout]\n use_backend admin if METH_GET\n"
            " server s 127.0.0.1:9000",
        )
    )
    REPLIES["origin"] = reply(headers='Vary: Origin\r\nETag: "e"\r\n')
    columns = {
        "get": [request()],
        "metrics": [request("/metrics?scope=global")] * 2,
        "name": [request("http://shop.test:81/", host="shop.test:81")],
        "long target": [request("/" + "a" * 17000)],
        "long header": [request(headers=f"a: {'a' * 17000}\r\n")],
        "no reserve": [request(headers=f"a: {'a' * 16000}\r\n")],
        "many headers": [request(headers="a: 1\r\n" * 120)],
        "two origins": [request("/o", "reply: origin\r\nOrigin: a\r\nOrigin: b\r\n")] * 2,
    }
    for h in [
        "a: 1",
        "Origin: http://shop.test",
        "Origin: https://SHOP.test",
        "Origin: http://shop.test:81",
        "Origin: http://other.test",
        "Origin: null",
        "Referer: http://shop.test/a",
        "Referer: http://other.test/shop.test",
        "Referer: /a",
        "Origin: http://shop.test\r\nReferer: http://other.test/",
    ]:
        columns[f"form {h}"] = [request("/form", h + "\r\n", "POST", "b=admin&s=s&action=ready")]
    compare("changes", rows, {k: exchange(http1, P, *r, source=2) for k, r in columns.items()}, COMMON, SETTINGS)


def settings():
    """Global settings and spellings of their values: which load, and what the balancer makes of them."""
    listed = re.search(r"(?m)^global\n((?:\t.*\n)+)", "\n".join(keywords("cfg")))[1].split()
    names = [
        n
        for n in listed
        if re.match(
            r"tune\.(?!quic|fail|bufsize|maxrew|lua.openlibs|stick|http.maxhdr)|max|hard-stop|grace|" r"close-spread", n
        )
    ]
    # HAProxy skips the later lines of some settings once one has a size, so the sizes come last.
    texts = [f"{n} {v}" for n in names for v in ("on", "off", "2s", "16k", "1")] + [
        "external-check preserve-env",
        "set-dumpable on",
        "set-dumpable off",
        "set-dumpable libs",
    ]
    for at in range(0, len(texts), 200):
        compare("settings", [(t, f"global\n {t}") for t in texts[at : at + 200]], {}, "listen l\n bind :8000\n")

    def info(_):
        return dict(re.findall(r"(?m)^(Maxconn|\w+RateLimit|MaxSslConns): (.*)", ask("show info")))

    for v in "100", "0100", "+100", "9k", "1.5":
        compare(
            "values",
            [(v, "listen l\n bind :@P")],
            {"info": info},
            settings="\n ".join(f"{n} {v}" for n in ("maxconnrate", "maxsessrate", "maxsslrate", "maxsslconn")),
        )


def options():
    """Options of bind and server lines, and servers with HTTP/2."""
    binds = (
        "no-alpn|alpn h2|alpn http/1.1|ssl-min-ver TLSv1.3|ssl-max-ver TLSv1.2|force-tlsv12|"
        "no-tlsv12|no-tlsv13|strict-sni|curves P-256|ecdhe secp384r1|"
        "ciphers ECDHE-ECDSA-AES128-GCM-SHA256|"
        "ciphersuites TLS_AES_128_GCM_SHA256|prefer-client-ciphers|sigalgs RSA+SHA256|"
        "no-tls-tickets|allow-0rtt|accept-proxy|defer-accept|name n id 9|mss 1200|maxconn 1|"
        "proto h1|"
        "verify required ca-file ca.pem|verify required ca-file stranger.pem|"
        "verify optional ca-file stranger.pem|"
        "verify required ca-file stranger.pem ca-ignore-err all|"
        "verify required ca-file stranger.pem ca-ignore-err X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN|"
        "verify required ca-file stranger.pem crt-ignore-err all|"
        "verify required ca-file ca.pem client-sigalgs RSA+SHA256"
    ).split("|")
    sh("openssl req -x509 -newkey rsa:2048 -nodes -keyout k -out stranger.pem -subj /CN=stranger")

    def fields(names):
        return "%B:row@N" + "".join(f"~{n}=%[{n}]" for n in names.split()) + "~end=%ts~status=%ST~to=%si~tls=%sslv"

    front = fields(
        "fc_err fc_err_str ssl_fc ssl_fc_sni ssl_fc_protocol ssl_fc_cipher ssl_fc_err ssl_c_err "
        "ssl_c_ca_err ssl_c_ca_err_depth ssl_c_verify ssl_c_s_dn(cn) so_name"
    )
    CLIENT_TLS["anonymous"] = ssl._create_unverified_context()

    def anyhow(column):
        def run(n):
            column(n)
            return {"server": " || ".join(SEEN)}

        return run

    columns = {str(tls): exchange(http1, P, request(), source=2, tls=tls) for tls in ("http/1.1", "anonymous")} | {
        "clear": anyhow(exchange(http1, P, request(), source=2))
    }
    compare(
        "binds",
        [
            (
                b,
                f"listen f@N\n bind :@P ssl crt site.pem {b}\n log-format {front}\n"
                f" error-log-format {front}\n server s 127.0.0.1:9000",
            )
            for b in binds
        ],
        columns,
    )
    servers = [
        f"9443 ssl {o}"
        for o in (
            "verify none|ca-file ca.pem|ca-file stranger.pem|ca-file ca.pem verifyhost shop.test|"
            "ca-file ca.pem verifyhost other.test|ca-file ca.pem sni str(other.test)|"
            "ca-file ca.pem sni req.hdr(host) verifyhost other.test|"
            "ca-file ca.pem sni req.hdr(none) verifyhost other.test|verify none force-tlsv12|"
            "verify none sigalgs RSA+SHA256|verify none alpn h2,http/1.1|verify none crt user.pem"
        ).split("|")
    ]
    servers += ["9", "9000 ssl verify none"] + [
        f"9000 {o}"
        for o in (
            "backup|disabled|weight 0|maxconn 1|source 127.0.0.9|max-reuse 0|pool-max-conn 0|tfo|slowstart 9s"
        ).split("|")
    ]
    back = fields("bc_err bc_err_str bc_dst ssl_bc ssl_bc_protocol ssl_bc_cipher ssl_bc_err ssl_s_s_dn")
    compare(
        "servers",
        [(s, f"listen f@N\n bind :@P\n log-format {back}\n server s 127.0.0.1:{s}") for s in servers],
        {"get": exchange(http1, P, request(), source=2)},
    )
    inner = "listen inner\n bind :8000 proto h2\n no log\n http-request set-uri %[pathq]\n server s 127.0.0.1:9000\n"
    rules = [
        "http-reuse never",
        "http-reuse always",
        "option forwardfor",
        "compression algo gzip",
        "cookie k insert",
        "http-request set-path /n",
        "http-request set-header host n.test",
        "http-response set-header n %[res.ver]",
        "retries 1 ;; retry-on 404",
    ]
    columns = {k: v for k, v in traffic().items() if k != "table"}
    compare(
        "http2-servers",
        [(r, site(b=lines_of(r + " ;; server s 127.0.0.1:8000 proto h2 cookie s"))) for r in rules],
        columns,
        inner,
    )


def places():
    """Each fetch in use_backend, and in a health check."""
    fetches = [(c, t) for c, _, t in all_fetches() if not re.match("sc|src_.*_|src_.*gp|table", c)]
    rows = [(c, site(f" no log\n use_backend admin if {{ {c} -m found }}")) for c, _ in fetches]
    compare("use_backend", rows, {k: v for k, v in outcomes().items() if k in ("tls1.2", "proxy")}, COMMON, SETTINGS)
    rows = [
        (
            c,
            f'backend b@N\n option tcp-check\n tcp-check connect\n tcp-check send "GET / HTTP/1.0\\r\\n'
            f'\\r\\n"\n tcp-check expect on-success "<%[{c}{t},json]>" string hello\n'
            f" server s 127.0.0.1:9000 check inter 2s",
        )
        for c, t in fetches
        if "f@N" not in c
    ]

    def text(n):
        for _ in range(100):
            if found := re.search("<(.*)>", ask(f"show stat b{n} 4 -1")):
                return {"value": found[1]}
            time.sleep(0.05)
        return {}

    compare("in-checks", rows, {"check": text}, COMMON + "listen l\n bind :8000\n", SETTINGS, VARIES)


def commands():
    """Commands of the runtime API at each level, and the life of certificates, crt-lists and OCSP responses."""
    issue("new", "/CN=shop.test")
    put("list", "site.pem\n")
    put("index", "V\t491231000000Z\t\t07\tunknown\t/CN=shop.test\n")
    sh(
        "openssl ocsp -index index -CA ca.pem -rsigner ca.pem -rkey ca.key -issuer ca.pem -cert "
        "new.c -ndays 1 -respout status.der"
    )
    status = base64.b64encode(Path("status.der").read_bytes()).decode()
    common = (
        COMMON
        + "listen l\n bind :8000 ssl crt-list list ca-file ca.pem verify optional\n"
        + TABLE
        + " http-request deny if { path,map(text.str) x }\n"
        " http-request return content-type t lf-string %[ssl_f_key_alg]\n"
    )
    levels = "user", "operator", "admin"
    texts = (
        "show info|show stat|show sess|show errors|show env TZ|show backend|show servers state|"
        "show servers conn|show resolvers|show peers|show cache|show events|show pools|show table|"
        "show table l|show map|show map text.str|show acl|get map text.str a|get var proc.n|"
        "get weight admin/s|"
        "show ssl cert|show ssl cert site.pem|show ssl crt-list|show ssl ca-file|"
        "show ssl ocsp-response|show tls-keys|dump ssl cert site.pem|set var proc.n int(1)|"
        "add map text.str k v|set map text.str k w|del map text.str k|prepare map text.str|"
        "clear map text.str|set table l key k|clear table l|"
        "clear counters|clear counters all|set weight admin/s 2|set server admin/s state drain|"
        "disable server admin/s|enable server admin/s|disable health admin/s|"
        "add server admin/t 127.0.0.1:9|del server admin/t|set maxconn server admin/s 9|"
        "set maxconn frontend l 9|set maxconn global 99|"
        "set rate-limit connections global 0|shutdown sessions server admin/s|disable frontend l|"
        "enable frontend l|new ssl cert x.pem|del ssl cert x.pem|new ssl ca-file x|"
        "set timeout cli 9|expert-mode on|wait 1ms"
    ).split("|")
    columns = {
        level: lambda n, level=level: {"allowed": str("Permission denied" not in ask(texts[n], level))}
        for level in levels
    }
    compare(
        "levels",
        [(t, "") for t in texts],
        columns,
        common,
        SETTINGS + "".join(f"\n stats socket /run/w/{level} level {level}" for level in levels),
    )
    steps = [
        "set table l key a data.gpc[1] 5",
        "set table l key b data.gpc[0] 5",
        "show table l data.gpc[1] gt 0",
        "show table l data.gpc[2] gt 0",
        "clear table l data.gpc[1] eq 5",
        "show table l",
        "show table l ptr 0x1",
        "set table l ptr 0x1 data.gpc[0] 1",
        "clear table l ptr 0x1",
        "echo a b",
        *(f"prompt {mode}; echo a" for mode in ("i", "p", "n", "help")),
        "show stat domain resolvers",
        "show events buf0 -0",
        r"show ssl cert \\*site.pem",
        r"show ssl ca-file \\ca.pem",
        "show sess older 1h",
        "show sess backend admin",
        "show sess server admin/s",
        "show sess frontend none",
        "show sess older",
        "show ssl cert",
        "show ssl cert site.pem",
        "show ssl crt-list -n list",
        "commit ssl cert site.pem",
        "set ssl cert site.pem <<\nnonsense\n",
        f"set ssl cert site.pem <<\n{file('new.c')}",
        "commit ssl cert site.pem",
        "abort ssl cert site.pem",
        "del ssl cert site.pem",
        "new ssl cert n.pem",
        "new ssl cert n.pem",
        "add ssl crt-list list n.pem",
        f"set ssl cert n.pem <<\n{file('new.pem')}",
        f"set ssl cert n.pem.ocsp <<\n{status}\n",
        "show ssl cert",
        "commit ssl cert n.pem",
        "add ssl crt-list list <<\nn.pem [alpn http/1.1] other.test\n",
        "show ssl cert n.pem",
        "show ssl crt-list -n list",
        "show ssl sni",
        "show ssl ocsp-response",
        f"set ssl ocsp-response {status}",
        "show ssl ocsp-response base64 n.pem",
        "set ssl ocsp-response AAAA",
        "show ssl ocsp-updates",
        "del ssl cert n.pem",
        "del ssl crt-list list n.pem",
        "del ssl cert n.pem",
        "show ssl ocsp-response",
        f"set ssl cert site.pem <<\n{file('new.pem')}",
        "commit ssl cert site.pem",
        "show ssl ca-file ca.pem",
        f"set ssl ca-file ca.pem <<\n{file('new.c')}",
        "commit ssl ca-file ca.pem",
        f"add ssl ca-file ca.pem <<\n{file('ca.pem')}",
        "commit ssl ca-file ca.pem",
        "del ssl ca-file ca.pem",
    ]

    def step(n):
        said = re.sub(r"0x\w+| (exp|shard)=\d+|\.+(?=\n)", "", ask(steps[n])).strip()
        try:
            return {"response": said, "client": http1(connect(8000, tls="http/1.1"), request())}
        except OSError:
            return {"response": said, "client": "closed"}

    compare(
        "commands",
        [(f"{n} {s.splitlines()[0][:40]}", "") for n, s in enumerate(steps)],
        {"admin": step},
        common,
        SETTINGS,
    )
