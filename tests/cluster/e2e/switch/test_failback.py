"""A pair of databases whose notify scripts set the roles. No failback may lose a write, with either stack."""
import re
import time

import pytest

from lab.network import Host
from lab.stack import Keepalived, Stack
from lab.system import each, require

from .keepalived_shapes import BACKUPS, TRACKS, expand, instance, script
from .pair import Pair

FLOATING, WRITES = "192.0.2.20", 100
# Each is a script with the same subcommands. "follow" gets the other node's address.
REDIS = f"""#!/bin/sh
case $1 in
start) redis-server --daemonize yes --dir /run --protected-mode no --repl-diskless-sync-delay 0 ;;
stop) redis-cli shutdown nosave ;;
check) redis-cli ping ;;
lead) redis-cli replicaof no one ;;
follow) redis-cli replicaof "$2" 6379 ;;
is-primary) redis-cli role | grep -q master ;;
write) redis-cli -h {FLOATING} -r {WRITES} incr n ;;
count) redis-cli get n ;;
esac
"""
# A replica is built beside the running server, so that the check fails only for the moment of a restart.
POSTGRESQL = f"""#!/bin/sh -e
[ "$(id -u)" != 0 ] || {{ install -do postgres /srv/db; exec setpriv --reuid postgres "$0" "$@"; }}
export PATH="$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH" PGDATA=/srv/db/data PGHOST=127.0.0.1 HOME=/srv/db
cd /srv/db
start() {{
    rm -f data/postmaster.pid
    pg_ctl start -l log -o "-k '' -h 0.0.0.0 -F -B 200 -c dynamic_shared_memory_type=mmap"
}}
case $1 in
start) [ -d data ] || {{ initdb -N --wal-segsize 1; echo 'host all,replication all all trust' >>data/pg_hba.conf; }}
    start ;;
stop) pg_ctl stop -m immediate ;;
check) pg_isready ;;
lead) pg_ctl promote ;;
follow) rm -rf new; PGCONNECT_TIMEOUT=2 pg_basebackup -h "$2" -D new -RN -c fast
    pg_ctl stop -m immediate; rm -rf data; mv new data; start ;;
is-primary) [ "$(psql -Atc 'select pg_is_in_recovery()')" = f ] ;;
write) {{ echo 'create table if not exists t ();'; yes 'insert into t default values;' | head -n {WRITES}; }} |
    psql -h {FLOATING} ;;
count) psql -Atc 'select count(*) from t' ;;
esac
"""
# keepalived does not wait for a script, so the copy of PostgreSQL needs a preempt_delay.
DATABASES = {"redis": (REDIS, 0), "postgresql": (POSTGRESQL, 6)}


class Databases(Pair):
    def __init__(self, stack, program, delay):
        super().__init__("buoy", label=stack)
        self.stack, self.written = stack, 0
        self.switch.plug(Host("neighbour"), "eth0", "192.0.2.9/24")
        self.conf = script("fall 3", command='script "/usr/bin/db check"; timeout 5') + instance(
            f'{TRACKS}; preempt_delay {delay}; notify_master "/usr/bin/db lead" root;'
            'notify_backup "/usr/bin/db follow <192.0.2.12|192.0.2.11>" root', states=BACKUPS)
        self.power_on()
        for node in self.values():
            node.write("/usr/bin/db", program, 0o755)

    def boot(self, node):
        node.units.clear()
        node.power_on()
        node.shell("db start")
        if self.stack == "buoy":
            Stack().enable(node)
        else:
            Keepalived().start(node, expand(self.conf, node.number))

    def await_primary(self, node):
        require(60, lambda: f"{FLOATING}/" in node.run("ip", "address") and node.attempt("db is-primary")[0] == 0,
                f"{node.name} is the primary", 0.5)

    def write(self, node):
        self.await_primary(node)
        node.shell("db write")
        self.written += WRITES
        assert self.has_all(node)

    def has_all(self, node):
        return node.attempt("db count")[1].strip() == str(self.written)

    def await_replica(self, node):
        require(60, lambda: node.attempt("db is-primary")[0] != 0 and self.has_all(node),
                f"{node.name} is a replica with {self.written} writes", 0.5)


def start(pair, edit=lambda crm: crm):
    first, second = pair.values()
    if pair.stack == "buoy":
        crm = pair.migrate([expand(pair.conf, 1), expand(pair.conf, 2)],
                           "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12")
        pair.boot(first)
        require(90, lambda: "Online" in pair.tool("crm_mon", "-1", check=False), "n1 is online")
        pair.tool("crm", "configure", text=edit(crm))
    else:
        pair.boot(first)
    pair.write(first)
    pair.boot(second)


