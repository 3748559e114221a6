"""A change is tried on recent requests before any client meets it. The slips and their labels are model-labelled."""
import contextlib
import json
import random
import re
import socket
import time

import pytest

from lab.daily import ADDRESS, CLIENT, Site
from lab.network import Host
from lab.slips.authority import DAY, NEW_KEY, issue
from lab.stack import HAPROXY_CFG, runtime, statistics
from lab.system import LOGS, REPOSITORY, WORK, certificate, require, sh, until
from lab.trial import CA, CONFIG, MAIN_PEM, SHOP, SHOP_PEM, WWW, Servers, TwoSites, Visit, fetch

RULES = "  http-request track-sc0 src\n"
REFUSED, NAMED, WENT_BACK, MISSED = "refused", "named", "went back", "missed"


@pytest.fixture
def site():
    with contextlib.closing(TwoSites()) as made:
        yield made


def edit(*pairs):
    text = CONFIG
    for old, new in zip(pairs[::2], pairs[1::2]):
        text, count = re.subn(old, new, text)
        assert count, old
    return {HAPROXY_CFG: text}


def rule(line):
    return edit(RULES, f"{RULES}  {line}\n")


def slips():
    """What becomes of each in an apply, and a text that the apply must print."""
    return {
        "a backend loses its servers": (edit(r"  server web.*\n", ""), REFUSED, "find no server in backend web"),
        "a mistyped port": (edit(":808[01]", ":8008"), WENT_BACK, "got status 503"),
        "a mistyped path of the check": (edit("\nbackend web\n", r"\g<0>  option httpchk GET /helth\n"), WENT_BACK, ""),
        "a certificate for another name": ({MAIN_PEM: issue(name="other.test")}, REFUSED, "is for another name"),
        "a self-signed certificate": ({MAIN_PEM: certificate(WWW)}, REFUSED, "a certificate"),
        "a certificate that is not valid yet": ({MAIN_PEM: issue(-2 * DAY, name=WWW)}, REFUSED, "is not valid yet"),
        "an expired certificate": ({MAIN_PEM: issue(90 * DAY, -DAY, WWW)}, REFUSED, "certificate that has expired"),
        "a time-out without its unit": (edit("server 1m", "server 60"), NAMED, "60 ms in place of 1 min"),
        "a low maxconn": (edit("global\n", "global\n  maxconn 5\n"), MISSED, ""),
        "the redirect in the HTTPS frontend": (rule("http-request redirect scheme https"), REFUSED, "get 302 in place"),
        "send-proxy to servers without it": (edit(r"server web.*", r"\g<0> send-proxy-v2"), WENT_BACK, ""),
        "a mistyped address": (edit(r"(web. )10.7.0.1:", r"\g<1>10.7.0.77:"), WENT_BACK, ""),
        "a mistyped path": (edit("/api/", "/apii/"), NAMED, "no longer by the served haproxy.cfg:22: use_backend api"),
        "a mistyped host": (edit("-i shop", "-i shpo"), NAMED, "get backend web in place of backend shop"),
        "a deny that is too wide": (edit("deny if { path_beg /admin", "deny if { path_beg /a"), NAMED,
                                    f"get 403 in place of backend api\n  {WWW}/api, by haproxy.cfg:19: http-request"),
        "the second site loses its certificate": ({SHOP_PEM: ""}, REFUSED, "a certificate that is for another name"),
        "the second site has a mistyped port": (edit(":8083", ":8038"), WENT_BACK, "backend shop had a server up"),
        "a mistyped office network": (edit("10.7.0.200", "10.7.1.200"), NAMED, "get 403 in place of 401"),
        "the deny and the login are lost": (edit(r".*path_beg /admin.*\n", ""), NAMED, "backend web in place of 403"),
        "a mistyped port 80": (edit(":80\n", ":81\n"), NAMED, "find their port closed"),
        "a general rule before a special one": (
            edit("  use_backend shop", f"  use_backend web if {{ req.hdr(host) -i {WWW} }}\n  use_backend shop"), NAMED,
            "by haproxy.cfg:21: use_backend web"),
        "a wrong rewrite": (edit("\nbackend api\n", r"\g<0>  http-request replace-path /api(/.*) \\1\n"), NAMED,
                            "reach backend api with another path"),
        "a mistyped cookie": (edit(r"cook\(beta", "cook(bata"), MISSED, ""),
        "a rate limit of 1 for 100": (edit("gt 100", "gt 1"), MISSED, ""),

        "a redirect to a mistyped host": (edit("scheme https code", "prefix https://ww.site.test code"), NAMED,
                                          "be redirected to another URL"),
        "an allow list without its path": (edit(r"deny if \{ path_beg /admin \}", "deny if"), REFUSED, "get 403"),
        "the wrong default backend": (edit("default_backend web", "default_backend api"), NAMED, "get backend api"),
        "no default backend": (edit("  default_backend web\n", ""), REFUSED, "get 503 in place of backend web"),
        "a mistyped port 443": (edit(":443", ":433"), REFUSED, "find their port closed"),
        "a bind line without ssl": (edit(" ssl crt .*", ""), REFUSED, "fail the TLS handshake"),
        "accept-proxy without a proxy": (edit(" ssl crt", " accept-proxy ssl crt"), REFUSED, "fail the TLS handshake"),
        "client certificates for all": (edit(" ssl crt", f" verify required ca-file {CA} ssl crt"), REFUSED, ""),
        "a block list that is too wide": (edit(RULES, "  tcp-request connection reject if { src 10.7.0.96/28 }\n"),
                                          NAMED, "get a closed connection in place of"),
        "a forgotten maintenance page": (edit("\nbackend shop\n", r"\g<0>  http-request return status 503\n"), NAMED,
                                         "get 503 in place of backend shop"),
        "POST is denied": (rule("http-request deny unless METH_GET"), NAMED, f"{SHOP}/cart, by"),
        "the second site's certificate has expired": ({SHOP_PEM: issue(90 * DAY, -DAY, SHOP)}, REFUSED, "has expired"),
        "a deny on a header": (rule("http-request deny if { req.hdr(authorization) -m found }"), MISSED, ""),
        "two backends swap their servers": (edit(":8082", ":x", ":8083", ":8082", ":x", ":8083"), MISSED, ""),
        "a response rule that denies": (edit("\nbackend shop\n", r"\g<0>  http-response deny\n"), MISSED, ""),
    }


