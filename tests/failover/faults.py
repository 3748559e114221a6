"""What can happen to a node. Each fault lasts for the given seconds and is then undone, where it can be."""
import itertools
import re
import struct
import time

from cluster import HAPROXY_CFG
from configurations import BALANCER
from machines import sh, until

DAEMON, BALANCER_PROCESS = r"buoy cluster", r"haproxy\.cfg"


class Faults:
    def __init__(self, cluster, dice=None):
        self.cluster, self.configuration, self.dice = cluster, cluster.configuration, dice
        self.refused, self.undone, self.tables = [], [], itertools.count()

    def do(self, m, command):
        status, output = m.run(command, 90)
        if status:
            self.refused.append(f"{m.name}: {command}: status {status}: {output.strip()[-200:]}")

    def anywhere(self, command, first=None):
        """As an operator would: on whichever node responds."""
        machines = sorted(self.cluster.machines, key=lambda m: m is not first)
        if not until(40, lambda: any(m.run(command, 20)[0] == 0 for m in machines), 0.5):
            self.refused.append(f"no node took: {command}")

    def undo(self, command):
        self.undone.append(command)
        self.anywhere(command)

    def undo_again(self):
        """A node that was alone may have had an older configuration, in which there was nothing to undo."""
        if self.undone and until(30, lambda: all(map(self.cluster.sees_all, self.cluster.machines)), 0.5):
            for command in self.undone:
                self.anywhere(command)

    def signal(self, m, pattern, name):
        pids = " ".join(str(pid) for pid, line in m.processes().items() if re.search(pattern, line))
        if pids:
            # HAProxy's worker can be gone as soon as its master is.
            self.do(m, f"for p in {pids}; do kill -{name} $p || [ ! -e /proc/$p ] || exit; done")
        else:
            self.refused.append(f"{m.name}: no process matches '{pattern}'")
        return pids

    def pause(self, m, pattern, seconds):
        pids = self.signal(m, pattern, "STOP")
        time.sleep(seconds)
        if pids:
            # One that was being started has another command line by now.
            m.run(f"kill -CONT {pids}")

    def drop(self, m, seconds, *directions, share=""):
        """Loses packets at the switch. The node keeps its carrier."""
        table, nft = f"bridge t{next(self.tables)}", f"ip netns exec {self.cluster.lab.lan} nft"
        rules = f"add table {table}; "
        for direction in directions:
            hook, side = {"out": ("prerouting", "iifname"), "in": ("postrouting", "oifname")}[direction]
            rules += (f"add chain {table} {direction}bound {{ type filter hook {hook} priority 0; }}; "
                      f'add rule {table} {direction}bound {side} "port{m.number}-*" {share} drop; ')
        sh(f"{nft} '{rules}'")
        time.sleep(seconds)
        sh(f"{nft} delete table {table}")

    # What an operator plans. With seconds=None the first four are not undone.

    def standby(self, m, seconds):
        self.anywhere(f"crm node standby {m.name}")
        if seconds is not None:
            time.sleep(seconds)
            self.undo(f"crm node online {m.name}")

    def move(self, m, seconds):
        self.do(m, f"crm resource move {self.configuration.movable} {self.cluster.next_to(m).name}")
        if seconds is not None:
            time.sleep(seconds)
            self.undo(f"crm resource clear {self.configuration.movable}")

    def poweroff(self, m, seconds):
        def is_off():
            # A machine that is rebooting ignores the command.
            m.run("systemctl poweroff")
            return until(5, lambda: not m.is_on())

        if not until(100, is_off):
            self.refused.append(f"{m.name} is still on 100 s after systemctl poweroff")
        self.power_on_after(m, seconds)

    def powercut(self, m, seconds):
        m.cut_power()
        self.power_on_after(m, seconds)

    def power_on_after(self, m, seconds):
        if seconds is not None:
            time.sleep(seconds)
            m.power_on()

    def restart(self, m, _):
        self.do(m, "systemctl reset-failed buoy; systemctl restart buoy")

    def stop(self, m, seconds):
        self.do(m, "systemctl stop buoy")
        time.sleep(seconds)
        self.do(m, "systemctl reset-failed buoy; systemctl start buoy")

    def reboot(self, m, _):
        m.run("systemctl reboot")
        time.sleep(2)

    def reinstall(self, m, _):
        self.do(m, "dpkg -i buoy*.deb")

    def reload(self, m, _):
        """A changed haproxy.cfg on every node."""
        for each in self.cluster.machines:
            sh(f"sed -i 's/timeout connect .*/timeout connect {3000 + time.monotonic_ns() % 999}/' "
               f"{each.root}{HAPROXY_CFG}", check=False)
        self.do(m, self.configuration.reload)

    def reload_unit(self, m, _):
        self.do(m, "systemctl reload buoy")

    def bad_edit(self, m, seconds):
        m.run(f"echo '  nonsense' >>{HAPROXY_CFG}; buoy reload")
        time.sleep(seconds)

        # In place, because the disk may be full.
        with open(f"{m.root}{HAPROXY_CFG}", "r+") as file:
            lines = [line for line in file if "nonsense" not in line]
            file.seek(0)
            file.writelines(lines)
            file.truncate()

    def maintenance(self, _, seconds):
        self.anywhere("crm configure property maintenance-mode=true")
        time.sleep(seconds)
        self.undo("crm configure property maintenance-mode=false")

    def extra_ip(self, m, seconds):
        """One more floating IP comes and goes. No client uses it."""
        self.do(m, "printf 'primitive extra IPaddr2 params ip=192.168.4.27 cidr_netmask=27 op monitor interval=20\\n"
                   f"colocation with-extra inf: extra {BALANCER}\\n' | crm configure")
        time.sleep(seconds)
        self.anywhere("crm configure show >shown && "
                      "{ ! grep -q extra shown || { crm -w resource stop extra && crm configure delete extra; }; }",
                      first=m)

    def refresh(self, m, _):
        self.do(m, "crm resource refresh")

    def flush_firewall(self, m, _):
        self.do(m, "nft flush ruleset")

    def disk_full(self, m, seconds):
        sh(f"mount -o remount,size=$(($(df -k --output=used {m.disk} | tail -1) + 64))k {m.disk}; "
           f"cat /dev/zero >{m.disk}/filler", check=False)
        time.sleep(seconds)
        sh(f"mount -o remount,size=600m {m.disk}; rm -f {m.disk}/filler")

    def clock_step(self, m, seconds):
        """Needs clock.c in the daemon."""
        for step, pause in (self.dice.choice((-86400, -3600, 3600, 86400)), seconds), (0, 0):
            with open(m.root / "etc/clock-step", "r+b") as file:
                file.write(struct.pack("q", step))
            time.sleep(pause)

    # What nobody plans.

    def kill_daemon(self, m, _):
        self.signal(m, DAEMON, "KILL")

    def kill_balancer(self, m, _):
        self.signal(m, BALANCER_PROCESS, "KILL")

    def pause_daemon(self, m, seconds):
        self.pause(m, DAEMON, seconds)

    def pause_balancer(self, m, seconds):
        self.pause(m, BALANCER_PROCESS, seconds)

    def freeze(self, m, seconds):
        """Every process stalls. The kernel goes on."""
        sh(f"echo 1 >{m.cgroup}/cgroup.freeze; sleep {seconds}; echo 0 >{m.cgroup}/cgroup.freeze", check=False)

    def unplug(self, m, seconds):
        m.cable("down")
        time.sleep(seconds)
        m.cable("up")

    def drop_all(self, m, seconds):
        self.drop(m, seconds, "in", "out")

    def drop_in(self, m, seconds):
        self.drop(m, seconds, "in")

    def drop_out(self, m, seconds):
        self.drop(m, seconds, "out")

    def drop_some(self, m, seconds):
        self.drop(m, seconds, "in", "out", share="numgen random mod 100 lt 20")
