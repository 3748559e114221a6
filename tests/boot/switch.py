#!/usr/bin/env python3
"""A pair of machines goes to Buoy and back by the commands of docs/migrate.md, while a client checks every byte.

Towards Buoy no request may fail, and none may be missing for 0.5 s. Each way ends with a failover, which shows that the
pair is whole again. The way back may have an outage, which is printed.
"""
import contextlib
import functools
import os
import sys

from debian import arguments, booted, machines, on, run_all, wait

import verdict
from cluster import Client

ADDRESS, LONGEST_OUTAGE = "192.168.4.20", 0.5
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
primitive address IPaddr2 params ip={ADDRESS} cidr_netmask=27 op monitor interval=10
primitive balancer systemd:haproxy op monitor interval=10
group service address balancer
"""
BOTH_ONLINE = "crm_mon -1 | grep 'Online: . [^ ]* [^ ]* ]'"
UNPACK = "tar -xf buoy-*-linux-*.tar.gz --strip-components=1"


class Site:
    """Two machines with Debian's HAProxy, the servers behind them, and what the client saw on each way."""

    def __init__(self, lab):
        self.lab, self.both, self.report = lab, lab.machines, []
        lab.spawn("servers", sys.executable, "-B", machines.HERE / "traffic.py", "servers", "192.168.4.21",
                  "192.168.4.22").stdout.readline()
        on(self.both, UNPACK, "apt install haproxy")
        for m in self.both:
            m.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG)
            m.write("/etc/haproxy/more.cfg", MORE_CFG)
        on(self.both, """echo 'EXTRAOPTS="-f /etc/haproxy/more.cfg"' >>/etc/default/haproxy""",
           "systemctl restart haproxy")

    def client(self, owner=None):
        """A client, as soon as it is served and one node owns the address."""
        client = Client(self.lab, [f"tcp@{ADDRESS}", f"http@{ADDRESS}"])
        self.served(client, owner)
        return client

    @staticmethod
    def served(client, owner=None):
        def is_well():
            owners = client.ask()["owners"][0]
            return len(owners) == 1 and (not owner or owners == [owner.number]) and client.is_served()
        if not machines.until(120, is_well):
            raise machines.LabError(f"no client is served by {owner.name if owner else 'one node'}: {client.ask()}")

    def roles(self):
        """The active machine, and the passive one."""
        client = self.client()
        number = client.ask("end 0")["owners"][ADDRESS][-1][2][0]
        return self.both[number - 1], self.both[2 - number]

    @contextlib.contextmanager
    def measured(self, way):
        client = self.client()
        client.open()
        began = machines.now()
        yield
        self.served(client)
        f = verdict.measure(client.ask("end 5"), began, lambda _: False)
        self.report.append(
            f"{way}: {f.failed} requests failed, longest outage {f.outage:.2f} s, {f.ended + f.hanging} of "
            f"{f.connections} connections ended, two owners {f.two_owners:.2f} s, the client stalled {f.stall:.2f} s")
        noticed = f.failed or f.outage - f.error > LONGEST_OUTAGE
        if f.wrong_bytes or f.two_owners > verdict.TWO_OWNERS + f.stall or (noticed and way == "to Buoy"):
            raise machines.LabError("; ".join(self.report))

    def fails_over(self, away, back):
        active, passive = self.roles()
        on(active, away)
        self.client(passive).ask("end 0")
        on(active, back)

    def start_keepalived(self):
        for m in self.both:
            m.write("/etc/keepalived/keepalived.conf",
                    KEEPALIVED_CONF.format(own=m.number, peer=3 - m.number, priority=200 - 50 * m.number))
        on(self.both, "apt install keepalived", "systemctl restart keepalived")
        self.client(self.both[0]).ask("end 0")

    def keepalived_fails_over(self):
        self.fails_over("systemctl stop haproxy", "systemctl start haproxy")
        self.client(self.both[0]).ask("end 0")

    def cluster_fails_over(self):
        self.fails_over("crm node standby", "crm node online")
        on(self.both[0], "crm_resource --wait")


