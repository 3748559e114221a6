"""Fails the skips that allowed-skips.txt does not allow on this machine."""
import functools
import os
import platform
import re
import socket
import subprocess
from dataclasses import replace
from pathlib import Path

import processes
from projects import ROOT


def _rows(name):
    lines = Path(__file__).with_name(name).read_text().splitlines()
    return [line.split(None, 1) for line in lines if line.strip() and not line.startswith("#")]


def _beside(variable, name):
    return Path(os.environ.get(variable) or ROOT.parent / name)


def _has_ipv6():
    try:
        socket.socket(socket.AF_INET6).close()
        return True
    except OSError:
        return False


def _has_dhe():
    return subprocess.run(["openssl", "ciphers", "DHE-RSA-AES128-GCM-SHA256"], capture_output=True).returncode == 0


def _version(text):
    return [int(number) for number in re.findall(r"\d+", text)[:2]]


CONDITIONS = {
    "no-shared": lambda: not _beside("BUOY_CASES", "shared").is_dir(),
    "no-sid": lambda: not (_beside("BUOY_ORIGINALS", "sid") / "usr/sbin/crm_simulate").exists(),
    "not-root": lambda: os.geteuid() != 0,
    "no-namespaces": lambda: not processes.can_isolate(),
    "no-ipv6": lambda: not _has_ipv6(),
    "no-dhe": lambda: not _has_dhe(),
    "linux-before": lambda version: _version(os.uname().release) < _version(version),
    "unset": lambda variable: not os.environ.get(variable),
}


@functools.cache
def holds(condition):
    name, *arguments = condition.split(":")
    return CONDITIONS[name](*arguments)


def rules():
    return _rows("allowed-skips.txt")


def unavailable():
    """The packages that install.sh has not found for this system."""
    file = Path(f"/var/cache/buoy/unavailable-{platform.freedesktop_os_release().get('VERSION_CODENAME', '')}")
    return file.read_text().split() if file.exists() else []


def _package(reason):
    """The Debian package of a program that is not installed."""
    for row in [*(row for _, row in _rows("packages.txt")), "aioquic", "libngtcp2-16", "ngtcp2-client"]:
        package, *programs = row.split()
        if any(re.search(rf"(^|[ /]){re.escape(name)} (is|are) (not installed|missing)", reason)
               for name in [package, *programs]):
            return package
    return None


def judge(result, holds=holds, unavailable=unavailable):
    if result.status != "skipped" or any(re.search(reason, result.message) and holds(condition)
                                         for condition, reason in rules()):
        return result
    if (package := _package(result.message)) in unavailable():
        return result
    advice = f"\ninstall the Debian package {package}" if package else ""
    return replace(result, status="failed", message=f"unexpected skip: {result.message}{advice}")
