"""The manual's two logins, on a balancer alone. All its peers are on the loopback of one host."""
import base64
import contextlib
import http.server
import json
import os
import re
import shutil
import subprocess
import threading
import time
import urllib.parse

import pytest

from lab.network import Host
from lab.system import CACHE, PROGRAM, REPOSITORY, WORK, require, run

SITE, ISSUER = "http://127.0.0.1:8080", "http://127.0.0.1:9000"
FILE = """defaults
  mode http
  timeout connect 1s
  timeout client 30s
  timeout server 2s
backend web
  server web1 127.0.0.1:8081
frontend https
  bind 127.0.0.1:8080
  default_backend web
"""
OAUTH2_PROXY = shutil.which("oauth2-proxy", path=f"{os.environ['PATH']}:{CACHE}/oauth2-proxy/bin")
FORGED = ("-H", "X-Auth-Request-Email: root@shop.test", "-H", "Remote_User: root", "-H", "X-Forwarded-User: root")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def send(self, status, body="", *headers):
        self.send_response(status)
        for name, value in *headers, ("content-length", len(body)):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def send_json(self, content):
        self.send(200, json.dumps(content), ("content-type", "application/json"))

    def read_body(self):
        return self.rfile.read(int(self.headers.get("content-length", 0))).decode()

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def log_message(self, *_):
        pass


class Application(Handler):
    """Tells what it has got."""

    def do_GET(self):
        self.send_json({"path": self.path, "body": self.read_body(),
                        "headers": [f"{name.lower()}: {value}" for name, value in self.headers.items()]})

    def do_POST(self):
        self.do_GET()


def encoded(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Provider(Handler):
    """OpenID Connect, at which everybody is the same user."""

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/authorize":
            asked = dict(urllib.parse.parse_qsl(query))
            back = urllib.parse.urlencode({"code": "1", "state": asked["state"]})
            self.send(302, "", ("location", f"{asked['redirect_uri']}?{back}"))
        elif path == "/keys":
            modulus = run(["openssl", "rsa", "-in", WORK / "key", "-noout", "-modulus"]).strip().partition("=")[2]
            self.send_json({"keys": [{"kty": "RSA", "kid": "1", "n": encoded(bytes.fromhex(modulus)), "e": "AQAB"}]})
        else:
            self.send_json({"issuer": ISSUER, "authorization_endpoint": f"{ISSUER}/authorize",
                            "token_endpoint": f"{ISSUER}/token", "jwks_uri": f"{ISSUER}/keys",
                            "id_token_signing_alg_values_supported": ["RS256"]})

    def do_POST(self):
        self.read_body()
        claims = {"iss": ISSUER, "aud": "shop", "sub": "7", "email": "user@shop.test", "exp": int(time.time()) + 600}
        signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", WORK / "key"], input=signed.encode(),
                                   capture_output=True, check=True).stdout
        self.send_json({"access_token": "a", "refresh_token": "r", "token_type": "Bearer", "expires_in": 600,
                        "id_token": f"{signed}.{encoded(signature)}"})


class Service(Handler):
    """A service for forward authentication that does what the request's first path segment says."""

    def do_GET(self):
        match self.headers["x-forwarded-uri"].split("/")[1]:
            case "allow":
                asked = [self.command, self.path, *(",".join(self.headers.get_all(name, ["-"])) for name in (
                    "x-forwarded-method", "x-forwarded-host", "x-forwarded-for", "x-forwarded-proto", "cookie",
                    "content-length", "x-auth-request-email"))]
                self.send(204, "", ("remote-user", " ".join(asked)), ("x-team", "a"), ("x-private", "b"),
                          ("authorization", self.headers.get("authorization", "none")),
                          ("set-cookie", "a=1"), ("set-cookie", "b=2"))
            case "redirect":
                self.send(303, "", ("location", "https://login.shop.test/"), ("set-cookie", "state=1"))
            case "chunks":
                self.wfile.write(b"HTTP/1.1 100 A\r\n\r\nHTTP/1.1 403 B\r\ntransfer-encoding: chunked\r\n\r\n1\r\nn")
                time.sleep(0.2)
                self.wfile.write(b"\r\n1\r\no\r\n0\r\n\r\n")
            case "large":
                self.send(403, "x" * 100_000)
            case "hang":
                time.sleep(4)
                self.send(200)
            case "cut":
                self.wfile.write(b"HTTP/1.1 200 OK\r\nremote-user: a")
            case "junk":
                self.wfile.write(b"200 OK\r\n\r\n")
            case status:
                self.send(int(status), "no", ("www-authenticate", "Basic"))


