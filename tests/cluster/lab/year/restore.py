"""The end of each year: a backup, the loss of both nodes, and a restore onto new machines."""
import re
import shutil

from ..container import Container
from ..manual.pages import blocks, follow
from ..manual.site import FLOATING, IDLE, INSTALL, on, wait
from ..stack import HAPROXY_CFG
from ..system import LOGS, WORK, Failure, certificate, require
from . import steps
from .pair import Pair, Runner

BACKUP, CLIENT_PEM, SHOW = "/root/buoy-backup.tar.gz", WORK / "client.pem", "crm configure show"
CHECK_AND_ALERT = """primitive site ocf:buoy:Check params script=/usr/bin/check_site op monitor interval=1s
clone site-clone site meta service-of=address check-kind=service
alert note /usr/sbin/note_event
"""
MEMBERS = """frontend members
  mode http
  bind :8445 ssl crt /etc/haproxy/site.pem ca-file /opt/clients/ca.pem verify required
  http-request return status 200
"""


def add_belongings(pair: Pair) -> None:
    """Scripts among the system's programs, an alert, client certificates and a witness."""
    first = pair.roles()[0]
    CLIENT_PEM.write_text(pem := certificate("member"))
    for node in pair.nodes:
        node.write("/usr/bin/check_site", "#!/bin/sh\n", 0o755)
        node.write("/usr/sbin/note_event", "#!/bin/sh\ntouch /run/lock/alerted\n", 0o755)
        node.write("/opt/clients/ca.pem", pem[pem.index("-----BEGIN CERT"):])
    first.write(HAPROXY_CFG, first.file(HAPROXY_CFG).read_text() + MEMBERS)
    first.shell("crm configure", text=CHECK_AND_ALERT)
    on(first, IDLE, "crm configure location needs-site address rule -inf: not_defined site or site eq 0", "buoy apply")
    pair.add(1)
    witness = pair.nodes.pop()
    on(witness, INSTALL, "systemctl enable --now buoy-witness")
    wait(witness, "ss -uln | grep :5403 && buoy witness >code")
    code, = re.findall(r"witness add .* (\S+)", on(witness, "cat code"))
    on(first, f"crm cluster witness add 192.168.4.13 {code}")
    pair.await_ready()


def check_belongings(pair: Pair) -> None:
    wait(pair.nodes[0], "crm status | grep 'both nodes reach it'")
    pair.client.run("curl", "-sfkm5", "--noproxy", "*", "--cert", str(CLIENT_PEM), f"https://{FLOATING}:8445/")
    require(10, lambda: any(not n.attempt("test -e /run/lock/alerted")[0] for n in pair.nodes), "the alert has run")


def set_up(pair: Pair, node: Container) -> None:
    """What the manual leaves to the operator: packages, and the files of another service than HAProxy."""
    if pair.service:
        on(node, f"apt install {pair.service}", f"systemctl disable --now {pair.service}")
    pair.install(node)
    if pair.service == "nginx":
        node.write(steps.NGINX_SITE, pair.files[steps.NGINX_SITE])


def restore_before_the_service(node: Container, restore: str) -> None:
    """A node that has quorum notices that the service does not run yet, and then the manual promises the status 2."""
    status, output = node.attempt(restore, 300)
    if status != (2 if f"the service fails on {node.name}" in output else 0):
        raise Failure(f"{node.name}: {restore}: status {status}: {output}")


def restore_both(pair: Pair) -> None:
    if pair.way.has_belongings:
        add_belongings(pair)
    old = sorted(pair.nodes, key=lambda node: node.number)
    follow(old[0], *blocks("Back up"))
    configuration = on(old[0], SHOW)
    for node in old:
        (LOGS / f"{node.name}-lost.log").write_text(node.own_logs())
        node.cut_power()
    (_, restore), _ = blocks("Restore both nodes")
    for node in [pair.replace(dead, dead.number) for dead in old]:
        set_up(pair, node)
        shutil.copy(old[0].file(BACKUP), node.file(BACKUP))
        if pair.runner is Runner.SYSTEMD:
            restore_before_the_service(node, restore)
            on(node, f"systemctl enable --now {pair.service}")
        else:
            on(node, restore)
    pair.check("restore")
    if (restored := on(pair.nodes[0], SHOW)) != configuration:
        raise Failure(f"the restored configuration is\n{restored}\nin place of\n{configuration}")
    steps.cut_power(pair)
    pair.check("failover after the restore")
    if pair.way.has_belongings:
        check_belongings(pair)
