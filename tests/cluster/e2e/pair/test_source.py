"""Servers that admit only the floating IP."""
import http.client

from lab.pair import HEAD, HERE, VIP, get

CONFIGURATION = HEAD + f"""listen web
  bind :80
  retries 0
  option http-server-close
  source {VIP}
  server s {HERE}:7001
"""


def test_both_nodes_reach_the_servers_during_a_drain(start):
    pair = start({"haproxy.cfg": CONFIGURATION})
    for _ in pair.nodes:
        old = http.client.HTTPConnection(VIP, timeout=5)
        old.connect()
        pair.move()
        for _ in range(30):
            old.request("GET", "/")
            assert (old.getresponse().read(), get(80)[1]) == (b"7001 None", "7001 None")
        old.close()
