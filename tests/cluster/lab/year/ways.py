"""The ways into Buoy, each by the manual's commands."""
import os
import re

from ..container import DEBIAN_12, packages
from ..machine import Machine
from ..manual.pages import blocks, follow, site_file
from ..manual.site import EXAMPLE, FLOATING, IDLE, INSTALL, SERVERS, UNPACK, invite, on, wait
from ..stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, RELEASES, corosync_conf, release, statistics
from ..system import REPOSITORY, Failure, certificate, require
from . import active, steps
from .pair import Pair, Runner, Way

BOTH_ONLINE = "crm_mon -1 | grep 'Online: . lb1 lb2 ]'"
INIT_SCRIPT = "/etc/init.d/haproxy reload"
PROXY = """global
  log /dev/log local0
  stats socket /run/haproxy/admin.sock mode 660 level admin expose-fd listeners
  user haproxy
  group haproxy
  maxconn 200
defaults
  log global
  timeout connect 5s
  timeout client 1m
  timeout server 1m
"""
SERVICES = PROXY + f"""listen api
  bind :6443
  server a {SERVERS[0]}:6443 check
listen web
  mode http
  bind :8080
  server a {SERVERS[1]}:8080 check
"""
# The lab's client has its own ports.
LAB_BINDS = "  bind :8080\n  bind :8444 ssl crt /etc/haproxy/site.pem\n"
NGINX = f"server {{ listen 8080; location / {{ proxy_pass http://{SERVERS[0]}:8080; proxy_buffering off; }} }}\n"
KEEPALIVED = """vrrp_script alive {{
    script "/usr/bin/killall -0 haproxy"
    interval 2
    weight 2
}}
vrrp_instance address {{
    interface enp0s3.41
    virtual_router_id 20
    priority {priority}
    track_script {{
        alive
    }}
    virtual_ipaddress {{
        192.168.4.20/27
    }}
}}
"""


def tutorial(pair: Pair, install: str = INSTALL) -> None:
    command, = re.findall(r"(?m)^    (buoy init .*)", (REPOSITORY / "docs/tutorial.md").read_text())
    on(pair.nodes, install)
    invite(pair.nodes[0], command, pair.nodes[1])


def example(pair: Pair) -> None:
    first, second = pair.nodes
    on(pair.nodes, INSTALL)
    on(first, "corosync-keygen")
    second.write(AUTHKEY, first.file(AUTHKEY).read_bytes(), 0o400)
    pair.write(COROSYNC_CONF, (EXAMPLE / "corosync.conf").read_text().replace("192.168.4.0", "192.168.5.0"))
    pair.write(HAPROXY_CFG, (EXAMPLE / "haproxy.cfg").read_text())
    first.write("/root/cluster.crm", (EXAMPLE / "cluster.crm").read_text())
    on(pair.nodes, "systemctl enable --now buoy")
    on(first, "crm configure < cluster.crm")
    pair.balancer_id = "haproxy-resource"


def web_site(pair: Pair) -> None:
    first, second = pair.nodes
    install, = blocks("Install")
    (init,), confirm, *_ = blocks("Add the site")
    (standby, online), = blocks("Try a failover")
    (drain,), ready = blocks("Take a server out for a deployment")
    on(pair.nodes, *install)
    key, mark, chain = certificate("www.example.com").partition("-----BEGIN CERTIFICATE")
    first.write("/root/privkey.pem", key)
    first.write("/root/fullchain.pem", mark + chain)
    invite(first, init, second)
    follow(first, confirm)
    if pair.client.run("curl", "-skLm5", "--noproxy", "*", "-w%{http_code} %{scheme}", FLOATING).lower() != "200 https":
        raise Failure("the tutorial's site does not respond")
    # The lab's page is empty, so this probe can expect no text.
    on(first, "buoy probe add https://www.example.com/ --insecure")
    config = site_file().replace("frontend https\n", "frontend https\n" + LAB_BINDS)
    first.write(HAPROXY_CFG, config.replace("-i www.example.com", "-i www.example.com lab"))
    on(first, "buoy apply")
    on(second, drain)
    with pair.clients("deployment", steps.UNNOTICED):
        on(first, standby)
        require(10, lambda: statistics(second)["web", "web1"]["status"] == "DRAIN", "the state has followed")
        on(first, "buoy server maint web/web1", *ready, online)
        require(10, lambda: statistics(second)["web", "web1"]["status"] == "UP", "the server is back")


