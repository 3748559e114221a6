"""
No false view change under load: counts the views while processes at the usual priority keep every CPU busy. Needs root.
Exit status 0: no view changed; 1: one did; 2: no ring, or a wrong command line.
"""
import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

from lab import ring
from lab.sandbox import Sandbox
from lab.system import REPOSITORY, Failure, now, until

CPUS = len(os.sched_getaffinity(0))
LAB_TOOLS = os.environ.get("BUOY_LAB") or REPOSITORY / "out/lab/buoy-lab"


def busy_and_idle():
    user, nice, system, idle = map(int, Path("/proc/stat").read_text().split()[1:5])
    return user + nice + system, idle


def send(daemon, options):
    node = daemon.node
    node.write("/run/daemon.pid", str(daemon.pid))
    return node.spawn("env", f"BUOY_RUN={node.file('/run/buoy')}", LAB_TOOLS, "ringload", "ring", str(options.nodes),
                      str(options.bytes), "0", node.file("/run/daemon.pid"), str(60 * options.minutes + 30))


def is_steady(options):
    daemons = ring.form(options.stack, options.nodes, options.token)
    # The joins can bring further views.
    time.sleep(2)
    began = now()
    for _ in range(options.spinners):
        subprocess.Popen(["sh", "-c", "while :; do :; done"])
    senders = {daemon.node: send(daemon, options) for daemon in daemons if options.bytes}
    before = busy_and_idle()
    print(f"{options.stack}, {options.nodes} nodes, token {options.token} ms: {options.minutes:g} minutes with "
          f"{options.spinners} spinners on {CPUS} processors, from {time.strftime('%T', time.gmtime())}", flush=True)
    if exited := until(60 * options.minutes, lambda: [d for d in daemons if d.process.poll() is not None], 1):
        print(f"node {exited[0].node.number} ended\n", *exited[0].log()[-5:], sep="", end="")
        return False
    busy, idle = (after - earlier for after, earlier in zip(busy_and_idle(), before))
    silent = [node for node, sender in senders.items() if sender.poll() is not None]
    for node in silent:
        print(f"node {node.number}: the sender has exited:", *node.log.read_text().splitlines()[-1:])
    changes = [len(daemon.views(began)) for daemon in daemons]
    for daemon, count in zip(daemons, changes):
        print(f"node {daemon.node.number}: {count} view changes, {len(daemon.log(began, 'token late'))} late tokens, "
              f"did not run for long {len(daemon.log(began, 'stalled for'))} times")
        if count:
            sys.stdout.writelines(daemon.log(began)[:40])
    print(f"processors busy {100 * busy // (busy + idle + 1)} % of the time")
    return not silent and not any(changes)


def main():
    parser = argparse.ArgumentParser("./buoy bench ring-loaded", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("-m", dest="minutes", type=float, default=30, help="of load")
    parser.add_argument("-t", dest="token", type=int, default=1000, help="in ms")
    parser.add_argument("-n", dest="nodes", type=int, default=2, help="size of the ring")
    parser.add_argument("-p", dest="spinners", type=int, default=2 * CPUS, help="busy processes")
    parser.add_argument("-g", dest="bytes", type=int, default=0,
                        help="pressure on Buoy's heap: every 5 ms each node sends so many to a process group")
    parser.add_argument("-s", dest="stack", choices=ring.COMMANDS, default="buoy", help="what is measured")
    options = parser.parse_args()
    if os.geteuid() or ring.is_missing(options.stack):
        parser.exit(2, f"ring-loaded: {'needs root' if os.geteuid() else 'corosync is not installed'}\n")
    try:
        return 0 if Sandbox(lambda: is_steady(options), int(60 * options.minutes) + 300).result() else 1
    except (Failure, KeyboardInterrupt) as failure:
        parser.exit(2, f"ring-loaded: {str(failure) or 'interrupted'}\n")


if __name__ == "__main__":
    sys.exit(main())