def verdict_of(code, output):
    if not code:
        return MISSED
    if "the new files were not loaded" in output:
        return REFUSED
    return NAMED if "needs --yes" in output else WENT_BACK


@pytest.mark.limit(900)
@pytest.mark.parametrize("part", range(3))
def test_trial_of_slips(site, part):
    wrong = []
    for name, (files, expected, text) in list(slips().items())[part::3]:
        site.put(site.files | files)
        site.failed.clear()
        code, output = site.active.attempt("buoy apply")
        verdict = verdict_of(code, output)
        time.sleep(2)
        with (LOGS / "trial.txt").open("a") as log:
            print(f"== {name}: {verdict}, {len(site.failed)} failed\n{output}", file=log)
        # Whether the probes notice a limit or a time-out after the load depends on the machine's speed.
        is_expected = verdict == expected or (expected, verdict) == (MISSED, WENT_BACK)
        if not is_expected or text not in output or (verdict in (REFUSED, NAMED) and site.failed):
            wrong.append(f"{name}: {verdict}, {site.failed[:3]}\n{output}")
        if verdict == MISSED:
            site.active.shell("buoy apply --undo")
        site.put(site.files)
        assert all(node.file(HAPROXY_CFG).read_text() == CONFIG for node in site.nodes), name
        site.await_ok()
        sent = site.sent
        require(30, lambda: site.sent > sent + 40, "the sample has the requests of the repaired site")
    assert not wrong, "\n".join(wrong)


