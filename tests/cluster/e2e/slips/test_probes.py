"""Probes, and the apply that goes back. Unlike the slips, these scenarios expect certain results."""
import contextlib
import json
import re
import time

import pytest

from lab.manual.pages import await_status
from lab.manual.site import FLOATING, SERVERS
from lab.slips import setups
from lab.slips.authority import DAY, DOMAIN, NEW_KEY, issue, root
from lab.slips.scene import CA, Scene, is_stopped
from lab.slips.setups import PEM, SECOND, WEB
from lab.stack import HAPROXY_CFG, runtime
from lab.system import LOGS, now, sh

SITE, SERVER = f"https://{DOMAIN}/", f"  server first {SERVERS[0]}:8080 check\n"
DENY = WEB + "  http-request deny\n"
# Without help, the first check of the site's own backend would come after 50 s.
LATE_CHECK = WEB.replace("backend servers\n", "".join(
    f"backend other{n}\n{SERVER}" for n in range(5)) + "backend servers\n", 1).replace("check", "check inter 1m")
WRONG_CHECK = LATE_CHECK.replace("frontend", "  option httpchk\n  http-check expect status 204\nfrontend")


@pytest.fixture
def scene():
    with contextlib.closing(Scene(has_probes=True)) as made:
        yield made


def apply(node, text, path=HAPROXY_CFG, options=""):
    node.write(path, text, 0o600)
    return node.attempt(f"buoy apply {options}")


def refusal(node, command):
    code, output = node.attempt(command)
    assert code == 1, output
    return output


def assert_no_finding():
    logs = [log.read_text() for log in LOGS.glob("lb*") if log.exists()]
    assert any("address" in text for text in logs)
    assert not re.findall("the probe .* fails.*", "".join(logs))


def test_harmful_applies_go_back(scene, record_property):
    nodes = setups.web(scene)
    edits = [(PEM, issue(name="other.test"), "a certificate for another name (other.test)"),
             (PEM, issue(-DAY), "not valid now"),
             (HAPROXY_CFG, DENY, "status 403"),
             (HAPROXY_CFG, WEB + "  http-request redirect scheme https\n", "status 302"),
             (HAPROXY_CFG, WEB.replace(SERVER, ""), "status 503"),
             (HAPROXY_CFG, WEB.replace(":8080", ":8008"), "status 503"),
             (HAPROXY_CFG, WEB.replace(":443", ":433"), "no connection"),
             (HAPROXY_CFG, WRONG_CHECK, "status 503"),
             (HAPROXY_CFG, WEB + "  http-request tarpit\n  timeout tarpit 20s\n", "status 500"),
             (HAPROXY_CFG, WEB + "  http-request pause 20s\n", "no response within 5 s")]
    for number, (path, text, got) in enumerate(edits):
        node = nodes[number % 2]
        before, began = node.file(path).read_text(), now()
        code, output = apply(node, text, path)
        assert code == 1 and got in output and is_stopped(output), output
        assert [each.file(path).read_text() for each in nodes] == [text if each is node else before for each in nodes]
        node.write(path, before, 0o600)
        assert scene.is_served_within(10)
        record_property("figures", f"{number}: {got}: clients failed for up to {scene.clients.outage(began):.1f} s")
    scene.await_ok()


def test_apply_goes_back_although_no_disk_has_the_served_files(scene):
    active, passive = setups.web(scene)
    scene.write(HAPROXY_CFG, DENY)
    assert is_stopped(refusal(passive, "buoy apply"))
    passive.shut_down()
    active.write(HAPROXY_CFG, DENY)
    assert is_stopped(refusal(active, "buoy apply"))
    assert scene.is_served_within(10)


