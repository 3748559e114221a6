# Clients pause for longer than every idle timer, and a soft stop falls into the pause. With these sizes the end of a
# response waits in the kernel, in the balancer, or at the server. HTTP/2 clients send WINDOW_UPDATE as they read.
# shellcheck shell=bash
ip link set lo mtu 1500
echo 4096 16384 32768 >/proc/sys/net/ipv4/tcp_wmem; echo 4096 8192 8192 >/proc/sys/net/ipv4/tcp_rmem
serve <<'C'
listen short
  bind 127.0.0.1:8002
  timeout http-keep-alive 100ms
  server s 127.0.0.1:9000
listen long
  bind 127.0.0.1:8003
  server s 127.0.0.1:9000
C
# shellcheck disable=SC2154
PYTHONPATH="$0" python3 -B - "$p" <<'P'
import os, signal, sys, time
from sockets import *
def server(c):
    size = int(read_until(c).split()[1][1:])
    c.sendall(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: %d\r\n\r\n" % size + bytes(size))
serve(9000, server)
def begin(kind, port, size):
    c = connect(port, http2_request(b"/%d" % size) if kind == "h2" else
                b"GET /%d HTTP/1.1\r\nhost: h\r\nconnection: %s\r\n\r\n" % (size, kind.encode()))
    if kind == "half-close":
        c.shutdown(socket.SHUT_WR)
    if kind != "h2":
        read_until(c)
        return kind, lambda: len(c.makefile("rb").read(size)) == size
    incoming = frames(c)
    next(f for f in incoming if f[0] == HEADERS)
    def rest(left=size):
        for frame_kind, _, payload in incoming:
            if not (left := left - len(payload) * (frame_kind == DATA)):
                return True
            c.sendall(frame(WINDOW_UPDATE, 0, 0, b"\0\0\0\1"))
    return kind, rest
def is_whole(download):
    with contextlib.suppress(OSError):
        return download[1]()
kinds = "keep-alive", "close", "half-close", "h2"
downloads = [begin(k, port, size) for k in kinds for port in (8002, 8003) for size in range(24000, 110000, 2500)]
time.sleep(1); os.kill(int(sys.argv[1]), signal.SIGUSR1); time.sleep(12)
cut = [d[0] for d, whole in zip(downloads, in_parallel(is_whole, downloads)) if not whole]
print("cut:", *(f"{k} {cut.count(k)}" for k in kinds))
P
wait "$p"; echo "stopped: $?"
#> cut: keep-alive 0 close 0 half-close 0 h2 0
#> stopped: 0
