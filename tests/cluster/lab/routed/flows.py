"""Load for the routed cases: an echo server, and a client that checks every byte of many connections.

    flows.py serve PORT
    flows.py client ADDRESS PORT...

The client takes orders on standard input, and prints its counts since the last order after each:
"open N" (N lasting connections to each port), "rate N" (new connections a second), "load N" (requests a second on the
lasting connections) and "close".
"""
import contextlib
import errno
import json
import random
import resource
import select
import socket
import sys
import time
from collections import Counter, deque
from dataclasses import dataclass

SIZE, PATIENCE = 64, 5.0
PERIOD = 10_007
PATTERN = random.Random(1).randbytes(PERIOD) * 2
now = time.monotonic


def serve(port: int) -> None:
    listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
    poll, clients = select.epoll(), {}
    poll.register(listener, select.EPOLLIN)
    while True:
        for fd, _ in poll.poll():
            if fd == listener.fileno():
                client = listener.accept()[0]
                clients[client.fileno()] = client
                poll.register(client, select.EPOLLIN)
                continue
            with contextlib.suppress(OSError):
                if data := clients[fd].recv(1 << 16):
                    clients[fd].sendall(data)
                    continue
            clients.pop(fd).close()


@dataclass
class Flow:
    socket: socket.socket
    port: int
    lasts: bool
    offset: int
    asked: float  # when the open request or the connect began; 0: there is none
    missing: int = 0
    is_served: bool = False


class Client:
    def __init__(self, address: str, ports: list[int]) -> None:
        self.address, self.ports, self.poll = address, ports, select.epoll()
        self.flows: dict[int, Flow] = {}
        self.turns: deque[Flow] = deque()
        self.counts: Counter[str] = Counter()
        self.wanted: list[int] = []
        self.rates = {"rate": 0.0, "load": 0.0}
        self.served_at, self.gap, self.wait = now(), 0.0, 0.0

    def connect(self, port: int, lasts: bool) -> None:
        new = socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET)
        new.setblocking(False)
        self.flows[new.fileno()] = flow = Flow(new, port, lasts, random.randrange(PERIOD), now())
        self.poll.register(new, select.EPOLLOUT)
        if (error := new.connect_ex((self.address, port))) != errno.EINPROGRESS:
            self.end(flow, errno.errorcode[error])

    def end(self, flow: Flow, why: str | None) -> None:
        if why:
            self.counts[f"ended {flow.port}" if flow.lasts and flow.is_served else "failed"] += 1
            self.counts[why] += 1
        del self.flows[flow.socket.fileno()]
        flow.socket.close()

    def ask(self, flow: Flow) -> None:
        flow.asked, flow.missing = now(), SIZE
        flow.socket.send(PATTERN[flow.offset:flow.offset + SIZE])

    def hear(self, flow: Flow, events: int) -> None:
        if events == select.EPOLLOUT:
            self.poll.modify(flow.socket, select.EPOLLIN)
            return self.ask(flow)
        data = flow.socket.recv(4096)
        if not data or len(data) > flow.missing or data != PATTERN[flow.offset:flow.offset + len(data)]:
            return self.end(flow, "wrong bytes" if data else "closed")
        flow.offset, flow.missing = (flow.offset + len(data)) % PERIOD, flow.missing - len(data)
        if flow.missing:
            return None
        self.counts["requests"] += 1
        if not flow.lasts:
            self.gap, self.served_at = max(self.gap, now() - self.served_at), now()
            return self.end(flow, None)
        if not flow.is_served:
            self.turns.append(flow)
        self.wait = max(self.wait, now() - flow.asked)
        flow.asked, flow.is_served = 0, True
        return None

    def step(self, kind: str) -> None:
        if kind == "rate":
            self.connect(random.choice(self.ports), lasts=False)
        elif self.turns and (flow := self.turns.popleft()).socket.fileno() >= 0:
            self.turns.append(flow)
            try:
                if not flow.asked:
                    self.ask(flow)
            except OSError as error:
                self.end(flow, type(error).__name__)

    def obey(self, word: str = "", number: str = "0") -> None:
        lasting = [flow for flow in self.flows.values() if flow.lasts]
        if word == "open":
            had = Counter(flow.port for flow in lasting)
            self.wanted = [port for port in self.ports for _ in range(int(number) - had[port])]
        elif word == "close":
            for flow in lasting:
                self.end(flow, None)
        elif word:
            self.rates[word], self.served_at = float(number), now()
        gap = max(self.gap, now() - self.served_at) if self.rates["rate"] else 0
        wait = max([self.wait, *(now() - flow.asked for flow in lasting if flow.asked and flow.is_served)])
        print(json.dumps({**self.counts, "open": sum(flow.is_served for flow in lasting), "gap": gap, "wait": wait}),
              flush=True)
        self.counts, self.gap, self.wait = Counter(), 0, 0

    def run(self) -> None:
        self.poll.register(0, select.EPOLLIN)
        credit, last, swept = dict.fromkeys(self.rates, 0.0), now(), now()
        while True:
            for fd, events in self.poll.poll(0.002):
                if fd == 0:
                    self.obey(*input().split())
                elif flow := self.flows.get(fd):
                    try:
                        self.hear(flow, events)
                    except BlockingIOError:
                        pass
                    except OSError as error:
                        self.end(flow, type(error).__name__)
            elapsed, last = min(now() - last, 0.02), now()
            for kind, rate in self.rates.items():
                credit[kind] += rate * elapsed
                while credit[kind] >= 1:
                    credit[kind] -= 1
                    self.step(kind)
            for _ in range(min(2, len(self.wanted))):
                self.connect(self.wanted.pop(), lasts=True)
            if last - swept > 1:
                swept = last
                for flow in [f for f in self.flows.values() if not f.is_served and last - f.asked > PATIENCE]:
                    self.end(flow, "timed out")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    if sys.argv[1] == "serve":
        serve(int(sys.argv[2]))
    Client(sys.argv[2], [int(port) for port in sys.argv[3:]]).run()
