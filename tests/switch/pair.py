"""Two nodes in throw-away namespaces that run Buoy, or Corosync and Pacemaker. Needs root."""
import os
import pathlib
import shutil
import subprocess
import sys
import time

NODES = ("n1", "n2")
BUOY = os.path.abspath(os.environ.get("BUOY", pathlib.Path(__file__).parents[2] / "out/buoy"))

# All nodes see this directory. Their /run is their own.
SHARED = pathlib.Path("/srv")

# Nodes are listed by host name, as pcs writes them.
COROSYNC_CONF = """
totem {
  version: 2
  cluster_name: pair
  transport: knet
  token: 10000
}
nodelist {
  node {
    ring0_addr: n1
    name: n1
    nodeid: 1
  }
  node {
    ring0_addr: n2
    name: n2
    nodeid: 2
  }
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
system {
  sched_rr: no
}
"""

# Pacemaker must not hold actions back because the test machine is busy.
OPTIONS = {"stonith-enabled": "false", "dc-deadtime": "3s", "load-threshold": "10000%", "node-action-limit": "8"}


def isolate():
    """Starts this script again in new namespaces, so that all its processes and mounts end with it."""
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "-mnpf", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv])


def sh(script):
    subprocess.run(["sh", "-ec", script], check=True)


def until(what, condition, seconds=90, pause=0.2):
    end = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > end:
            raise TimeoutError(f"not within {seconds} s: {what}")
        time.sleep(pause)
    return result


def pairs(kind, name, values):
    inner = "".join(f'<nvpair id="{name}-{k}" name="{k}" value="{v}"/>' for k, v in (values or {}).items())
    return f'<{kind} id="{name}">{inner}</{kind}>' if values else ""


class Pair:
    """The machines n1 and n2 at 192.0.2.11 and .12. The caller is their client, at .30."""

    def __init__(self, stack, agents=()):
        self.stack = stack
        self.anchors = {}
        self.dc = "n1"
        sh(f"""for d in {SHARED} /run /var/log /etc/corosync; do mount -t tmpfs -o mode=755 t $d; done
            cp -a /usr/lib/ocf/resource.d {SHARED}/ocf; mkdir {SHARED}/ocf/test {SHARED}/bin
            mount --bind {SHARED}/ocf /usr/lib/ocf/resource.d
            printf '127.0.0.1 localhost\\n192.0.2.11 n1\\n192.0.2.12 n2\\n' >{SHARED}/hosts
            mount --bind {SHARED}/hosts /etc/hosts
            ip link set lo up; ip link add lan type bridge; ip link set lan up; ip addr add 192.0.2.30/24 dev lan""")
        for agent in agents:
            shutil.copy(agent, SHARED / "ocf/test")
        pathlib.Path("/etc/corosync/corosync.conf").write_text(COROSYNC_CONF)
        for node in NODES:
            self.boot(node)

    def boot(self, node):
        anchor = subprocess.Popen(["unshare", "-mnuipf", "--kill-child", "--mount-proc", "sh", "-ec", f"""
            for d in /run /dev/shm /var/log /var/lib/pacemaker /var/lib/corosync; do mount -t tmpfs t $d; done
            mkdir /run/resource-agents /var/log/corosync; mount -t sysfs s /sys
            install -d -o hacluster -g haclient /var/log/pacemaker /var/lib/pacemaker/cib /var/lib/pacemaker/pengine
            hostname {node}; echo; sleep infinity & wait"""], stdout=subprocess.PIPE)
        anchor.stdout.readline()
        self.anchors[node] = anchor
        sh(f"ip link add {node} type veth peer name eth0 netns {anchor.pid}; ip link set {node} master lan up")
        self.run(node, "sh", "-ec",
                 f"ip link set lo up; ip link set eth0 up; ip addr add 192.0.2.1{node[1]}/24 dev eth0")

    def use_programs_of(self, root):
        for node in NODES:
            self.run(node, "sh", "-ec", f"""mount --bind -r {root}/etc/ld.so.cache /etc/ld.so.cache
                mount --bind -r {root}/usr /usr; mount --bind {SHARED}/ocf /usr/lib/ocf/resource.d""")

    def cut_power(self, node):
        """Buoy's stored state stays for the next boot."""
        sh(f"ip link del {node}")
        anchor = self.anchors.pop(node)
        anchor.kill()
        anchor.wait()

    def command(self, node, *words):
        pid = self.anchors[node].pid
        return ["nsenter", "-t", str(pid), "-m", "-n", "-u", "-i", f"--pid=/proc/{pid}/ns/pid_for_children", "env",
                "-i", "LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", f"BUOY_STATE={SHARED}/{node}.state", *words]

    def run(self, node, *words, text=None, check=True):
        done = subprocess.run(self.command(node, *words), input=text, capture_output=True, text=True, timeout=120,
                              check=False)
        if check and done.returncode != 0:
            raise RuntimeError(f"{node}: {' '.join(words)}: status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def spawn(self, node, *words):
        with open(SHARED / f"{node}.log", "a", encoding="utf-8") as log:
            return subprocess.Popen(self.command(node, *words), stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def tool(self, *words, node="n1", **options):
        return self.run(node, *([BUOY] if self.stack == "buoy" else []), *words, **options)

    def start(self):
        for node in NODES:
            if self.stack == "buoy":
                self.spawn(node, BUOY, "cluster")
            else:
                self.run(node, "sh", "-ec", f"""cd /var/lib/pacemaker/cib
                    cibadmin --empty | sed 's,<crm_config/>,{self.options()},' >cib.xml
                    chown hacluster:haclient cib.xml""")
                self.spawn(node, "corosync", "-f")
                self.spawn(node, "sh", "-c", "until corosync-cmapctl totem >/dev/null; do sleep .5; done; pacemakerd")
        until("both nodes are online", lambda: "Online: [ n1 n2 ]" in self.tool("crm_mon", "-1", check=False), 180)

    @staticmethod
    def options():
        return f"<crm_config>{pairs('cluster_property_set', 'cib-bootstrap-options', OPTIONS)}</crm_config>"

    def configure(self, resources="", constraints="", attributes=None):
        nodes = "".join(f'<node id="{n[1]}" uname="{n}">'
                        f'{pairs("instance_attributes", f"nodes-{n[1]}", (attributes or {}).get(n))}</node>'
                        for n in NODES)
        self.tool("cibadmin", "--replace", "-o", "configuration", "--xml-pipe", text=f"""<configuration>
            {self.options()}<nodes>{nodes}</nodes><resources>{resources}</resources>
            <constraints>{constraints}</constraints></configuration>""")

    def is_idle(self):
        if self.stack == "buoy":
            self.tool("crm_resource", "--wait")
            return True
        state = self.tool("crmadmin", "-S", self.dc, check=False)
        if "S_NOT_DC" in state:
            self.dc = "n2" if self.dc == "n1" else "n1"
        return "S_IDLE" in state

    def logs(self):
        return "\n".join(f"--- {n}\n" + self.run(
            n, "sh", "-c", f"tail -qn 40 {SHARED}/{n}.log /var/log/pacemaker/*.log", check=False)
            for n in self.anchors)
