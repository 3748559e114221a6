"""`./buoy test --release`: one run that says whether this checkout can be released."""
import argparse
import os
import re
import subprocess
import sys
from collections.abc import Sequence

from . import gate
from .container import with_nginx
from .manual.images import plain
from .qemu import images
from .stack import RELEASES, TOO_OLD, release
from .system import REPOSITORY, Failure, now, sh

LAUNCHER, BARE_ROOT = str(REPOSITORY / "buoy"), str(REPOSITORY / "tests/tools/bare.sh")
FAULT, NO_VERDICT = 1, 3
# Any other variable of Buoy's or pytest's could give the run other seeds, fewer tests or another program.
HARMLESS = {"BUOY_ORIGINALS", "BUOY_CASES", "BUOY_SDK_SCRIPT", "BUOY_PROGRAM"}


def commands() -> dict[str, list[str]]:
    return {"default": [BARE_ROOT, LAUNCHER, "test"],
            "sweeps": [LAUNCHER, "test", "--area", "sweeps", "Simulation", "Cluster.Tests"],
            "compare": [LAUNCHER, "test", "--area", "compare", "--once", "Balancer.Tests", "Scheduler"],
            **{part: [sys.executable, "-um", "lab", "gate", part] for part in gate.load()}}


def install_rivals() -> None:
    if os.geteuid():
        raise Failure("the lab needs root")
    sh(f"cd '{REPOSITORY}/tests'; tools/runner/install.sh long; "
       "./originals.sh ${BUOY_ORIGINALS:+\"$BUOY_ORIGINALS\"}",
       seconds=3600)


def _prepare() -> None:
    """What needs the network. It is kept, so only a machine's first run takes long."""
    install_rivals()
    sh(f"'{BARE_ROOT}' true", seconds=3600)
    plain()
    with_nginx()
    images.prepare([(next(iter(images.SUITES)), images.AMD64)])
    # A build beside the scenarios would take their CPU.
    release(RELEASES[-1])
    release(TOO_OLD)


def _run(command: list[str]) -> tuple[int, str]:
    """Its exit status, and the line with its counts."""
    counts = ""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, errors="replace") as process:
        for line in process.stdout or ():
            print(line, end="")
            counts = line.strip() if re.match(r"\d+ passed, ", line) else counts
    return process.returncode, counts


def main(words: Sequence[str]) -> int:
    parts = commands()
    parser = argparse.ArgumentParser("./buoy test --release", description=__doc__, allow_abbrev=False, epilog=(
        f"Exit status {FAULT}: a test has failed. {NO_VERDICT}: the lab could not be prepared. "
        "See docs/dev/testing.md."))
    parser.add_argument("part", nargs="?", choices=list(parts), help="only this part; it gets all further arguments")
    options, others = parser.parse_known_args(words)
    overrides = [name for name in os.environ if name.startswith(("BUOY", "PYTEST_")) and name not in HARMLESS]
    if not options.part and (unwanted := others or overrides):
        parser.error(f"{unwanted[0]} applies only to a single part")
    try:
        if "--list" not in others:
            print("--- preparing the lab", *(f"{name}={os.environ[name]}" for name in overrides))
            _prepare()
    except (Failure, subprocess.TimeoutExpired) as failure:
        print(f"{failure}\nNO VERDICT: the lab could not be prepared")
        return NO_VERDICT
    if options.part:
        return subprocess.call([*parts[options.part], *others])
    rows, failed, began = [], [], now()
    for name, command in parts.items():
        print(f"--- release: {name}")
        start, (status, counts) = now(), _run(command)
        failed += [name] * bool(status)
        rows.append(f"{name:8} {'FAILED' if status else 'passed'} {(now() - start) / 60:5.1f} min   {counts}")
    print("---", *rows, f"{'DO NOT RELEASE' if failed else 'RELEASE'}, after {(now() - began) / 60:.1f} min",
          f"{len(parts) - len(failed)} passed, {len(failed)} failed, 0 skipped", sep="\n")
    return FAULT if failed else 0
