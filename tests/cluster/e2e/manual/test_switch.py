"""A pair of machines goes to Buoy and back by the commands of docs/migrate.md, while a client checks every byte.

Towards Buoy no request may fail or be missing for 0.5 s, and no TCP connection may end.
Each way ends with a failover, which shows that the pair is whole again. The way back may have an outage.
"""
import contextlib
import os

import pytest

from lab.booted import verdict
from lab.manual import images
from lab.manual.site import FLOATING, IDLE, INSTALL, UNPACK, on, shows, wait
from lab.owners import History
from lab.system import now, require, sh
from lab.traffic import Client

IMAGE, LONGEST_OUTAGE = images.with_rivals, 0.5
HAPROXY_CFG = """
global
    stats socket /run/haproxy/admin.sock mode 660 level admin expose-fd listeners
    user haproxy
    group haproxy
defaults
    timeout connect 5s
    timeout client 1m
    timeout server 1m
listen api
    bind :6443
    server a 192.168.4.21:6443 check
"""
MORE_CFG = """
listen web
    mode http
    bind :8080
    server a 192.168.4.22:8080 check
"""
KEEPALIVED_CONF = """
vrrp_script haproxy {{
    script "/usr/bin/killall -0 haproxy"
    interval 2
}}
vrrp_instance web {{
    interface enp0s3.41
    virtual_router_id 20
    priority {priority}
    unicast_src_ip 192.168.4.1{own}
    unicast_peer {{
        192.168.4.1{peer}
    }}
    track_script {{
        haproxy
    }}
    virtual_ipaddress {{
        192.168.4.20/27
    }}
}}
"""
COROSYNC_CONF = """
totem {
    version: 2
    cluster_name: pair
    transport: knet
    crypto_cipher: aes256
    crypto_hash: sha256
}
nodelist {
""" + "".join(f"node {{\nring0_addr: hapx-node0{i}\nname: hapx-node0{i}\nnodeid: {i}\n}}\n" for i in (1, 2)) + """}
quorum {
    provider: corosync_votequorum
    two_node: 1
}
"""
CLUSTER_CRM = f"""
property stonith-enabled=no
primitive address IPaddr2 params ip={FLOATING} cidr_netmask=27 op monitor interval=10
primitive balancer systemd:haproxy op monitor interval=10
group service address balancer
"""
BOTH_ONLINE = "crm_mon -1 | grep 'Online: . [^ ]* [^ ]* ]'"


def configure_corosync(machines):
    key = os.urandom(256)
    for m in machines:
        m.write("/etc/corosync/corosync.conf", COROSYNC_CONF)
        m.write("/etc/corosync/authkey", key, 0o400)


class Pair:
    """Two machines with Debian's HAProxy."""

    def __init__(self, site, record):
        self.site, self.both, self.record = site, site.add(2), record
        self.owners = History([site.probe(FLOATING)])
        site.serve()
        on(self.both, UNPACK, "apt install haproxy")
        for m in self.both:
            m.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG)
            m.write("/etc/haproxy/more.cfg", MORE_CFG)
        on(self.both, """echo 'EXTRAOPTS="-f /etc/haproxy/more.cfg"' >>/etc/default/haproxy""",
           "systemctl restart haproxy")

    def roles(self, owner=None):
        """The active machine and the passive one, as soon as one serves."""
        def serving():
            numbers, = self.owners.current()
            return (len(numbers) == 1 and owner in (None, self.both[numbers[0] - 1]) and self.site.responds()
                    and self.site.responds(f"http://{FLOATING}:8080/echo/0") and numbers[0])

        number = require(120, serving, f"{owner.name if owner else 'one node'} serves")
        return self.both[number - 1], self.both[2 - number]

    @contextlib.contextmanager
    def measured(self, way):
        self.roles()
        client = Client(self.site.client, [f"tcp@{FLOATING}", f"http@{FLOATING}"])
        client.open()
        began = now()
        yield
        self.roles()
        f = verdict.measure(client.end(5), began, lambda protocol: protocol == "tcp",
                            self.owners.overlap(began))
        self.record("figures", f"{way}: {f}")
        assert not f.wrong_bytes and f.two_owners <= verdict.TWO_OWNERS + f.stall
        assert way == "back" or (not f.failed and not f.ended_protected and f.outage - f.error <= LONGEST_OUTAGE)

    def fails_over(self, away, back):
        active, passive = self.roles()
        on(active, away)
        self.roles(passive)
        on(active, back)

    def start_keepalived(self):
        for m in self.both:
            m.write("/etc/keepalived/keepalived.conf",
                    KEEPALIVED_CONF.format(own=m.number, peer=3 - m.number, priority=200 - 50 * m.number))
        on(self.both, "apt install keepalived", "systemctl restart keepalived")
        self.roles(self.both[0])

    def keepalived_fails_over(self):
        self.fails_over("systemctl stop haproxy", "systemctl start haproxy")
        self.roles(self.both[0])

    def cluster_fails_over(self):
        self.fails_over("crm node standby", "crm node online")
        on(self.both[0], IDLE)