def test_neither_a_session_nor_a_cached_intermediate_hides_a_fault(scene):
    """With its defaults, .NET's client passes after both edits."""
    def openssl(arguments):
        return sh(f"cd {root().parent}; openssl {arguments}")

    openssl(f"req -x509 {NEW_KEY} -subj /CN=middle -CA root.pem -CAkey root.key -keyout middle.key -out middle.pem")
    openssl("pkcs12 -export -nokeys -passout pass: -in middle.pem -out middle.pfx")
    leaf = openssl(f"req -x509 {NEW_KEY} -subj /CN={DOMAIN} -addext subjectAltName=DNS:{DOMAIN} "
                   "-CA middle.pem -CAkey middle.key -keyout -")
    for node in scene.add():
        node.write("/root/.dotnet/corefx/cryptography/x509stores/ca/middle.pfx",
                   root().with_name("middle.pfx").read_bytes(), 0o600)
        node.write("/etc/ssl/certs/lab.pem", root().read_text())
    # With these keys, a session outlives a reload.
    scene.write("/etc/haproxy/tickets", openssl("rand -base64 48") * 3)
    scene.has_probes = False
    active, _ = setups.web(scene, WEB.replace(PEM, f"{PEM} tls-ticket-keys /etc/haproxy/tickets"),
                           leaf + openssl("x509 -in middle.pem"))
    active.shell(f"buoy probe add {SITE}")
    assert "got a certificate for another name" in apply(active, issue(name="other.test"), PEM)[1]
    assert "got a chain that lacks its intermediate (CN=middle)" in apply(active, leaf, PEM)[1]


def test_forced_apply_stays_and_its_repair_is_not_hindered(scene):
    active, passive = setups.web(scene)
    active.write(HAPROXY_CFG, DENY)
    output = active.shell("buoy apply --force 2>&1")
    assert "To go back: buoy apply --undo" in output and output.splitlines()[-1].startswith("CRITICAL"), output
    assert re.search("expected status 200 from .*, and got status 403, since 20", passive.attempt("buoy status")[1])
    assert apply(active, DENY.replace("30s", "31s"))[0] == 0
    code, output = apply(active, WEB, options="--yes")
    assert code == 0 and output.splitlines()[-1].startswith("OK"), output
    assert "--force" in refusal(active, "buoy apply --undo")


def test_apply_without_a_probe_keeps_the_backend(scene):
    scene.has_probes = False
    _, passive = setups.web(scene, LATE_CHECK)
    assert "buoy probe add" in passive.shell("buoy status")
    for text in WRONG_CHECK, WEB.replace(SERVER, ""), WEB.replace(SERVERS[0], "192.168.4.28"):
        code, output = apply(passive, text, options="--yes")
        assert code == 1 and "backend servers had a server up" in output and scene.is_served_within(10), output
        code, output = apply(passive, text, options="--force")
        assert code == 0 and re.search("WARNING: backend servers had a server up.*--undo", output), output
        assert "WARNING: backend" not in passive.shell("buoy apply --undo 2>&1")
        scene.await_ok()


def test_backup_server_does_not_hide_a_broken_check(scene):
    text = WEB.replace(SERVER, SERVER + "  server sorry 127.0.0.1:81 backup\n") + "frontend sorry\n  bind :81\n"
    active, _ = setups.web(scene, text)
    assert is_stopped(apply(active, text.replace("check", "check addr 192.168.4.28"))[1])


def test_one_unlucky_request_does_not_end_the_protection(scene):
    active, passive = setups.web(scene)
    passive.shut_down()
    scene.clients.end()
    first_fails = WEB + """  http-request set-var(txn.armed) var(proc.armed)
  http-request unset-var(proc.armed)
  http-request return status 500 if { var(txn.armed) -m found }
"""
    assert apply(active, first_fails)[0] == 0
    assert not runtime(active, "experimental-mode on; set var proc.armed int(1)").strip()
    assert is_stopped(apply(active, DENY)[1])


def test_way_back_waits_for_no_unrelated_check(scene):
    active, _ = setups.web(scene)
    scene.servers.rules("input", "tcp dport 9 drop")
    silent = f"backend new\n  server silent {SERVERS[0]}:9 check inter 1m\n"
    for text in DENY, WRONG_CHECK:
        began = now()
        assert is_stopped(apply(active, text + silent)[1])
        assert scene.clients.outage(began) < 6


def test_apply_goes_back_without_its_terminal(scene):
    active, passive = setups.web(scene)
    # The warning about this edit comes between the commit and the probes.
    scene.edit(passive, "30s", "31s")
    active.write(HAPROXY_CFG, WEB.replace(":8080", ":8008"))
    assert active.attempt("buoy apply 2>/dev/full")[0]
    assert passive.file(HAPROXY_CFG).read_text() == WEB and scene.is_served_within(10)


def test_last_line_knows_the_new_certificate(scene):
    scene.has_probes = False
    _, passive = setups.web(scene)
    time.sleep(3)
    for left, state in [(DAY, "WARNING"), (80 * DAY, "OK")] * 3:
        passive.write(PEM, issue(80 * DAY, left), 0o600)
        assert passive.shell("buoy apply").splitlines()[-1].startswith(state)


