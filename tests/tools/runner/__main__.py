"""The command line of ./buoy test."""
import argparse
import os
import re
import signal
import sys
import time

import changes
import projects
import summary
import tiers

DESCRIPTION = """\
Builds and runs the tests. The last line is "N passed, N failed, N skipped".

Without options it runs the default tier, whose tests wait for events and never
for time. Each test program has a network namespace of its own, and several run
side by side; where no namespace can be made, they run one at a time."""

EPILOG = """\
areas (their packages: .ci/run --long):
  realtime  real clusters with the product's timers, and bounds on outages.
            Wants a machine that does nothing else.
  compare   Buoy beside HAProxy, Pacemaker, Corosync and crmsh. Reference tests
            run only those programs: they are not counted, but can fail the run.
  sweeps    further fixed seeds of the simulations
  soak      tests that take minutes, and the default tier's properties and
            simulations with new seeds. BUOY_SEED_FROM=n repeats a run.
  promise   configurations times events; takes arguments of its own, see
            --area promise --help
  nemesis   seeded faults on booted machines; see --area nemesis --help
  explore   drawn situations, judged by what clients get; see
            --area explore --help

The lab's areas take --list, --filter NAME and --jobs N (docs/dev/lab.md):
  network   connection protection behind NAT, narrow links and firewalls
  routed    floating IPs behind BGP routers and at a cloud provider
  failover  moves, crashes, drains and rolling upgrades under load, with figures
  manual    the manual's commands, packages and upgrades on booted machines
  year      each way into Buoy, and an ordinary year after it
  slips     an operator's slips: are the status, its advice and the alerts true?
  http3     curl, ngtcp2's client and Chromium over QUIC; reloads under load
  pair      runtime state and files follow the floating IP
  scale     hundreds of floating IPs, 16 nodes, 200,000 connections
  kubernetes  control-plane nodes with the real kubeadm (needs micromamba)
  serving   half-broken nodes, and what explore has found
  switch    Buoy beside Pacemaker and keepalived; switchovers of databases
  kernels   connection protection on Debian's kernels under qemu
  simulator the simulator's seeds that are known to fail
  times     outages, as medians; wants a machine that does nothing else
  known     the scenarios of tests/cluster/known-failures.txt

A test that passes its time limit fails, and the others go on. A skip fails
unless tests/tools/runner/allowed-skips.txt allows it on this machine. In realtime and
compare, a test that failed while a CPU stalled for 100 ms is void and is
repeated, three times at most. Nothing else is ever repeated."""


def positive(text):
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a whole number above 0")
    return int(text)


