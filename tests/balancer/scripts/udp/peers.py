"""Clients and servers for the scripts of this directory."""
import socket
import threading


def bound(host: str, port: int = 0) -> socket.socket:
    s = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((host, port))
    s.settimeout(30)
    return s


def client(port: int, host: str = "127.0.0.1") -> socket.socket:
    """It is connected, so it takes responses only from the address that it asked."""
    s = bound("::1" if ":" in host else "127.0.0.1")
    s.connect((host, port))
    return s


def ask(s: socket.socket, request: bytes = b"") -> str:
    s.send(request)
    return s.recv(65536).decode("latin1")


def echo(name: str, port: int, host: str = "127.0.0.1") -> None:
    """Starts a server that responds with its name and the request."""
    s = bound(host, port)
    s.settimeout(None)

    def serve() -> None:
        while True:
            request, sender = s.recvfrom(65536)
            s.sendto(name.encode() + request, sender)

    threading.Thread(target=serve, daemon=True).start()


def api(command: str) -> str:
    with socket.socket(socket.AF_UNIX) as s:
        s.connect("sock")
        s.sendall(f"{command}\n".encode())
        return s.makefile().read().strip()


def stat(row: str, columns: str) -> str:
    names, *rows = (line.split(",") for line in api("show stat").splitlines())
    values = next(r for r in rows if r[:2] == row.split("/"))
    return " ".join(values[names.index(column)] for column in columns.split())


def reaches(row: str, columns: str, wanted: str) -> None:
    for _ in range(1000):
        if stat(row, columns) == wanted:
            return
        threading.Event().wait(0.02)
    raise SystemExit(f"{row} has {columns} {stat(row, columns)}, not {wanted}")