def own_nginx(pair: Pair) -> None:
    pair.service, pair.deb, pair.reload = "nginx", pair.built("buoy-cluster"), "systemctl reload nginx"
    pair.write(steps.NGINX_SITE, NGINX)
    on(pair.nodes, "apt install nginx ./buoy-cluster_*.deb", "systemctl enable --now nginx")
    (command,), = blocks("A new pair")
    invite(pair.nodes[0], command, pair.nodes[1])


def _debians_haproxy(pair: Pair, *more: str) -> None:
    pair.service, pair.reload = "haproxy", INIT_SCRIPT
    on(pair.nodes, " ".join(["apt install haproxy", *more]))
    pair.write(HAPROXY_CFG, SERVICES)


def keepalived_with_haproxy(pair: Pair, conf: str = KEEPALIVED) -> None:
    first, second = pair.nodes
    _debians_haproxy(pair, "keepalived")
    for node in pair.nodes:
        node.write("/etc/keepalived/keepalived.conf", conf.format(priority=102 - node.number))
    first.write("/root/other.conf", conf.format(priority=100))
    on(pair.nodes, "systemctl restart haproxy keepalived")
    require(30, lambda: pair.owners() == [first] and pair.responds(), "keepalived serves")
    install, convert, passive, (*adopt, invitation), confirm = blocks("Step 1: replace keepalived")
    pair.deb = pair.built("buoy-cluster")
    with pair.clients("switch from keepalived", steps.UNNOTICED):
        on(pair.nodes, *install)
        follow(first, convert)
        follow(second, passive)
        follow(first, adopt)
        invite(first, invitation, second)
        follow(second, confirm)
        _convert_again(first)


def _convert_again(node: Machine) -> None:
    files = "/etc/keepalived/keepalived.conf other.conf"
    is_idle = "Nothing differs" in on(node, f"buoy migrate --apply {files}")
    shown = on(node, "crm resource meta address set owner ops", f"sed -i 's/interval 2/interval 1/' {files}",
               f"buoy migrate --apply {files}", "crm configure show")
    if not is_idle or "owner=ops" not in shown or "interval=2s" in shown:
        raise Failure(f"the second conversion has made this:\n{shown}")
    refusal = on(node, *(f"sed 's/interface .*/interface eth9/' {file} >{i}.conf" for i, file in
                         enumerate(files.split())), "! buoy migrate --apply 0.conf 1.conf 2>&1")
    if "no interface eth9" not in refusal:
        raise Failure(f"a missing interface was refused with: {refusal}")


def keepalived_to_built_in(pair: Pair) -> None:
    keepalived_with_haproxy(pair)
    first, second = pair.nodes
    canary, = blocks("Step 2: try the built-in balancer on one node")
    other, adopting, tidy = blocks("Step 3: let the cluster run it")
    with pair.clients("trial of the built-in balancer", steps.UNNOTICED):
        follow(second, canary)
    wait(first, "buoy drain | grep 'no address has'")
    with pair.clients("switch to the built-in balancer", steps.UNNOTICED):
        follow(first, other)
        follow(second, adopting)
        on(pair.nodes, *tidy)
    pair.service, pair.deb, pair.runner, pair.protects = "", pair.built("buoy"), Runner.CLUSTER, True


def _leave_pacemaker(pair: Pair, package: str) -> None:
    first = pair.nodes[0]
    pair.await_response(seconds=120)
    on(pair.nodes, UNPACK)
    with pair.clients("switch from Pacemaker", steps.UNNOTICED):
        on(pair.nodes, "./buoy migrate")
        on(first, "crm_attribute --name maintenance-mode --update true", IDLE, "cibadmin --query >cib.xml")
        on(pair.nodes, *["./buoy migrate --keep-haproxy"] * (package == "buoy"), "systemctl stop pacemaker corosync",
           f"apt install ./{package}_*.deb", "systemctl enable --now buoy")
        on(first, "cibadmin --replace --xml-file cib.xml", IDLE)
        if "pingd" in first.file("/root/cib.xml").read_text():
            require(60, lambda: on(first, "crm_mon -1A").count("pingd") == 2, "both nodes have the attribute")
        on(first, "crm configure property maintenance-mode=false", IDLE)
    pair.deb = pair.built(package)


