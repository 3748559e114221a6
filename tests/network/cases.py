"""Named cases: connection protection on networks with NAT, narrow links, firewalls and other people's filters."""
import argparse
import fnmatch
import os
import sys
import time

import apart
import cases_neighbours
import cases_owners
import cases_paths
import cases_settings
import cases_timers
from hosts import Failure
from lab import Lab, Skipped
from nodes import WORK

CASES = {case.name: case for module in (cases_paths, cases_neighbours, cases_timers, cases_owners, cases_settings)
         for case in module.CASES}


def play(name: str, protects: bool) -> apart.Result:
    case = CASES[name]
    lab = Lab(protects, case.ipv6, case.interface)
    try:
        case.play(lab)
    except Skipped as reason:
        return {"skipped": str(reason)}
    except Failure as failure:
        lab.problems.append(str(failure))
    if lab.problems:
        (WORK / "status.log").write_text(lab.cluster.status())
    return {"problems": lab.problems, "notes": lab.notes}


def judge(name: str, protects: bool) -> str:
    """Runs a case and prints its verdict."""
    began = time.monotonic()
    result = {"skipped": "needs protection"} if CASES[name].needs_protection and not protects else \
        apart.call(name, "cases", "play", name, protects)
    problems = [result["error"]] if "error" in result else result.get("problems", [])
    verdict = "failed" if problems else "skipped" if "skipped" in result else "passed"
    if not problems:
        apart.discard_logs(name)
    notes = result.get("skipped") or "; ".join(result.get("notes", []))
    line = f"{verdict.upper() if problems else verdict:8}{name:40}{time.monotonic() - began:4.0f} s  {notes}".rstrip()
    print("\n          ".join([line, *problems]) + "\n", end="", flush=True)
    return verdict


def select(parser: argparse.ArgumentParser, patterns: list[str] | None) -> list[str]:
    for pattern in patterns or []:
        if not fnmatch.filter(CASES, f"*{pattern}*"):
            parser.error(f"no case's name contains '{pattern}'; --list prints them")
    return [name for name in CASES if any(fnmatch.fnmatch(name, f"*{pattern}*") for pattern in patterns or [""])]


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="BUOY names the program (default: out/buoy). "
                                     "With BUOY_SPLICE=off the cases run without protection, which checks the cases.")
    parser.add_argument("--filter", action="append", metavar="CASE",
                        help="a part of a case's name, with * for anything; may be repeated")
    parser.add_argument("--list", action="store_true", help="print the cases and run none")
    parser.add_argument("--jobs", type=apart.positive, default=4, help="cases side by side (default: 4)")
    options = parser.parse_args(words)
    names = select(parser, options.filter)
    if options.list:
        print("\n".join(names))
        return 0
    apart.prepare()
    protects = os.environ.get("BUOY_SPLICE") != "off"
    verdicts = list(apart.side_by_side(options.jobs, lambda name: judge(name, protects), names))
    if "failed" in verdicts:
        print("Logs of failed cases: out/network")
    print(", ".join(f"{verdicts.count(verdict)} {verdict}" for verdict in ("passed", "failed", "skipped")))
    return int("failed" in verdicts)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
