# Two bind lines name the same inherited descriptor.
printf 'defaults\n  mode http\n  timeout connect 60s\n  timeout client 60s\n  timeout server 60s
frontend a\n  bind fd@9\n  http-request return status 200
frontend b\n  bind fd@9\n  http-request return status 200\n' > haproxy.cfg
python3 -c '
import os, socket, sys
s = socket.create_server(("127.0.0.1", 8001)); os.dup2(s.fileno(), 9); os.set_inheritable(9, True)
os.execvp(sys.argv[1], [sys.argv[1], "-db", "-f", "haproxy.cfg"])' "$HAPROXY" 2>log & p=$!
up 8001
for _ in 1 2 3; do get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8001; done
kill $p; wait $p; echo "exit $?"
#> 200
#> 200
#> 200
#> exit 143
