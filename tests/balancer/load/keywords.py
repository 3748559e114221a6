#!/usr/bin/env python3
"""keywords.py [PROGRAM]: which of the keywords that the newest haproxy lists (-dKall) ours refuses, by kind.

Each is tried in a file of its own. A complaint about its arguments counts as known. QUIC and Lua are left out."""
import collections, os, re, subprocess, sys, tempfile

tests = os.path.abspath(__file__ + "/../../..")
ours = sys.argv[1] if sys.argv[1:] else tests + "/../out/buoy"
LISTEN = "listen l\n mode http\n "


def listed(what):
    command = [tests + "/tools/newest.sh", "-dK" + what, "-q", "-c", "-f", "/dev/null"]
    return [l for l in subprocess.run(command, capture_output=True, text=True).stdout.splitlines() if l[0] != "#"]


def keywords():
    for line in listed("smp"):
        name = re.split("[(:]", line[48:])[0]
        yield "fetches", name, f"{LISTEN}http-request set-var(txn.a) {name}"
    for line in listed("cnv"):
        name = re.split("[(:]", line)[0]
        yield "converters", name, f"{LISTEN}http-request set-var(txn.a) str(a),{name}"
    for line in listed("cfg"):
        name = re.sub(r" [+\[].*| <\w+>|\*", "", line.strip())
        if line[0] != "\t":
            section = name
        elif section == "global":
            yield "global", name, "global\n " + name
        elif section == "listen" and re.match(r"(tcp|http)-(re|after)\S+ ", name):
            yield "actions", name.split()[-1], LISTEN + name + ("(a)" if "*" in line else "")
        elif section == "listen":
            yield "proxy, bind, server", name, LISTEN + re.sub(
                "^bind( ssl(?= ))?", "bind :1", re.sub("^server ", "server s 127.0.0.1:1 ", name)) + (" 1" if "+1" in line else " connect" * (name in ("tcp-check", "http-check")))


known = collections.defaultdict(dict)
with tempfile.TemporaryDirectory() as folder:
    for kind, name, text in keywords():
        if not re.search("quic|lua", text):
            with open(folder + "/cfg", "w") as file:
                file.write(text + "\n")
            said = subprocess.run([ours, "balancer", "-c", "-f", file.name], capture_output=True, text=True).stderr
            refused = re.search(r"unknown (fetch method|converter|keyword|option) '[a-z]|not supported (yet|any)|'set-var\(\*\)'", said)
            known[kind][name] = known[kind].get(name, True) and not refused
for kind, names in known.items():
    refused = [name for name, good in names.items() if not good]
    print(f"{kind}: {len(refused)} of {len(names)} refused:", ", ".join(refused))