@pytest.mark.limit(900)
@pytest.mark.parametrize("part", range(3))
def test_reload_stops_the_harm_that_an_apply_stops(site, part):
    """What an apply only asks about passes, unless it turns most addresses away."""
    harmful = [(name, files, expected) for name, (files, expected, _) in slips().items()
               if expected in (REFUSED, WENT_BACK)]
    for name, files, expected in harmful[part::3]:
        site.put(site.files | files)
        site.failed.clear()
        code, output = site.active.attempt("buoy reload")
        assert verdict_of(code, output) == expected and (expected == WENT_BACK or not site.failed), f"{name}: {output}"
        site.put(site.files)
        site.await_ok()


def harmless_changes():
    new_site = f"backend new\n  server new1 {CLIENT}:8099 check\n"
    return {
        "a renewal": {MAIN_PEM: issue(name=WWW), SHOP_PEM: issue(name=SHOP)},
        "one more server": edit("  server web2.*\n", rf"\g<0>  server web3 {CLIENT}:8085 check\n"),
        "a server that is not up yet": edit("  server web2.*\n", rf"\g<0>  server web3 {CLIENT}:8099 check disabled\n"),
        "other servers": edit("  server web2.*\n", "", ":8080", ":8085"),
        "a server by its name": edit("  server web2.*\n", r"\g<0>  server web3 none.invalid:80 init-addr none\n"),
        "a renamed backend": edit("backend web", "backend www"),
        "a renamed frontend": edit("frontend https", "frontend secure"),
        "a new site": edit("  default_backend web\n",
                           r"  use_backend new if { req.hdr(host) -i new.test }\n\g<0>" + new_site)
        | {"/etc/haproxy/certs/new.pem": issue(name="new.test")},
        "other time-outs": edit("1m", "2m"),
        "a header for the servers": rule("http-request set-header X-Forwarded-For %[src]"),
        "a unique id": rule("http-request set-header X-Id %[uuid]"),
        "a header for the clients": rule("http-response set-header Strict-Transport-Security max-age=60"),
        "a health check": edit("\nbackend web\n", r"\g<0>  option httpchk GET /health\n"),
        "a deny for scanners": rule("http-request deny if { path_end .php }"),
        "a lower rate limit": edit("gt 100", "gt 95"),
        "a limit of the whole site": rule("http-request deny if { fe_req_rate gt 200 }"),
        "another algorithm": edit("\nbackend web\n", r"\g<0>  balance random\n"),
        "compression": rule("compression algo gzip"),
        "a statistics page": edit("\nbackend web\n", r"\nlisten stats\n  bind :8404\n  stats uri /\g<0>"),
        "a wildcard bind and a log": edit(f"bind {ADDRESS}:", "bind :",
                                          "  mode http\n", r"\g<0>  log 127.0.0.1 local0\n"),
        "rules in another order": edit(r"(  use_backend shop.*\n)(  use_backend api.*\n)", r"\2\1"),
        "a chain of frontends": edit(
            r"frontend https\n  bind (\S+)",
            r"listen outer\n  mode tcp\n  bind \1\n  server inner abns@inner send-proxy-v2\n"
            r"frontend https\n  bind abns@inner accept-proxy"),
    }


@pytest.mark.limit(600)
def test_harmless_changes_ask_nothing(site):
    for name, files in harmless_changes().items():
        for state in site.files | files, site.files:
            site.put(state)
            code, output = site.active.attempt("buoy apply")
            is_removal = state is site.files and name == "a new site"
            if is_removal:
                assert code == 1 and "new.test loses its certificate" in output, output
                output = site.active.shell("buoy apply --force")
            assert is_removal or not code, f"{name}:\n{output}"
            assert re.search(r"^A trial of \d+ recent requests and 1 probe shows no difference", output, re.M), output


