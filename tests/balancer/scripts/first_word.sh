# A client that waits for the server's first word has it soon, also with defer-accept.
printf 'defaults\n  timeout connect 60s\n  timeout client 60s\n  timeout server 60s
listen a\n  bind 127.0.0.1:8001 defer-accept\n  server s 127.0.0.1:8002\n' > haproxy.cfg
python3 -c '
import socket
s = socket.create_server(("127.0.0.1", 8002))
while True:
    c, _ = s.accept(); c.sendall(b"220 hello\n"); c.close()' & s=$!
"$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
until_true eval 'ss -ltn | grep -q :8001'
until_true eval 'ss -ltn | grep -q :8002'
timeout 30 cat </dev/tcp/127.0.0.1/8001
kill $p $s
#> 220 hello
