"""The other ways of docs/install.md, and the first mistakes of docs/troubleshoot.md."""
import re
import shutil

from lab.container import packages
from lab.manual.site import EXAMPLE, FLOATING, HEALTH, INSTALL, UNPACK, on, shows, wait
from lab.stack import COROSYNC_CONF, HAPROXY_CFG
from lab.system import REPOSITORY, certificate


def test_archive(site):
    node, = site.add(1)
    on(node, UNPACK, "./buoy install --prefix /usr/local")
    node.write("/etc/keepalived/keepalived.conf", "vrrp_instance a {\n interface enp0s3.41\n virtual_router_id 1\n"
               f" virtual_ipaddress {{\n {FLOATING}/27\n }}\n}}\n")
    shows(node, "buoy migrate /etc/keepalived/keepalived.conf", "IPaddr2")
    on(node, f"buoy init --address {FLOATING} --no-invite")
    site.await_response(HEALTH)
    on(node, "buoy uninstall")
    wait(node, "! pgrep 'buoy|haproxy'", 10)
    on(node, f"test ! -e /usr/local/bin/buoy -a -s {HAPROXY_CFG}",
       "./buoy install --prefix /usr/local --engine corosync")
    shows(node, "systemctl show -p Requires buoy", "corosync.service")


def test_balancer(site):
    (node,), address = site.add(1), "192.168.4.11"
    site.serve()
    on(node, "apt install ./buoy-balancer_*.deb")
    shutil.copy(EXAMPLE / "haproxy.cfg", node.file(HAPROXY_CFG))
    on(node, f"haproxy -c -f {HAPROXY_CFG}", "systemctl enable --now buoy-balancer")
    site.await_response(address)
    with site.load(f"tcp@{address}"):
        on(node, "systemctl reload buoy-balancer", f"echo nonsense >>{HAPROXY_CFG}")
        shows(node, "dpkg -i buoy-balancer_*.deb", "refuses the configuration of buoy-balancer.service")
        shutil.copy(EXAMPLE / "haproxy.cfg", node.file(HAPROXY_CFG))
        on(node, "dpkg --configure buoy-balancer", "apt install --reinstall ./buoy-balancer_*.deb")
        site.await_response(address, 10)
    on(node, "apt remove buoy-balancer")
    assert not site.responds(address)


def test_unit_starts_with_a_damaged_chain_and_refuses_its_reload(site):
    node, = site.add(1)
    on(node, "apt install ./buoy-balancer_*.deb")
    node.write("/etc/haproxy/site.pem", certificate("site") + "-----BEGIN CERTIFICATE-----\nMIIB\n")
    node.write(HAPROXY_CFG, "frontend f\n mode http\n timeout client 5s\n bind :80\n"
               " bind :443 ssl crt /etc/haproxy/site.pem\n http-request return status 200\n")
    on(node, "systemctl enable --now buoy-balancer", "! systemctl reload buoy-balancer")
    site.await_response("http://192.168.4.11/")
    shows(node, "journalctl -u buoy-balancer", "is damaged at line")


def test_pod(site):
    node, = site.add(1)
    image = re.search(r"(?m)^ *image: (.*)", (REPOSITORY / "examples/kubernetes/buoy-pod.yaml").read_text())[1]
    # A kubelet puts a registry before a name that has none.
    assert image.startswith("localhost/")
    on(node, "mount --mkdir -t tmpfs none /var/lib/containerd", "apt install containerd",
       "zcat buoy_*.oci.tar.gz | ctr -n k8s.io images import -")
    assert image in on(node, "ctr -n k8s.io images ls -q").split()
    on(node, f"ctr -n k8s.io images mount {image} /mnt", "chroot /mnt /usr/bin/buoy --version")


def test_bird(site):
    node, = site.add(1)
    on(node, INSTALL, "apt install bird2",
       "buoy init --address 10.9.9.9 --bgp 192.168.4.1 --as 65001 --peer-as 65000 --no-invite")
    wait(node, "birdc show route | grep 10.9.9.9/32")


def test_mistakes(site):
    node, = site.add(1)
    as_nobody = "su -s /bin/sh nobody -c"
    on(node, INSTALL)
    shows(node, "crm status", "to start it: systemctl start buoy")
    node.attempt("systemctl start buoy")
    shows(node, "systemctl status buoy", f"{COROSYNC_CONF}: no such file")
    shows(node, "systemctl status buoy", "buoy init writes one")
    shutil.copy(EXAMPLE / "corosync.conf", node.file(COROSYNC_CONF))
    node.attempt("systemctl reset-failed buoy; systemctl start buoy")
    shows(node, "systemctl status buoy", "corosync-keygen")
    on(node, "corosync-keygen", "systemctl reset-failed buoy; systemctl start buoy")
    shows(node, f"{as_nobody} 'crm status'", "run this as root or as a member of the group haclient")
    shows(node, f"{as_nobody} 'buoy init'", "only root can")
    on(node, "adduser nobody haclient", f"{as_nobody} 'crm status'")


def test_rpm(site):
    """On Debian, so without dnf, SELinux and firewalld."""
    node, = site.add(1)
    shutil.copy(next(packages().glob("*.rpm")), node.file("/root"))
    rpm = "rpm --force-debian --nodeps"
    on(node, f"{rpm} -i buoy-*.rpm", "rpm -V --nodeps buoy", f"buoy init --address {FLOATING} --no-invite",
       "systemctl is-active corosync pacemaker", f"{rpm} --reinstall buoy-*.rpm")
    site.await_response(HEALTH)
    on(node, "systemctl reload haproxy", f"{rpm} -e buoy", f"test -s {HAPROXY_CFG}",
       "! find /usr /etc/systemd -iname '*buoy*' -o -lname '*buoy*' | grep .")


def test_files_of_roles(site):
    node, = site.add(1)
    init = f"buoy init --no-invite --address {FLOATING}"
    on(node, INSTALL, "ls /etc/default/haproxy /etc/rsyslog.d/49-haproxy.conf", "logrotate -d /etc/logrotate.d/haproxy",
       init, init, f"! {init}1", "systemctl enable haproxy", "/etc/init.d/haproxy reload")

    # The unit becomes a real balancer again when it is the resource.
    on(node, "crm -w resource stop haproxy", "crm -w configure delete haproxy",
       "crm -w configure primitive service lsb:haproxy op monitor interval=5")
    site.await_response(HEALTH)
    on(node, "systemctl reload haproxy", "apt remove buoy", "test ! -e /etc/init.d/haproxy")


def test_init_is_corrected(site):
    site.serve()
    node, = site.add(1)
    on(node, INSTALL)
    for address, why in ("4.21", "in use by"), ("9.20", "in no subnet"), ("4.11 --node-address 192.168.4.11", "own"):
        assert why in on(node, f"! buoy init --address 192.168.{address} 2>&1")
    assert not node.file("/etc/corosync/authkey").exists()

    init = "buoy init --kubernetes 192.168.4.21 --address"
    on(node, f"{init} 192.168.9.20 --force --no-invite",
       f"{init} 192.168.4.26 >said 2>&1 & until grep -E 'buoy (join|init:)' said; do sleep 0.2; done; kill $!",
       f"{init} {FLOATING} --no-invite", "! ip address | grep 192.168.4.26")
    site.await_response()
