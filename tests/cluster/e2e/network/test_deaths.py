"""The active node dies on seeded networks: no protected connection may end, and no byte may be wrong."""
import random
import time
from functools import partial

import pytest

from lab.protection import streams
from lab.protection.peers import together
from lab.protection.seeded import CLIENTS, SERVERS, World, draw_layout, front_port
from lab.protection.streams import Stream
from lab.system import seeds, until

CONNECTIONS = 24
# Slow readers fill megabytes of buffers, which costs more CPU time than all the others.
KINDS = (*("idle", "echo", "watch", "download", "upload") * 4, "slow-download", "slow-upload")
LEAST_PROTECTED = 0.1


@pytest.mark.parametrize("seed", seeds(50))
def test_death(seed):
    layout, draw = draw_layout(seed), random.Random(f"death {seed}")
    world = World(layout, "on")
    running: list[tuple[Stream, str]] = []
    problems: list[str] = []

    def start(client: int, server: int, kind: str) -> None:
        connection = world.peers.connect(world.clients[client].host, world.network.floating,
                                         front_port(server, "plain"))
        path = f"client: {layout.clients[client]}; server: {layout.servers[server]}"
        running.append((Stream(connection, kind), path))

    def finish(stream: Stream, path: str) -> None:
        problems.extend(f"{problem} ({path})" for problem in streams.finish([stream]))

    together(*[partial(start, draw.randrange(CLIENTS), draw.randrange(SERVERS), draw.choice(KINDS))
               for _ in range(CONNECTIONS)])
    time.sleep(draw.uniform(1, 2))
    until(4, lambda: world.cluster.protected()[0] == CONNECTIONS, 0.5)
    protected = world.cluster.protected()[0]
    world.cluster.failover()
    # A reset that was wrongly believed ends its connection only seconds later.
    time.sleep(4)
    together(*(partial(finish, *each) for each in running))
    # An unprotected connection cannot outlive its node, so each survivor is one of the protected.
    lost = max(0, protected - (CONNECTIONS - len(problems)))
    wrong = sum(stream.has_wrong_bytes() for stream, _ in running)
    print(f"{protected} of {CONNECTIONS} protected, {len(problems)} ended")
    assert (lost, wrong) == (0, 0), "\n".join([str(layout), *sorted(problems)])
    assert protected >= LEAST_PROTECTED * CONNECTIONS, "too few were protected for a verdict"
