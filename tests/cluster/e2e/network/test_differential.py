"""The same seeded network and traffic with protection on and off: every connection must have the same outcome."""
import itertools
import random
import threading
import time
from functools import partial

import pytest

from lab import system
from lab.protection import dialogues
from lab.protection.peers import begin, together
from lab.protection.seeded import World, draw_layout
from lab.sandbox import Sandbox, keep_logs

# So many seeds share a network and run side by side. A seed is one connection.
BLOCK = 50
# A run in which fewer were protected compares a plain proxy with itself. One connection alone may be a short one.
LEAST_PROTECTED, LEAST_SEEDS = 0.1, 20


def draw_event(block: int) -> tuple[str, float]:
    draw = random.Random(f"event {block}")
    return draw.choice(("nothing", "nothing", "move", "reload")), draw.uniform(1.5, 3.5)


def draw_dialogue(seed: int) -> dialogues.Dialogue:
    return dialogues.draw_dialogue(seed, draw_layout(seed // BLOCK))


def play(seeds: list[int], splice: str):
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
    keep_logs(system.REPOSITORY / f"out/e2e/network/differential-{splice}-{seeds[0]}")
    return outcomes, max(counts)


def describe(seed: int, on: dict[str, str], off: dict[str, str]) -> str:
    """Empty where both runs went as written, with the same outcome."""
    dialogue, layout = draw_dialogue(seed), draw_layout(seed // BLOCK)
    if on == off and dialogues.is_regular(dialogue, off):
        return ""
    return "\n    ".join([
        f"seed {seed}: {dialogue.kind} ({dialogue.profile}); {layout}; event: {draw_event(seed // BLOCK)[0]}",
        f"client: {layout.clients[dialogue.client]}; server: {layout.servers[dialogue.server]}",
        str(dialogue),
        *(f"{name:4} client {outcome['client']}; server {outcome['server']}"
          for name, outcome in (("on:", on), ("off:", off)))])


BLOCKS = [list(seeds) for _, seeds in itertools.groupby(system.seeds(2000), lambda seed: seed // BLOCK)]


@pytest.mark.outside
@pytest.mark.parametrize("seeds", BLOCKS, ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}")
def test_differential(seeds):
    (on, protected), (off, unwanted) = (Sandbox(partial(play, seeds, splice), 240).result() for splice in ("on", "off"))
    print(f"{protected} protected at once")
    assert not unwanted, "BUOY_SPLICE=off had no effect"
    differences = [text for seed in seeds if (text := describe(seed, on[seed], off[seed]))]
    assert not differences, "\n".join(differences)
    assert len(seeds) < LEAST_SEEDS or protected >= LEAST_PROTECTED * len(seeds), "too few were protected"
