"""Drawn spellings of names and paths, before a real nginx and Apache that have an open and a private site."""
import base64
import os
import random
import re
import socket
import ssl

import pytest

from lab.manual.pages import site_file
from lab.network import Host
from lab.system import PROGRAM, REPOSITORY, WORK, require, run

WWW, INTRA, SERVER = "www.example.com", "intra.example.com", 8080
SEED, DRAWS = int(os.environ.get("BUOY_SEED_FROM", "1")), int(os.environ.get("BUOY_SEEDS", "4000"))
LOGIN = f"Authorization: Basic {base64.b64encode(b'admin:secret').decode()}\r\n"
# What `buoy site add` writes, with the manual's login, and its route by path.
ROUTE = f"""  use_backend {INTRA} if {{ req.hdr(host),host_only -i {INTRA} }}
  use_backend api if {{ path_beg /a/ }}
"""
PRIVATE_SITE = f"""backend api
  acl own_name req.hdr(host),host_only -i {WWW}
  http-request deny deny_status 421 unless own_name
  server api1 127.0.0.1:{SERVER}
backend {INTRA}
  http-request auth realm staff unless {{ http_auth(staff) }}
  server intra1 127.0.0.1:{SERVER}
userlist staff
  user admin insecure-password secret
"""


def start_nginx(host, sites):
    servers = "".join(f"server {{ listen {SERVER}; server_name {name}; root {WORK}/{name}; }}\n" for name in sites)
    (WORK / "nginx.conf").write_text(f"""daemon off; master_process off; user root; pid {WORK}/pid; events {{}}
        http {{ access_log off; add_header X-Got $request_uri always; {servers} }}""")
    host.spawn("nginx", "-e", WORK / "errors", "-c", WORK / "nginx.conf")


def start_apache(host, sites):
    modules = "".join(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so\n"
                      for name in ("mpm_event", "authz_core", "dir", "headers"))
    hosts = "".join(f"<VirtualHost *>\nServerName {name}\nDocumentRoot {WORK}/{name}\nAllowEncodedSlashes On\n"
                    "</VirtualHost>\n" for name in sites)
    (WORK / "apache.conf").write_text(f"""{modules}ServerName localhost\nListen 127.0.0.1:{SERVER}\nPidFile {WORK}/pid
        DefaultRuntimeDir {WORK}\nErrorLog {WORK}/errors\nUser nobody\nGroup nogroup
        Header always set X-Got "expr=%{{THE_REQUEST}}"\n{hosts}""")
    host.spawn("apache2", "-X", "-f", WORK / "apache.conf")


def path_rule():
    page = (REPOSITORY / "docs/daily.md").read_text()
    return re.findall(r"(?m)^    (  http-request auth .*path_reaches.*\n)", page)[0]


def without_name_check(config):
    """0.10.0 wrote such a file."""
    return re.sub(r".*(own_name|set-header Host).*\n", "", config)


class Sites:
    """The tutorial's file with a second site. The server's default site is the first of `sites`."""

    def __init__(self, start, sites, edit=lambda config: config):
        self.host = Host("site")
        for page, text in (f"{WWW}/index.html", "open"), (f"{WWW}/admin/index.html", "private"), \
                (f"{WWW}/admin/a.txt", "private"), (f"{WWW}/a/b.txt", "open"), (f"{INTRA}/index.html", "private"):
            (WORK / page).parent.mkdir(parents=True, exist_ok=True)
            (WORK / page).write_text(text)
        run(["chmod", "-R", "a+rX", WORK])
        start(self.host, sites)
        run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={WWW}", "-keyout",
             WORK / "site.pem.key", "-out", WORK / "site.pem"])
        config = re.sub(r"  (log|stats socket|user|group|server web2) .*\n", "", site_file())
        config = config.replace("/etc/haproxy", str(WORK)).replace("192.168.4.21", "127.0.0.1")
        for line, above in ("  bind :443", "  bind :81\n"), ("  default_backend", path_rule() + ROUTE):
            config = config.replace(line, above + line)
        (WORK / "haproxy.cfg").write_text(edit(config + PRIVATE_SITE))
        require(30, lambda: f":{SERVER} " in self.host.run("ss", "-Hltn"), "the server listens")
        self.host.spawn(PROGRAM, "balancer", "-db", "-f", WORK / "haproxy.cfg")
        require(30, lambda: ":81 " in self.host.run("ss", "-Hltn"), "the balancer listens")

    def ask(self, head, port=81):
        with self.host.entered(), socket.create_connection(("127.0.0.1", port), 30) as client:
            client.sendall(f"{head}Connection: close\r\n\r\n".encode("latin-1"))
            return client.makefile("rb").read().decode("latin-1")

    def get(self, path, name=WWW, more=""):
        return self.ask(f"GET {path} HTTP/1.1\r\nHost: {name}\r\n{more}")


