"""Real clients judge a commit: slips that no trial or probe shows, and valid commits beside trouble."""
import json
import threading
import time

import pytest

from lab.crowd import BROKEN, CLIENT, CLOSED, CONFIG, OTHER_APPLICATION, Shop
from lab.stack import HAPROXY_CFG
from lab.system import require

DOORS = {"apply": "buoy apply", "reload": "buoy reload"}


def rule(text):
    return "# rules", text


def web2(text, port=8082):
    return f"{CLIENT}:8082 cookie b", f"{CLIENT}:{port} cookie b {text}"


SLIPS = {
    "server time without a unit": ("timeout server 30s", "timeout server 30"),
    "short server time": ("timeout server 30s", "timeout server 100ms"),
    "client time without a unit": ("timeout client 30s", "timeout client 30"),
    "short time for the request": ("http-request 10s", "http-request 10"),
    "short time by a rule": ("  option httpchk", "  http-request set-timeout server 200ms\n  option httpchk"),
    "one connection and no queue": ("default-server check", "timeout queue 10\n  default-server maxconn 1 check"),
    "small buffer": ("tune.bufsize 16384", "tune.bufsize 4096"),
    "few headers": ("tune.bufsize 16384", "tune.http.maxhdr 10"),
    "rate limit for all clients together": rule(
        "stick-table type string size 9 store http_req_rate(1s)\n  http-request track-sc0 req.hdr(host)\n"
        "  http-request deny deny_status 429 if { sc_http_req_rate(0) gt 12 } !{ path / }"),
    "limit on uploads": rule("http-request deny deny_status 413 if { req.hdr_val(content-length) gt 2 }"),
    "retired server gets a weight": (f"{BROKEN} weight 0", f"{BROKEN} weight 100"),
    "backup server becomes a normal one": (f"{OTHER_APPLICATION} backup", f"{OTHER_APPLICATION} weight 100"),
    "servers that are kept ignore their cookie": ("cookie SRV insert", "ignore-persist if TRUE\n  cookie SRV insert"),
    "PROXY header": web2("send-proxy port 8082"),
    "TLS to a plain port": web2("ssl verify none no-check-ssl"),
    "HTTP/2 to a server without it": web2("proto h2 check-proto h1"),
    "closed port": web2("port 8082", CLOSED),
    "port of another application": web2("", OTHER_APPLICATION),
    "port of a broken release": web2("", BROKEN),
    "persistence is removed": ("  cookie SRV insert indirect nocache\n", ""),
    "cookie is renamed": ("cookie SRV", "cookie SERVER"),
    "cookie values are swapped": (f"cookie a\n  server web2 {CLIENT}:8082 cookie b",
                                  f"cookie b\n  server web2 {CLIENT}:8082 cookie a"),
    "cookies are dropped": ("  option httpchk",
                            "  http-request replace-header Cookie sid=[0-9]* x=1\n  option httpchk"),
    "credentials are dropped": rule("http-request del-header Authorization"),
    "scheme is wrong": ("X-Forwarded-Proto https", "X-Forwarded-Proto http"),
    "host is wrong": rule("http-request set-header Host shop.internal"),
    "content type is replaced": rule("http-request set-header Content-Type application/json"),
    "browsers count as robots": rule("http-request deny if { req.hdr(user-agent) -m sub Mozilla } !{ path / }"),
    "query is dropped": rule("http-request set-query %[str()]"),
    "responses are refused": rule("http-response deny if { status 201 }"),
}


@pytest.mark.limit(1500)
@pytest.mark.parametrize("door", DOORS)
def test_slips_that_fail_clients_do_not_stay(door):
    shop = Shop()
    shop.start_clients()
    shop.await_shoppers(300)
    stopped, missed = [], []
    for name, (old, new) in SLIPS.items():
        assert old in CONFIG
        shop.nodes[0].write(HAPROXY_CFG, CONFIG.replace(old, new))
        assert shop.nodes[0].attempt(f"buoy haproxy -c -f {HAPROXY_CFG}")[0] == 0, name
        began = time.time()
        status, output = shop.nodes[0].attempt(DOORS[door])
        took = time.time() - began
        time.sleep(0 if status else 3)
        failed = sum(not 0 < got < 400 for got in shop.shoppers_since(began))
        print(f"{name}: status {status} after {took:.1f} s, {failed} failed:", *output.splitlines()[-4:], sep="\n    ")
        if status:
            stopped.append(name)
        elif failed:
            missed.append(name)
        shop.restore()
        shop.await_shoppers(40)
    print(f"stopped {len(stopped)}, missed {missed}")
    assert len(stopped) >= 9 * len(missed) and len(stopped) >= 20


def flap(shop, stop):
    while not stop.wait(6):
        shop.trouble.write_text("8082")
        stop.wait(3)
        shop.trouble.unlink()


@pytest.mark.limit(900)
@pytest.mark.parametrize("beside", ["scanner", "flood", "flapping", "failing", "quiet"])
def test_valid_commits_stay(beside):
    shop = Shop(background=0.02 if beside == "failing" else 0)
    shop.start_clients(rate=1 / 60 if beside == "quiet" else 20)
    if beside in ("scanner", "flood"):
        shop.start_clients(beside, rate=30 if beside == "scanner" else 100)
    stop = threading.Event()
    if beside == "flapping":
        threading.Thread(target=flap, args=(shop, stop), daemon=True).start()
    time.sleep(5)
    for number in range(40):
        node = shop.nodes[number % 2]
        change = (rule(f"http-response set-header X-Release {number}") if number % 4
                  else ("timeout server 30s", f"timeout server {31 + number}s"))
        node.write(HAPROXY_CFG, CONFIG.replace(*change))
        node.shell(DOORS["reload" if number % 3 else "apply"])
        said = node.attempt("buoy status")[1]

        # A server that flaps does fail real clients.
        assert said.startswith("OK") or (beside == "flapping" and ("web/web2" in said or "no response" in said)), said
    stop.set()
    assert not any(revision["went_back"] for revision in json.loads(shop.nodes[0].shell("buoy revisions --json")))


def test_commit_goes_forward_again_if_the_previous_files_fail_as_well():
    shop = Shop()
    shop.start_clients()
    shop.await_shoppers(200)
    first, second = shop.nodes
    first.write(HAPROXY_CFG, changed := CONFIG.replace("timeout server 30s", "timeout server 40s"))

    def fail_after_the_load():
        before = first.shell("cat /run/haproxy.pid")
        require(60, lambda: first.attempt("cat /run/haproxy.pid")[1] != before, "the files are loaded")
        shop.trouble.write_text("8081 8082 8083")

    threading.Thread(target=fail_after_the_load, daemon=True).start()
    assert "The previous files have failed in the same way" in first.shell("buoy reload")
    shop.trouble.unlink()
    revisions = json.loads(second.shell("buoy revisions --json"))
    assert [(r["how"], r["went_back"]) for r in revisions[-3:]] == [
        ("reload", True), ("rollback", False), ("reload", False)]
    assert second.file(HAPROXY_CFG).read_text() == changed
    shop.await_shoppers(100)
    shop.await_ok()
