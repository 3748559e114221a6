"""A udp-lb section that is bound to the floating IP."""
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from lab.pair import HEAD, HERE, VIP

SITE = HEAD + f"""udp-lb dns
  dgram-bind {VIP}:53
  proxy-requests 1
  proxy-responses 1
  server a {HERE}:7001
"""


def test_no_query_is_lost_in_reloads_and_moves(start):
    pair, over = start({"haproxy.cfg": SITE}), threading.Event()
    server, client = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM)
    server.bind((HERE, 7001))
    client.connect((VIP, 53))
    for s in server, client:
        s.settimeout(10)

    def query():
        client.send(b"query")
        request = server.recvfrom(99)
        over.wait(0.005)  # So a query is under way at nearly any moment.
        server.sendto(*request)
        assert client.recv(99) == b"query"

    def load():
        while not over.is_set():
            query()

    with ThreadPoolExecutor() as threads:
        loading = threads.submit(load)
        try:
            for _ in range(2):
                pair.active.buoy("reload")
                pair.move()
        finally:
            over.set()
        loading.result()

    pair.kill_balancer()
    query()
    pair.crash()
    query()
