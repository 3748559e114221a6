"""Sends the same traffic through HAProxy and Buoy, and prints where they differ.

The exit status is 0 if nothing differs that matters, 1 if something does, and 2 without a verdict.
A file's Lua scripts and programs run as root. The sandbox prevents accidents, but does not confine hostile code.
"""

import argparse
import os
import sys
import tempfile
from pathlib import Path

from . import compare, lab, sandbox
from .config import Config
from .disguise import replace_addresses, replace_secrets

REPOSITORY = Path(__file__).resolve().parents[4]


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("twin.sh", description=__doc__)
    parser.add_argument("file", type=Path, help="its maps, pages and scripts are taken from its directory")
    parser.add_argument("--out", help="a directory that keeps the records; HAProxy's are used again")
    parser.add_argument("--buoy", default=os.environ.get("BUOY", REPOSITORY / "out/buoy"))
    parser.add_argument("--haproxy", default=REPOSITORY / "tests/tools/newest.sh")
    parser.add_argument("--share", action="append", default=[], help="a further path that the programs need")
    parser.add_argument("--plant", type=int, help="hide this line from Buoy, to see that the twin notices")
    parser.add_argument("--threads", type=int, help="Buoy's nbthread, unless the file has one")
    parser.add_argument("--verbose", action="store_true", help="print an example of each harmless kind too")
    return parser.parse_args()


def main(options: argparse.Namespace, out: str) -> int:
    config = Config(replace_secrets(replace_addresses(sandbox.read(options.file))))
    beside = {
        path.name: replace_addresses(sandbox.read(str(path)))
        for path in options.file.parent.iterdir()
        if path.name in config.text and path.is_file() and path.suffix not in (".pem", ".key")
    }
    buoy, haproxy = os.path.realpath(options.buoy), os.path.abspath(options.haproxy)
    originals = os.path.abspath(os.environ.get("BUOY_ORIGINALS", REPOSITORY.parent / "sid"))
    config.env |= {"BUOY_ORIGINALS": originals} | {k: v for k, v in os.environ.items() if k.startswith("DOTNET_")}
    shared = [path for path in (os.path.dirname(buoy), haproxy, originals, *options.share) if os.path.exists(path)]
    inputs = lab.Inputs(config, shared, beside, sandbox.make_keys(f"{out}/keys"))
    planted = "\n".join("" if n == options.plant else line for n, line in enumerate(config.text.split("\n"), 1))
    if options.threads and not any(words[0] == "nbthread" for words in config.lines):
        planted += f"global\n nbthread {options.threads}\n"
    runs = {
        "first": (config.marked(), haproxy),
        "buoy": (planted, buoy),
        "second": (config.text, haproxy),
    }

    def run(*names: str) -> None:
        due = [name for name in names if name == "buoy" or compare.load(out, name).get("file") != runs[name][0]]
        for pid in [lab.start(f"{out}/{name}.json", inputs, *runs[name]) for name in due]:
            os.waitpid(pid, 0)

    run("first", "buoy")
    first, ours = compare.load(out, "first"), compare.load(out, "buoy")
    status, text = compare.report(config, first, ours, first, options.verbose)
    if status == 1:
        # What differs between two runs of HAProxy is noise.
        run("second")
        status, text = compare.report(config, first, ours, compare.load(out, "second"), options.verbose)
    print(text)
    return status


with tempfile.TemporaryDirectory() as scratch:
    given = arguments()
    sys.exit(main(given, given.out or scratch))
