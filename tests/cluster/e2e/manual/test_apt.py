"""What apt may do to a machine that serves."""
from lab.manual import images
from lab.manual.pages import await_status
from lab.manual.shop import open_shop
from lab.manual.site import INSTALL, on, wait
from lab.stack import HAPROXY_CFG

IMAGE, AS_IN_THE_MANUAL = images.with_rivals, True
# Each package with its selection and state, and what dpkg and apt have left undone.
PACKAGES = "dpkg-query -Wf '${db:Status-Abbrev} ${Package} ${Version}\\n'; dpkg --audit; apt-get -qq check"
DAEMON = "systemctl show -p MainPID buoy"
KEEP_FILES = "-o Dpkg::Options::=--force-confold"
LIKE_ANSIBLE = f"DEBIAN_FRONTEND=noninteractive apt-get -y {KEEP_FILES} install 'haproxy'"
LIBRARY = """python3 -c 'import apt; cache = apt.Cache(); cache["haproxy"].mark_install(); cache.commit()'"""


def refused(node, command, reason):
    before = on(node, PACKAGES)
    status, said = node.attempt(command, 120)
    assert status != 0 and reason in said, said
    assert on(node, PACKAGES) == before
    print(said[-500:])


def test_apt_leaves_a_member(site):
    first, second = open_shop(site)
    daemons = [on(node, DAEMON) for node in site.nodes]
    with site.load():
        for command in (*(f"apt install {name}" for name in ("haproxy", "corosync", "pacemaker", "crmsh")),
                        "apt remove libsqlite3-0", LIBRARY):
            refused(first, command, "This machine is a node of a cluster")
        refused(second, LIKE_ANSIBLE, "apt would remove the package buoy to install haproxy")
        on(first, "apt install keepalived", "apt remove keepalived")
    assert [on(node, DAEMON) for node in site.nodes] == daemons

    with site.load():
        on(second, "apt install --reinstall ./buoy_*.deb", "systemctl stop buoy")
        refused(second, "apt install haproxy", "a node of a cluster")
        on(second, f"apt install {KEEP_FILES} haproxy ./buoy-cluster_*.deb", "systemctl disable --now haproxy",
           "apt install --reinstall haproxy")
        refused(second, "apt install corosync", "would remove the package buoy-cluster")
        on(second, INSTALL, "apt purge '~c~nbuoy'", "systemctl start buoy")
        await_status(first)

        on(second, "apt install haproxy buoy-", "test ! -e /usr/bin/buoy -a ! -L /etc/apt/apt.conf.d/10buoy",
           INSTALL, "systemctl disable buoy", "apt install haproxy", "test ! -e /usr/bin/buoy")


def test_old_processor_keeps_haproxy(site):
    (node,), responds = site.add(1), "curl -fs 127.0.0.1"
    on(node, "apt install haproxy")
    node.write(HAPROXY_CFG, "defaults\n mode http\nfrontend f\n bind :80\n http-request return status 200\n")
    on(node, "systemctl restart haproxy", "sed 's/ sse4_2//' /proc/cpuinfo >cpuinfo")
    wait(node, responds)
    master = on(node, "systemctl show -p MainPID haproxy")
    unattended, on_a_terminal = "DEBIAN_FRONTEND=noninteractive apt-get install ./buoy_*.deb", 'script -qec "{}"'
    for install in unattended, on_a_terminal.format("apt install ./buoy-balancer_*.deb"):
        refused(node, f"unshare -m sh -c 'mount --bind cpuinfo /proc/cpuinfo && {install}'", "lacks: sse4_2")
        assert on(node, responds, "systemctl show -p MainPID haproxy") == master
    on(node, unattended, "test -x /usr/bin/buoy")