def haproxy(site):
    site.start_keepalived()
    with site.measured("to Buoy"):
        on(site.both, "./buoy migrate", "./buoy migrate --keep-haproxy", "apt install ./buoy-balancer_*.deb",
           "systemctl reload haproxy")
    site.keepalived_fails_over()
    with site.measured("back"):
        active, passive = site.roles()
        for m in passive, active:
            on(m, "systemctl stop keepalived", "apt install haproxy", "systemctl enable --now haproxy",
               "systemctl start keepalived")
            wait(m, "journalctl -qu keepalived -n 4 | grep -E 'Entering (BACKUP|MASTER)'")
    site.keepalived_fails_over()


def pacemaker(site):
    first, key = site.both[0], os.urandom(128).hex()
    on(site.both, "systemctl disable --now haproxy", "apt install corosync pacemaker crmsh",
       "systemctl stop pacemaker corosync; rm /var/lib/pacemaker/cib/*; true")
    for m in site.both:
        m.write("/etc/corosync/corosync.conf", COROSYNC_CONF)
        m.write("/etc/corosync/authkey", key, 0o400)
    first.write("/root/cluster.crm", CLUSTER_CRM)
    on(site.both, "systemctl start corosync pacemaker")
    wait(first, BOTH_ONLINE)
    on(first, "crm configure <cluster.crm", "crm_resource --wait")
    with site.measured("to Buoy"):
        on(site.both, "./buoy migrate")
        on(first, "crm configure property maintenance-mode=true", "cibadmin --query >cib.xml")
        on(site.both, "./buoy migrate --keep-haproxy", "systemctl stop pacemaker corosync", "apt install ./buoy_*.deb",
           "systemctl enable --now buoy")
        on(first, "cibadmin --replace --xml-file cib.xml", "crm configure property maintenance-mode=false",
           "crm_resource --wait")
    on(site.both, "systemctl is-active corosync pacemaker")
    site.cluster_fails_over()
    on(first, "crm configure primitive later ocf:pacemaker:Dummy")
    with site.measured("back"):
        on(first, "crm configure property maintenance-mode=true", "cibadmin --query >cib.xml")
        active, passive = site.roles()
        on(passive, "apt install haproxy", "systemctl disable --now haproxy")
        on(active, "apt install haproxy", "systemctl start haproxy", "systemctl disable haproxy")
        on(site.both, "apt install corosync pacemaker crmsh", "systemctl enable --now corosync pacemaker")
        wait(first, BOTH_ONLINE)
        on(first, "cibadmin --replace --scope configuration --xml-file cib.xml",
           "crm configure property maintenance-mode=false", "crm_resource --wait")
    on(first, "crm_mon -1 | grep 'later.*Started'")
    site.cluster_fails_over()


def keepalived(site):
    site.start_keepalived()
    active, passive = site.both
    active.write("/root/other.conf", on(passive, "cat /etc/keepalived/keepalived.conf"))
    with site.measured("to Buoy"):
        on(passive, "systemctl disable --now keepalived")
        on(site.both, "./buoy migrate --keep-haproxy", "apt install ./buoy_*.deb")
        on(active, "buoy migrate /etc/keepalived/keepalived.conf other.conf --into /etc/corosync", "corosync-keygen")
        machines.sh(f"cp -p {active.root}/etc/corosync/corosync.conf {active.root}/etc/corosync/authkey "
                    f"{passive.root}/etc/corosync")
        on(active, "systemctl mask buoy-balancer", "systemctl enable --now buoy",
           "crm configure < /etc/corosync/cluster.crm", "crm_resource --wait", "systemctl disable --now keepalived")
        on(passive, "systemctl mask --now buoy-balancer", "systemctl enable --now buoy")
        wait(active, BOTH_ONLINE)
        on(active, "crm_resource --wait")
    site.cluster_fails_over()
    wait(active, "! systemctl is-active buoy-balancer")
    with site.measured("back"):
        active, passive = site.roles()
        on(passive, "apt install haproxy", "systemctl enable --now haproxy")
        on(active, "systemctl stop buoy")
        on(passive, "systemctl enable --now keepalived")
        on(active, "apt install haproxy", "systemctl enable --now haproxy keepalived")
        site.client(site.both[0]).ask("end 0")
    site.keepalived_fails_over()


def run(way, packages):
    with booted(2, packages) as lab:
        site = Site(lab)
        way(site)
        return "".join(f"\n  {line}" for line in site.report)


if __name__ == "__main__":
    options = arguments(__doc__).parse_intermixed_args()
    ways = {way.__name__: functools.partial(run, way, options.packages) for way in (haproxy, pacemaker, keepalived)}
    sys.exit(run_all(ways, options))
