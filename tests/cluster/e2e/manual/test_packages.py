"""Each of Buoy's packages beside each set of the programs that it can replace, on a booted machine.

The steps: install, the way back, replace again, replace by another of Buoy's packages, purge what was replaced, remove
and purge. Where the first installation is a release's, an upgrade follows.
"""
import itertools

import pytest

from lab.manual import images
from lab.manual.site import on, wait
from lab.releases import copy_release, from_each
from lab.stack import RELEASES

IMAGE = images.with_rivals
CLUSTER = {"corosync", "pacemaker", "crmsh"}
REPLACES = {"buoy": CLUSTER | {"haproxy"}, "buoy-balancer": {"haproxy"}, "buoy-cluster": CLUSTER}
UNITS = {"buoy": ["buoy", "buoy-balancer"], "buoy-balancer": ["buoy-balancer"], "buoy-cluster": ["buoy"]}
# Debian's crmsh brings pacemaker, and that brings corosync. So these are all sets that apt can install here.
SETS = [{*a, *b} for a, b in itertools.product(
    [[], ["haproxy"]], [[], ["corosync"], ["corosync", "pacemaker"], CLUSTER])]
HAPROXY_CFG = "defaults\n mode http\nfrontend f\n bind 127.0.0.1:80\n http-request return status 200\n"
COROSYNC_CONF = """totem {\n version: 2\n cluster_name: mine\n}\nquorum {\n provider: corosync_votequorum\n}
nodelist {\n node {\n  name: hapx-node01\n  nodeid: 1\n  ring0_addr: 192.168.4.11\n }\n}\n"""
ANSWERS = "curl -si 127.0.0.1 | grep '^HTTP.* 200 '"


class Machine:
    def __init__(self, m, real):
        self.m, self.real = m, real

    def installed(self):
        lines = on(self.m, "dpkg-query -Wf '${db:Status-Status} ${Package}\\n'").splitlines()
        return {name for state, name in map(str.split, lines) if state == "installed"} & {*REPLACES, *REPLACES["buoy"]}

    def apt(self, words, expected):
        on(self.m, f"apt {words}", 'test -z "$(dpkg --audit)"')
        assert self.installed() == expected

    def install(self, package, directory="."):
        self.apt(f"install {directory}/{package}_*.deb", self.installed() - REPLACES[package] - {*REPLACES} | {package})

    def has_the_users_files(self):
        on(self.m, "md5sum -c sums")

    def serves(self, package):
        """By the replaced programs' names. The cluster has its stored resource."""
        self.has_the_users_files()
        on(self.m, f'test -z "$(dpkg --verify {package} | grep -v " c /etc")"')
        if package != "buoy-cluster" or "haproxy" in self.installed():
            on(self.m, "systemctl start haproxy", "systemctl reload haproxy", "test -S /run/haproxy-master.sock")
            wait(self.m, ANSWERS, 30)
        if package != "buoy-balancer":
            on(self.m, "systemctl start corosync pacemaker")
            wait(self.m, "crm status | grep 'kept.*Started'", 60)
        elif "pacemaker" in self.real:
            on(self.m, "systemctl is-active corosync pacemaker")


def pytest_generate_tests(metafunc):
    """Without --full, a release is installed only beside none and all of the programs."""
    cells = []
    for older, real, package in itertools.product([pytest.param(""), *from_each(RELEASES)], SETS, REPLACES):
        revision, = older.values
        if not revision or metafunc.config.option.full or real in (SETS[0], SETS[-1]):
            name = "+".join([package, *sorted(real)]) + (revision and f"-from-{revision}")
            cells.append(pytest.param(package, real, revision, marks=older.marks, id=name))
    metafunc.parametrize("package, real, older", cells)


def test_packages(site, package, real, older):
    m, names = site.add(1)[0], " ".join(real)
    machine = Machine(m, real)
    machine.apt(f"install {names}", real)
    m.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG)
    m.write("/etc/corosync/corosync.conf", COROSYNC_CONF)
    m.write("/etc/corosync/authkey", bytes(range(256)), 0o400)
    on(m, "md5sum /etc/haproxy/haproxy.cfg /etc/corosync/corosync.conf >sums")
    if older:
        copy_release(older, m)
    machine.install(package, "./older" if older else ".")
    if package != "buoy-cluster":
        on(m, "systemctl enable --now buoy-balancer")
    if package != "buoy-balancer":
        on(m, "systemctl enable --now buoy", "crm configure property stonith-enabled=no",
           "crm configure primitive kept ocf:pacemaker:Dummy")
    if older:
        machine.install(package)
        for unit in UNITS[package]:
            on(m, f"systemctl is-active {unit}")
        masters = int(package != "buoy-cluster")
        wait(m, f"test $(ls -l /proc/[0-9]*/exe | grep -c 'buoy.* (deleted)') -le {masters}", 30)
        if masters:
            on(m, "systemctl stop buoy-balancer", f"dpkg-reconfigure {package}")
    machine.serves(package)

    if real & REPLACES[package]:
        machine.apt(f"install {names} {package}-", real)
        machine.has_the_users_files()
        on(m, f'test -z "$(dpkg --verify {names} | grep -v " c /etc")"',
           "test -z \"$(dpkg-divert --list '/etc/*')\"")
        for unit in sorted(real - {"crmsh"}):
            on(m, f"systemctl start {unit}", f"systemctl cat {unit} | grep ExecStart=/usr/sbin/{unit}")
        machine.install(package)
        machine.serves(package)

    successor = "buoy-cluster" if package == "buoy" else "buoy"
    machine.install(successor)
    if package == "buoy-balancer":
        on(m, "systemctl enable --now buoy", "crm configure property stonith-enabled=no",
           "crm configure primitive kept ocf:pacemaker:Dummy")
    left = machine.installed()
    machine.apt(f"purge {package} {' '.join(real & REPLACES[successor])}", left)
    on(m, "systemd-sysusers && systemd-tmpfiles --create buoy.conf", "systemctl is-enabled buoy", "apt autoremove")
    machine.serves(successor)

    machine.apt(f"remove {successor}", left - {successor})
    on(m, "test -s /var/lib/buoy/cib/cib.xml", "! ls -l /proc/[0-9]*/exe | grep buoy")
    machine.apt(f"purge {successor}", left - {successor})
    machine.has_the_users_files()
    on(m, "test ! -e /var/lib/buoy", "! find /usr /etc/systemd -iname '*buoy*' -o -lname '*buoy*' | grep .")
