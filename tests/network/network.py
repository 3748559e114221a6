"""The tier: the named cases, the differential test, the node deaths and the routed floating IPs."""
import contextlib
import io
import re
import sys
from collections import Counter

import cases
import deaths
import differential
import routed

PARTS = {"cases": cases.main, "differential": differential.main, "deaths": deaths.main, "routed": routed.main}
USAGE = """\
usage: ./buoy test --long network [cases | differential | deaths | routed] [OPTION ...]

Connection protection on a network with routers, NAT, narrow links, loss and firewalls; and floating IPs behind
BGP routers and cloud providers. Needs root. Without arguments all parts run.
Options without a part are those of cases. See PART --help."""


class Copying(io.StringIO):
    def write(self, text: str) -> int:
        print(text, end="", file=sys.__stdout__, flush=True)
        return super().write(text)


def main(words: list[str]) -> int:
    if words in (["-h"], ["--help"]):
        print(USAGE)
        return 0
    if words:
        return PARTS[words[0]](words[1:]) if words[0] in PARTS else cases.main(words)
    totals: Counter[str] = Counter()
    status = 0
    for name, part in PARTS.items():
        print(f"--- {name}", flush=True)
        with contextlib.redirect_stdout(Copying()) as output:
            status |= part([])
        summary = output.getvalue().splitlines()[-1]
        totals.update({word: int(count) for count, word in re.findall(r"(\d+) (\w+)", summary)})
    print("--- all", ", ".join(f"{count} {word}" for word, count in totals.items()), sep="\n")
    return status


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