def draw_name(rng, name):
    name = "".join(rng.choice([sign, sign.upper()]) for sign in name) if rng.random() < 0.3 else name
    return name + "".join(rng.choice([".", ".", ":", ":80", ":443", ":080", ":x", "..", " ", "\t", "%2e", ",a", "@a"])
                          for _ in range(rng.choice([0, 1, 1, 2, 3])))


def draw_path(rng, segments):
    def encoded(text):
        return "".join(rng.choice([f"%{ord(sign):02x}", f"%{ord(sign):02X}"]) if rng.random() < 0.15 else sign
                       for sign in text)

    detours = ["/", "/.", "/a/..", "/x/y/../..", "/a//..", "/admin/..", "/..", "/a;b/..", "/;", "\\", "/%zz/..", "/..."]
    path = "".join("".join(rng.choices(detours, k=rng.choice([0, 0, 1, 2]))) + f"/{segment}" for segment in segments)
    return "/" + encoded(path[1:]) + rng.choice(["", "", "", "?a=/..", "#a", "/.", "/a/..", "%00", ";a"])


def draw_request(rng):
    name, segments = rng.choice([(INTRA, [""]), (WWW, ["admin", ""]), (WWW, ["admin", "a.txt"]), ("127.0.0.1", [""]),
                                 ("other.test", [""]), ("[::1]", [""]), ("", [""]), (WWW, [""])])
    name, path = draw_name(rng, name), draw_path(rng, segments)
    return rng.choice([f"GET {path} HTTP/1.1\r\nHost: {name}\r\n"] * 5 + [
        f"GET http://{name}{path} HTTP/1.1\r\nHost: {name}\r\n", f"GET http://{name}{path} HTTP/1.0\r\n",
        f"GET http://a@{name}{path} HTTP/1.0\r\n", f"GET http://{name}{path} HTTP/1.1\r\nHost: {WWW}\r\n",
        f"GET {path} HTTP/1.0\r\n", f"GET {path} HTTP/1.1\r\nHost: {WWW}\r\nHost: {name}\r\n"])


@pytest.mark.parametrize("start", [start_nginx, start_apache], ids=["nginx", "apache"])
@pytest.mark.parametrize("is_new", [True, False], ids=["new", "earlier"])
def test_no_spelling_passes_the_login(start, is_new):
    """Only a new file can guard a private site that is the server's default."""
    sites = Sites(start, [INTRA, WWW]) if is_new else Sites(start, [WWW, INTRA], without_name_check)
    rng = random.Random(SEED)
    heads = sorted({draw_request(rng) for _ in range(DRAWS)})
    assert [head for head in heads if sites.ask(head).endswith("private")] == []
    private = [head for head in heads if sites.ask(head, SERVER).endswith("private")]
    admitted = [head for head in private if sites.ask(head + LOGIN).endswith("private")]
    print(f"{len(heads)} requests, {len(private)} are private at the server, {len(admitted)} pass with the login")
    assert len(admitted) > len(heads) / 50

    for path in "//a//b.txt", "/a%2Fb.txt", "/a/%2e/b.txt?u=http://x//y%2F", "/a/x/../%62.txt":
        response = sites.get(path)
        assert response.endswith("open") and re.search(rf"(?mi)^x-got: (GET )?{re.escape(path)}\s", response), response


def test_file_of_init_is_safe_as_it_is():
    def echo(config):
        return config.replace("  server web1", "  http-request return status 200 content-type text/plain "
                              "lf-string %[req.hdr_names] if { path /names }\n  server web1")

    sites = Sites(start_nginx, [INTRA, WWW], echo)
    assert [sites.get("/", name)[9:12] for name in ("evil.test", "example.com", f"a.{WWW}", f"{WWW}.:443")] \
        == ["421", "421", "421", "200"]
    assert all(sites.get("/", name).endswith("open") for name in ("127.0.0.1", "[fd00::a]:81"))

    claims = ("Proxy", "X_Forwarded_For", "X-Forwarded_Host", "X.Real.IP", "X_Real_IP", "Client-IP", "True-Client-IP",
              "X-Original-URL", "X_Rewrite_URL", "Forwarded")
    others = "Proxy-Id", "X-Client-IPs", "X-Original-Size", "X_Token"
    names = sites.get("/names", more="".join(f"{name}: a\r\n" for name in claims + others)).rpartition("\n")[2]
    assert set(names.split(",")) == {"host", "x-forwarded-for", "x-forwarded-proto", *map(str.lower, others)}

    def shakes_hands(cipher):
        context = ssl._create_unverified_context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(cipher)
        with sites.host.entered(), socket.create_connection(("127.0.0.1", 443), 30) as client:
            try:
                return bool(context.wrap_socket(client))
            except ssl.SSLError:
                return False

    known = run(["openssl", "ciphers", "-s", "-tls1_2", "HIGH:!aNULL"]).strip().split(":")
    offered = list(filter(shakes_hands, known))
    assert "AES128-GCM-SHA256" in known and "ECDHE-RSA-AES128-GCM-SHA256" in offered
    assert all(cipher.startswith("ECDHE-") for cipher in offered), offered
