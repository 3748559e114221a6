"""The costs of an edit and its `buoy apply`. Each program gets a new pair, once."""
import contextlib
import functools
import socket
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import large
from lab import stack
from lab.machine import Machine
from lab.scale.site import HTTP, Cluster, Site, own_megabytes
from lab.system import Failure, require

from .pair import CONFIG_DIRECTORY
from .results import RIVAL, Row, Setup, Values


def each_pair(setup: Setup, software: type[stack.Stack], settings: str) -> Iterator[tuple[str, Cluster]]:
    site = Site()
    for name, program in setup.programs.items():
        cluster = Cluster(site, software(program), settings=settings)
        yield name, cluster
        for node in cluster.nodes:
            node.cut_power()


@contextlib.contextmanager
def sampling(sample: Callable[[], object]) -> Iterator[None]:
    """Calls it every 20 ms meanwhile."""
    def repeat() -> None:
        while not is_over.wait(0.02):
            sample()

    is_over, thread = threading.Event(), threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def loaders(nodes: list[Machine]) -> set[tuple[str, int]]:
    """The checks and balancers that run."""
    return {(node.name, pid) for node in nodes for pid, command in node.processes().items()
            if stack.HAPROXY_CFG in command and "diff " not in command}


def measure_apply(cluster: Cluster, write: Callable[[Path, Path], str]) -> tuple[int, float]:
    """The loads on both nodes, and the CPU ms of the active one."""
    node = cluster.active
    lines = write(node.file(str(CONFIG_DIRECTORY)), CONFIG_DIRECTORY)
    require(120, functools.partial(large.is_idle, node), "the node is idle")
    before, earlier = large.node_cpu_ms(node), loaders(cluster.nodes)
    seen = set(earlier)
    with sampling(lambda: seen.update(loaders(cluster.nodes))):
        node.write(stack.HAPROXY_CFG, large.HEAD + lines)
        node.shell("buoy apply", 300)
        require(180, lambda: all(map(large.is_idle, cluster.nodes)), "the pair is idle")
    return len(seen - earlier), large.node_cpu_ms(node) - before


def apply(case: str, setup: Setup) -> list[Row]:
    """The rival's reload is the start of a new process."""
    write = large.CASES[case]
    (config := setup.directory / "start.cfg").write_text(large.HEAD + write(setup.directory, setup.directory))
    starts = [large.start([large.HAPROXY, "-q"], config, scrapes=False)[large.START] for _ in range(3)]
    cpu_ms: Values = {RIVAL: [statistics.median(starts)]}
    loads: Values = {}
    for name, cluster in each_pair(setup, large.OnRivalsLibraries, "protection=off"):
        count, ms = measure_apply(cluster, write)
        loads[name], cpu_ms[name] = [count], [ms]
    return [Row(f"an apply of {case}: loads of the files on both nodes", loads, False),
            Row(f"an apply of {case}: CPU ms of the active node", cpu_ms)]


def largest(setup: Setup) -> list[Row]:
    statuses: Values = {}
    seconds: Values = {}
    for name, cluster in each_pair(setup, stack.Stack, "protection=off"):
        node = cluster.active
        lines = large.write_certificates(node.file(str(CONFIG_DIRECTORY)), CONFIG_DIRECTORY, count=4000)
        node.write(stack.HAPROXY_CFG, large.HEAD + lines)
        began = time.monotonic()
        status, output = node.attempt("buoy apply", 300)
        statuses[name], seconds[name] = [status], [time.monotonic() - began]
        if status:
            print(f"{name}: {output.strip()[-300:]}")
    return [Row("an apply of 4000 certificates: exit status", statuses, False),
            Row("an apply of 4000 certificates: s until it exits", seconds, False)]


def measure_memory(cluster: Cluster, clients: contextlib.ExitStack) -> dict[str, float]:
    def edit_and_apply() -> None:
        # An unfinished request keeps the present balancer, and cannot be handed to the kernel.
        with cluster.site.clients.entered():
            client = clients.enter_context(socket.create_connection((cluster.addresses[0], HTTP), 10))
        client.sendall(b"GET / HTTP/1.1\r\n")
        node.write(stack.HAPROXY_CFG, node.file(stack.HAPROXY_CFG).read_text() + "# edited\n")
        node.shell("buoy apply")

    def settled(balancers: int) -> float:
        # A new balancer releases pages after a second.
        time.sleep(1.5)
        if (found := len(loaders([node]))) < balancers:
            raise Failure(f"{found} balancers run, expected {balancers}")
        require(30, lambda: len(loaders([node])) == balancers, "the checks have ended")
        return own_megabytes(node)

    def sample() -> None:
        # A process may end while it is read.
        with contextlib.suppress(OSError, IndexError):
            samples.append(own_megabytes(node))

    node = cluster.active
    samples: list[float] = []
    found = {"at rest": settled(1)}
    edit_and_apply()
    edit_and_apply()
    found["with two draining balancers"] = settled(3)
    with sampling(sample):
        edit_and_apply()
    return found | {"the peak of an apply beside them": max(samples)}


def memory(setup: Setup) -> list[Row]:
    rows: dict[str, Values] = {}
    for name, cluster in each_pair(setup, stack.Stack, "protection=auto"):
        with contextlib.ExitStack() as clients:
            for title, value in measure_memory(cluster, clients).items():
                rows.setdefault(title, {})[name] = [value]
    return [Row(f"a small node's own memory, MB: {title}", values) for title, values in rows.items()]
