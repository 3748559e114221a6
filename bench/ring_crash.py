"""
From a crash to the new view: kills one daemon, and measures until every survivor has logged the new membership.
Corosync needs token + consensus (1.2 times token) + about 50 ms; the aim is token + 20 ms. Needs root.
"""
import argparse
import itertools
import os
import random
import signal
import sys
import time

from lab import figures, ring
from lab.sandbox import Sandbox
from lab.system import PROGRAM, Failure, now, require


def milliseconds(stack, nodes, token, links):
    # Corosync refuses a token_retransmit below 30 ms.
    totem = f"token_retransmits_before_loss_const: {2 if token < 130 else 4}"
    *survivors, victim = ring.form(stack, nodes, token, links, totem)
    # At any moment of the token's hold.
    time.sleep(random.uniform(2.1, 3))
    killed = now()
    os.kill(victim.pid, signal.SIGKILL)
    require(30, lambda: all(daemon.views(killed) for daemon in survivors), "every survivor has a new view")
    return int(1000 * (max(daemon.views(killed)[0] for daemon in survivors) - killed))


def numbers(text):
    return [int(word) for word in text.split()]


def main():
    parser = argparse.ArgumentParser("./buoy bench ring-crash", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("-r", dest="repetitions", type=int, default=3, help="crashes for each row")
    parser.add_argument("-t", dest="tokens", type=numbers, default="3000 1000 300 100", help="in ms")
    parser.add_argument("-n", dest="nodes", type=numbers, default="2 3", help="sizes of the ring")
    parser.add_argument("-s", dest="stacks", type=str.split, default="buoy corosync", help="what is measured")
    parser.add_argument("-l", dest="links", type=int, default=1, help="of each node")
    options = parser.parse_args()
    if set(options.stacks) - set(ring.COMMANDS) or min(options.nodes, default=0) < 2:
        parser.error("-s takes buoy and corosync, and -n numbers from 2")
    if os.geteuid() or not PROGRAM.exists():
        sys.exit(f"ring-crash: needs root, and {PROGRAM}, which ./buoy build makes")
    if (stacks := [stack for stack in options.stacks if not ring.is_missing(stack)]) != options.stacks:
        print("corosync is not installed: only buoy is measured", file=sys.stderr)
    print("stack     nodes  token   crash to new view on every survivor, ms (median; all)")
    for nodes, token, stack in itertools.product(options.nodes, options.tokens, stacks):
        times = []
        for _ in range(options.repetitions):
            try:
                times.append(Sandbox(lambda: milliseconds(stack, nodes, token, options.links)).result())
            except Failure as failure:
                print(f"ring-crash: {stack} with {nodes} nodes, token {token}: {failure}", file=sys.stderr)
        times.sort()
        figures.record("ring-crash", f"{nodes} nodes, token {token} ms", f"{stack.title()}, ms",
                       times if len(times) == options.repetitions else [])
        print(f"{stack:9} {nodes:5} {token:6}   {times[len(times) // 2] if times else 'none':>6}  ", *times)


if __name__ == "__main__":
    main()
