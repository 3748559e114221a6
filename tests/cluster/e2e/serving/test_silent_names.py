"""Name servers that never respond must not hold the daemon up."""
import re
import time

from lab.daily import CLIENT, Site
from lab.system import now, require

SILENT = ("import socket, time; s = socket.socket(2, 2); "
          f"s.bind(('{CLIENT}', 53)); print('bound', flush=True); time.sleep(600)")


def test_witness_whose_name_gets_no_answer_takes_one_thread():
    site = Site(count=3)
    first, second, third = site.nodes
    first.shell("buoy node standby lb3")
    third.shell("systemctl stop buoy")
    first.shell("buoy node remove lb3")
    third.shell("setsid buoy witness </dev/null >/root/said 2>&1 &")
    code = require(30, lambda: re.search(r"witness add .* (\S+)", third.attempt("cat /root/said")[1]), "its code")[1]
    for node in first, second:
        node.write("/etc/hosts", "10.7.0.13 witness.test\n")
    first.shell(f"crm cluster witness add witness.test {code}")

    assert site.client.spawn("python3", "-c", SILENT).stdout.readline()
    second.write("/etc/hosts", "")
    second.write("/etc/resolv.conf", f"nameserver {CLIENT}\noptions timeout:30 attempts:5\n")
    began = now()
    second.shell("systemctl restart buoy")
    require(30, lambda: "lb1 lb2" in second.attempt("crm_mon -1")[1], "the node is back", 0.5)
    assert now() - began < 30

    # The daemon would begin another lookup every 5 s.
    time.sleep(12)
    assert len(second.shell("ss -Hun dport = :53").splitlines()) == 1