class Bench:
    def __init__(self, lines, servers):
        self.host = Host("site")
        for port, handler in {8081: Application, **servers}.items():
            with self.host.entered():
                server = http.server.ThreadingHTTPServer(("127.0.0.1", port), handler)
            threading.Thread(target=server.serve_forever, daemon=True).start()
        (WORK / "haproxy.cfg").write_text(FILE + lines)
        self.start(8080, PROGRAM, "balancer", "-db", "-f", WORK / "haproxy.cfg")

    def start(self, port, *command):
        process = self.host.spawn(*command)
        require(30, lambda: f":{port} " in self.host.run("ss", "-Hltn"), f"port {port} listens")
        return process

    def get(self, path, *options):
        """The last status, the headers of all responses in lower case, and the last body."""
        text = self.host.run("curl", "-sm9", "--noproxy", "*", "--path-as-is", "-D", WORK / "headers",
                             "-w", "%{http_code}", *options, SITE + path)
        return int(text[-3:]), (WORK / "headers").read_text().lower(), text[:-3]


def recipe():
    """The manual's lines for single sign-on, from the frontend's rules on."""
    page = (REPOSITORY / "docs/daily.md").read_text()
    return re.findall(r"    frontend https\n(      http-request forward-auth .*\n(?:    .*\n)+)", page)[0]


def identity_in(body):
    return [line for line in json.loads(body)["headers"] if line.startswith(("x-", "remote"))]


def test_password():
    hashed = run(["openssl", "passwd", "-6", "secret"]).strip()
    bench = Bench(f"""  http-request auth realm staff unless {{ http_auth(staff) }}
userlist staff
  user admin password '{hashed}'
""", {})
    status, headers, _ = bench.get("/")
    assert status == 401 and 'www-authenticate: basic realm="staff"' in headers
    logins = "admin:secret", "admin:wrong", "root:secret"
    assert [bench.get("/", "-u", login)[0] for login in logins] == [200, 401, 401]


@pytest.mark.parametrize("protocol", ["--http1.1", "--http2-prior-knowledge"], ids=["http1", "http2"])
def test_only_the_service_lets_a_request_pass(protocol):
    bench = Bench("""  http-request forward-auth sso /check login /start?a=b header X-Team unless { path /public }
backend sso
  server dead 127.0.0.1:4179
  server alive 127.0.0.1:4180
""", {4180: Service})

    def get(path, *options):
        return bench.get(path, protocol, *FORGED, "-H", "X-Team: root", *options)

    for _ in range(2):
        status, headers, body = get("/allow", "-d", "x" * 50_000, "-b", "s=1", "-H", "X-Forwarded-Host: other")
        assert (status, json.loads(body)["body"]) == (200, "x" * 50_000)
        assert identity_in(body) == ["x-forwarded-host: other",
                                     "remote-user: GET /check POST 127.0.0.1:8080 127.0.0.1 http s=1 - -", "x-team: a"]
        assert "set-cookie: a=1" in headers and "set-cookie: b=2" in headers
    assert identity_in(get("/public")[2]) == []

    status, headers, _ = get("/redirect")
    assert status == 303 and "location: https://login.shop.test/" in headers and "set-cookie: state=1" in headers
    status, headers, _ = get("/401/a?b=c&d")
    assert status == 302 and "location: /start?a=b&rd=%2f401%2fa%3fb%3dc%26d" in headers
    status, headers, _ = get("/401", "-d", "a")
    assert status == 401 and "www-authenticate: basic" in headers
    refusals = [get(path)[::2] for path in ("/chunks", "/404", "/large")]
    assert refusals == [(403, "no"), (404, "no"), (403, "x" * 100_000)]
    assert [get(path)[0] for path in ("/500", "/hang", "/cut", "/junk", "/allow")] == [503, 503, 503, 503, 200]


