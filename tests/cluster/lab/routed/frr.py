"""FRR in the routed lab: the manual's lines, for this machine's FRR or for that of tests/originals.sh."""
import re
import textwrap

from ..system import ORIGINALS, REPOSITORY

VERSIONS = {"frr": "8.4", "frr10": "10"}


def manual_lines(speaker: str, router: str) -> str:
    page = (REPOSITORY / "docs/routed.md").read_text()
    [block] = re.findall(rf"^For FRR {VERSIONS[speaker]}\b.*\n\n((?:    .*\n)+)", page, re.MULTILINE)
    return textwrap.dedent(block).replace("10.9.1.1", router)


def start_script(speaker: str) -> str:
    """For a node's own mount namespace. It loads /run/frr.conf, and fails if FRR refuses a line."""
    script = "install -d -o frr -g frr /run/frr /var/lib/frr; touch /run/empty; mount -t tmpfs tmp /var/tmp || true\n"
    if speaker == "frr":
        script += "for d in zebra bgpd; do /usr/lib/frr/$d -d -f /run/empty >/dev/null 2>&1; done\n"
    else:
        # Not in a chroot: Buoy must find the sockets and vtysh in their usual places.
        loader = next(ORIGINALS.glob("usr/lib/*-linux-gnu/ld-linux-*.so.?"))
        root = f"{loader} --library-path {loader.parent}:{loader.parent}/frr {ORIGINALS}"
        script += (f"printf '#!/bin/sh\\nexec {root}/usr/bin/vtysh \"$@\"\\n' >/run/vtysh; chmod +x /run/vtysh\n"
                   f"mount --bind /run/vtysh /usr/bin/vtysh\n"
                   f"mount --bind {ORIGINALS}/usr/share/yang /usr/share/yang\n"
                   f"for d in mgmtd zebra bgpd; do {root}/usr/lib/frr/$d -d >/dev/null 2>&1; done\n")
    return script + f"vtysh -c 'show version' | grep -F 'FRRouting {VERSIONS[speaker]}.'\nvtysh -f /run/frr.conf"
