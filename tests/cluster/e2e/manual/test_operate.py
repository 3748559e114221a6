"""What the manual says of a running cluster, with the example's files and with those of `buoy init`."""
from collections import namedtuple

import pytest

from lab.manual.site import FLOATING, IDLE, SERVERS, WATCHES, on, shows, wait
from lab.stack import AUTHKEY, HAPROXY_CFG, RUNTIME_API
from lab.system import PROGRAM, certificate

from .test_tutorial import block

Names = namedtuple("Names", "address balancer server stats")
CONSOLE, PEM = "any:word@localhost:9665", "/etc/haproxy/site.pem"
FENCE_AGENT = """#!/bin/sh\necho '<resource-agent name="fence_switch"><parameters/><actions/></resource-agent>'\n"""
pytestmark = pytest.mark.parametrize("kind", ["files", "init"])


def install(site, kind):
    if kind == "files":
        site.with_example()
        site.settle()
        return Names("virtual-ip-resource", "haproxy-resource", "kube-mast01", f"admin:admin@{FLOATING}:32700")
    site.serve()
    # The tutorial's health checks need HTTPS, which the lab's servers do not speak.
    for address in SERVERS:
        site.servers.spawn(PROGRAM, "lab", "apiserver", "cp", f"{address}:6444")
    site.with_init(block(2, 1).strip())
    # Those stand-ins know /readyz only without a query.
    on(site.nodes, f"sed -i 's/check-ssl/& port 6444/; s|/readyz?.*|/readyz|' {HAPROXY_CFG}")
    on(site.nodes[0], "crm resource reload haproxy")
    site.settle()
    return Names("address", "haproxy", "cp1", "127.0.0.1:8404")


def test_operate(site, kind):
    """docs/maintenance.md, docs/status.md and docs/cluster.md."""
    address, balancer, _, _ = install(site, kind)
    first, second = site.nodes
    with site.load():
        on(site.nodes, rf"sed -i 's/stats enable/&\n  stats refresh 5s/' {HAPROXY_CFG}")
        on(first, f"haproxy -c -f {HAPROXY_CFG}", f"crm resource reload {balancer}", "systemctl reload buoy")
        for command, owner in [("crm node standby hapx-node01", second), ("buoy drain", second),
                               ("crm node online hapx-node01", second),
                               (f"crm resource move {address} hapx-node01", first),
                               (f"crm resource move {address} hapx-node02", second),
                               (f"crm resource clear {address}", second)]:
            on(first, command, IDLE)
            assert site.owners() == [owner]
    on(first, "buoy history")
    shows(first, f"buoy explain {address}", f"{address} runs on hapx-node02")
    shows(first, "buoy check", f"with {address} early")
    on(first, "crm cluster health")
    for setting in "protection on", "protection auto", "reset_delay 0", "early_takeover false", "early_takeover true":
        on(first, f"crm resource param {address} set {setting}")


def test_commands(site, kind):
    """Those that the manual names in passing."""
    names, node = install(site, kind), site.nodes[0]
    on(node, f"crm resource move {names.address} {node.name}", IDLE, f"crm resource clear {names.address}", IDLE)
    look(node, names)
    use_the_console(node, names)
    replace_a_certificate(node, names)
    drain(site, node, names)
    configure(site, node, names)


def await_page(node, url, text):
    wait(node, f"curl -s {url} | grep -F '{text}'", 30)