def test_forged_identity_is_dropped_on_every_way_to_the_application():
    bench = Bench("""  use_backend admin if { path_beg /allow }
backend admin
  http-request forward-auth sso /check
  server web1 127.0.0.1:8081
backend sso
  server alive 127.0.0.1:4180
listen other
  bind 127.0.0.1:8082
  server web1 127.0.0.1:8081
frontend stream
  mode tcp
  bind 127.0.0.1:8083
  default_backend web
frontend certified
  bind 127.0.0.1:8084
  http-request set-header Remote-Name certified
  default_backend web
""", {4180: Service})
    assert identity_in(bench.get("/allow", *FORGED)[2])[0].startswith("remote-user: GET /check")
    for port, identity in (8080, []), (8082, []), (8083, []), (8084, ["remote-name: certified"]):
        # The later requests use the same connection.
        bodies = bench.host.run("curl", "-sm9", "--noproxy", "*", "-w", "\n", *FORGED, f"127.0.0.1:{port}/[1-3]")
        assert [identity_in(body) for body in bodies.splitlines()] == [identity] * 3


GUARD = "http-request forward-auth sso /check header Authorization header X-Team"
IS_BOARD, IS_API = "{ hdr(host) -i board.test }", "{ req.hdr(host),host_only -i api.test }"
TOKEN = ("-H", "Authorization: Bearer key", "-H", "X-Team: root", "-H", "Remote-User: root")


@pytest.mark.parametrize("in_frontend, in_backend", [
    ("", GUARD), (f"{GUARD} if {IS_BOARD}", ""), (f"{GUARD} if {{ hdr_beg(host) board. }} {{ path /allow }}", ""),
    (f"{GUARD} unless {IS_API} || {{ hdr(host) site.test }}", "")], ids=["backend", "name", "prefix", "unless"])
def test_login_affects_only_what_it_guards(in_frontend, in_backend):
    bench = Bench(f"""  {in_frontend}
  use_backend sso if {{ path_beg /oauth2/ }}
  use_backend board if {IS_BOARD}
  use_backend api if {IS_API}
backend board
  {in_backend}
  server board1 127.0.0.1:8085
backend api
  http-request deny unless {{ hdr(authorization) -m found }}
  server api1 127.0.0.1:8086
listen by-name
  bind 127.0.0.1:8082
  server board1 localhost:8085 resolve-prefer ipv4
listen moved
  bind 127.0.0.1:8083
  server board1 127.0.0.1:8086
listen page
  bind 127.0.0.1:8404
  stats uri /
  stats auth admin:secret
backend sso
  server alive 127.0.0.1:4180
global
  stats socket {WORK}/admin.sock level admin
""", {4180: Service, 8085: Application, 8086: Application})

    def claims(body):
        lines = json.loads(body)["headers"]
        return sorted(line.split(" /")[0] for line in lines if re.match("auth|x-team|remote", line))

    def claims_at(port):
        return claims(bench.host.run("curl", "-sm9", "--noproxy", "*", *TOKEN, f"127.0.0.1:{port}/"))

    sent = ["authorization: Bearer key", "remote-user: root", "x-team: root"]
    assert claims(bench.get("/", "-H", "Host: api.test", *TOKEN)[2]) == sent
    # The service gives the client's token back, which it must have seen for that.
    assert claims(bench.get("/allow", "-H", "Host: board.test", *TOKEN)[2]) \
        == ["authorization: Bearer key", "remote-user: GET", "x-team: a"]
    assert (claims_at(8082), claims_at(8083)) == ([], sent)
    bench.host.run("sh", "-c", f"echo 'set server moved/board1 addr 127.0.0.1 port 8085' | socat - {WORK}/admin.sock")
    assert claims_at(8083) == []
    assert "<html" in bench.host.run("curl", "-sfm9", "--noproxy", "*", "-u", "admin:secret", "127.0.0.1:8404/")


@pytest.mark.parametrize("condition, losing", [
    ("{ path_beg /admin }", "'web'"), ("{ path_beg /api/v2 }", "'api'"), (IS_BOARD, "'web', 'api'")],
    ids=["other-path", "same-path", "name"])
def test_lost_tokens_are_named(condition, losing):
    (WORK / "haproxy.cfg").write_text(f"""{FILE}  {GUARD} if {condition}
  use_backend api if {{ path_beg /api/ }}
backend api
  server api1 127.0.0.1:8086
backend sso
  server alive 127.0.0.1:4180
""")
    checked = subprocess.run([PROGRAM, "balancer", "-c", "-f", WORK / "haproxy.cfg"], capture_output=True, text=True,
                             check=True)
    assert f"without this login in {losing}, because" in checked.stderr


