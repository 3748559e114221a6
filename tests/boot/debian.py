"""Machines of tests/failover on which apt can install Debian's HAProxy, Corosync, Pacemaker, crmsh, keepalived and pcs.

They reach no mirror. Their apt knows only those packages, and what these depend on is installed already.
"""
import argparse
import contextlib
import fcntl
import os
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "failover"))
import machines  # noqa: E402

OFFERED = "haproxy corosync pacemaker pacemaker-cli-utils crmsh keepalived pcs"
CACHE = Path("/var/cache/buoy/switch-bookworm")
PREPARE = f"""
    printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
    echo 'APT::Install-Recommends false; APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/50lab
    echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/lab
    export DEBIAN_FRONTEND=noninteractive
    apt-get update; apt-get install {OFFERED} fence-agents psmisc
    mkdir /srv/debs; cd /srv/debs; apt-get download {OFFERED}
    for deb in *.deb; do
        dpkg-deb -f $deb
        printf 'Filename: ./%s\\nSize: %s\\nSHA256: %.64s\\n\\n' $deb $(stat -c%s $deb) "$(sha256sum $deb)"
    done >Packages
    dpkg --purge {OFFERED}; rm /usr/sbin/policy-rc.d
    echo 'deb [trusted=yes] file:/srv/debs ./' >/etc/apt/sources.list; apt-get clean; apt-get update
    systemctl mask console-getty apt-daily.timer apt-daily-upgrade.timer pcsd pcsd-ruby"""


def prepare():
    machines.make_debian()
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (CACHE / "complete").exists():
            print(f"fetching {OFFERED} into {CACHE} (once, a few minutes)", flush=True)
            (CACHE / "prepare.sh").write_text(PREPARE)
            machines.sh(f"""cd {CACHE}; rm -rf layer work; mkdir -p layer work root
                unshare --mount --pid --fork sh -ec '
                mount -t overlay o -o lowerdir={machines.DEBIAN}/root,upperdir=layer,workdir=work root
                mount -t proc proc root/proc; chroot root sh -ec "$(cat prepare.sh)"'; touch complete""")


def arguments(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("packages", type=Path, help="the directory with the packages and the archive")
    parser.add_argument("names", nargs="*", help="the scenarios (default: all)")
    parser.add_argument("--jobs", type=int, default=1, help="how many run at a time")
    return parser


@contextlib.contextmanager
def booted(count, packages):
    """A lab whose machines run, with Buoy's packages in /root. After an error it prints their logs."""
    lab = machines.Lab(CACHE / "layer", count, 1, False, True)
    try:
        for m in lab.machines:
            for file in *packages.glob("*.deb"), *packages.glob("buoy-*-linux-*.tar.gz"):
                shutil.copy(file, m.root / "root")
            m.power_on()
        for m in lab.machines:
            wait(m, "systemctl is-system-running | grep -E 'running|degraded'")
        yield lab
    except machines.LabError as error:
        raise machines.LabError(f"{error}\n" + "".join(
            f"--- {m.name}\n" + m.run("crm_mon -1rf; ps -eo pid,args; journalctl -qn 60 -o short-precise")[1]
            for m in lab.machines)) from None
    finally:
        lab.close()


def on(some, *commands):
    """Each command on all of these machines, before the next one. Returns the last output."""
    for command in commands:
        for m in some if isinstance(some, list) else [some]:
            status, output = m.run(command, 300)
            if status:
                raise machines.LabError(f"{m.name}: {command}: status {status}: {output.strip()[-1500:]}")
    return output


def wait(m, command, seconds=180):
    if not machines.until(seconds, lambda: m.run(command)[0] == 0, 1):
        raise machines.LabError(f"{m.name}: not within {seconds} s: {command}")


def run_all(scenarios, options):
    """Each scenario is a function that returns a line for the report, or raises LabError. Returns the exit status."""
    if unknown := set(options.names) - set(scenarios):
        sys.exit(f"unknown: {' '.join(unknown)}; expected some of: {' '.join(scenarios)}")
    if machines.INSIDE not in os.environ and os.geteuid() == 0:
        prepare()
    machines.isolate()

    def passes(name):
        try:
            print(f"{name}: {scenarios[name]()}", flush=True)
            return True
        except machines.LabError as error:
            print(f"{name}: FAILED: {error}", flush=True)
            return False
    with ThreadPoolExecutor(options.jobs) as pool:
        return 0 if all(list(pool.map(passes, options.names or scenarios))) else 1