def pacemaker_by_crmsh(pair: Pair, more: str = "") -> None:
    first, key = pair.nodes[0], os.urandom(256)
    _debians_haproxy(pair, "corosync pacemaker crmsh")
    on(pair.nodes, "systemctl disable --now haproxy", "systemctl stop pacemaker corosync",
       "rm -f /var/lib/pacemaker/cib/*")
    for node in pair.nodes:
        node.write(COROSYNC_CONF, corosync_conf({"lb1": "lb1", "lb2": "lb2"}))
        node.write(AUTHKEY, key, 0o400)
    on(pair.nodes, "systemctl start corosync pacemaker")
    wait(first, BOTH_ONLINE, 180)
    first.shell("crm configure", text=f"""property stonith-enabled=false
        primitive address IPaddr2 params ip={FLOATING} cidr_netmask=27 op monitor interval=10
        primitive haproxy systemd:haproxy op monitor interval=2
        group service address haproxy{more}
        commit\n""")
    _leave_pacemaker(pair, "buoy")
    pair.service = ""


def pacemaker_by_pcs(pair: Pair) -> None:
    first = pair.nodes[0]
    _debians_haproxy(pair, "corosync pacemaker pacemaker-cli-utils pcs")
    on(pair.nodes, "systemctl disable --now haproxy", "pcs cluster destroy --force || pcs cluster destroy",
       "echo hacluster:lab | chpasswd", "systemctl start pcsd")
    wait(first, "pcs host auth lb1 lb2 -u hacluster -p lab", 120)
    on(first, "pcs cluster setup web lb1 lb2 --start --enable")
    wait(first, BOTH_ONLINE, 180)
    on(first, "pcs property set stonith-enabled=false", "pcs resource defaults update resource-stickiness=100",
       f"pcs resource create address ocf:heartbeat:IPaddr2 ip={FLOATING} cidr_netmask=27 op monitor interval=30s",
       "pcs resource create haproxy systemd:haproxy op monitor interval=2s",
       "pcs constraint colocation add haproxy with address", "pcs constraint order address then haproxy")
    # pcsd hangs in its stop if that comes soon after its start, which would block a reboot with either stack.
    on(pair.nodes, "systemctl disable --now pcsd pcsd-ruby")
    _leave_pacemaker(pair, "buoy-cluster")


def last_release(pair: Pair) -> None:
    program = release(RELEASES[-1])
    pair.deb = next(packages(program, program.parents[1]).glob("buoy_*.deb"))
    for node in pair.nodes:
        pair.install(node)
    tutorial(pair, install="buoy --version")
    pair.check("the release's start")
    pair.uses_crm = True
    steps.live(pair, steps.STEPS[0], without=steps.upgrade_buoy)
    pair.uses_crm = False
    steps.upgrade_buoy(pair)


BOTH = ("tcp", "http")
WAYS = {
    "tutorial": Way(tutorial, protocols=("api",), protects=True, suite=DEBIAN_12, threads=2),
    "example": Way(example, protects=True, interfaces=2),
    "web-site": Way(web_site, protocols=("http", "h2"), has_belongings=True),
    "nginx": Way(own_nginx, Runner.SYSTEMD, ("http",)),
    "keepalived-haproxy": Way(keepalived_with_haproxy, Runner.SYSTEMD, BOTH),
    "keepalived-built-in": Way(keepalived_to_built_in, Runner.SYSTEMD, BOTH),
    "crmsh": Way(pacemaker_by_crmsh, Runner.RESOURCE, BOTH),
    "pcs": Way(pacemaker_by_pcs, Runner.RESOURCE, BOTH, suite=DEBIAN_12),
    "last-release": Way(last_release, protocols=("api",), protects=True, threads=2),
    **{f"all-active-{form}": active.way_of(form) for form in active.FORMS},
}
