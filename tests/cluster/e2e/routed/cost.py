"""What a request costs with 1, 2, 4 and 8 active nodes at one total rate. docs/dev/design/routed.md has the method."""
import random
import re
import statistics
import time
from collections import defaultdict

from lab.routed.site import SERVER, RoutedLab
from lab.system import PROGRAM, WORK, each, now, require
from .bgp import all_active

COUNTS, PORTS = (1, 2, 4, 8), {"control": 8000, "plain": 8001, "table": 8002}
RATE, SECONDS, CONNECTIONS, CLIENTS = 1500, 2, 400, 2000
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
# Balancers that know nothing of each other show what it costs this machine to take turns between so many processes.
CONTROL = (f"global\n  nbthread 1\n{DEFAULTS}  http-reuse always\n"
           f"listen control\n  bind :{PORTS['control']}\n  server s 10.9.{SERVER}.2:80\n")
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


def load(connections, seconds, rate=RATE):
    """One request at a time, evenly spaced. In bursts a single node would save wake-ups that several cannot."""
    began = now()
    for number in range(int(rate * seconds)):
        time.sleep(max(0, began + number / rate - now()))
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


def connect(lab, kind):
    connections, nodes = [lab.client.socket(lab.floating) for _ in range(CONNECTIONS)], lab.running()
    for connection in connections:
        connection.settimeout(10)
        connection.connect((DICE.choice(nodes).address if kind == "control" else lab.floating, PORTS[kind]))
    load(connections, 0.5)
    return connections


def sample(lab):
    """CPU times are µs for a request, without the cost at rest."""
    clients = {kind: connect(lab, kind) for kind in PORTS}
    # This fills the table, and the nodes tell each other of their new connections meanwhile.
    load(clients["table"], 2)
    shares = [100 * int(node.stat("plain", "FRONTEND", "scur")) / CONNECTIONS for node in lab.running()]
    rest, rest_cpu, rest_sent = spent(lab, lambda: time.sleep(SECONDS))
    figures = {"least share, %": min(shares), "largest share, %": max(shares),
               "a node at rest, % of a core": 100 * rest_cpu / rest / len(shares),
               "a node at rest, kB/s": rest_sent / rest / len(shares) / 1000}
    # Batches of table changes cost the same at a low rate, so the difference is what a further request costs.
    for name, kind, rate in *((kind, kind, RATE) for kind in PORTS), ("few", "table", RATE // 5):
        seconds, cpu, sent = spent(lab, lambda: load(clients[kind], SECONDS, rate))
        figures |= {name: 1e6 * (cpu - rest_cpu * seconds / rest) / (rate * SECONDS),
                    f"{name}, bytes": (sent - rest_sent * seconds / rest) / (rate * SECONDS),
                    f"{name}, requests/s": rate * SECONDS / (seconds - REPLICATION)}
    for unit in "", ", bytes":
        figures[f"further{unit}"] = (5 * figures[f"table{unit}"] - figures[f"few{unit}"]) / 4
    for connection in sum(clients.values(), []):
        connection.close()
    return figures


def spread(values):
    return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})"


def measure(rounds):
    lab, samples = RoutedLab("bird", max(COUNTS)), defaultdict(list)
    (WORK / "origin.cfg").write_text(ORIGIN)
    lab.server.spawn(PROGRAM, "balancer", "-db", "-f", WORK / "origin.cfg")
    nodes = f"{{ {', '.join(node.address for node in lab.nodes)} }}"
    lab.router.rules("forward", f"ip saddr {nodes} ip daddr {nodes} counter", table="inet between")
    for node in lab.nodes:
        node.write("/etc/haproxy/haproxy.cfg", BALANCER.encode())
        node.write("/run/control.cfg", CONTROL.encode())
        node.shell("buoy balancer -D -f /run/control.cfg >/dev/null 2>&1")
    lab.configure("property no-quorum-policy=ignore\n")
    all_active(lab, return_addresses=False)
    for number in range(rounds):
        for count in sorted(COUNTS, reverse=number % 2 == 0):
            run_only(lab, count)
            samples[count].append(sample(lab))
    for count, taken in sorted(samples.items()):
        lab.notes.append(f"{count} active")
        for name in taken[0]:
            line = f"  {name}: {spread([figures[name] for figures in taken])}"
            if name in (*PORTS, "further"):
                line += f"; to one node: {spread([mine[name] / one[name] for mine, one in zip(taken, samples[1])])}"
            lab.notes.append(line)
    return lab
