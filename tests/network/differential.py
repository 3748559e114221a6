"""The same seeded network and traffic with protection on and off: every connection must have the same outcome."""
import argparse
import itertools
import random
import sys
import threading
import time
from functools import partial

import apart
import dialogues
from peers import begin, together
from seeded import World, draw_layout

# So many seeds share a network and run side by side. A seed is one connection.
BLOCK = 50
# A run in which fewer were protected compares a plain proxy with itself. One connection alone may be a short one.
LEAST_PROTECTED, LEAST_SEEDS = 0.1, 20


def draw_event(block: int) -> tuple[str, float]:
    draw = random.Random(f"event {block}")
    return draw.choice(("nothing", "nothing", "move", "reload")), draw.uniform(1.5, 3.5)


def draw_dialogue(seed: int) -> dialogues.Dialogue:
    return dialogues.draw_dialogue(seed, draw_layout(seed // BLOCK))


def play(seeds: list[int], splice: str) -> apart.Result:
    block = seeds[0] // BLOCK
    world = World(draw_layout(block), splice)
    outcomes: dict[int, dict[str, str]] = {}
    counts, over = [0], threading.Event()

    def talk(seed: int) -> None:
        outcomes[seed] = dialogues.play(draw_dialogue(seed), world)

    def disturb() -> None:
        event, delay = draw_event(block)
        if event != "nothing":
            time.sleep(delay)
            getattr(world.cluster, event)()

    def count() -> None:
        while not over.wait(0.7):
            counts.append(world.cluster.protected()[0])

    begin(count)
    together(disturb, *(partial(talk, seed) for seed in seeds))
    over.set()
    return {"outcomes": outcomes, "protected": max(counts)}


def describe(seed: int, on: dict[str, str], off: dict[str, str]) -> str:
    """Empty where both runs went as written, with the same outcome."""
    dialogue, layout = draw_dialogue(seed), draw_layout(seed // BLOCK)
    if on == off and dialogues.is_regular(dialogue, off):
        return ""
    return "\n    ".join([
        f"seed {seed}: {dialogue.kind} ({dialogue.profile}); {layout}; event: {draw_event(seed // BLOCK)[0]}",
        f"client: {layout.clients[dialogue.client]}; server: {layout.servers[dialogue.server]}",
        *(f"{name:4} client {outcome['client']}; server {outcome['server']}"
          for name, outcome in (("on:", on), ("off:", off)))])


def compare(seeds: list[int], on: apart.Result, off: apart.Result) -> tuple[int, int]:
    """Prints a block's verdict, and returns how many of its seeds failed and how many were protected."""
    title = f"seeds {seeds[0]}-{seeds[-1]}"
    if error := on.get("error") or off.get("error") or (off["protected"] and "BUOY_SPLICE=off had no effect"):
        print(f"{title}: FAILED: {error}", flush=True)
        return len(seeds), 0
    found = [text for seed in seeds if (text := describe(seed, on["outcomes"][str(seed)], off["outcomes"][str(seed)]))]
    print(f"{title}: {len(found)} differ, {on['protected']} protected at once", *found, sep="\n  ", flush=True)
    if not found:
        apart.discard_logs(f"differential/{seeds[0]}")
    return len(found), on["protected"]


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="BUOY names the program (default: out/buoy).")
    parser.add_argument("--seeds", type=apart.seed_range, default=range(2000), metavar="FIRST-LAST",
                        help=f"or one seed; {BLOCK} seeds share a network (default: 0-1999)")
    parser.add_argument("--jobs", type=apart.positive, default=4, help="clusters side by side (default: 4)")
    parser.add_argument("--show", action="store_true", help="print what the two ends of each seed do, and run nothing")
    options = parser.parse_args(words)
    if options.show:
        print(*map(draw_dialogue, options.seeds), sep="\n")
        return 0
    apart.prepare()
    began = time.monotonic()
    blocks = [list(seeds) for _, seeds in itertools.groupby(options.seeds, lambda seed: seed // BLOCK)]
    results = apart.side_by_side(
        options.jobs, lambda run: apart.call(f"differential/{run[0][0]}/{run[1]}", "differential", "play", *run),
        itertools.product(blocks, ("on", "off")))
    failed, protected = map(sum, zip(*(compare(seeds, next(results), next(results)) for seeds in blocks)))
    total = len(options.seeds)
    print(f"{total} connections, at least {protected} of them protected; {(time.monotonic() - began) / 60:.1f} min")
    if total >= LEAST_SEEDS and protected < LEAST_PROTECTED * total:
        print("FAILED: too few were protected for a comparison")
        failed = total
    print(f"{total - failed} passed, {failed} failed, 0 skipped")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
