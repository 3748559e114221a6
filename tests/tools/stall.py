#!/usr/bin/env python3
"""Runs a command, and stops a quarter of its processes for a moment, some three times a second.

    tests/tools/stall.py MILLISECONDS COMMAND…

A race that a busy machine shows once in a hundred runs shows in a few. No stop is longer than MILLISECONDS.
Read what fails before you believe it: a test that stops a process itself may find it woken, SIGCONT discards a
SIGTTIN or SIGTTOU that waits, and the real-time tier counts a late answer as a failure.
"""
import contextlib
import ctypes
import os
import random
import signal
import subprocess
import sys
import time

SET_CHILD_SUBREAPER = 36


def descendants():
    """Pid, parent, state and name of each process below this one."""
    children = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, ValueError), open(f"/proc/{pid}/stat", errors="replace") as file:
            head, tail = file.read().rsplit(")", 1)
            state, parent = tail.split()[:2]
            children.setdefault(int(parent), []).append((int(pid), int(parent), state, head.split("(", 1)[1]))
    found = list(children.get(os.getpid(), []))
    for process in found:
        found += children.get(process[0], [])
    return found


def tidy(command):
    for pid, parent, state, name in descendants():
        with contextlib.suppress(OSError):
            # nsenter stops itself when its child is stopped, and nobody else would wake it.
            if state == "T" and name == "nsenter":
                os.kill(pid, signal.SIGCONT)
            elif state == "Z" and parent == os.getpid() and pid != command.pid:
                os.waitpid(pid, os.WNOHANG)


def stall(seconds):
    stopped = []
    try:
        for pid, _, state, name in descendants():
            if state in "RS" and name not in ("nsenter", "unshare") and random.random() < 0.25:
                with contextlib.suppress(OSError):
                    stopped.append(os.pidfd_open(pid))
                    signal.pidfd_send_signal(stopped[-1], signal.SIGSTOP)
        time.sleep(seconds)
    finally:
        for process in stopped:
            with contextlib.suppress(OSError):
                signal.pidfd_send_signal(process, signal.SIGCONT)
            os.close(process)


def main():
    if len(sys.argv) < 3 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    # Daemons leave their parents: they stay below this process.
    ctypes.CDLL(None).prctl(SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    command = subprocess.Popen(sys.argv[2:])
    try:
        while command.poll() is None:
            stall(random.uniform(0, int(sys.argv[1])) / 1000)
            tidy(command)
            time.sleep(random.uniform(0.1, 0.4))
    except KeyboardInterrupt:
        command.terminate()
        tidy(command)
    return command.wait()


sys.exit(main())
