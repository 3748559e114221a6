"""A key, or else the node list, keeps other machines out. The machines have no systemd."""
import functools

import pytest

from lab.daily import BACKUP, PAGE, RESOURCES, Site
from lab.machine import Machine
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack, corosync_conf, release
from lab.system import PROGRAM, require, until

LAST_WITHOUT_A_DEFAULT_KEY = "6399b30e"
GROUP = "interface {\nringnumber: 0\nbindnetaddr: 10.7.0.0\nmcastaddr: 239.255.1.1\nmcastport: 5405\n}"
MULTICAST = (f"totem {{\nversion: 2\ncluster_name: lab\n{GROUP}\n}}\n"
             "quorum {\nprovider: corosync_votequorum\ntwo_node: 1\nexpected_votes: 2\n}\n")
NONE, PAIR = "crypto_cipher: none\ncrypto_hash: none\n", {"lb1": "10.7.0.11", "lb2": "10.7.0.12"}
RINGS = {
    "multicast": MULTICAST,
    "multicast_none": MULTICAST.replace("interface", NONE + "interface"),
    "list": corosync_conf(PAIR, encrypted=False).replace(NONE, ""),
    "list_none": corosync_conf(PAIR, f"transport: udp\n{GROUP}", encrypted=False),
}
needs_the_release = pytest.mark.prepare(call=functools.partial(release, LAST_WITHOUT_A_DEFAULT_KEY))


class Ring(Stack):
    """Starts each node with this corosync.conf, and with the key that `key_of` gives it, if any."""

    def __init__(self, conf, key_of, program=PROGRAM):
        super().__init__(program)
        self.conf, self.key_of = conf, key_of

    def start(self, node, conf):
        node.write(COROSYNC_CONF, self.conf)
        if key := self.key_of(node):
            node.write(AUTHKEY, key, 0o400)
        self.enable(node)


def new_machine(site, number):
    def wire(machine):
        site.switch.plug(machine, "eth0", f"10.7.0.1{number}/24")

    node = Machine(f"lb{number}", number, wire, Stack().layers())
    node.power_on()
    node.shell("groupadd -fr haclient")
    return node


def dropped(node, reason):
    return f"drop.{reason}" in node.shell("corosync-cmapctl -m stats; corosync-cmapctl")


@pytest.mark.parametrize("ring, theirs, reason", [
    ("multicast", "multicast", "authentication"), ("multicast", "multicast_none", "authentication"),
    ("list_none", None, "unlisted_ip")])
def test_other_machine_stays_out(ring, theirs, reason):
    site = Site(Ring(RINGS[ring], lambda _: bytes(256)))
    other = new_machine(site, 3)
    as_second = RINGS[ring].replace("lb2", "lb3").replace(PAIR["lb2"], "10.7.0.13")
    other.write(COROSYNC_CONF, RINGS[theirs] if theirs else as_second)
    other.attempt("buoy init --no-invite")
    Stack().enable(other)
    require(30, lambda: dropped(site.nodes[0], reason), "lb1 has heard the other machine")
    assert Stack().online(site.nodes[0]) == ["lb1", "lb2"]
    other.cut_power()
    site.await_ok()


@pytest.mark.parametrize("ring", ["list_none", "list"])
def test_heartbeats_from_another_address(ring):
    """They are sound, but only a ring with a key can trust them."""
    site = Site(Ring(RINGS[ring], lambda _: bytes(256)))
    first, second = site.nodes
    site.client.ip("address add 10.7.0.99/24 dev eth0")
    second.shell("nft 'add table ip test; add chain ip test out { type filter hook postrouting priority 0; }; "
                 "add rule ip test out udp dport 5415 ip saddr set 10.7.0.99'")
    assert bool(until(8, lambda: "5415" in first.attempt("buoy status")[1], 0.5)) == (ring == "list_none")
    second.shell("nft delete table ip test")
    site.await_ok()


def test_second_init_makes_no_second_key():
    site = Site(Ring(RINGS["list"], lambda _: bytes(256)))
    site.nodes[1].cut_power()
    second = new_machine(site, 2)
    second.write(COROSYNC_CONF, RINGS["list"])
    second.write(HAPROXY_CFG, PAGE)
    second.write("/root/cluster.crm", RESOURCES)
    assert "/etc/corosync/authkey" in second.attempt("buoy migrate")[1]
    status, said = second.attempt("buoy init --no-invite --crm cluster.crm")
    assert status == 1 and "10.7.0.11 runs already" in said and not second.file(AUTHKEY).exists(), said


@needs_the_release
@pytest.mark.parametrize("ring", ["multicast", "multicast_none", "list", "list_none"])
def test_backup_without_a_key_restores(ring):
    site = Site(Ring(RINGS[ring], lambda _: None, release(LAST_WITHOUT_A_DEFAULT_KEY)))
    site.nodes[0].shell(f"buoy backup {BACKUP}")
    for node in site.replace(*site.nodes, backup_of=site.nodes[0]):
        assert ("has no key" in node.shell(f"buoy restore {BACKUP}")) == (ring != "list_none")
        Stack().enable(node)
    Stack().await_members(site.nodes)
    site.await_page("former")
    site.await_ok()
