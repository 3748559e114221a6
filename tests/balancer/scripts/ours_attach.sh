# Each daemon that attaches gets the same from a balancer: its listener, heartbeats and output, and a pending SIGUSR2.
# A master's next worker takes the daemon's next connection.
# shellcheck shell=bash
printf '%s\n' global 'nbthread 1' 'frontend f' 'mode http' 'timeout client 1m' 'bind :8001' 'http-request return' >cfg
timeout 100 python3 - "$HAPROXY" <<'X' 2>&1
import os, signal, socket, subprocess, sys

def attach():
    daemon, (output, far) = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET), os.pipe()
    daemon.connect("attach" + mode)
    socket.send_fds(daemon, [b"O"], [far])
    return daemon, open(output)

def await_all(daemon, *wanted):
    seen = set()
    while not seen >= set(wanted):
        packet, passed, _, _ = socket.recv_fds(daemon, 99, 9)
        assert packet, seen
        seen.add(packet.decode() + "".join(str(socket.socket(fileno=fd).getsockname()[1]) for fd in passed))
    print(mode, *sorted(seen - {".0"}))

for mode in "-db", "-W":
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    listener.bind("attach" + mode); listener.listen()
    first, _ = attach()
    balancer = subprocess.Popen([sys.argv[1], mode, "-f", "cfg"], pass_fds=[listener.fileno()], stderr=open("log", "w"),
                                env=os.environ | {"BUOY_ATTACH_FD": str(listener.fileno())})
    await_all(first, "R", ".0")
    if mode == "-db":
        first.close()
    balancer.send_signal(signal.SIGUSR2)
    while mode == "-W" and first.recv(99):
        pass
    second, output = attach()
    await_all(second, "R", ".0", *["U"] * (mode == "-db"))
    balancer.send_signal(signal.SIGUSR1)
    print("Proxy f stopped" in next(line for line in output if "WARNING" in line), balancer.wait())
X
#> -db L8001 R
#> -db L8001 R U
#> True 0
#> -W L8001 R
#> -W L8001 R
#> True 0