def fail_back_three_times(pair, edit=lambda crm: crm):
    start(pair, edit)
    first, second = pair.values()
    for fault in (lambda: first.shell("db stop")), first.shut_down, first.cut_power:
        pair.await_replica(second)
        fault()
        pair.write(second)
        if first.is_on():
            first.shell("db start")
        else:
            pair.boot(first)
        pair.await_primary(first)
        # The scripts run in the background, and a wrong copy takes a moment.
        time.sleep(2)
        assert pair.has_all(first)
    pair.await_replica(second)


@pytest.mark.parametrize("stack", ["buoy", "keepalived"])
@pytest.mark.parametrize("database", DATABASES)
def test_failback(database, stack):
    fail_back_three_times(Databases(stack, *DATABASES[database]))


@pytest.mark.parametrize("database", DATABASES)
def test_primary_takes_writes_after_the_switch_each_apply_and_a_cold_start(database):
    program, delay = DATABASES[database]
    pair = Databases("keepalived", program.replace("follow) ", "follow) sleep 2; "), delay)
    first, second = pair.values()
    # As under keepalived, the script for BACKUP must end within three advert_int of a cold start.
    pair.conf = pair.conf.replace("advert_int 1", "advert_int 4")
    start(pair)
    pair.await_replica(second)

    def confs():
        return [expand(pair.conf, 1), expand(pair.conf, 2)]

    def write_after_the_scripts():
        time.sleep(6)
        pair.write(first)

    pair.stack = "buoy"
    pair.migrate(confs(), "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12")
    pair.switch_from_keepalived(first, kills=True)
    write_after_the_scripts()
    pair.await_replica(second)
    for node in pair.values():
        node.shell("ln -s db /usr/bin/database")
    new_check = script(name="second", command="script /usr/bin/true") + "vrrp_instance web {; track_script {; second; }"
    for old, new in (("150|100", "160|110"), ("/usr/bin/db lead", "/usr/bin/database lead"),
                     ("vrrp_instance web {", new_check), ("fall 3", "fall 4")):
        pair.conf = pair.conf.replace(old, new)
        for name, conf in zip(pair, confs()):
            first.write(f"/root/{name}.conf", conf)
        assert "The change is applied." in pair.tool("migrate", "--apply", "n1.conf", "n2.conf")
        write_after_the_scripts()

    pair.await_replica(second)
    each(lambda node: node.cut_power(), pair.values())
    each(pair.boot, pair.values())
    # Redis has its files in /run.
    pair.written *= database != "redis"
    pair.await_primary(first)
    write_after_the_scripts()


def test_failback_of_a_stored_cluster_waits_for_a_slow_script():
    def as_stored(crm):
        assert " preempt-delay=3600ms" in crm
        return crm.replace(" preempt-delay=3600ms", "")

    slow = REDIS.replace("follow) ", 'follow) redis-cli -h "$2" ping || exit; [ "$(hostname)" = n2 ] || sleep 6; ')
    fail_back_three_times(Databases("buoy", slow, 0), as_stored)


def test_script_that_never_ends_only_delays_a_failback():
    endless = REDIS.replace('"$2" 6379 ;;', '"$2" 6379; until [ -e /run/end ]; do sleep 1; done ;;')
    pair = Databases("buoy", endless, 0)
    start(pair)
    first, second = pair.values()
    pair.await_replica(second)
    pair.tool("crm", "node", "standby", "n1")
    pair.write(second)
    waiting = f"n1 gets {FLOATING} after its checks"
    assert waiting in first.shell("buoy crm --wait node online n1 2>&1", 60)
    assert re.search(f"^Failback +{waiting}", first.attempt("buoy status")[1], re.MULTILINE)
    pair.await_primary(first)
    assert pair.has_all(first)

    # A script that ends after the limit must not disturb the next failback.
    first.shell("touch /run/end")
    pair.await_replica(second)
    pair.tool("crm", "node", "standby", "n1")
    pair.write(second)
    pair.tool("crm", "node", "online", "n1")
    pair.await_primary(first)
    assert pair.has_all(first)


def test_cluster_rests_while_no_node_passes_its_check():
    def updates():
        return int(re.search(r'num_updates="(\d+)"', pair.tool("cibadmin", "-Q"))[1])

    pair = Databases("buoy", REDIS, 60)
    start(pair)
    first, second = pair.values()
    pair.await_replica(second)
    before = updates()
    for node in second, first:
        node.shell("db stop")
    time.sleep(12)
    assert updates() - before < 100
