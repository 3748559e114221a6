#!/usr/bin/env python3
"""Connection protection on Debian's kernels under qemu. It asks whether, not how fast. Needs root.

The program is $BUOY, or out/buoy.
"""
import argparse
import fnmatch
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True

import images
import scenario
from guests import Hardware
from host import REPOSITORY, Failure, sh

# Each kernel meets each card, and each card each kind of link. Each kernel is the second node of a pair: that one takes
# over after the power cut, and is stopped in order.
PAIRS = [
    [Hardware("5.10", "e1000", "vlan"), Hardware("6.1", "virtio", "bond")],
    [Hardware("6.1", "e1000", "bridge"), Hardware("6.12", "virtio", "vlan")],
    [Hardware("6.12", "e1000", "bond"), Hardware("5.10", "virtio", "bridge")],
]
SINGLES = [[Hardware(kernel, "virtio", "card")] for kernel in images.SUITES]
TOOLS = {"qemu-system-x86_64": "qemu-system-x86", "apt-get": "apt", "dpkg-deb": "dpkg", "depmod": "kmod",
         "ethtool": "ethtool", "ip": "iproute2", "sysctl": "procps", "unshare": "util-linux", "zstd": "zstd"}
PROGRAM = Path(os.environ.get("BUOY") or REPOSITORY / "out/buoy").resolve()
RESULTS = REPOSITORY / "out/kernels"
WORK = Path("/run/lab")


def title(hardware: list[Hardware]) -> str:
    return "+".join(map(str, hardware))


def parse() -> tuple[argparse.Namespace, list[tuple[list[Hardware], list[str]]]]:
    """The options, and the guests to boot with the names of their steps."""
    parser = argparse.ArgumentParser("./buoy test --long kernels", description=__doc__)
    parser.add_argument("--filter", action="append", metavar="STEP",
                        help="a part of KERNEL-CARD-LINK/CHECK, with * for anything; may be repeated")
    parser.add_argument("--smoke", action="store_true", help="one guest for each kernel: do the BPF programs load?")
    parser.add_argument("--list", action="store_true", help="print the steps and run none")
    parser.add_argument("--logs", action="store_true", help="keep the logs of all guests, not only after a failure")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    every = [(hardware, list(scenario.steps(hardware))) for hardware in (SINGLES if options.smoke else PAIRS)]
    patterns = options.filter or [""]
    for pattern in patterns:
        if not any(fnmatch.filter(names, f"*{pattern}*") for _, names in every):
            parser.error(f"no step's name contains '{pattern}'; --list prints them")
    chosen = [(hardware, [name for name in names if any(fnmatch.fnmatch(name, f"*{p}*") for p in patterns)])
              for hardware, names in every]
    return options, [(hardware, names) for hardware, names in chosen if names]


def require_machine() -> None:
    if os.geteuid():
        raise Failure("booting guests needs root")
    missing = {package for tool, package in TOOLS.items() if not shutil.which(tool)}
    if missing := missing | (set() if images.KEYRING.exists() else {"debian-archive-keyring"}):
        raise Failure(f"install these Debian packages first: {' '.join(sorted(missing))}")
    if not PROGRAM.is_file():
        raise Failure(f"{PROGRAM} does not exist: build it, or set BUOY")


def run_isolated(hardware: list[Hardware]) -> int:
    """Runs this program again for these guests, and returns how many steps have passed.

    Guests, network and files live in its namespaces, and end with it however it ends.
    """
    subprocess.run(
        ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
         "--mount-proc", sys.executable, *sys.argv, "--inside", title(hardware)])
    result = RESULTS / title(hardware) / "passed"
    return int(result.read_text()) if result.exists() else 0


def main() -> int:
    options, chosen = parse()
    if options.list:
        print("\n".join(name for _, names in chosen for name in names))
        return 0
    if options.inside:
        hardware, names = next(each for each in chosen if title(each[0]) == options.inside)
        with open(PROGRAM, "rb") as program:
            # The program may lie below /run, or be replaced by a build meanwhile.
            sh(f"mount -t tmpfs lab /run; mkdir {WORK}")
            (WORK / "buoy").write_bytes(program.read())
        (WORK / "buoy").chmod(0o755)
        failed = scenario.run(WORK / "buoy", hardware, names, WORK, RESULTS / options.inside)
        (RESULTS / options.inside / "passed").write_text(str(len(names) - failed))
        return 0
    require_machine()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    images.tools()
    for kernel in sorted({each.kernel for hardware, _ in chosen for each in hardware}):
        images.kernel(kernel)
    began, passed, failed = time.monotonic(), 0, 0
    for hardware, names in chosen:
        logs = RESULTS / title(hardware)
        shutil.rmtree(logs, ignore_errors=True)
        logs.mkdir(parents=True)
        good = run_isolated(hardware)
        passed, failed = passed + good, failed + len(names) - good
        if good == len(names) and not options.logs:
            shutil.rmtree(logs)
    print(f"{(time.monotonic() - began) / 60:.1f} min" + (
        f". Logs: {RESULTS.relative_to(REPOSITORY)}" if failed or options.logs else ""))
    print(f"{passed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(str(failure))
    except KeyboardInterrupt:
        sys.exit(130)
