"""The supervisor socket of a balancer of shell lines: supervised.py PID FILE. It ends with that process.

It sends no heartbeat while FILE.hang exists, and requests a reload when it finds FILE.usr2.PID.
"""
import os
import select
import socket
import sys
from contextlib import suppress


def serve(daemon: socket.socket, shell: int, file: str) -> None:
    daemon.send(b"R")
    while shell not in (ready := select.select([shell, daemon.fileno()], [], [], 0.05)[0]):
        if ready and not daemon.recv(1):
            return
        if os.path.exists(f"{file}.usr2.{sys.argv[1]}"):
            daemon.send(b"U")
            os.remove(f"{file}.usr2.{sys.argv[1]}")
        if not os.path.exists(f"{file}.hang"):
            daemon.send(b".0")


def main() -> None:
    listener, shell = socket.socket(fileno=int(os.environ["BUOY_ATTACH_FD"])), os.pidfd_open(int(sys.argv[1]))
    while shell not in select.select([shell, listener.fileno()], [], [])[0]:
        with listener.accept()[0] as daemon, suppress(ConnectionError):
            serve(daemon, shell, sys.argv[2])


main()
