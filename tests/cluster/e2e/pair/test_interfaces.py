"""What other programs do with the floating IP's interface."""
import errno
import socket
import time

import pytest

from lab.network import Host
from lab.pair import HEAD, HERE, VIP, until

FILES = {"haproxy.cfg": HEAD + f"listen web\n  bind :80\n  server s {HERE}:7001\n"}


@pytest.mark.parametrize("managed", [True, False])
def test_a_cleared_interface_is_left_to_network_manager_only(start, managed):
    pair = start(FILES)
    node = pair.active
    pair.passive.stop_daemon()
    index = node.run("ip", "-o", "link", "show", "eth0").split(":")[0]
    node.write(f"/run/NetworkManager/devices/{index}", f"[device]\nmanaged={str(managed).lower()}\n")
    node.run("sh", "-c", f"ip address del {node.address}/24 dev eth0; ip address del {VIP}/24 dev eth0; true")
    time.sleep(1)
    assert (VIP in node.run("ip", "address")) != managed
    node.run("ip", "address", "add", f"{node.address}/24", "dev", "eth0")
    until("the floating IP is back", lambda: VIP in node.run("ip", "address"))


def test_any_port_of_the_floating_ip_connects_during_a_drain(start):
    pair = start(FILES)
    for _ in pair.nodes:
        with socket.create_connection((VIP, 80)):
            pair.move()
            for port in range(2000, 65000, 3000):
                with pair.active.socket(VIP, socket.SOCK_STREAM) as own:
                    own.settimeout(3)
                    own.bind((VIP, port + pair.active.number))
                    assert own.connect_ex((HERE, 7001)) == 0


def test_a_neighbour_in_the_floating_ips_own_subnet_is_asked_from_it(start):
    pair = start(FILES)
    pair.switch.plug(neighbour := Host("neighbour"), "eth0", "198.51.100.1/29")
    neighbour.run("sysctl", "net.ipv4.conf.all.rp_filter=2")
    pair.active.buoy("crm", "--wait", "configure", text="""
        primitive other IPaddr2 params ip=198.51.100.2 cidr_netmask=29 nic=eth0
        colocation together inf: other address""")
    with pair.active.socket(VIP) as own:
        own.settimeout(5)
        assert own.connect_ex(("198.51.100.1", 9)) == errno.ECONNREFUSED


def test_a_silent_witness_is_asked_at_each_address(start):
    addresses = "127.0.0.2", "127.0.0.3"
    node = start(FILES | {"/etc/hosts": "".join(f"{address} w\n" for address in addresses)}).active
    node.buoy("crm", "-F", "configure", "property", "quorum-witness=w", f"quorum-witness-password={'A' * 43}=")
    for address in addresses:
        with node.socket(address, socket.SOCK_DGRAM) as witness:
            witness.settimeout(10)
            witness.bind((address, 5403))
            assert witness.recv(5) == b"BUOYW"
