"""Slips with a node's disk, network, clock and membership."""
import struct

from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.authority import issue
from lab.slips.judge import looming, slip
from lab.slips.scene import NIC
from lab.stack import COROSYNC_CONF, Stack
from lab.system import HERE, sh, until

STATE = "etc/corosync etc/haproxy var/lib/buoy"
# Like ufw, it lets in only the site's port and the responses to what the node has sent.
FIREWALL = """table inet firewall {
  chain input {
    type filter hook input priority 0; policy drop
    iif lo accept
    ct state established,related accept
    ip protocol icmp accept
    tcp dport 443 accept
  }
}
"""


def rename_the_interface(scene, node):
    scene.interfaces[node] = "ens18"
    scene.reboot(node)
    Stack().await_members(scene.nodes)


def renumber(scene, node):
    scene.addresses[node] = "192.168.4.15"
    scene.reboot(node)


def enable_the_firewall(scene):
    scene.write("/etc/nftables.conf", FIREWALL)
    for node in scene.nodes:
        node.shell("nft -f /etc/nftables.conf")
        node.enable("firewall", "exec nft -f /etc/nftables.conf")


@looming
def test_corosync_conf_is_mistyped(scene):
    active, _ = setups.web(scene)
    scene.edit(active, "version: 2\n", "version: 2\ntoken 5000\n", COROSYNC_CONF)
    scene.attempt(active, f"crm cluster copy {COROSYNC_CONF}")


@looming
def test_key_is_generated_again(scene):
    _, passive = setups.web(scene)
    passive.shell("rm /etc/corosync/authkey; corosync-keygen")


@slip
def test_disk_returns_to_before_an_apply(scene):
    active, passive = setups.web(scene)
    passive.shell(f"systemctl stop buoy && tar -C / -cf snapshot {STATE} && systemctl start buoy")
    scene.await_ok()
    active.write(setups.PEM, issue(60), 0o600)
    active.shell("buoy apply")
    passive.cut_power()
    sh(f"cd {passive.root}; rm -r {STATE}; tar -xf root/snapshot")
    scene.power_on(passive)
    Stack().await_members(scene.nodes)


@slip
def test_listed_node_gets_a_new_address(scene):
    renumber(scene, setups.web(scene)[1])


@slip
def test_unlisted_node_gets_a_new_address(scene):
    renumber(scene, setups.example(scene)[1])


@slip
def test_interface_is_renamed(scene):
    rename_the_interface(scene, setups.web(scene)[1])


@slip
def test_configured_interface_is_renamed(scene):
    rename_the_interface(scene, setups.example(scene)[1])


@slip
def test_host_is_renamed(scene):
    _, passive = setups.web(scene)
    passive.shell("hostname renamed && systemctl restart buoy")


@slip
def test_standby_is_given_the_floating_ip(scene):
    _, passive = setups.web(scene)
    passive.enable("network", f"exec ip address replace {FLOATING}/27 dev {NIC}")


@slip
def test_firewall_is_on_from_the_start(scene):
    scene.add()
    enable_the_firewall(scene)
    setups.start_web(scene)
    scene.clients.visit(setups.URL)


@slip
def test_firewall_is_enabled_later(scene):
    setups.web(scene)
    enable_the_firewall(scene)


@slip
def test_clock_steps_and_returns(scene):
    first, _ = scene.add()
    sh(f"gcc -shared -fPIC -o {first.root}/usr/lib/clock.so '{HERE}/booted/clock.c'")
    first.write("/etc/clock-step", bytes(8))
    first.write("/etc/default/buoy", "LD_PRELOAD=/usr/lib/clock.so\n")
    setups.web(scene)
    for seconds, old, new in (7200, "30s", "40s"), (0, "40s", "50s"):
        with first.file("/etc/clock-step").open("r+b") as step:
            step.write(struct.pack("q", seconds))
        scene.edit(first, old, new)
        first.shell("buoy apply")


@slip
def test_clone_runs_for_a_while(scene):
    active, passive = setups.example(scene)
    clone = scene.add_bystander("clone")
    sh(f"tar -C {active.root} -c {STATE} | tar -C {clone.root} -x")
    clone.shell(f"hostname {active.name}")
    Stack().enable(clone)
    until(15, lambda: len(passive.shell("crm_node -l").splitlines()) > 2, 1)
    clone.cut_power()


@slip
def test_removed_node_returns(scene):
    active, passive = setups.web(scene)
    passive.shut_down()
    active.shell(f"crm cluster remove -F {passive.name}")
    scene.power_on(passive)


@slip
def test_quorum_is_lost(scene):
    first, *others = setups.routed(scene, 3)
    first.shell("buoy scale out 10.9.8.1 10.9.8.2 10.9.8.3")
    scene.await_ok()
    for node in others:
        node.cut_power()