def test_a_change_is_shown_and_asked(site):
    wide = edit("deny if { path_beg /admin", "deny if { path_beg /a")[HAPROXY_CFG]
    site.passive.write(HAPROXY_CFG, wide)
    shown = rf"^(\d+) % of recent requests would get 403 in place of backend api\n  {WWW}/api, by haproxy.cfg:19: "
    output = site.passive.shell("buoy apply --dry-run")
    assert re.search(shown, output, re.M) and 5 <= int(re.search(shown, output, re.M)[1]) <= 25, output
    assert "403, from the balancer itself" in site.passive.shell(f"buoy explain https://{WWW}/api/items")
    assert "GET /api/items" in site.passive.shell(f"buoy explain https://{WWW}/api/items --revision 2")
    assert "401" in site.active.shell(f"buoy explain https://{WWW}/admin --from 10.7.0.201")
    assert "backend      beta" in site.active.shell(f"buoy explain https://{WWW}/ --header 'Cookie: beta=1'")
    in_ci = f"""buoy explain https://{WWW}/admin --files /etc/haproxy --json | grep '"status": 403'"""
    site.active.shell(in_ci)
    site.active.shell(f"cd /; setpriv --reuid=nobody --regid=nogroup --clear-groups {in_ci}")
    at_terminal = "script -qec 'buoy apply' /dev/null"
    for command, reply in ("buoy apply", "y\n"), (at_terminal, "\n"):
        code, output = site.passive.attempt(command, text=reply)
        assert code == 1 and "nothing was changed" in output, output
    assert "Apply this change? [y/N]" in output and not site.failed
    edits_meanwhile = f"(until grep -qs y/N said; do sleep 0.1; done; echo '#' >>{HAPROXY_CFG}; echo y) |"
    output = site.passive.attempt(f"{edits_meanwhile} script -qfec 'buoy apply' said")[1]
    assert "the files have changed meanwhile" in output and not site.failed, output
    assert site.passive.shell(at_terminal, text="y\n").count("in place of backend api") == 1
    require(10, lambda: site.failed, "the change is live")

    # Neither going back nor a reload asks.
    site.passive.shell("buoy apply --undo")
    site.passive.write(HAPROXY_CFG, wide)
    site.passive.shell("buoy apply --yes && buoy apply --revision 2")
    site.passive.write(HAPROXY_CFG, wide)
    assert re.search(shown, site.passive.shell("buoy reload"), re.M)


def test_a_broken_probe_refuses_before_the_load(site):
    denied, revisions = rule("http-request deny")[HAPROXY_CFG], site.active.shell("buoy revisions --json")
    site.passive.write(HAPROXY_CFG, denied)
    assert "WARNING: with these files, the probe" in site.passive.shell("buoy apply --dry-run")
    code, output = site.passive.attempt("buoy apply")
    assert code == 1 and verdict_of(code, output) == REFUSED and "buoy apply --force" in output, output
    assert len(json.loads(site.active.shell("buoy revisions --json"))) == len(json.loads(revisions))

    # The edit stays on the disk, and no failover serves it.
    site.active.shell("buoy move lb2")
    assert not site.failed and site.passive.file(HAPROXY_CFG).read_text() == denied
    site.passive.shell("buoy apply --force")
    require(10, lambda: site.failed, "the forced change is live")


def test_what_a_candidate_cannot_know_refuses_nothing(site):
    """Each of these changes is valid, and serves the probe."""
    flag = f"backend flag\n  server maint {CLIENT}:8099 check init-state down\n"
    chain = ("frontend inner\n  bind 127.0.0.1:81\n  http-request deny unless { src 127.0.0.2 }\n"
             "  http-request return status 200\nbackend chain\n  option httpchk\n  server a 127.0.0.1:81 ")
    task = "core.register_task(function() core.set_map('virt@open', 'state', 'yes') end)"
    site.active.write("/etc/haproxy/open.lua", task)
    for files in (
        edit(RULES, "  http-request return status 503 if { srv_is_up(flag/maint) }\n", r"\Z", flag),
        edit(RULES, "  http-request deny unless { str(state),map(virt@open) -m found }\n",
             "global\n", "global\n  lua-load /etc/haproxy/open.lua\n"),
        edit(f"{ADDRESS}:443", f"{ADDRESS}:443 interface eth0",
             r"\Z", f"frontend other\n  bind {ADDRESS}:443 interface tunl9\n  http-request deny\n"),
        edit(RULES, "  use_backend chain\n", r"\Z", chain + "source 127.0.0.2\n"),
        edit(RULES, "  use_backend chain\n", r"\Z", chain + f"check\n  server b {CLIENT}:8080 backup\n"),
    ):
        site.active.shell("ip link add tunl9 type bridge || true")
        site.put(site.files | files)
        assert "with these files" not in site.active.shell("buoy apply --dry-run")

    # A probe's CA may change together with the certificate.
    def renew():
        pem = sh(f"openssl req -x509 {NEW_KEY} -subj /CN={WWW} -addext subjectAltName=DNS:{WWW} -keyout -")
        site.passive.write(MAIN_PEM, pem)
        return site.passive.shell("buoy apply --force")

    site.put(site.files)
    site.active.shell(f"buoy probe remove https://{WWW}/")
    renew()
    site.active.shell(f"buoy probe add https://{WWW}/ --ca {MAIN_PEM}")
    require(30, lambda: "passes on lb1 and lb2" in site.active.attempt("buoy status")[1], "the probe is reported")
    assert "1 probe shows no difference" in renew()


