"""What the year needs from the lab."""
import os

from lab import traffic
from lab.network import Host
from lab.system import sh


def test_client_and_servers_have_their_own_cpu_share():
    """In the runner's autogroup they starve beside booted machines, and their timeouts count against Buoy."""
    host = Host("client")
    traffic.serve(host, "127.0.0.1")
    client = traffic.Client(host, ["tcp@127.0.0.1"])
    client.open(["watch"])
    pids = [int(pid) for pid in sh("pgrep -f 'lab[.]traffic'").split()]
    assert len(pids) == 2
    assert [os.getsid(pid) for pid in pids] == pids
