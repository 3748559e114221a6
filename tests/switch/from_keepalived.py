#!/usr/bin/env python3
"""Switches from a running keepalived by the manual's steps. Then: a failed check, its return, and a lone start."""
import subprocess

from pair import BUOY, NODES, SHARED, Pair, isolate, sh, until

CONF = """
vrrp_script alive {{
    script "/usr/bin/test ! -e /run/sick"
    user root
}}
vrrp_instance web {{
    interface eth0
    virtual_router_id 20
    priority {priority}
    unicast_src_ip 192.0.2.1{own}
    unicast_peer {{
        192.0.2.1{peer}
    }}
    track_script {{
        alive
    }}
    notify /run/told root
    virtual_ipaddress {{
        192.0.2.20/24
    }}
}}
"""


def owner_is(node):
    until(f"only {node} has the address", lambda: [node] == [n for n in NODES if "2.20/" in pair.run(n, "ip", "a")], 40)


def told(node, roles):
    until(f"{node} was told {roles}", lambda: pair.run(node, "cat", "/run/roles").split() == roles.split(), 20)


def stop(process):
    """The process is nsenter, and the program its child."""
    sh(f"kill $(cat /proc/{process.pid}/task/{process.pid}/children)")
    process.wait()


isolate()
pair = Pair("buoy")
keepalived = {}
for own, name in enumerate(NODES, 1):
    (SHARED / f"{name}.conf").write_text(CONF.format(own=own, peer=3 - own, priority=200 - 50 * own))
    pair.run(name, "sh", "-c", "printf '#!/bin/sh\\necho $3 >>/run/roles\\n' >/run/told; chmod +x /run/told")
    keepalived[name] = pair.spawn(name, "prlimit", "-n1024", "keepalived", "-nP", "-f", f"{SHARED}/{name}.conf")
subprocess.run([BUOY, "migrate", SHARED / "n1.conf", SHARED / "n2.conf", "--into", "/etc/corosync"], check=True)
sh("head -c 256 /dev/urandom >/etc/corosync/authkey; chmod 400 /etc/corosync/authkey")
owner_is("n1")

stop(keepalived["n2"])
first = pair.spawn("n1", BUOY, "cluster")
until("the daemon", lambda: "Online" in pair.tool("crm_mon", "-1", check=False))
with open("/etc/corosync/cluster.crm", encoding="utf-8") as lines:
    pair.tool("crm", "configure", text=lines.read())
until("the address is adopted", lambda: " Promoted: [ node1 ]" in pair.tool("crm_mon", "-1"))
stop(keepalived["n1"])
owner_is("n1")
for name in NODES:
    pair.run(name, "cp", "/dev/null", "/run/roles")
second = pair.spawn("n2", BUOY, "cluster")
told("n2", "BACKUP")

pair.run("n1", "touch", "/run/sick")
owner_is("n2")
told("n2", "BACKUP MASTER")
pair.run("n1", "rm", "/run/sick")
owner_is("n1")
told("n2", "BACKUP MASTER BACKUP")
until("n1's roles", lambda: pair.run("n1", "cat", "/run/roles").split()[-1] == "MASTER", 20)
assert "FAULT" in pair.run("n1", "cat", "/run/roles")

stop(second)
stop(first)
pair.spawn("n2", BUOY, "cluster")
owner_is("n2")
print("all went well")