def look(node, names):
    for command, text in {
            "buoy help": "buoy console", "buoy console --help": "--listen", "crm help": "configure",
            "crm_error -X -l": "102: Not connected", "crm ra info ocf:heartbeat:IPaddr2": "drain_limit",
            "buoy top": names.server, "corosync-cfgtool -s": "LINK ID", "corosync-quorumtool -s": "Quorate",
            "journalctl -u buoy | head": "started as node", "journalctl -t haproxy | tail -3": "kubernetes",
            f"buoy explain {names.address}": node.name, "buoy crm status": "Online:",
            "buoy report && tar xzOf buoy-report-*.tar.gz --wildcards '*/journal.txt' | grep node": "started as node",
            "buoy metrics >buoy.new && mv buoy.new buoy.prom && grep ^buoy_up buoy.prom": "buoy_up 1"}.items():
        shows(node, command, text)
    on(node, "buoy cluster --test", "buoy cluster -t", f"buoy balancer -c -f {HAPROXY_CFG}",
       "buoy check --files /usr/share/doc/buoy/examples", "systemctl enable --now buoy-metrics")
    await_page(node, "localhost:9664/metrics", "buoy_up 1")


def use_the_console(node, names):
    assert "read-only" in node.attempt("buoy console", 3)[1]
    on(node, "systemctl enable --now buoy-console")
    await_page(node, "localhost:9665", names.server)
    await_page(node, f"'{names.stats}/;cluster'", "hapx-node02 is ready")
    on(node, "install -m 600 /dev/null /etc/default/buoy-console")
    node.file("/etc/default/buoy-console").write_text("BUOY_CONSOLE_PASSWORD=word\nOPTIONS=--allow-actions\n")
    on(node, "systemctl restart buoy-console")
    await_page(node, "localhost:9665", "needs its password")
    for action, state in ("standby", "in standby"), ("online", "ready"):
        on(node, f"curl -fsS -XPOST -H 'X-Requested-With: curl' {CONSOLE}/node/{action}/hapx-node02")
        await_page(node, CONSOLE, f"hapx-node02 is {state}")


def replace_a_certificate(node, names):
    node.write(PEM, certificate("old"))
    node.write("/root/site.pem", certificate("new"))
    on(node, "apt install socat",
       rf"sed -i 's/^global/&\n  setenv BUOY_STATS_CLUSTER off/' {HAPROXY_CFG}",
       rf"printf '\nfrontend tls\n  mode http\n  bind :443 ssl crt {PEM}\n' >>{HAPROXY_CFG}",
       "buoy reload")
    await_page(node, f"'{names.stats}/;cluster'", "statistics report")
    on(node, rf"""printf 'set ssl cert {PEM} <<\n%s\n\n' "$(cat site.pem)" | socat - {RUNTIME_API}""",
       f"echo 'commit ssl cert {PEM}' | socat - {RUNTIME_API}")
    await_page(node, "-kv https://localhost 2>&1", "CN=new")
    on(node, "kill -USR2 $(cat /run/haproxy.pid)")
    await_page(node, "-kv https://localhost 2>&1", "CN=old")
    on(node, f"chmod 400 {AUTHKEY}", "buoy corosync-cfgtool -R")


def drain(site, node, names):
    shows(node, "buoy disconnect 203.0.113.7", "0 closed")
    # Protected connections would continue on the other node, and nothing would drain.
    on(node, f"crm resource param {names.address} set protection off", IDLE)
    with site.load(ended=WATCHES):
        on(node, "systemctl stop buoy")
        shows(node, "buoy drain", "draining, 1")
        on(node, "buoy drain --idle")
        shows(node, "buoy drain --now", "no address has old connections")
    on(node, "systemctl start buoy")
    site.settle()


def configure(site, node, names):
    on(node, f"crm resource restart {names.balancer}", f"crm resource cleanup {names.balancer}")
    for setting in "protection on", "protection auto", "reset_delay 0", "early_takeover false":
        on(node, f"crm resource param {names.address} set {setting}")
    for each in site.nodes:
        each.write("/usr/sbin/fence_switch", FENCE_AGENT, 0o755)
    on(node, "crm configure primitive power stonith:fence_switch")
    wait(node, "crm status | grep 'power.*Started'", 30)
    on(node, "crm configure role reader read xpath:/cib", "crm configure property enable-acl=true")
    await_page(node, CONSOLE, "permission to read the CIB denied")
    on(node, IDLE)
    site.await_response()
