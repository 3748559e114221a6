#!/usr/bin/env python3
"""A node of a two_node cluster starts alone: crm status says why it waits, and the command that it names ends that."""
from pair import BUOY, Pair, isolate, until

isolate()
pair = Pair("buoy")
pair.spawn("n1", BUOY, "cluster")
until("the reason", lambda: "wait_for_all" in pair.tool("crm", "status", check=False))
assert "corosync-quorumtool -e 1" in pair.tool("crm", "status")
pair.tool("corosync-quorumtool", "-e", "1")
until("quorum", lambda: "partition with quorum" in pair.tool("crm", "status"), 30)
print("all went well")
