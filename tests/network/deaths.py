"""The active node dies on seeded networks: no protected connection may end, and no byte may be wrong."""
import argparse
import random
import sys
import time
from collections import Counter
from functools import partial

import apart
import streams
from hosts import until
from peers import together
from seeded import CLIENTS, SERVERS, World, draw_layout, front_port
from streams import Stream

CONNECTIONS = 24
# Slow readers fill megabytes of buffers, which costs more CPU time than all the others.
KINDS = (*("idle", "echo", "watch", "download", "upload") * 4, "slow-download", "slow-upload")
COLUMNS = ("open", "protected", "ended", "protected ended", "wrong bytes")
LEAST_PROTECTED = 0.1


def play(seed: int) -> apart.Result:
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
    return {"figures": [CONNECTIONS, protected, len(problems), lost, wrong], "problems": sorted(problems)}


def row(title: object, figures: list[int]) -> str:
    return f"{title:>5}" + "".join(f"{figure:{len(column) + 2}}" for column, figure in zip(COLUMNS, figures))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="BUOY names the program (default: out/buoy).")
    parser.add_argument("--seeds", type=apart.seed_range, default=range(50), metavar="FIRST-LAST",
                        help="or one seed; each is a network and a death (default: 0-49)")
    parser.add_argument("--jobs", type=apart.positive, default=5, help="clusters side by side (default: 5)")
    options = parser.parse_args(words)
    apart.prepare()
    began, failed = time.monotonic(), 0
    totals: Counter[str] = Counter()
    print(" seed", *COLUMNS, sep="  ", flush=True)
    results = apart.side_by_side(options.jobs, lambda seed: apart.call(f"deaths/{seed}", "deaths", "play", seed),
                                 options.seeds)
    for seed, result in zip(options.seeds, results):
        figures = dict(zip(COLUMNS, result.get("figures", [])))
        totals.update(figures)
        if "error" in result:
            failed += 1
            print(f"{seed:5}  FAILED: {result['error']}", flush=True)
        elif figures["protected ended"] or figures["wrong bytes"]:
            failed += 1
            print(f"{row(seed, result['figures'])}  FAILED ({draw_layout(seed)})", *result["problems"],
                  sep="\n         ", flush=True)
        else:
            apart.discard_logs(f"deaths/{seed}")
            print(row(seed, result["figures"]), flush=True)
    print(f"{row('all', [totals[column] for column in COLUMNS])}  {(time.monotonic() - began) / 60:.1f} min")
    if totals["protected"] < LEAST_PROTECTED * totals["open"]:
        print("FAILED: too few were protected for a verdict")
        failed = len(options.seeds)
    print(f"{len(options.seeds) - failed} passed, {failed} failed, 0 skipped")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