def test_equal_rules_differ_in_nothing_and_claim_nothing(site):
    unique = edit("redirect scheme https", "redirect location /%[uuid]")[HAPROXY_CFG]
    closed = unique.replace(" ssl crt", f" verify required ca-file {CA} ssl crt").replace(":80\n", ":80 proto h2\n")
    for text, result in (unique, "shows no difference"), (closed, "not tried: the recent requests need more"):
        site.active.write(HAPROXY_CFG, text)
        site.active.shell("buoy apply --force")
        site.active.write(HAPROXY_CFG, text + "# the same\n")
        output = site.active.shell("buoy apply --dry-run")
        assert result in output, output


def test_all_active_nodes_are_tried():
    with contextlib.closing(TwoSites(count=3)) as site:
        site.active.shell("buoy scale out 10.7.0.21 10.7.0.22", 120)
        site.await_ok()
        assert fetch(site.client, Visit(SHOP, "/rare", port=80), "10.7.0.21").startswith("301")
        site.put(site.files | edit("  bind :80\n", r"\g<0>  http-request deny if { path /rare }\n"))
        assert f"get 403 in place of 301\n  {SHOP}/rare, by" in site.active.shell("buoy apply --dry-run")


SCRIPT = """
local function leak()
  local file = io.open("/var/lib/leak/" .. os.time() .. math.random(1e9), "w")
  if file then file:close() end
end
core.register_action("login", {"http-req"}, function(txn)
  leak()
  for _, address in ipairs({"%s:9001", "unix@/run/leak.sock"}) do
    local socket = core.tcp()
    socket:settimeout(0.1)
    if socket:connect(address) then txn:set_var("txn.known", true) end
  end
end)
core.register_init(leak)
""" % CLIENT


