"""Puts a test program into namespaces, and ends what it leaves behind."""
import contextlib
import ctypes
import functools
import glob
import os
import signal
import subprocess
from pathlib import Path

SET_CHILD_SUBREAPER = 36

# This shell stays as process 1: it reaps orphans, and when it exits the kernel ends all others.
INIT = """
set -e
[ -z "$1" ] || PATH=$PATH:/usr/sbin:/sbin ip link set lo up
[ -z "$2" ] || mount --bind "$2" /etc/ssl/certs
shift 2
"$@"
exit
"""


def _namespaces(network, certificates):
    root = os.geteuid() == 0
    # Without root the capabilities last for the setup only, so the tests see the user as they would outside.
    user = [] if root else ["--map-current-user", "--keep-caps"]
    drop = [] if root else ["setpriv", "--inh-caps=-all", "--ambient-caps=-all"]
    return ["setpriv", "--pdeathsig=KILL", "unshare", *user, *(["--net"] if network else []), "--pid", "--fork",
            "--kill-child", "--mount-proc", "sh", "-c", INIT, "sh", "up" if network else "", certificates, *drop]


@functools.cache
def can_isolate():
    # The tests take these network cards from the namespace of the machine's process 1.
    if os.environ.get("BUOY_CARDS"):
        return False
    try:
        return subprocess.run(_namespaces(True, "") + ["true"], capture_output=True).returncode == 0
    except FileNotFoundError:
        return False


def prefix(directory, network=True, one_authority=False):
    """What goes before a test program's command line."""
    # A shell in the background ignores signals and hands that on; tests that send them want them taken.
    signals = ["env", "--default-signal=INT,HUP,QUIT,TERM,USR1,USR2"]
    if not can_isolate():
        return signals
    # HAProxy reads all CA certificates at each start, a tenth of a second, and the tests start it a thousand times.
    certificates = ""
    authorities = [file for file in sorted(glob.glob("/etc/ssl/certs/*.pem")) if os.path.exists(file)]
    if one_authority and authorities:
        certificates = os.path.join(directory, "certs")
        os.mkdir(certificates)
        Path(certificates, os.path.basename(authorities[0])).write_bytes(Path(authorities[0]).read_bytes())
    return _namespaces(network, certificates) + signals


def children():
    found = set()
    for file in glob.glob("/proc/self/task/*/children"):
        with contextlib.suppress(OSError):
            found.update(map(int, Path(file).read_text().split()))
    return found


def end_children(but):
    while left := children() - but:
        for pid in left:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)


@contextlib.contextmanager
def nothing_left():
    """Daemons that leave their parents within it become our children, and all are killed at its end."""
    ctypes.CDLL(None).prctl(SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    before = children()
    try:
        yield
    finally:
        end_children(but=before)
