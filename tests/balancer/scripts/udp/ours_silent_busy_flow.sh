# A client that keeps asking from one port leaves a server that has stopped responding.
# RealTime: it waits for timeouts
# shellcheck shell=bash
serve <<'X'
udp-lb u
  dgram-bind 127.0.0.1:5300
  proxy-responses 1
  timeout client 500ms
  timeout server 200ms
  server silent 127.0.0.1:5301 check port 8001 observe layer4 error-limit 1 on-error mark-down inter 60s
  server good 127.0.0.1:5302
X
python3 -c 'import select, socket
silent, good, client = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(3))
silent.bind(("127.0.0.1", 5301))
good.bind(("127.0.0.1", 5302))
served = 0
for _ in range(40):
    client.sendto(b"?", ("127.0.0.1", 5300))
    if select.select([good], [], [], 0.05)[0]:
        good.sendto(*good.recvfrom(9))
        served += len(client.recv(9))
print("served" if served > 5 else "stuck")'
#> served