def test_a_candidate_touches_nothing(site):
    site.close()
    time.sleep(1)
    mocks = [site.client.socket(CLIENT, kind) for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM)]
    for mock in mocks:
        mock.bind((CLIENT, 9001))
        mock.setblocking(False)
    mocks[0].listen()
    site.put(site.files | edit("  bind :80\n", "  bind :80\n  option accept-unsafe-violations-in-http-request\n"))
    site.active.shell("buoy apply")
    site.active.shell(f"buoy probe remove https://{WWW}/")
    for node in site.nodes:
        node.shell("install -dm 777 /var/lib/leak")
    site.active.shell("setsid socat UNIX-LISTEN:/run/leak.sock,mode=666 CREATE:/var/lib/leak/socket >/dev/null 2>&1 &")
    with site.client.socket(ADDRESS) as odd:
        odd.connect((ADDRESS, 80))
        odd.sendall(b"GET /\xc2\x9b2J\x9b/token?key=secret HTTP/1.1\r\nHost: a\r\n\r\n")
        assert odd.recv(99).startswith(b"HTTP/1.1 301")

    def counters():
        return {key: [row[name] for name in ("stot", "bin", "dreq")] for key, row in statistics(site.active).items()}

    before, asked = counters(), len(site.servers.asked)
    site.active.write("/etc/haproxy/login.lua", SCRIPT)
    site.put(site.files | edit(
        "global\n", f"global\n  lua-load /etc/haproxy/login.lua\n  expose-experimental-directives\n"
                    f"  log {CLIENT}:9001 user\n",
        "  mode http\n", "  mode http\n  log global\n  option httplog\n  log ring@kept user\n",
        "  http-request redirect scheme.*", "  option accept-unsafe-violations-in-http-request\n  http-request deny",
        RULES, f"{RULES}  http-request lua.login\n  http-request deny unless {{ var(txn.known) -m bool }}\n",
        "\nbackend web\n", f"""
peers pair
  peer lb1 10.7.0.11:9002
  peer other {CLIENT}:9001
ring kept
  backing-file /var/lib/leak/ring
acme issuer
  directory http://{CLIENT}:9001/directory
frontend more
  bind /var/lib/leak/listener
  bind :8443 ssl
  ssl-f-use crt /etc/haproxy/ordered.pem acme issuer domains ordered.test
backend web
  stick-table type ip size 1k peers pair
  server more {CLIENT}:9001 check inter 10ms
"""))
    output = site.active.shell("buoy apply --dry-run")
    assert "(Lua took part)" in output and r" a/\xc2\x9b2J\x9b, by" in output, output
    assert "token" not in output and "key=" not in output
    assert "Lua took part" in site.active.shell(f"buoy explain https://{WWW}/")
    assert counters() == before and len(site.servers.asked) == asked
    assert site.active.shell("ls /var/lib/leak /var/lib/buoy/files/trial 2>/dev/null | grep -v : || true") == ""
    for wait in mocks[0].accept, lambda: mocks[1].recv(9):
        with pytest.raises(BlockingIOError):
            wait()
    assert not [line for line in site.active.processes().values() if re.match(r"\S*buoy (candidate|trial)", line)]
    assert "/api" not in runtime(site.active, "_getsample")

    # A probe that Lua fails in a candidate says nothing, so the live balancer judges.
    site.active.shell(f"buoy probe add https://{WWW}/ --ca {CA}")
    require(30, lambda: "passes on lb1 and lb2" in site.active.attempt("buoy status")[1], "the probe is reported")
    assert "with these files" not in site.active.shell("buoy apply --dry-run")


def test_sample_can_be_turned_off_and_follows_a_reload(site):
    site.close()
    site.active.shell("buoy reload")
    site.put(site.files | edit("global\n", "global\n  setenv BUOY_SAMPLE off\n"))
    assert re.search(r"A trial of \d\d+ recent requests", site.active.shell("buoy apply"))
    site.put(site.files)
    assert "shows no difference, but the sample of recent requests is off." in site.active.shell("buoy apply")
    assert fetch(site.client, Visit(WWW, "/", port=80)).startswith("301")
    site.put(site.files | edit("1m", "2m"))
    assert "1 recent request and 1 probe shows no difference, but that sample is too small" in site.active.shell(
        "buoy apply")


@pytest.mark.parametrize("lacks", ["sys_admin", "sys_chroot"])
def test_apply_with_fewer_capabilities(site, lacks):
    """The pod lacks SYS_CHROOT."""
    site.active.shell("systemctl stop buoy")
    site.active.shell(f"sed -i 's/exec /exec setpriv --bounding-set=-{lacks} /' /etc/lab/buoy; systemctl start buoy")
    site.await_ok()
    site.active.shell("buoy move lb1")
    site.await_ok()
    site.put(site.files | rule("http-request deny"))
    code, output = site.active.attempt("buoy apply")
    assert ("not tried on lb1: no candidate can run here" in output) == (lacks == "sys_admin"), output
    assert verdict_of(code, output) == (WENT_BACK if lacks == "sys_admin" else REFUSED), output


