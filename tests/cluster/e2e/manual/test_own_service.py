"""docs/own-service.md, word for word."""
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from lab.manual import images
from lab.manual.pages import await_status, blocks, follow
from lab.manual.site import FLOATING, invite, on, shows
from lab.stack import HAPROXY_CFG
from lab.system import require

from . import test_switch

IMAGE, AS_IN_THE_MANUAL = images.with_services, True


def serves(site, node, program):
    require(30, lambda: site.owners() == [node] and site.responds(), f"{node.name} serves")
    pids = set(re.findall(r"pid=(\d+)", node.shell("ss -Hltnp sport = :6443")))
    assert {node.shell(f"readlink /proc/{pid}/exe").strip() for pid in pids} == {program}


def test_three_steps_and_back(site):
    first, second = both = site.add(2)
    site.serve()
    on(both, "apt install haproxy keepalived")
    for node in both:
        conf = test_switch.KEEPALIVED_CONF.format(own=node.number, peer=3 - node.number, priority=200 - node.number)
        conf = conf.replace("instance web", "instance address").replace("script haproxy", "script alive")
        node.write("/etc/keepalived/keepalived.conf", conf := conf.replace("  haproxy\n", "  alive\n"))
        node.write(HAPROXY_CFG, f"# {node.name}{test_switch.HAPROXY_CFG}")
    first.write("/root/other.conf", conf)
    on(both, "systemctl restart haproxy keepalived")
    serves(site, first, "/usr/sbin/haproxy")

    install, convert, passive, (*adopt, invitation), confirm = blocks("Step 1: replace keepalived")
    canary, = blocks("Step 2: try the built-in balancer on one node")
    with site.load():
        on(both, *install)
        follow(first, convert)
        follow(second, passive)
        follow(first, adopt)
        invite(first, invitation, second)
        follow(second, confirm)
        serves(site, first, "/usr/sbin/haproxy")
        assert second.file(HAPROXY_CFG).read_text().startswith("# lb2")
        second.write(HAPROXY_CFG, first.file(HAPROXY_CFG).read_text())
        follow(second, canary)
        serves(site, second, "/usr/bin/buoy")

    other, adopting, tidy = blocks("Step 3: let the cluster run it")
    with site.load():
        follow(first, other)
        follow(second, adopting)
        on(both, *tidy)
        serves(site, first, "/usr/bin/buoy")

    give_up, start = blocks("Back to systemd")
    follow(second, give_up)
    on(both, *start)
    serves(site, second, "/usr/bin/buoy")
    await_status(first)
    back, = blocks("Back to HAProxy")
    with site.load(watches=0):
        follow(second, back)
        follow(first, [line.replace("lb1", "lb2") for line in back])
    serves(site, first, "/usr/sbin/haproxy")
    stop, elect = blocks("Back to keepalived")
    on([second, first], *stop, *elect)
    serves(site, first, "/usr/sbin/haproxy")


def test_new_pair_with_nginx(site):
    first, second = both = site.add(2)
    on(both, "systemctl enable --now nginx", "apt install ./buoy-cluster_*.deb")
    shows(first, "buoy init --service ngnix", "no such unit")
    (command,), = blocks("A new pair")
    invite(first, command, second)
    await_status(second)
    assert "nginx.service" in on(second, "systemctl show -p After buoy")
    assert f"nginx {FLOATING}:80" in on(second, "buoy drill --yes")
    shows(first, "buoy check", "moves when alive has failed")
    on(first, "systemctl stop nginx")
    site.await_response(f"http://{FLOATING}/")
    await_status(first, "a failover would not work")


def test_first_changes(site):
    first, second = both = site.add(2)
    on(both, "systemctl enable --now nginx", "apt install ./buoy-cluster_*.deb")
    (command,), = blocks("A new pair")
    invite(first, command, second)
    await_status(second)
    assert not second.file("/etc/default/buoy").exists()
    (address,), (better, further) = blocks("A second floating IP"), blocks("A better check, or a second one")
    flag, leave, come_back = blocks("A maintenance file")
    with site.client.socket(FLOATING) as held:
        held.settimeout(5)
        held.connect((FLOATING, 80))

        def is_kept():
            held.sendall(b"HEAD / HTTP/1.1\r\nhost: lab\r\n\r\n")
            return b" 200 " in held.recv(9999)

        for block in address, better, further, flag:
            follow(first, block)
            assert is_kept()
        follow(first, leave)
        await_status(second, "served by lb2")
        assert is_kept()
    site.await_response("http://192.168.4.25/")
    follow(first, come_back)
    await_status(first)

    # Only the better check sees a service that runs and does not respond.
    on(both, *blocks("Monitoring your service")[0])
    on(second, "systemctl kill --signal STOP nginx")
    await_status(first, "served by lb1, but a failover would not work")
    site.await_response("http://192.168.4.25/")
    await_status(first, 'buoy_node_lacks{node="lb2",resource="address",kind="service"} 1',
                 command="curl -s localhost:9664/metrics")
    on(second, "systemctl kill --signal CONT nginx")
    on(first, "crm resource meta alive-clone delete service-of", "crm resource meta workers-clone set service-of none")
    (mark,), = blocks("The check of the service")
    shows(first, "buoy check", mark)
    on(first, mark)
    assert "service-of" not in on(first, "buoy check")


def test_dns_server(site, record_property):
    def ask(number):
        with site.client.socket(FLOATING, socket.SOCK_DGRAM) as client:
            client.settimeout(2)
            try:
                client.connect((FLOATING, 53))
                client.send(number.to_bytes(2, "big") + b"\1\0\0\1\0\0\0\0\0\0\3app\4test\0\0\1\0\1")
                return client.recv(512).endswith(bytes([192, 0, 2, 1]))
            except OSError:
                return False

    def lost(event):
        """Of 250 queries in 5 s. None is repeated."""
        with ThreadPoolExecutor(120) as pool:
            happening = pool.submit(lambda: time.sleep(0.5) or event())
            queries = [time.sleep(0.02) or pool.submit(ask, number) for number in range(250)]
        happening.result()
        return sum(not query.result() for query in queries)

    first, second = both = site.add(2)
    for node in both:
        node.write("/etc/dnsmasq.d/lab", "no-resolv\naddress=/app.test/192.0.2.1\n")
    on(both, "apt install dnsmasq ./buoy-cluster_*.deb")
    invite(first, f"buoy init --address {FLOATING} --service dnsmasq", second)
    await_status(first)
    assert f"dnsmasq {FLOATING}:53" in on(first, "buoy drill --yes")
    assert lost(lambda: on(first, "crm --wait node standby", "crm node online")) == 0
    assert lost(lambda: on(second, "systemctl restart buoy")) == 0
    await_status(first)
    assert lost(lambda: first.attempt("reboot")) == 0
    await_status(second, seconds=90)
    record_property("figures", f"a power cut lost {(count := lost(second.cut_power))} of 250 queries")
    assert 0 < count <= 20
