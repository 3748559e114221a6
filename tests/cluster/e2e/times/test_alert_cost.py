"""What recipients of `buoy alert` cost an idle node."""
import os
import re
import time
from pathlib import Path

import pytest

from lab.daily import CLIENT, Site
from lab.receiver import Receiver
from lab.system import WORK, sh

BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
SECONDS, MAX_PERCENT = 120, 0.2


def measure(process):
    """The share of a core in per cent, and the resident MiB at the end."""
    def ticks():
        return sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13]))

    time.sleep(15)
    before = ticks()
    time.sleep(SECONDS)
    resident = int(re.findall(r"VmRSS:\s*(\d+)", (process / "status").read_text())[0]) >> 10
    return 100 * (ticks() - before) / os.sysconf("SC_CLK_TCK") / SECONDS, resident


@pytest.mark.limit(600)
def test_recipients_cost_an_idle_node_little(record_property):
    sh(f"""cd {WORK}; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=chat \
        -addext subjectAltName=IP:{CLIENT} -keyout chat.key -out chat.crt; cat chat.key chat.crt >chat.pem""")
    site = Site()
    receiver = Receiver(site.client, CLIENT, WORK / "chat.pem")
    for node in site.nodes:
        node.write(BUNDLE, node.file(BUNDLE).read_text() + (WORK / "chat.crt").read_text())
    node = site.nodes[0]
    process = Path(f"/proc/{node.init()}/root/proc/{node.shell('cat /run/buoy/cluster.pid').strip()}")
    share_before, resident_before = measure(process)
    node.shell(f"buoy alert add {receiver.url} && buoy alert add --heartbeat {receiver.url}")
    share, resident = measure(process)
    record_property("figures", f"without recipients {share_before:.2f} % of a core and {resident_before} MiB; "
                               f"with a webhook and a heartbeat in HTTPS {share:.2f} % and {resident} MiB")
    assert len(receiver.heartbeats) == 3 and not receiver.messages
    assert share - share_before <= MAX_PERCENT
    node.shell("buoy alert test")
