"""Moves a database's primary while a client writes to its floating IP. No acknowledged write may be lost.

The agents are Debian's, unchanged: ocf:heartbeat:redis, and PAF's ocf:heartbeat:pgsqlms.
With BUOY_RIVAL=1 the installed Pacemaker runs them instead of Buoy.
"""
import itertools
import os
import socket
import struct
import threading
import time

import pytest

from lab.network import Host
from lab.system import require

from .pair import NODES, Pair, pairs

ADDRESS, SWITCHOVERS = "192.0.2.20", 20


class Redis:
    agent, port, parameters = "redis", 6379, {}

    # Replication is asynchronous, so the clients must be gone before the demotion.
    orders = '<rsc_order id="up" first="dbs" first-action="promote" then="ip" then-action="start"/>'

    def __init__(self, pair):
        self.pair = pair
        for node in pair.values():
            node.write("/etc/redis/redis.conf",
                       "bind 0.0.0.0\nprotected-mode no\ndir /run/data\nrepl-diskless-sync-delay 0\n")
            node.shell("install -d -o redis /run/data /var/log/redis")

    def replicates(self, node):
        return "master_link_status:up" in self.pair[node].attempt("redis-cli info replication")[1]

    def stored(self, node):
        return self.pair[node].shell("redis-cli smembers written").split()

    def greet(self, stream):
        pass

    def write(self, stream, number):
        stream.write(b"SADD written %d\r\n" % number)
        if not stream.readline().startswith(b":"):
            raise ConnectionError("refused")


class PostgreSql:
    agent, port = "pgsqlms", 5432

    # As in PAF's manual: the standby fetches the last records through the floating IP.
    orders = """
        <rsc_order id="up" first="dbs" first-action="promote" then="ip" then-action="start" symmetrical="false"/>
        <rsc_order id="down" first="dbs" first-action="demote" then="ip" then-action="stop" symmetrical="false"/>"""

    def __init__(self, pair):
        self.pair = pair
        programs = pair["n1"].shell("ls -d /usr/lib/postgresql/*/bin").split()[-1]
        self.parameters = {"bindir": programs, "pgdata": "/run/pg/data", "pghost": "/run/pg"}
        for node in NODES:
            pair[node].shell("install -d -o postgres /run/pg")

        def run(node, script):
            pair[node].shell("cd /run/pg; runuser -u postgres -- sh -e", 120, f"PATH=$PATH:{programs}; {script}")
        run("n1", """initdb -N -A trust --wal-segsize=1 data
            printf "listen_addresses='*'\\nunix_socket_directories='/run/pg'\\n" >>data/postgresql.conf
            printf 'wal_keep_size=64\\nwal_retrieve_retry_interval=500\\n' >>data/postgresql.conf
            printf 'host all all all trust\\nhost replication all all trust\\n' >>data/pg_hba.conf
            pg_ctl -D data -l log start; psql -h /run/pg -c 'create table written (n int)'""")
        run("n2", "pg_basebackup -h n1 -D data -c fast; touch data/standby.signal")
        run("n1", "pg_ctl -D data stop")
        for node in NODES:
            run(node, f"""echo "primary_conninfo='host={ADDRESS} application_name={node}'" >>data/postgresql.conf
                sed -i '1i host replication all {ADDRESS}/32 reject\\nhost replication all {node} reject' \\
                    data/pg_hba.conf""")

    def query(self, node, text):
        return self.pair[node].attempt("psql -h /run/pg -U postgres -At 2>/dev/null", text=text)[1].split()

    def replicates(self, node):
        # The agent allows a promotion once the primary's monitor has given the standby a score.
        score = self.pair.tool("crm_attribute", "-N", node, "-n", "master-db", "-Gq", check=False)
        return score.strip() == "1000" and self.query(node, "select status from pg_stat_wal_receiver") == ["streaming"]

    def stored(self, node):
        return self.query(node, "select n from written")

    def greet(self, stream):
        self.exchange(stream, b"", struct.pack("!I", 3 << 16) + b"user\0postgres\0\0")

    def write(self, stream, number):
        self.exchange(stream, b"Q", b"insert into written values (%d)\0" % number)

    @staticmethod
    def exchange(stream, kind, body):
        stream.write(kind + struct.pack("!I", len(body) + 4) + body)
        while (kind := stream.read(1)) not in (b"", b"E"):
            stream.read(struct.unpack("!I", stream.read(4))[0] - 4)
            if kind == b"Z":
                return
        raise ConnectionError("refused")


def write_forever(database, acknowledged):
    """Keeps its connection as long as that works, as a pool does."""
    numbers = itertools.count()
    while True:
        try:
            with socket.create_connection((ADDRESS, database.port), 1) as peer, peer.makefile("rwb", 0) as stream:
                database.greet(stream)
                for number in numbers:
                    database.write(stream, number)
                    acknowledged.append(str(number))
                    time.sleep(0.02)
        except (OSError, struct.error):
            time.sleep(0.1)


def configure(pair, database):
    operations = "".join(f'<op id="{a}" name="{a}" interval="0" timeout="120"/>'
                         for a in ("start", "stop", "promote", "demote", "notify"))
    pair.configure(f"""
        <clone id="dbs">{pairs("meta_attributes", "m", {"promotable": "true", "notify": "true"})}
          <primitive id="db" class="ocf" provider="heartbeat" type="{database.agent}">
            {pairs("instance_attributes", "p", database.parameters)}<operations>{operations}
            <op id="m1" name="monitor" interval="8" timeout="60" role="Promoted"/>
            <op id="m2" name="monitor" interval="10" timeout="60" role="Unpromoted"/></operations></primitive></clone>
        <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
          {pairs("instance_attributes", "a", {"ip": ADDRESS, "cidr_netmask": 24})}</primitive>""",
                   '<rsc_colocation id="with" rsc="ip" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>'
                   + database.orders)


@pytest.mark.parametrize("kind", [Redis, PostgreSql], ids=["redis", "postgresql"])
def test_switchovers(kind):
    pair, client, acknowledged = Pair("pacemaker" if os.environ.get("BUOY_RIVAL") else "buoy"), Host("client"), []
    pair.switch.plug(client, "eth0", "192.0.2.30/24")
    pair.start()
    database = kind(pair)
    configure(pair, database)
    with client.entered():
        threading.Thread(target=write_forever, args=(database, acknowledged), daemon=True).start()
    standby = require(240, lambda: next(filter(database.replicates, NODES), None), "a standby replicates", 1)
    for number in range(1, SWITCHOVERS + 1):
        require(90, pair.is_idle, "the cluster is idle")
        pair.tool("crm_resource", "--move", "--promoted", "-r", "dbs", "-N", standby)
        primary, standby = standby, NODES[standby == "n1"]
        require(240, lambda: database.replicates(standby), f"{standby} replicates after switchover {number}", 1)
        enough = len(acknowledged) + 20
        require(90, lambda: len(acknowledged) > enough, f"writes are acknowledged after switchover {number}")
        lost = set(acknowledged) - set(database.stored(primary))
        assert not lost, f"switchover {number} has lost {len(lost)} writes"
    print(f"{pair.stack}: {SWITCHOVERS} switchovers, {len(acknowledged)} writes, none lost")
