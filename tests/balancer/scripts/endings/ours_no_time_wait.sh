# No way of closing a connection to an HTTP server leaves its port in TIME_WAIT. tests/balancer/conformance/closes has more ways.
# shellcheck shell=bash
serve <<'C'
listen closed
  bind 127.0.0.1:8002
  retry-on 503
  server s 127.0.0.1:9000 pool-max-conn 0
C
PYTHONPATH="$0" python3 -B - <<'P'
from sockets import *
ended = threading.Semaphore(0)
def server(c):
    try:
        path = read_until(c).split()[1]
        c.sendall(OK.replace(b"200", b"503") if path == b"/retried" else
                  OK.replace(b"OK", b"OK\r\nconnection: close") if path == b"/close" else OK)
        while c.recv(100):
            pass
    finally:
        c.close()
        ended.release()
serve(9000, server)
for request, body, connections in (b"GET /", b"", 1), (b"GET /close", b"", 1), (b"GET /retried", b"", 4), \
        (b"POST /", b"body", 1), (b"POST /close", b"body", 1):
    read_until(connect(8002, b"%b HTTP/1.1\r\nhost: h\r\ncontent-length: %d\r\n\r\n%b" % (request, len(body), body)))
    print(request.decode(), all(ended.acquire(timeout=40) for _ in range(connections)))
P
until_true eval '! ss -Htn state connected exclude time-wait "dport = :9000" | grep -q .'
echo "in TIME_WAIT: $(ss -Htn state time-wait 'dport = :9000' | wc -l)"
finish
#> GET / True
#> GET /close True
#> GET /retried True
#> POST / True
#> POST /close True
#> in TIME_WAIT: 0
