"""What a request costs with 1, 2, 4 and 8 active nodes at one total rate. docs/dev/design/routed.md has the method."""
import random
import re
import statistics
import time
from collections import defaultdict

from lab.routed.site import SERVER, RoutedLab
from lab.system import PROGRAM, WORK, each, now, require
from .bgp import all_active

COUNTS, PORTS = (1, 2, 4, 8), {"plain": 8001, "table": 8002}
RATE, SECONDS, CONNECTIONS, CLIENTS = 1500, 3, 400, 2000
# The last changes of a table have reached all nodes after this.
REPLICATION = 0.3
DICE = random.Random(1)
DEFAULTS = "defaults\n  mode http\n  timeout connect 5s\n  timeout client 1h\n  timeout server 1h\n"
BALANCER = f"""global
  stats socket /run/haproxy/admin.sock level admin
  nbthread 1
  setenv BUOY_COUNTERS cluster
{DEFAULTS}  http-reuse always
listen plain
  bind :{PORTS['plain']}
  server s 10.9.{SERVER}.2:80
listen table
  bind :{PORTS['table']}
  stick-table type ip size 100k expire 10m store http_req_rate(10s)
  http-request track-sc0 req.hdr_ip(x-client)
  http-request deny if {{ sc_http_req_rate(0) gt 1000 }}
  server s 10.9.{SERVER}.2:80
"""
ORIGIN = (f"global\n  nbthread 1\n{DEFAULTS}frontend origin\n  bind :80\n"
          f"  http-request return status 200 content-type text/plain string {'x' * 1000}\n")


def run_only(lab, count):
    """The other daemons are stopped, so that they are no members of the ring."""
    each(lambda node: node.stop_daemon(), [node for node in lab.nodes[count:] if node.daemon])
    each(lambda node: node.start_daemon(), [node for node in lab.nodes[:count] if not node.daemon])
    lab.await_hops(*lab.nodes[:count], seconds=60)
    lab.nodes[0].buoy("crm_resource", "--wait")
    require(30, lambda: "no address" in lab.nodes[0].buoy("drain"), "no node drains")
    time.sleep(3)


def load(connections, seconds):
    """One request at a time, evenly spaced. In bursts a single node would save wake-ups that several cannot."""
    began = now()
    for number in range(int(RATE * seconds)):
        time.sleep(max(0, began + number / RATE - now()))
        connection = connections[number % len(connections)]
        connection.send(b"GET / HTTP/1.1\r\nhost: lab\r\nx-client: 10.0.%d.%d\r\n\r\n"
                        % divmod(DICE.randrange(CLIENTS), 256))
        response = connection.recv(4096)
        assert response.startswith(b"HTTP/1.1 200") and response.endswith(b"x" * 1000), response
    time.sleep(REPLICATION)


def spent(lab, work):
    """Seconds, CPU seconds of all nodes, and the bytes between them."""
    def counters():
        between = re.findall(r"bytes (\d+)", lab.router.run("nft", "list", "table", "inet", "between"))[0]
        return now(), sum(node.cpu_seconds() for node in lab.running()), int(between)

    before = counters()
    work()
    return [after - first for first, after in zip(before, counters())]


def sample(lab, kind):
    connections = [lab.client.socket(lab.floating) for _ in range(CONNECTIONS)]
    for connection in connections:
        connection.settimeout(10)
        connection.connect((lab.floating, PORTS[kind]))
    # The nodes tell each other of new connections for up to two seconds.
    load(connections, 2)
    shares = [100 * int(node.stat(kind, "FRONTEND", "scur")) / CONNECTIONS for node in lab.running()]
    seconds, cpu, sent = spent(lab, lambda: load(connections, SECONDS))
    rest, rest_cpu, rest_sent = spent(lab, lambda: time.sleep(SECONDS))
    for connection in connections:
        connection.close()
    return {"µs a request": 1e6 * (cpu - rest_cpu * seconds / rest) / (RATE * SECONDS),
            "bytes a request": (sent - rest_sent * seconds / rest) / (RATE * SECONDS),
            "least share, %": min(shares), "largest share, %": max(shares),
            "requests/s": RATE * SECONDS / (seconds - REPLICATION),
            "a node at rest, % of a core": 100 * rest_cpu / rest / len(shares),
            "all at rest, kB/s": rest_sent / rest / 1000}


def measure(rounds):
    lab, samples = RoutedLab("bird", max(COUNTS)), defaultdict(list)
    (WORK / "origin.cfg").write_text(ORIGIN)
    lab.server.spawn(PROGRAM, "balancer", "-db", "-f", WORK / "origin.cfg")
    nodes = f"{{ {', '.join(node.address for node in lab.nodes)} }}"
    lab.router.rules("forward", f"ip saddr {nodes} ip daddr {nodes} counter", table="inet between")
    for node in lab.nodes:
        node.write("/etc/haproxy/haproxy.cfg", BALANCER.encode())
    lab.configure("property no-quorum-policy=ignore\n")
    all_active(lab, return_addresses=False)
    for number in range(rounds):
        for count in sorted(COUNTS, reverse=number % 2 == 0):
            run_only(lab, count)
            for kind in PORTS:
                samples[kind, count].append(sample(lab, kind))
    for (kind, count), taken in sorted(samples.items()):
        ratios = [mine["µs a request"] / one["µs a request"] for mine, one in zip(taken, samples[kind, 1])]
        medians = "; ".join(f"{name} {statistics.median(s[name] for s in taken):.1f}" for name in taken[0])
        lab.notes.append(f"{kind}, {count} active: {statistics.median(ratios):.2f} of one node's CPU time "
                         f"({min(ratios):.2f} to {max(ratios):.2f}); {medians}")
    return lab
