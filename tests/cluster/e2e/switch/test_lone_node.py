"""A node of a two_node cluster starts alone: crm status says why it waits, and the command that it names ends that."""
from lab.stack import Stack
from lab.system import require

from .pair import CONF, Pair


def test_lone_node():
    pair = Pair("buoy")
    pair.power_on()
    Stack().start(pair["n1"], CONF)
    require(90, lambda: "wait_for_all" in pair.tool("crm", "status", check=False), "the status gives the reason")
    assert "corosync-quorumtool -e 1" in pair.tool("crm", "status")
    pair.tool("corosync-quorumtool", "-e", "1")
    require(30, lambda: "partition with quorum" in pair.tool("crm", "status"), "the node has quorum")
