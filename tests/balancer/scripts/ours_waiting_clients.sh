# A client waits at a socket that somebody held for a balancer that died: the next balancer serves it.
listen 8001 > haproxy.cfg
python3 -c '
import os, socket, subprocess, sys
s = socket.socket(); s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
s.bind(("127.0.0.1", 8001)); s.listen(64)
subprocess.Popen(["curl", "-s", "-m", "30", "-o", "answer", "127.0.0.1:8001"])
import select; select.select([s], [], [])
os.dup2(s.fileno(), 9); os.set_inheritable(9, True)
os.environ["BUOY_LISTENER_FDS"] = "9"
os.execvp(sys.argv[1], [sys.argv[1], "-db", "-f", "haproxy.cfg"])' "$HAPROXY" 2>log & p=$!
until_true test -s answer
cat answer
kill $p; wait $p; echo "exit $?"
#> hello
#> exit 143
