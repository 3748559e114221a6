"""What other programs do with the floating IP's interface."""
import socket
import time

import pytest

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