def parse(words):
    parser = argparse.ArgumentParser(prog="./buoy test", description=DESCRIPTION, epilog=EPILOG, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("projects", nargs="*", metavar="PROJECT",
                        help="part of a test project's name: Membership, Shell, Features, runner; all without one")
    parser.add_argument("--filter", metavar="NAME", help="part of a test's full name, in any case; * is a wildcard")
    parser.add_argument("--changed", action="store_true",
                        help="only the projects that depend on what is not committed yet")
    parser.add_argument("--since", metavar="COMMIT", help="as --changed, with all commits that COMMIT lacks")
    parser.add_argument("--release", nargs="?", metavar="PART", help="the release gate; see --release --help")
    parser.add_argument("--hunt", metavar="MINUTES", help="look for faults with new seeds; see --hunt --help")
    parser.add_argument("--area", dest="long", choices=[*tiers.LONG, *tiers.SCRIPTS], metavar="NAME",
                        help="run one of the areas below")
    parser.add_argument("--once", action="store_true", help="side by side, without reference tests and repetition")
    parser.add_argument("--long", nargs="?", const="all", choices=[*tiers.LONG, *tiers.SCRIPTS, "all"], metavar="TIER",
                        help="as --area, or all areas; PROJECT and --filter leave out promise and those after it")
    parser.add_argument("--list", action="store_true", help="print each selected test's tier and name, and run none")
    parser.add_argument("--verbose", action="store_true", help="print every test's result, time and output")
    parser.add_argument("--jobs", type=positive, default=len(os.sched_getaffinity(0)) + 1, metavar="N",
                        help="test programs side by side (default: CPUs + 1; one in realtime and compare)")
    parser.add_argument("--limit", type=positive, metavar="SECONDS",
                        help="time limit of a test (default: 120; realtime, compare, sweeps: 600; soak: 3600)")
    options = parser.parse_intermixed_args(words)
    for name in options.projects:
        if not projects.find([name]):
            parser.error(f"no test project's name contains {name}")
    if options.filter == "":
        parser.error("--filter needs a part of a test's name")
    return options


def exec_script(words):
    """The tiers that are programs of their own get all other arguments, also --help."""
    words = [part for word in words
             for part in (word.split("=", 1) if re.match("--(long|area|hunt|release)=", word) else [word])]
    for tier, option in [("release", ["--release"]), ("hunt", ["--hunt"]),
                         *((tier, [name, tier]) for tier in tiers.SCRIPTS for name in ("--area", "--long"))]:
        for at in range(len(words)):
            if words[at:at + len(option)] == option:
                if "BUOY" not in os.environ and "--help" not in words:
                    projects.build_native()
                os.execvp(tiers.script(tier)[0], tiers.script(tier) + words[:at] + words[at + len(option):])


def run(options):
    chosen = projects.find(options.projects)
    if options.changed or options.since:
        files = changes.files_since(options.since or "HEAD")
        chosen = changes.affected(chosen, files)
        if not chosen:
            print("no test depends on a changed file; --since COMMIT adds committed changes")
            print("0 passed, 0 failed, 0 skipped")
            return 0
        print(f"changed files: {len(files)}. Their tests: {', '.join(project.name for project in chosen)}")
    names = tiers.LONG if options.long == "all" else [options.long or "default"]
    if options.long == "all" and not options.projects and not options.filter:
        names = [*names, *tiers.SCRIPTS]
    needs_native = not options.list and any(project.needs_native() for project in chosen)
    if needs_native and options.long:
        projects.build_native()
    if options.long and not options.list and any(project.name == projects.LAB for project in chosen):
        projects.build_lab_tools()
    projects.build(chosen, everything=not options.projects)

    built = time.monotonic()
    cases = projects.list_cases(chosen, options.filter)
    if options.once:
        cases = {project: [case for case in found if case.tier != "reference"] for project, found in cases.items()}
    if options.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        selected = {case for tier in names for job in tiers.jobs(tier, cases) for case in job.cases}
        for case in sorted(selected, key=lambda case: case.name):
            print(f"{case.tier:9} {case.name}")
        return 0

    def build_native():
        """Most of it uses one CPU. The default tier bounds no times, so its other tests can use the rest."""
        nonlocal built
        projects.build_native(beside_tests=True)
        built = time.monotonic()

    results, seconds = [], {}
    for tier in names:
        start = time.monotonic()
        results += tiers.run(tier, cases, options, build_native if needs_native and not options.long else None)
        seconds[tier] = time.monotonic() - start
    if not results:
        elsewhere = sorted({case.tier for found in cases.values() for case in found})
        raise projects.Failure("no test is selected" + (f"; other tiers have some: {', '.join(elsewhere)}"
                                                        if elsewhere else ""))
    print(summary.of_run(results, seconds, time.monotonic() - built))
    return 1 if any(result.status == "failed" for result in results) else 0


def main(words):
    sys.stdout.reconfigure(line_buffering=True, errors="replace")
    projects.set_environment()
    try:
        exec_script(words)
        options = parse(words)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.default_int_handler)
        return run(options)
    except projects.Failure as failure:
        print(f"{failure}\n0 passed, 1 failed, 0 skipped")
        return 1
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
