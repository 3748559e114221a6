"""What an idle node does must not grow with the machine."""
import re
import time

from lab import stack
from lab.scale.site import Cluster, Site, processes
from lab.system import require

# The survey of keepalived runs every 10 s.
PERIOD, OTHERS = 11, 600


def reads_in_period(node):
    def reads():
        return sum(int(re.findall(r"syscr: (\d+)", (process / "io").read_text())[0]) for process in processes([node]))

    before = reads()
    time.sleep(PERIOD)
    return reads() - before


def test_idle_node_reads_no_other_processes():
    node = Cluster(Site(), stack.Stack(), nodes=1, settings="protection=off").active
    # The first period has the end of the start.
    alone = min(reads_in_period(node), reads_in_period(node))
    node.enable("others", f"for _ in $(seq {OTHERS}); do sleep 600 & done; wait")
    require(30, lambda: len(node.processes()) > OTHERS, "the others run")
    assert reads_in_period(node) < alone + OTHERS / 2
