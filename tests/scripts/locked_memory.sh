# Rings of io_uring count against the memory that a user may lock. Where that is little the balancer starts all the same,
# and reloads with a connection that keeps each former worker go on.
python3 - "$HAPROXY" <<'PY'
import os, signal, socket, subprocess, sys, time
open("haproxy.cfg", "w").write("""global
  nbthread 4
  uid 65534
  gid 65534
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen a
  bind 127.0.0.1:8001
  http-request return status 200 hdr generation "%[env(GEN)]"
""")
p = subprocess.Popen(["prlimit", "--memlock=65536", sys.argv[1], "-W", "-p", "pid", "-f", "haproxy.cfg"], stderr=open("log", "w"))
held, answers = [], 0
def ask():
    for _ in range(600):
        try:
            s = socket.create_connection(("127.0.0.1", 8001), timeout=30)
            s.sendall(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
            if s.recv(100).startswith(b"HTTP/1.1 200"): return s
        except OSError: pass
        time.sleep(0.05)
for i in range(4):
    s = ask()
    if not s: break
    answers += 1
    s.sendall(b"GET /half"); held.append(s)
    before = open("log").read().count("Loading success")
    reloads = open("log").read().count("Reloading")
    for turn in range(600):
        said = open("log").read()
        if said.count("Loading success") > before: break
        # The original's master is deaf for a moment after a start.
        if turn % 20 == 0 and said.count("Reloading") == reloads: p.send_signal(signal.SIGUSR2)
        time.sleep(0.05)
print("answers", answers, "master", p.poll())
p.terminate(); p.wait()
PY
#> answers 4 master None
