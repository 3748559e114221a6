#!/usr/bin/env python3
"""The pair is one load balancer: real nodes in namespaces. Needs root, and for "seeded" tests/originals.sh."""
import argparse
import os
import subprocess
import sys
import time

import files
import load
import nodes
import pages
import seeded
import state

CASES = {case.__name__: case for case in [*state.CASES, *files.CASES, *pages.CASES, *load.CASES, seeded.seeded]}
CASE_SECONDS = 3 * 3600


def run_inside(name, options):
    nodes.serve()
    try:
        CASES[name](nodes.Pair, options)
    except BaseException:
        for log in sorted(nodes.WORK.glob("*/log")):
            print(f"--- {log.parent.name}", *log.read_text().splitlines()[-30:], sep="\n", flush=True)
        raise


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", help="default: all of " + ", ".join(CASES))
    parser.add_argument("--seeds", type=int, default=200, help="seeded: how many")
    parser.add_argument("--first", type=int, default=1, help="seeded: the first seed")
    parser.add_argument("--commit-ms", type=int, default=60, help="crashes: about how long a commit takes")
    parser.add_argument("--out", default=str(nodes.ROOT / "out" / "pair"), help="directory for screenshots")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"no such case: {', '.join(unknown)}")
    if options.inside:
        return run_inside(options.inside, options)
    failed = []
    for name in options.cases or CASES:
        began = time.monotonic()

        # Each case is process 1 of its namespaces, so nothing outlives it.
        status = subprocess.run(
            ["setpriv", "--pdeathsig=KILL", "unshare", "-mnp", "--fork", "--kill-child", "--mount-proc",
             sys.executable, "-B", os.path.abspath(__file__), *sys.argv[1:], "--inside", name],
            timeout=CASE_SECONDS).returncode
        failed += [name] if status else []
        print(f"{'FAILED' if status else 'passed'} {name} ({time.monotonic() - began:.0f} s)", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
