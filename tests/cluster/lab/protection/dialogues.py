"""What the two ends of a connection do, drawn from a seed, and what comes of it."""
import random
import time
from dataclasses import dataclass
from functools import partial

from ..system import Failure
from .peers import End, Ended, together
from .seeded import CLIENTS, SERVERS, SHORT_TIMEOUT, Layout, World, front_port

# Seconds without progress that count as a hang. Several lost retransmissions in a row take less.
PATIENCE = 30
# A verb of `perform`, and its numbers.
Step = tuple[str, float, float]
Script = list[Step]
KINDS = ("requests", "bulk", "both-ways", "slow-reader", "pausing-reader", "half-close", "abort", "abort-in-transfer",
         "idle-until-timeout", "trickle", "server-first", "late-start", "short")


@dataclass(frozen=True)
class Dialogue:
    seed: int
    kind: str
    client: int
    server: int
    profile: str
    start: float
    scripts: tuple[Script, Script]  # the client's and the server's

    def is_cut(self) -> bool:
        return self.kind in ("abort", "abort-in-transfer", "idle-until-timeout")


def _scripts(kind: str, draw: random.Random, fragile: bool) -> tuple[Script, Script]:
    client: Script = []
    server: Script = []
    # Either end can be the one that acts.
    one, other = draw.choice(((client, server), (server, client)))

    def add(script: Script, verb: str, first: float = 0, second: float = 0) -> None:
        script.append((verb, first, second))

    def size(most: int) -> int:
        return int(most ** draw.random())

    def send(source: Script, sink: Script, count: int, rate: int = 0) -> None:
        add(source, "send", count)
        add(sink, "receive", count, rate)

    def request(most: int = 1000) -> None:
        send(client, server, size(most))
        send(server, client, size(most))

    bulk = draw.randrange(100_000, 800_000)
    request(50_000 if kind == "short" else 1000)
    if kind != "short":
        # Traffic meets the handover, or comes after it.
        add(one, "sleep", draw.choice((draw.uniform(0, 0.4), draw.uniform(1, 3), draw.uniform(1, 3))))
    if kind in ("requests", "server-first", "late-start"):
        for _ in range(draw.randrange(3, 10)):
            request(60_000)
            add(client, "sleep", draw.uniform(0, 0.8))
    elif kind == "bulk":
        send(one, other, bulk)
        add(other, "sleep", 2)
        send(other, one, bulk // 2)
    elif kind == "both-ways":
        add(one, "both", bulk, bulk // 2)
        add(other, "both", bulk // 2, bulk)
    elif kind == "slow-reader":
        send(one, other, bulk, bulk // 4)
    elif kind == "pausing-reader":
        send(one, other, 20_000)
        add(other, "sleep", draw.uniform(2, 4))
        send(one, other, bulk)
    elif kind == "half-close":
        send(one, other, size(100_000))
        add(one, "shut")
        add(other, "eof")
        add(other, "sleep", draw.uniform(0, 4))
        send(other, one, bulk)
        add(one, "eof")
        return client, server
    elif kind == "trickle":
        # Longer than the time-out, and in one direction only.
        for _ in range(SHORT_TIMEOUT * 3):
            send(one, other, size(200))
            add(one, "sleep", 0.45)
    elif kind == "idle-until-timeout":
        request(100_000)
        add(one, "told")
        add(other, "told")
        return client, server
    elif kind.startswith("abort"):
        send(other, one, size(100_000))
        if kind == "abort":
            add(one, "sleep", 1)
        else:
            source, sink = draw.choice(((one, other), (other, one)))
            if fragile:
                source, sink = other, one
            add(source, "send", bulk)
            add(sink, "receive", bulk // 4)
        add(one, "abort")
        add(other, "told")
        return client, server
    if kind not in ("short", "trickle"):
        add(one, "sleep", draw.uniform(0, 2))
    add(one, "shut")
    add(other, "eof")
    add(one, "eof")
    return client, server


def _is_fragile(layout: Layout, client: int, server: int) -> bool:
    """Whether a reset that follows missing data arrives only by luck, with any proxy.

    Its receiver sends a challenge ACK (RFC 5961), which can be lost or dropped by connection tracking.
    """
    path = layout.clients[client], layout.servers[server]
    tracked = layout.node_firewall or any(site.nat or site.firewall for site in path)
    return any(site.loss or tracked and (site.reorder or site.narrow) for site in path)


def draw_dialogue(seed: int, layout: Layout) -> Dialogue:
    draw = random.Random(f"dialogue {seed}")
    kind = draw.choice(KINDS)
    profile = draw.choice(("short-client", "short-server")) if kind in ("idle-until-timeout", "trickle") else \
        "greeting" if kind == "server-first" else "plain"
    client, server = draw.randrange(CLIENTS), draw.randrange(SERVERS)
    return Dialogue(seed, kind, client, server, profile, draw.uniform(0, 4 if kind == "short" else 1),
                    _scripts(kind, draw, _is_fragile(layout, client, server)))


def perform(end: End, step: Step) -> None:
    verb, first, second = step
    if verb == "send":
        end.send(int(first))
    elif verb == "receive":
        end.receive(int(first), int(second))
    elif verb == "both":
        together(partial(end.send, int(first)), partial(end.receive, int(second)))
    elif verb == "sleep":
        time.sleep(first)
    elif verb == "shut":
        end.shut()
    elif verb == "abort":
        end.abort()
    elif (how := end.await_end(PATIENCE)) != "eof" or verb == "told":
        raise Ended(end.side, how)


def _follow(dialogue: Dialogue, end: End, script: Script) -> str:
    """The outcome at one end. It holds nothing that depends on timing."""
    end.socket.settimeout(PATIENCE)
    try:
        for step in script:
            perform(end, step)
    except Ended as ended:
        if ended.how not in ("eof", "reset"):
            return f"{ended.how} after {end.received} bytes"
        if dialogue.kind.startswith("abort"):
            return "told"
        if step[0] == "told":
            return f"told after {end.received} bytes"
        return f"cut by {ended.how} after {end.received} bytes"
    return "aborted" if script[-1][0] == "abort" else f"completed with {end.received} bytes"


def play(dialogue: Dialogue, world: World) -> dict[str, str]:
    """The outcome at the client and at the server."""
    outcome: dict[str, str] = {}
    ends: list[End] = []

    def side(name: str, script: Script) -> None:
        try:
            end = world.peers.accepted(dialogue.seed, PATIENCE) if name == "server" else world.peers.dial(
                dialogue.seed, world.clients[dialogue.client].host, world.network.floating,
                front_port(dialogue.server, dialogue.profile), greeted=dialogue.kind == "server-first",
                silence=1.5 if dialogue.kind in ("server-first", "late-start") else 0)
        except Failure as failure:
            outcome[name] = str(failure)
            return
        ends.append(end)
        outcome[name] = _follow(dialogue, end, script)
        # An end that gives up or was told stays open: its close must not tell the other end in the balancer's place.
        if outcome[name].startswith("completed"):
            end.socket.close()

    world.peers.expect(dialogue.seed)
    time.sleep(dialogue.start)
    together(partial(side, "client", dialogue.scripts[0]), partial(side, "server", dialogue.scripts[1]))
    return outcome


def is_regular(dialogue: Dialogue, outcome: dict[str, str]) -> bool:
    """Whether the dialogue went as written."""
    return all(text.startswith(("told", "aborted") if dialogue.is_cut() else "completed") for text in outcome.values())