def test_rules_believe_no_claim():
    bench = Bench(f"""  http-request forward-auth sso /check if {IS_BOARD}
  use_backend sso if {{ path_beg /oauth2/ }}
  use_backend board if {IS_BOARD}
  http-request return status 418 if {{ hdr(Remote-User) root }}
backend board
  server board1 127.0.0.1:8085
backend sso
  server alive 127.0.0.1:4180
""", {4180: Service})
    assert bench.get("/", *TOKEN)[0] == 200


@pytest.mark.parametrize("sent", [(), ("-H", "X-Forwarded-Proto: https")], ids=["plain", "claimed"])
def test_service_gets_the_scheme_of_the_rules(sent):
    bench = Bench("""  http-request set-header X-Forwarded-Proto https if { path /allow/secure }
  http-request forward-auth sso /check
backend sso
  server alive 127.0.0.1:4180
""", {4180: Service})
    users = [identity_in(bench.get(path, *sent)[2])[-1] for path in ("/allow/secure", "/allow")]
    assert [user.split()[6] for user in users] == ["https", "http"]


def test_way_around_the_login_is_refused():
    def refusal(lines):
        (WORK / "haproxy.cfg").write_text(FILE + lines)
        checked = subprocess.run([PROGRAM, "balancer", "-c", "-f", WORK / "haproxy.cfg"], capture_output=True,
                                 text=True, check=False)
        assert checked.returncode == 1
        return checked.stderr

    assert "must be the first one of 'https'" in refusal("  use_backend web if { hdr(host) shop.test }\n" + recipe())
    for route in "", "  use_backend %[req.hdr(host)]\n":
        assert "no 'use_backend sso' of 'https'" in refusal(re.sub(r".*use_backend.*\n", route, recipe()))


def test_application_that_is_its_own_login_needs_no_route():
    rule = "http-request forward-auth web /auth/check login /auth/login unless { path_beg /auth/ }"
    (WORK / "haproxy.cfg").write_text(f"{FILE}  {rule}\n")
    checked = subprocess.run([PROGRAM, "balancer", "-c", "-f", WORK / "haproxy.cfg"], capture_output=True, check=False)
    assert checked.returncode == 0, checked.stderr


@pytest.mark.skipif(not OAUTH2_PROXY, reason="oauth2-proxy is not on the PATH")
def test_single_sign_on_with_oauth2_proxy():
    run(["openssl", "genrsa", "-out", WORK / "key", "2048"])
    bench = Bench(f"{recipe()}listen numbers\n  bind 127.0.0.1:8404\n  stats uri /\n", {9000: Provider})
    proxy = bench.start(
        4180, "env", "no_proxy=*", OAUTH2_PROXY, "--provider=oidc", f"--oidc-issuer-url={ISSUER}", "--client-id=shop",
        "--client-secret=s", f"--cookie-secret={'s' * 32}", "--cookie-secure=false",
        "--cookie-refresh=2s", "--email-domain=shop.test", "--set-xauthrequest",
        f"--redirect-url={SITE}/oauth2/callback")

    def await_state(state):
        require(20, lambda: re.search(f"(?m)^sso,oauth2,.*,{state},", bench.host.run(
            "curl", "-sm9", "--noproxy", "*", "127.0.0.1:8404/;csv")), f"the service is {state}")

    await_state("UP")
    jar = "-b", WORK / "jar", "-c", WORK / "jar"
    assert bench.get("/admin", *FORGED)[0] == bench.get("/admin", "-b", "_oauth2_proxy=a|1|b")[0] == 302
    assert bench.get("/admin", "-d", "a")[0] == 401
    assert "headers" not in bench.get("/oauth2/../admin")[2]

    status, _, body = bench.get("/admin/users?page=2&q=a%20b", "-L", *jar, *FORGED)
    assert (status, json.loads(body)["path"]) == (200, "/admin/users?page=2&q=a%20b")
    assert sorted(identity_in(body)) == ["x-auth-request-email: user@shop.test", "x-auth-request-user: 7"]
    time.sleep(4)
    status, headers, _ = bench.get("/admin", *jar)
    assert status == 200 and "set-cookie: _oauth2_proxy=" in headers

    proxy.kill()
    proxy.wait()
    assert bench.get("/admin", *jar)[0] == 503
    await_state("DOWN")
