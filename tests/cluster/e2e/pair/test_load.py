"""A map of a million lines and a busy stick table: what they cost a failover and a request."""
import os
import socket
import statistics
import threading
import time
from pathlib import Path

import pytest

from lab.pair import HEAD, VIP, until

LINES, RATE, ROUNDS = 1_000_000, 10_000, 3
SITE = HEAD + """frontend f
  bind :8080
  stick-table type integer size 200k expire 30s store http_req_cnt
  http-request track-sc0 rand(1000000)
  http-request return status 200 content-type text/plain lf-string %[str(k7),map(/mnt/etc/large.map,none)]
"""
FILES = {"haproxy.cfg": SITE, "large.map": ""}
BURST = 100
REQUESTS = b"GET / HTTP/1.1\r\nhost: x\r\n\r\n" * BURST

# The limit of the promise matrix.
OUTAGE_SECONDS = 0.4


def requests(host, seconds, stop=None):
    """RATE requests a second, each of which changes an entry of the table. Returns how many were served."""
    began, count = time.monotonic(), 0
    try:
        with socket.create_connection((host, 8080), 2) as s:
            while time.monotonic() < began + seconds and not (stop and stop.is_set()):
                s.sendall(REQUESTS)
                received = b""
                while received.count(b"HTTP/1.1 200") < BURST:
                    received += s.recv(1 << 16) or b"HTTP/1.1 200"
                count += BURST
                time.sleep(max(0, began + count / RATE - time.monotonic()))
    except OSError:
        assert stop, "the requests were cut off"
    return count


def outage(pair):
    """From the power cut to the first response, with a new attempt every 5 ms."""
    lost = pair.active
    pair.switch.ip(f"link set {lost.name} down")
    began = time.monotonic()
    while True:
        try:
            with socket.create_connection((VIP, 8080), 0.005) as s:
                s.settimeout(5)
                s.sendall(b"GET / HTTP/1.0\r\n\r\n")
                response = s.makefile().read()
                return time.monotonic() - began, response.split()[-1]
        except OSError:
            assert time.monotonic() < began + 30, "no failover"


def failovers(pair, what, expected, busy):
    times = []
    for _ in range(ROUNDS):
        stop = threading.Event()
        traffic = threading.Thread(target=requests, args=(VIP, 60 if busy else 0, stop))
        traffic.start()
        time.sleep(4)
        entries = pair.passive.ask("show table")
        seconds, value = outage(pair)
        stop.set()
        traffic.join()
        assert value == expected, value
        times.append(seconds)
        lost = pair.crash()
        began = time.monotonic()
        pair.revive(lost)
    print(f"  {what}: outage {', '.join(f'{t:.3f}' for t in times)} s; a returning node is ready after "
          f"{time.monotonic() - began:.1f} s; the passive node had {entries.split('used:')[1]} entries", flush=True)
    return statistics.median(times)


@pytest.mark.limit(3 * 3600)
def test_large_state(start):
    pair = start(FILES, token=3000)
    medians = [failovers(pair, "nothing", "none", busy=False)]
    began = time.monotonic()
    for first in range(0, LINES, 500):
        lines = "".join(f"k{i} runtime\n" for i in range(first, first + 500))
        assert pair.active.ask(f"add map /mnt/etc/large.map <<\n{lines}") == ""
    print(f"  {LINES} lines through the socket take {time.monotonic() - began:.1f} s")
    until("the passive node has all", lambda: f"entry_cnt={LINES}" in pair.passive.ask("show map"))
    medians.append(failovers(pair, "the map set at run time, and the table", "runtime", busy=True))
    pair.active.write("large.map", "".join(f"k{i} file\n" for i in range(LINES)))
    began = time.monotonic()
    pair.active.buoy("apply")
    print(f"  buoy apply of {LINES} lines takes {time.monotonic() - began:.1f} s")
    until("the passive node has the file", lambda: '"file"' in pair.passive.ask("get map /mnt/etc/large.map k7"))
    pair.settle()
    medians.append(failovers(pair, "the map in a file, and the table", "file", busy=True))
    assert max(medians) < OUTAGE_SECONDS, medians


def cpu_seconds(node, pid):
    tasks = Path(f"/proc/{node.init()}/root/proc/{pid}/task")
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks.iterdir()) / 1e9


def test_request_cost(start):
    """Both nodes serve in turn: the active one replicates its table, and a balancer without a cluster does not."""
    pair = start(FILES)
    single = type(pair.active)(pair.switch, 3, FILES)
    single.background(os.environ.get("BUOY_BASELINE", "buoy"), "balancer", "-db", "-f", "/mnt/etc/haproxy.cfg")
    until("it runs", single.balancer)
    costs = {single: [], pair.active: []}
    for node in [*costs] * 6:
        pid = node.balancer()
        before = cpu_seconds(node, pid)
        count = requests(node.address, 3)
        costs[node].append((cpu_seconds(node, pid) - before) / count * 1e6)
    for node, what in ((single, "without a cluster"), (pair.active, "replicating")):
        print(f"  {what}: {statistics.median(costs[node][1:]):.2f} µs of CPU a request "
              f"({min(costs[node][1:]):.2f} to {max(costs[node][1:]):.2f})")
