"""Runs the named groups of tables, or all. It fails for a difference that is not accepted, and for an unused reason."""

import os
import sys

import operation
import tables
from accepted import DIFFERENCES, reason_for
from closes import table as closes
from endings import table as endings
from engine import PROGRAMS, RESULTS, prepare
from limits import table as limits
from probes import table as probes

GROUPS = {
    name: getattr(tables, name)
    for name in "messages converters acls actions directives checks sizes logs tcp fetches".split()
}
GROUPS |= {name: getattr(operation, name) for name in "changes settings options places commands".split()}
GROUPS["endings"] = lambda: RESULTS.append(endings.compare(**PROGRAMS))
GROUPS["limits"] = lambda: RESULTS.append(limits.compare(**PROGRAMS))
GROUPS["closes"] = lambda: RESULTS.append(closes.compare(**PROGRAMS))
GROUPS["probes"] = lambda: RESULTS.append(probes.compare())


def main(names):
    prepare()
    unused, failed = {d["reason"] for d in DIFFERENCES}, False
    for name in names or GROUPS:
        RESULTS.clear()
        GROUPS[name]()
        with open(f"{os.environ['OUT']}/{name}.tsv", "w") as out:
            for table, count, cells in RESULTS:
                others = [cell for cell in cells if not reason_for(cell)]
                unused -= {reason_for(cell) for cell in cells}
                failed |= bool(others)
                print(f"{table}: {count} cells, {len(cells) - len(others)} accepted, {len(others)} others", flush=True)
                for cell in others[:5]:
                    print("   ", *(ascii(text[:100]) for text in cell[1:]))
                out.writelines("\t".join(map(ascii, cell)) + "\n" for cell in cells)
    if not names and not os.environ.get("ONLY"):
        for reason in unused:
            print("no cell differs for this reason:", reason)
            failed = True
    return failed


sys.exit(main(sys.argv[1:]))
