"""The example goes from Pacemaker to Buoy, with its script agent and its network. Then old habits must work."""
import shutil

import pytest

from lab.manual import ansible, images
from lab.manual.site import EXAMPLE, FLOATING, IDLE, INSTALL, UNPACK, boot, on, wait
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG
from lab.system import REPOSITORY, WORK

from .test_switch import BOTH_ONLINE, configure_corosync

IMAGE, INTERFACES = images.with_rivals, 2
EDITED = "/etc/haproxy/errors/503.http /etc/default/haproxy /etc/logrotate.d/haproxy /etc/logrotate.d/corosync"


def configuration(password):
    return (EXAMPLE / "haproxy.cfg").read_text().replace("admin:admin", f"admin:{password}")


def assert_all_get(site, password):
    """A second balancer would get some of these connections, and refuse the new password."""
    assert site.client.run("curl", "-sm5", "--noproxy", "*", "-o/dev/null", "-w%{http_code} ", "-HConnection: close",
                           f"-uadmin:{password}", f"http://{FLOATING}:32700/?[1-60]").split() == ["200"] * 60


@pytest.mark.limit(1200)
def test_habits(site):
    site.make_bare()
    first, _ = both = site.add(2)
    site.serve()
    on(both, UNPACK, "apt install haproxy corosync pacemaker crmsh", "systemctl disable --now haproxy",
       "systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*",
       f"echo '# mine' | tee -a {EDITED}; md5sum {EDITED} >sums")
    configure_corosync(both)
    for node in both:
        node.write(HAPROXY_CFG, configuration("admin"))
        node.write("/usr/lib/ocf/resource.d/heartbeat/haproxy",
                   (REPOSITORY / "tests/cluster/e2e/manual/haproxy-agent").read_text(), 0o755)
    on(both, "systemctl start corosync pacemaker")
    wait(first, BOTH_ONLINE, 180)
    # Debian's crmsh no longer takes a score for an order.
    resources = (EXAMPLE / "cluster.crm").read_text().replace("ord inf", "ord Mandatory").partition("commit")[0]
    first.shell("crm -F configure", text=resources + "commit\n")
    active = site.settle()

    with site.load(watches=0):
        on(both, "./buoy migrate")
        on(first, "crm configure property maintenance-mode=true", "cibadmin --query >cib.xml")
        on(both, "./buoy migrate --keep-haproxy", "systemctl stop pacemaker corosync", INSTALL, "md5sum -c sums",
           "systemctl enable --now buoy")
        on(first, "cibadmin --replace --xml-file cib.xml", IDLE, "crm configure property maintenance-mode=false", IDLE)
        wait(active, "! ls -l /proc/*/exe | grep 'haproxy (deleted)'")

    with site.load():
        for verb in "reload", "restart":
            for node in both:
                node.write(HAPROXY_CFG, configuration(verb))
            on(both, f"systemctl {verb} haproxy")
            assert_all_get(site, verb)

        (files := WORK / "files").mkdir()
        for path in AUTHKEY, COROSYNC_CONF:
            shutil.copy(first.file(path), files)
        (files / "haproxy.cfg").write_text(configuration("role"))
        (files / "cluster.crm").write_text(resources + "commit\nquit\n")
        assert min(ansible.play(both, files)) > 0
        assert ansible.play(both, files) == [0, 0]
        on(both, "! apt install haproxy", "test -x /usr/bin/buoy")
        assert_all_get(site, "role")

        for node in both:
            # On this network a node that drains answers its own probes, so a drill does not start there.
            # The first drill may have cut a probe. Linux repeats the response for 102 s, and the drain lasts as long.
            wait(node, "buoy status && buoy drain | grep 'no address'", 130)
            print(node.shell("buoy drill", 200, "y\n"))
            assert_all_get(site, "role")

    active.write(HAPROXY_CFG, "nonsense\n")
    on(active, "! systemctl reload haproxy", "systemctl stop haproxy")
    active.write(HAPROXY_CFG, configuration("role"))
    assert_all_get(site, "role")

    # A role may enable the unit. At a boot it then comes before the daemon.
    on(active, "systemctl enable buoy-balancer")
    active.shut_down()
    boot(active)
    wait(active, "buoy status")
    on(active, "! pgrep -f 'haproxy -W[s]'", "systemctl reload haproxy")