@pytest.fixture
def pair(site, record_property):
    return Pair(site, record_property)


def test_switch_from_haproxy(pair):
    pair.start_keepalived()
    with pair.measured("to Buoy"):
        on(pair.both, "./buoy migrate", "./buoy migrate --keep-haproxy", "apt install ./buoy-balancer_*.deb",
           "test -L /etc/systemd/system/multi-user.target.wants/buoy-balancer.service",
           "systemctl reload haproxy")
    pair.keepalived_fails_over()
    with pair.measured("back"):
        active, passive = pair.roles()
        for m in passive, active:
            on(m, "systemctl stop keepalived", "apt install haproxy", "systemctl enable --now haproxy",
               "systemctl start keepalived")
            wait(m, "journalctl -qu keepalived -n 4 | grep -E 'Entering (BACKUP|MASTER)'")
    pair.keepalived_fails_over()


def test_switch_from_pacemaker(pair):
    first = pair.both[0]
    on(pair.both, "systemctl disable --now haproxy", "apt install corosync pacemaker crmsh",
       "systemctl stop pacemaker corosync; rm /var/lib/pacemaker/cib/*; true")
    configure_corosync(pair.both)
    first.write("/root/cluster.crm", CLUSTER_CRM)
    on(pair.both, "systemctl start corosync pacemaker")
    wait(first, BOTH_ONLINE, 180)
    on(first, "crm configure <cluster.crm", IDLE)
    with pair.measured("to Buoy"):
        on(pair.both, "./buoy migrate")
        on(first, "crm configure property maintenance-mode=true", "cibadmin --query >cib.xml")
        on(pair.both, "./buoy migrate --keep-haproxy", "systemctl stop pacemaker corosync", "apt install ./buoy_*.deb",
           "systemctl enable --now buoy")
        on(first, "cibadmin --replace --xml-file cib.xml", IDLE, "crm_mon -1A",
           "crm configure property maintenance-mode=false", IDLE)
    on(pair.both, "systemctl is-active corosync pacemaker")
    pair.cluster_fails_over()
    on(first, "crm configure primitive later ocf:pacemaker:Dummy")
    with pair.measured("back"):
        on(first, "crm configure property maintenance-mode=true", "cibadmin --query >cib.xml")
        active, passive = pair.roles()
        on(passive, "apt install haproxy buoy-", "systemctl disable --now haproxy")
        on(active, "apt install haproxy buoy-", "systemctl start haproxy", "systemctl disable haproxy")
        on(pair.both, "apt install corosync pacemaker crmsh", "systemctl enable --now corosync pacemaker")
        wait(first, BOTH_ONLINE, 180)
        on(first, "cibadmin --replace --scope configuration --xml-file cib.xml", IDLE,
           "crm configure property maintenance-mode=false", IDLE)
    on(first, "crm_mon -1 | grep 'later.*Started'")
    pair.cluster_fails_over()


