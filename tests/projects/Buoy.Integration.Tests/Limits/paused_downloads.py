"""paused_downloads.py ADDRESS COUNT: clients of ADDRESS:7001, and their server.

The clients connect after one line of input, and read after another."""
import socket
import sys
import threading
import time

BODY = bytes(range(250)) * 600


def send(connection: socket.socket) -> None:
    with connection:
        try:
            connection.sendall(BODY)
            connection.recv(1)
        except ConnectionError:
            pass  # The balancer's trial connection. A client that loses bytes reports that itself.


def serve(listener: socket.socket) -> None:
    while True:
        threading.Thread(target=send, args=(listener.accept()[0],), daemon=True).start()


def connect() -> socket.socket:
    # Protection begins when the balancer has seen that the server responds to the floating IP.
    time.sleep(0.01)
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.settimeout(60)
    client.connect((sys.argv[1], 7001))
    return client


threading.Thread(target=serve, args=(socket.create_server(("", 8001), backlog=999),), daemon=True).start()
print("listening", flush=True)
input()
clients = [connect() for _ in range(int(sys.argv[2]))]
print("paused", flush=True)
input()
print(sum(client.makefile("rb").read(len(BODY)) == BODY for client in clients), "complete", flush=True)
