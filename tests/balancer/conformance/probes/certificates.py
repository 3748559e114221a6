"""Which certificate is presented, and which is trusted."""

import os
import ssl

from engine import put

from .balancer import ONE, balancer, each, each_global, listen, loads, probe, say, stop
from .clients import content, fetch, handshake, head, talk, tls
from .servers import body, certificate, must, tls_server, web


def subjects(n, *names):
    return [handshake(n, f"-servername {name}" if name else "", r"subject=CN ?= ?(.*)") for name in names]


def tls_bind(n, form):
    return listen(n, bind="ssl " + form)


def admits(n, file, name="localhost"):
    try:
        return content(talk(tls(n, name, file))) == "ok"
    except (ssl.SSLError, ConnectionResetError):
        return False


@probe("bind crt", "global crt-base")
def crt():
    certificate("ca")
    certificate("b.test", "-addext subjectAltName=DNS:alt.test")
    certificate("*.w.test")
    certificate("hidden")
    certificate("a.test", "-CA ca.pem")
    must("mkdir -p base/all empty issuers; cp c base/all/1; cp k base/all/1.key; cp b.test.pem base/all/2")
    must("cp ?.w.test.pem base/all/3; cp hidden.pem base/all/.0; openssl x509 -in ca.pem -out issuers/ca")
    forms = ["crt all", "crt /run/w/b.test.pem crt all crt all/1"]
    each(
        forms,
        lambda n: subjects(n, "", "A.test", "b.test", "alt.test", "x.w.test", "x.y.w.test", "hidden"),
        tls_bind,
        "crt-base /run/w/base | issuers-chain-path issuers",
    )
    say("shared chain", handshake(0, pattern=r"\d s:.*"))
    for form in "", "crt empty", "crt empty strict-sni", "crt c":
        say("loads " + form, loads(tls_bind(0, form)))
    for suffix, text in ("ocsp", ""), ("ocsp", "bad"), ("sctl", "bad"):
        put(f"b.test.pem.{suffix}", text)
        say((suffix, text), loads(tls_bind(0, "crt b.test.pem")))
        os.remove(f"b.test.pem.{suffix}")


@probe("bind default-crt")
def key_types():
    certificate("rsa", key="rsa:2048")
    certificate("ec")
    must("cp rsa.pem both.rsa; cp ec.pem both.ecdsa")
    put("stars", "rsa.pem *\nec.pem *\n")
    put("bundle", "both *\n")
    forms = ["crt both", "crt-list stars", "crt-list bundle", "default-crt rsa.pem default-crt ec.pem"]
    each(
        forms,
        lambda n: [handshake(n, "-sigalgs " + kind, "subject=.*") for kind in ("RSA-PSS+SHA256", "ECDSA+SHA256")],
        tls_bind,
    )


@probe("bind crt-list", "bind strict-sni")
def crt_list():
    for name in "abc":
        certificate(name)
    put(
        "list",
        "# comment\n\na.pem\nb.pem *.w.test !no.w.test\nc.pem [alpn x] exact.w.test\nc.pem [verify required] closed\n",
    )
    web(9000)
    forms = ["crt-list list alpn y ca-file a.pem", "crt-list list ca-file a.pem strict-sni"]
    each(forms, lambda n: subjects(n, "", "a", "b", "x.w.test", "no.w.test", "exact.w.test"), tls_bind)
    say("inherited", [tls(0, name, alpn=["x", "y"]).selected_alpn_protocol() for name in ("a", "exact.w.test")])
    say("verify", [admits(0, file, name) for name in ("a", "closed") for file in (None, "a.pem", "b.pem")])


@probe("bind verify", "bind ca-file", "global ca-base")
def client_certificates():
    for name in "localhost", "a", "b", "c", "d":
        certificate(name)
    must("mkdir -p base/all; cp a.pem base/all/a.crt; cp b.pem base/all/b.cer; cp c.pem base/all/.c.pem")
    must("cp d.pem base/all/d.old")
    web(9000)
    forms = [
        "ca-file all",
        "verify none ca-file all",
        "verify optional ca-file all/a.crt",
        "verify required ca-file all",
        "verify required ca-file /run/w/d.pem",
        "verify required ca-file all/a.crt ca-verify-file all/b.cer",
        "verify required ca-file all crt-ignore-err 18",
        "verify required ca-file all crt-ignore-err 10",
        "verify required ca-file @system-ca",
    ]
    each(
        forms,
        lambda n: [admits(n, file) for file in (None, "a.pem", "b.pem", "c.pem", "d.pem")],
        lambda n, form: tls_bind(n, "crt localhost.pem " + form),
        "ca-base /run/w/base",
    )


@probe("server ssl", "server verify", "server sni", "server verifyhost", "server ca-file", "global ssl-server-verify")
def server_certificates():
    def serve(c):
        while head(c):
            c.sendall(body(str(c.asked).encode()))

    certificate("other")
    certificate(options="-addext subjectAltName=DNS:alt")
    tls_server(9000, serve)
    trusted = "ca-file localhost.pem "
    forms = [
        "verify none sni hdr(k)",
        "ca-file other.pem",
        trusted,
        trusted + "sni hdr(k)",
        trusted + "verifyhost wrong",
        trusted + "verifyhost wrong sni hdr(k)",
        trusted + "verifyhost alt",
    ]
    stop(
        each(
            forms,
            lambda n: [fetch(n, more=header + "\r\n") for header in ("x: 1", "k: localhost", "k: alt", "k: wrong")],
            lambda n, form: listen(n, "retries 0 | http-reuse always", "ssl no-ssl-reuse " + form),
        )
    )
    proxies = (
        " retries 0\n" + listen(0, "", "ssl ca-file other.pem") + listen(1, "", "ssl ca-file other.pem verify required")
    )
    each_global(["ssl-server-verify none", "ssl-server-verify required"], proxies, lambda: (fetch(0), fetch(1)))
    balancer(proxies, args=["-dV"])
    say("-dV", (fetch(0), fetch(1)))


@probe()
def keytype():
    for n, form in enumerate(
        ["", "keytype RSA", "keytype RSA\n bits 3072", "keytype ECDSA\n curves P-256", "keytype DSA"]
    ):
        say(
            repr(form),
            loads(
                f"acme a\n directory https://127.0.0.1:1/\n account-key k{n}\n {form}\n" + ONE,
                "expose-experimental-directives",
            ),
        )