def test_switch_from_keepalived(pair):
    """The way there is that of the manual up to 0.6.0, which scripts may still follow."""
    pair.start_keepalived()
    active, passive = pair.both
    active.write("/root/other.conf", on(passive, "cat /etc/keepalived/keepalived.conf"))
    with pair.measured("to Buoy"):
        on(passive, "systemctl disable --now keepalived")
        on(pair.both, "./buoy migrate --keep-haproxy", "apt install ./buoy_*.deb")
        on(active, "buoy migrate /etc/keepalived/keepalived.conf other.conf --into /etc/corosync", "corosync-keygen")
        sh(f"cp -p {active.root}/etc/corosync/corosync.conf {active.root}/etc/corosync/authkey "
           f"{passive.root}/etc/corosync")
        on(active, "systemctl enable --now buoy",
           "crm configure < /etc/corosync/cluster.crm", IDLE, "systemctl disable --now keepalived")
        on(passive, "systemctl stop haproxy", "systemctl enable --now buoy")
        wait(active, BOTH_ONLINE, 180)
        on(active, IDLE)
    pair.cluster_fails_over()
    wait(active, "! pgrep -f 'haproxy -W[s]' && systemctl is-active haproxy", 180)
    on(pair.both, "systemctl reload haproxy")
    with pair.measured("back"):
        active, passive = pair.roles()
        on(passive, "apt install haproxy buoy-", "systemctl enable --now haproxy")
        on(active, "systemctl stop buoy")
        on(passive, "systemctl enable --now keepalived")
        on(active, "apt install haproxy buoy-", "systemctl enable --now haproxy keepalived")
        pair.roles(pair.both[0])
    pair.keepalived_fails_over()


def test_switch_with_debians_files(site):
    """One machine, with the corosync.conf and the haproxy.cfg that Debian ships, and its init script."""
    (node,), url = site.add(1), f"http://{FLOATING}:8080/echo/0"
    maintenance = "crm configure property maintenance-mode"
    site.serve()
    on(node, UNPACK, "apt install haproxy corosync pacemaker crmsh")
    node.write("/etc/haproxy/more.cfg", MORE_CFG)
    on(node, """echo 'EXTRAOPTS="-f /etc/haproxy/more.cfg"' >>/etc/default/haproxy""",
       "sed -i 's/stats socket .*/& expose-fd listeners/' /etc/haproxy/haproxy.cfg", "systemctl restart haproxy")
    wait(node, "crm_mon -1 | grep Online:", 120)
    on(node, "crm configure property stonith-enabled=no",
       f"crm configure primitive address IPaddr2 params ip={FLOATING}",
       "crm configure primitive balancer lsb:haproxy op monitor interval=10", IDLE)
    site.await_response(url)
    with site.load(f"http@{FLOATING}", watches=0):
        on(node, "./buoy migrate", f"{maintenance}=true", IDLE, "cibadmin --query >cib.xml",
           "./buoy migrate --keep-haproxy", "systemctl stop pacemaker corosync", INSTALL, "systemctl enable --now buoy",
           "cibadmin --replace --xml-file cib.xml", f"{maintenance}=false", IDLE)
        shows(node, "crm status | grep balancer", "Started")
        on(node, "systemctl reload haproxy", "systemctl is-active haproxy corosync pacemaker")
        wait(node, "! ls -l /proc/*/exe | grep 'haproxy (deleted)'", 30)

    on(node, f"{maintenance}=true", IDLE, "cibadmin --query >cib.xml",
       "apt install haproxy corosync pacemaker crmsh buoy-",
       "test ! -e /usr/bin/buoy", "! dpkg-divert --list '/etc/*' | grep .", "systemctl enable --now corosync pacemaker")
    wait(node, "crm_mon -1 | grep Online:", 120)
    on(node, "cibadmin --replace --scope configuration --xml-file cib.xml", f"{maintenance}=false")
    site.await_response(url, 120)

    # A purge of what was replaced must leave the user's files.
    on(node, "apt install ./buoy-cluster_*.deb", INSTALL, "systemctl enable buoy",
       "apt purge haproxy corosync buoy-cluster",
       "ls /etc/haproxy/haproxy.cfg /etc/default/haproxy /etc/corosync/corosync.conf /var/lib/buoy/cib/cib.xml",
       "systemd-sysusers", "systemd-tmpfiles --create buoy.conf", "id haproxy", "systemctl is-enabled buoy",
       "apt purge buoy", "test ! -e /var/lib/buoy")
