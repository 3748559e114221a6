"""Two machines that run Buoy, Pacemaker or keepalived, and their CIB as XML, which both Buoy and Pacemaker take."""
import shlex
import shutil
from pathlib import Path

from lab.machine import Machine
from lab.network import Switch
from lab.stack import AUTHKEY, Pacemaker, Stack, corosync_conf
from lab.system import LOGS, PROGRAM, require

NODES = ("n1", "n2")
# Nodes are listed by host name, as pcs writes them.
CONF = corosync_conf({name: name for name in NODES}, "transport: knet\ntoken: 10000", encrypted=False)
# Pacemaker must not hold actions back because the test machine is busy.
OPTIONS = {"stonith-enabled": "false", "dc-deadtime": "3s", "load-threshold": "10000%", "node-action-limit": "8"}


def pairs(kind, name, values):
    inner = "".join(f'<nvpair id="{name}-{k}" name="{k}" value="{v}"/>' for k, v in (values or {}).items())
    return f'<{kind} id="{name}">{inner}</{kind}>' if values else ""


CRM_CONFIG = f"<crm_config>{pairs('cluster_property_set', 'cib-bootstrap-options', OPTIONS)}</crm_config>"


class Pair(dict):
    """The machines by name, at 192.0.2.11 and .12. They are off at first."""

    def __init__(self, stack, base=Path("/"), label=None):
        self.stack, self.switch, self.dc = stack, Switch(), "n1"
        self.label = label or stack
        for number, name in enumerate(NODES, 1):
            self[name] = node = Machine(name, number, self.wire, base=base)
            node.log = LOGS / f"{name}-{self.label}.log"
            node.log.touch()
            node.write("/etc/hosts", "127.0.0.1 localhost\n192.0.2.11 n1\n192.0.2.12 n2\n")
            if stack == "buoy":
                # Pacemaker's tools stay installed, as during a switch. Agents must get Buoy's all the same.
                node.write("/usr/bin/buoy", PROGRAM.read_bytes(), 0o755)
                # A restart would hide a crash of the daemon. Pacemaker gives agents LC_ALL=C, and Buoy its own locale.
                node.write("/etc/default/buoy", "rm /run/units/buoy.wanted\nLC_ALL=C\n")

    def wire(self, node):
        self.switch.plug(node, "eth0", f"192.0.2.1{node.number}/24")

    def power_on(self):
        for node in self.values():
            node.power_on()

    def tool(self, *words, node="n1", text="", check=True):
        command = shlex.join(["buoy"] * (self.stack == "buoy") + [*words])
        return self[node].shell(command if check else f"{command} 2>/dev/null || true", 120, text)

    def start(self):
        self.power_on()
        for node in self.values():
            if self.stack == "pacemaker":
                detail = LOGS / f"{node.name}-{self.label}-detail.log"
                detail.symlink_to(node.file("/var/log/pacemaker/pacemaker.log"))
                node.shell(f"""set -e; mkdir -p /var/lib/corosync
                    cd /var/lib/pacemaker/cib; rm -f ./* /var/log/pacemaker/*.log
                    cibadmin --empty | sed 's,<crm_config/>,{CRM_CONFIG},' >cib.xml; chown hacluster: cib.xml""")
            (Stack() if self.stack == "buoy" else Pacemaker()).start(node, CONF)
        require(180, lambda: "Online: [ n1 n2 ]" in self.tool("crm_mon", "-1", check=False), "both are online", 1)

    def migrate(self, confs, *options, program=PROGRAM, status=0):
        """Gives both machines what `buoy migrate` makes of their keepalived.conf, and returns the lines for crm."""
        for name, conf in zip(NODES, confs):
            self["n1"].write(f"/root/{name}.conf", conf)
        if program != PROGRAM:
            self["n1"].write("/root/older", program.read_bytes(), 0o755)
        self["n1"].shell(shlex.join(["buoy" if program == PROGRAM else "./older", "migrate", "n1.conf", "n2.conf",
                                     "--into", "/etc/corosync", *options]) + f"; [ $? = {status} ]")
        self["n1"].write(AUTHKEY, bytes(range(256)), 0o400)
        shutil.copytree(*(node.file("/etc/corosync") for node in self.values()), dirs_exist_ok=True)
        return self["n1"].file("/etc/corosync/cluster.crm").read_text()

    def switch_from_keepalived(self, active, kills):
        """
        By the steps of own-service.md, after `migrate`. `kills` adds the line of keepalived.md that prevents the
        script for STOP.
        """
        passive = next(node for node in self.values() if node is not active)
        passive.shell("systemctl disable --now keepalived")
        Stack().enable(active)
        require(90, lambda: "Online" in active.attempt("buoy crm_mon -1")[1], f"{active.name} is online", 1)
        active.shell("buoy crm --wait configure load update /etc/corosync/cluster.crm", 120)
        if kills:
            active.shell("rm /run/units/keepalived.wanted; pids=$(cat /run/keepalived.pid /run/vrrp.pid)\n"
                         "kill -STOP $pids; kill -KILL $pids")
        active.shell("systemctl disable --now keepalived")
        Stack().enable(passive)
        for node in self.values():
            node.units.remove("keepalived")

    def configure(self, resources="", constraints="", attributes=None, topology=""):
        nodes = "".join(f'<node id="{n[1]}" uname="{n}">'
                        f'{pairs("instance_attributes", f"nodes-{n[1]}", (attributes or {}).get(n))}</node>'
                        for n in NODES)
        self.tool("cibadmin", "--replace", "-o", "configuration", "--xml-pipe", text=f"""<configuration>
            {CRM_CONFIG}<nodes>{nodes}</nodes><resources>{resources}</resources>
            <constraints>{constraints}</constraints><fencing-topology>{topology}</fencing-topology></configuration>""")

    def is_idle(self):
        if self.stack == "buoy":
            self.tool("crm_resource", "--wait")
            return True
        state = self.tool("crmadmin", "-S", self.dc, check=False)
        if "S_NOT_DC" in state:
            self.dc = "n2" if self.dc == "n1" else "n1"
        return "S_IDLE" in state
