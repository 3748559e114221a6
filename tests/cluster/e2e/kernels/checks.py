"""What must hold on each kernel. A check gets the cluster and its active node, and raises `Failure`."""
import contextlib
import re
from collections.abc import Callable

from lab.protection.peers import PORT
from lab.qemu.guest import Guest
from lab.system import Failure

from .cluster import FLOATING_IP, HOSTS, Cluster, wait
from .streams import KINDS, require_alive

SHORT_TIMEOUT_PORT, CLOSED_PORT = 7001, 7002
Check = Callable[[Cluster, Guest], None]
USUAL = [(kind, "client") for kind in KINDS]
ALL = [*USUAL, ("request/response", "no-timestamps")]
ONE = [("request/response", "client")]
# Where tc puts a filter for which no preference is given.
FOREIGN = 49152


def attached(node: Guest) -> list[str]:
    """Programs at any interface, by cls_bpf or tcx. Only Buoy loads any in a guest."""
    return re.findall(r"^\S+\(\d+\) .*$", node.shell("bpftool net show"), re.MULTILINE)


def _hooks(node: Guest) -> set[str]:
    return set(re.findall(r"^lan\(\d+\) (\S+)", "\n".join(attached(node)), re.MULTILINE))


def load(cluster: Cluster, node: Guest) -> None:
    def problem() -> str | None:
        log = node.log.read_text(errors="replace")
        if refusal := re.search(r"^.*(BPF_PROG_LOAD|cannot protect connections)(.*\n){1,30}", log, re.MULTILINE):
            raise Failure(f"the kernel refuses the programs:\n{refusal[0]}")
        return None if _hooks(node) else f"no program is attached. The log ends:\n{log[-2000:]}"
    wait(node, problem)


def protect(cluster: Cluster, node: Guest) -> None:
    with cluster.protected(node, USUAL) as streams:
        require_alive(streams)


def no_timestamps(cluster: Cluster, node: Guest) -> None:
    with cluster.protected(node, [(kind, "no-timestamps") for kind in KINDS]) as streams:
        require_alive(streams)


def conntrack(cluster: Cluster, node: Guest) -> None:
    """Connection limits count the entries, so they last as long as the connection, and no longer."""
    def tracked(ports: list[int]) -> list[str]:
        return [entry for entry in node.shell("conntrack -L -p tcp").splitlines()
                if " ESTABLISHED " in entry and any(f" sport={port} " in entry for port in ports)]

    with cluster.protected(node, USUAL) as streams:
        clients = [s.client.socket.getsockname()[1] for s in streams]
        sources = [s.server.socket.getpeername()[1] for s in streams]
        require_alive(streams)
        if len(entries := tracked(clients)) < len(streams):
            raise Failure(f"the firewall tracks {len(entries)} of {len(streams)} protected connections")
    wait(node, lambda: "\n".join(tracked(clients + sources)))


def idle_timeout(cluster: Cluster, node: Guest) -> None:
    # The download takes the sequence numbers beyond any window that the firewall has seen.
    with cluster.protected(node, [("download", "client")], SHORT_TIMEOUT_PORT) as [stream]:
        require_alive([stream])
        stream.stop()
        for _ in range(64):
            stream.round()
        wait(node, lambda: " and ".join(f"the {end} got no FIN or RST" for end in stream.open_ends()))


def foreign_filter(cluster: Cluster, node: Guest) -> None:
    """Counting filters see a closed port's packets, and the handshakes of the balancer's clients."""
    filters = [(hook, f"{field} {port}", FOREIGN + port - PORT)
               for hook, field in [("ingress", "dport"), ("egress", "sport")] for port in (PORT, CLOSED_PORT)]
    with cluster.protected(node, ONE) as streams:
        node.shell("tc qdisc add dev lan clsact || true; " + "; ".join(
            f"tc filter add dev lan {hook} pref {pref} protocol ip u32 match ip {match} 0xffff action pass"
            for hook, match, pref in filters))
        try:
            cluster.connect().close()
            with contextlib.suppress(Failure):
                cluster.connect(port=CLOSED_PORT, address=node.address).close()
            blind = [f"{hook} {match}" for hook, match, pref in filters
                     if not re.search(r"Sent [1-9]", node.shell(f"tc -s filter show dev lan {hook} pref {pref}"))]
            if blind:
                raise Failure(f"filters behind ours saw no packet: {', '.join(blind)}")
            require_alive(streams)
        finally:
            node.shell("; ".join(f"tc filter del dev lan {hook} pref {pref}" for hook, _, pref in filters))


def qdisc_deleted(cluster: Cluster, node: Guest) -> None:
    # The stream is idle because the node resets a connection whose packet comes while the program is away.
    with cluster.protected(node, [("idle", "client")]) as streams:
        if not (hooks := _hooks(node)):
            raise Failure("a connection is protected, but bpftool shows no program")
        # With tcx there may be no qdisc.
        node.shell("tc qdisc add dev lan clsact || true; tc qdisc del dev lan clsact")
        wait(node, lambda: " and ".join(f"no program at {hook}" for hook in sorted(hooks - _hooks(node))))
        require_alive(streams)


def kill_balancer(cluster: Cluster, node: Guest) -> None:
    with cluster.protected(node, ALL) as streams:
        node.shell("pid=$(cat /run/haproxy.pid); kill -9 $pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done")
        require_alive(streams)
        cluster.wait_active(node)
        require_alive(streams)


def move(cluster: Cluster, node: Guest) -> None:
    with cluster.protected(node, ALL) as streams:
        cluster.move_to(cluster.other(node))
        require_alive(streams)


def power_cut(cluster: Cluster, node: Guest) -> None:
    with cluster.protected(node, ALL) as streams:
        node.cut_power()
        cluster.wait_active(cluster.other(node))
        require_alive(streams)


def stop(cluster: Cluster, node: Guest) -> None:
    if not attached(node):
        raise Failure("no program is attached before the stop")
    node.shell("pid=$(cat /run/units/buoy.pid); kill $pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done")
    wait(node, lambda: "\n".join(f"still attached: {line}" for line in attached(node)))


def ipvs(cluster: Cluster, node: Guest) -> None:
    """A NodePort as kube-proxy makes it. The server must get each SYN once, and masqueraded."""
    server, service = cluster.hosts["server"], f"-t {FLOATING_IP}:{CLOSED_PORT}"
    server.rules("input", f"ip saddr {HOSTS['client']} tcp flags syn counter", table="ip ipvs")
    node.shell(f"""modprobe ip_vs; ipvsadm -A {service} -s rr; ipvsadm -a {service} -r {HOSTS['server']}:{PORT} -m
        echo 1 >/proc/sys/net/ipv4/vs/conntrack; echo 1 >/proc/sys/net/ipv4/ip_forward
        nft 'table ip ipvs {{ chain out {{ type nat hook postrouting priority 100; \
            ip saddr {HOSTS['client']} masquerade fully-random; }}; }}'""")
    try:
        for _ in range(20):
            cluster.connect(port=CLOSED_PORT).close()
        if "packets 0 " not in (counted := server.run("nft", "list table ip ipvs")):
            raise Failure(f"the server got packets with the client's own address:\n{counted}")
    finally:
        node.shell("ipvsadm -C; nft delete table ip ipvs; echo 0 >/proc/sys/net/ipv4/ip_forward")
        server.run("nft", "delete table ip ipvs")


# Each node is the active one for these. The last one moves the floating IP to the other node.
ON_EACH_NODE: list[Check] = [
    load, protect, no_timestamps, conntrack, idle_timeout, foreign_filter, kill_balancer, qdisc_deleted, ipvs, move]
