#!/usr/bin/env python3
"""What large configurations cost, beside HAProxy: processor seconds until the first connection is taken, memory, and
processor seconds of "show stat". Usage: tests/balancer/load/large.py [PROGRAM]   (PROGRAM: ours, else out/buoy)"""
import os, signal, socket, subprocess, sys, tempfile, time

ROOT = os.path.abspath(__file__ + "/../../../..")
OURS = sys.argv[1] if len(sys.argv) > 1 else os.path.join(ROOT, "out", "buoy")
FOLDER = tempfile.mkdtemp(prefix="large")
PORT = 28100
HEAD = f"""global
  stats socket {FOLDER}/api level admin
  nbthread 2
defaults
  mode http
  timeout connect 1s
  timeout client 5s
  timeout server 5s
frontend f
  bind 127.0.0.1:{PORT}
"""


def listed(name, lines):
    path = os.path.join(FOLDER, name)
    with open(path, "w") as f:
        f.writelines(lines)
    return path


def backends(n):
    return ("".join(f"  use_backend b{i} if {{ hdr(host) h{i}.example.test }}\n" for i in range(n))
            + "".join(f"backend b{i}\n  server s1 127.0.0.1:9\n" for i in range(n)))


def servers(n):
    return "  default_backend b\nbackend b\n" + "".join(f"  server s{i} 127.0.0.1:9\n" for i in range(n))


def mapped(n, method):
    path = listed("map", (f"host{i}.example.test b{i % 1000}\n" for i in range(n)))
    return f"  http-request return status 200 hdr x %[hdr(host),{method}({path},none)]\n"


def denied(n, sample, line):
    return f"  http-request deny if {{ {sample} -f {listed('list', (line(i) for i in range(n)))} }}\n"


CASES = {
    "1,000 backends": lambda: backends(1000),
    "10,000 backends": lambda: backends(10000),
    "10,000 servers in one": lambda: servers(10000),
    "map, 1,000,000 lines": lambda: mapped(1000000, "map"),
    "map_beg, 1,000,000 lines": lambda: mapped(1000000, "map_beg"),
    "ACL of 100,000 addresses": lambda: denied(100000, "src", lambda i: f"10.{i >> 16}.{i >> 8 & 255}.{i & 255}\n"),
    "ACL of 100,000 names": lambda: denied(100000, "hdr(host)", lambda i: f"host{i}.example.test\n"),
}


def processor(pid):
    fields = open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory(pid):
    return next(int(line.split()[1]) // 1024 for line in open(f"/proc/{pid}/status") if line.startswith("VmRSS"))


def ask(command):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(f"{FOLDER}/api")
        s.sendall(command.encode() + b"\n")
        while s.recv(1 << 20):
            pass


def measure(command, file):
    process = subprocess.Popen([f"{ROOT}/tests/tools/deployed.sh", *command, "-db", "-f", file],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        end = time.time() + 120
        while socket.socket().connect_ex(("127.0.0.1", PORT)) and process.poll() is None and time.time() < end:
            time.sleep(0.02)
        time.sleep(1)  # what goes on behind the first connection belongs to the start
        start, size, rounds = processor(process.pid), memory(process.pid), 5
        for _ in range(rounds):
            ask("show stat")
        return start, size, (processor(process.pid) - start) / rounds
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait()


print("| | start, s | memory, MB | show stat, s |\n| --- | --- | --- | --- |")
for name, text in CASES.items():
    config = listed("haproxy.cfg", [HEAD, text()])
    ours, original = measure([OURS, "balancer"], config), measure([f"{ROOT}/tests/tools/newest.sh"], config)
    print(f"| {name} | {ours[0]:.2f} / {original[0]:.2f} | {ours[1]} / {original[1]} | {ours[2]:.3f} / {original[2]:.3f} |", flush=True)