def drawn_requests(text, chance, count):
    """The words of a file's own rules make its requests."""
    ports = [int(port) for port in re.findall(r"bind \*?:(\d+)", text)]
    paths = ["/", "/other/page", *re.findall(r"(?<= )/[\w./-]*", text)]
    hosts = ["other.example.org", *re.findall(r"[\w.-]+\.example\.\w+", text)]
    # No address comes twice, so that no rate limit applies.
    sources = chance.sample([f"{net}.{last}" for net in ("192.168.7", "198.51.100") for last in range(1, 250)], count)
    return [Visit(chance.choice(hosts), chance.choice(paths) + chance.choice(["", "", "/x", "/x.png", "?a=1"]),
                  method=chance.choice(["GET", "GET", "POST"]), port=chance.choice(ports), source=source)
            for source in sources if ports]


def servers_of(text, backend):
    section = re.search(rf"^(?:backend|listen) {backend}\b.*\n((?: .*\n)*)", text, re.M)[1]
    return re.findall(r"server \S+ (\S+)", section)


def predictions(node, text, visit):
    """What the client may get, by buoy explain."""
    said = json.loads(node.shell(f"buoy explain 'http://{visit.host}:{visit.port}{visit.path}' --json --from "
                                 f"{visit.source} --method {visit.method} --header 'Host: {visit.host}'"))
    if said["result"] == "forwarded":
        path = said["request"][0].split(" ")[1] if said["request"] else visit.path
        return [f"200 {server} {path}" for server in servers_of(text, said["backend"])]
    location = [line[10:] for line in said["response"] or [] if line.startswith("location: ")]
    return ["RemoteDisconnected", "ConnectionResetError"] if said["result"] == "closed" else [
        f"{said['status']} {''.join(location)}"]


@pytest.mark.limit(900)
@pytest.mark.parametrize("part", range(2))
def test_shapes_show_no_false_difference(part):
    """Each file runs without its health checks, because its servers here speak only HTTP."""
    site, rival, chance = Site(), Host("rival"), random.Random(131)
    site.switch.plug(rival, "eth0", "10.7.0.30/24")
    rival.ip(f"route add default via {CLIENT}")
    site.client.ip(*(f"route add local {net} dev lo" for net in
                     ("10.0.0.0/14", "10.4.0.0/15", "192.168.7.0/24", "198.51.100.0/24")))
    files = sorted((REPOSITORY / "tests/balancer/shapes").glob("*.cfg"))[part::2]
    Servers(site.client, {int(port) for file in files for port in re.findall(r"server .*?:(\d+)", file.read_text())})
    node, compared = site.nodes[0], 0
    for file in files:
        text = re.sub(r"(?m)^(\s*(?:default-)?server .*?) check\b", r"\1", file.read_text())
        text = text.replace("bind 127.0.0.1:", "bind :")
        node.write(HAPROXY_CFG, text)
        node.shell("buoy apply --force")
        (WORK / "rival.cfg").write_text(text)
        haproxy = rival.spawn(REPOSITORY / "tests/tools/newest.sh", "-db", "-f", WORK / "rival.cfg")
        assert until(10, lambda: "LISTEN" in rival.run("ss", "-ltn")), file.name
        for visit in drawn_requests(text, chance, 12):
            expected = predictions(node, text, visit)
            for address in ADDRESS, "10.7.0.30":
                assert fetch(site.client, visit, address) in expected, f"{file.name}: {visit} at {address}"
            compared += 1
        haproxy.kill()
        haproxy.wait()
        renamed = re.sub(r"(?m)^(\s*(?:use_backend|default_backend|backend|listen) )(?=\w)", r"\1new_", text)
        # A replay has none of a TCP client's data, so a rule that waits for it gives no result.
        needs_data = "reject unless { req.payload" in text
        verdict = r"A trial of \d+ recent requests? shows no difference"
        if needs_data:
            verdict = "The change was not tried: the recent requests need more"
        for other in text + "# the same\n", re.sub(r"nbsrv\(", "nbsrv(new_", renamed):
            node.write(HAPROXY_CFG, other)
            output = node.shell("buoy apply --dry-run")
            assert re.search(f"^{verdict}", output, re.M), output
    assert compared >= 150
