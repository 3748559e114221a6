"""The last commands of the manual's switch from Pacemaker, pasted at once."""
import re

from lab.system import REPOSITORY

from .pair import OPTIONS, Pair, pairs

GROUPS = {"service": ("daemon",), "storage": ("disk", "files")}
# One probe at a time, so that the slow one of the service runs before those of its storage.
SETTINGS = OPTIONS | {"maintenance-mode": "true", "node-action-limit": "1"}


def primitive(name):
    parameters = {"state": f"/run/{name}.state", "op_sleep": 3 if name == "daemon" else 0}
    return (f'<primitive id="{name}" class="ocf" provider="pacemaker" type="Dummy">'
            f'{pairs("instance_attributes", f"{name}-parameters", parameters)}</primitive>')


def saved_cib():
    options = pairs("cluster_property_set", "cib-bootstrap-options", SETTINGS)
    groups = "".join(f'<group id="{group}">{"".join(map(primitive, names))}</group>' for group, names in GROUPS.items())
    return f"""<cib admin_epoch="0" epoch="100" num_updates="0" validate-with="pacemaker-3.9"><configuration>
        <crm_config>{options}</crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources>{groups}</resources><constraints><rsc_order id="order" first="storage" then="service"/>
        <rsc_colocation id="together" rsc="service" with-rsc="storage" score="INFINITY"/>
        <rsc_location id="place" rsc="storage" node="n1" score="100"/></constraints></configuration><status/></cib>"""


def last_commands():
    manual = (REPOSITORY / "docs/migrate.md").read_text()
    steps = manual[manual.index("On the first node again"):manual.index("A HAProxy of `ocf:heartbeat:haproxy`")]
    return re.findall(r"^    (\S.*)", steps, re.MULTILINE)


def test_pasted_switch_restarts_no_ordered_group():
    pair = Pair("buoy")
    pair.start()
    first = pair["n1"]
    states = [f"/run/{name}.state" for names in GROUPS.values() for name in names]
    # The agent's stop deletes its file, and its start makes an empty one.
    first.shell("; ".join(f"echo adopted >{state}" for state in states))
    first.write("/root/cib.xml", saved_cib())
    first.shell(" && ".join(f"buoy {command}" for command in [*last_commands(), "crm_resource --wait"]), 120)
    assert "maintenance-mode=false" in first.shell("buoy crm configure show")
    assert [first.shell(f"cat {state}").strip() for state in states] == ["adopted"] * len(states)