def test_good_apply_stays_beside_a_dead_server(scene):
    """Each reload sends clients to the dead server until its first check."""
    text = WEB.replace(SERVER, "  retries 0\n  timeout connect 200\n  server dead 192.168.4.28:8080 check\n"
                       + SERVER.replace("check", "check backup"))
    active, _ = setups.web(scene, text)
    for seconds in range(31, 34):
        code, output = apply(active, text.replace("30s", f"{seconds}s"))
        assert code == 0 and "WARNING: backend" not in output, output


def test_drill_reloads_and_failover_give_no_finding(scene):
    scene.add(3)
    active, passive, _ = setups.web(scene)
    assert passive.shell("buoy drill --yes").count(f"the probe {SITE} passes on lb1 and lb2 and lb3") == 3
    for seconds in range(31, 43):
        code, output = apply(passive, WEB.replace("30s", f"{seconds}s"))
        assert code == 0 and output.splitlines()[-1].startswith("OK"), output
        active.shell("buoy reload")
        time.sleep(1)
    active.cut_power()
    await_status(passive, f"{active.name} offline")
    assert apply(passive, WEB)[0] == 0
    time.sleep(15)
    assert_no_finding()


def test_probe_is_no_client_and_moves_nothing(scene):
    setups.start_web(scene)
    await_status(scene.nodes[0], r"\AOK.*not checked", 60)
    scene.add_probe(setups.URL)
    time.sleep(12)
    after = scene.statuses()[0]
    assert after.fields["clients"] == []
    assert after.says_ok and "not checked" not in after.first_line
    active = scene.node(after.active[0])
    passive, = set(scene.nodes) - {active}
    passive.rules("output", f"ip daddr {FLOATING} tcp dport 443 drop")
    await_status(active, rf"\AWARNING: some clients may not be served.*cause: The probe {SITE} fails on {passive.name}")
    assert "use --local" in refusal(active, f"buoy probe add {SITE} --ca {CA} --timeout 1")
    assert active.shell(f"buoy probe add {SITE} --ca {CA} --local").splitlines()[-1].startswith("OK")
    assert scene.statuses()[0].active == [active.name]
    active.shell(f"buoy move {passive.name}")
    await_status(active, rf"\ACRITICAL.*cause: The probe {SITE} fails on {passive.name}")


def test_probes_are_added_and_removed(scene):
    scene.has_probes = False
    node, other = setups.web(scene, WEB + "  http-request deny if { path /admin }\n"
                             "  http-request return content-type text/plain string fine if { path /health }\n")
    node.write("/etc/haproxy/www.pem", issue(name="www.example.com"), 0o600)
    scene.edit(node, PEM, f"{PEM} crt /etc/haproxy/www.pem")
    node.shell("buoy apply")
    assert "--ca FILE" in refusal(node, f"buoy probe add {SITE}")
    assert "must be on every node" in refusal(node, f"buoy probe add {SITE} --ca {CA}")
    assert "--status 403" in refusal(node, f"buoy probe add {SITE}admin --insecure")
    assert "no floating IP" in refusal(node, f"buoy probe add http://{SERVERS[0]}:8080/")
    assert "refused" in refusal(node, "buoy probe add tcp://:81")
    assert json.loads(node.shell("buoy probe list --json")) == []

    scene.trust()
    node.shell(f"buoy probe add https://www.example.com/health --ca {CA} --text fine")
    other.shell(f"buoy probe add {SITE}admin --insecure --status 403")
    assert other.shell("buoy probe list").count("passes on lb1 and lb2") == 2
    assert "probe" not in node.shell("crm configure verify 2>&1")
    assert "has the probe" in refusal(node, f"buoy address add {SECOND} && buoy address remove {FLOATING}")
    assert "--address" in refusal(node, "buoy probe add tcp://:443")
    node.shell(f"buoy probe add tcp://:443 --address {SECOND} && buoy address remove {SECOND} --force")
    node.shell("buoy probe remove https://www.example.com/health")
    node.shell(f"buoy probe remove {SITE}admin")
    assert json.loads(node.shell("buoy probe list --json")) == []
    assert "more new clients" in refusal(node, f"buoy address add {SECOND} && buoy address remove {FLOATING}")
