#!/usr/bin/env python3
"""Debian's Redis agent: a counter is raised on the primary before each switchover, and must never fall back.

usage: redis_switchovers.py COUNT
"""
import sys

from pair import NODES, SHARED, Pair, isolate, pairs, until

isolate()
pair = Pair("buoy")
(SHARED / "redis.conf").write_text("bind 0.0.0.0\nprotected-mode no\ndir /run/data\nrepl-diskless-sync-delay 0\n")
for name in NODES:
    pair.run(name, "mount", "--bind", f"{SHARED}/redis.conf", "/etc/redis/redis.conf")
    pair.run(name, "install", "-d", "-o", "redis", "/run/data", "/var/log/redis")
pair.start()
RESOURCES = f"""<clone id="dbs">{pairs("meta_attributes", "m", {"promotable": "true", "notify": "true"})}
    <primitive id="db" class="ocf" provider="heartbeat" type="redis"><operations>
    {"".join(f'<op id="{a}" name="{a}" interval="0" timeout="120"/>' for a in ("start", "stop", "promote", "notify"))}
    <op id="m1" name="monitor" interval="20" timeout="60" role="Promoted"/>
    <op id="m2" name="monitor" interval="10" timeout="60" role="Unpromoted"/></operations></primitive></clone>"""


def redis(node, *words):
    return pair.run(node, "redis-cli", *words, check=False)


def replica():
    return next((n for n in NODES if "master_link_status:up" in redis(n, "info", "replication")), None)


pair.configure(RESOURCES)
for count in range(1, int(sys.argv[1]) + 2):
    target = until("a replica replicates", replica, 180)
    primary = NODES[target == "n1"]
    value = redis(primary, "incr", "counter").strip()
    assert value == str(count), f"the counter on {primary} is {value}, expected {count}"
    until("the replica has the value", lambda n=target, v=value: redis(n, "get", "counter").strip() == v)
    print(f"{primary}: {value}", flush=True)
    if count <= int(sys.argv[1]):
        until("the cluster is idle", pair.is_idle)
        pair.tool("crm_resource", "--move", "--promoted", "-r", "dbs", "-N", target)
        until(f"{primary} replicates", lambda n=primary: replica() == n, 180)
print("all went well")
