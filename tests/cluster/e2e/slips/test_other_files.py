"""The site's server restarts while a disk has a file with another server, and without the deny rule."""
import contextlib
import time

import pytest

from lab.manual.pages import await_status
from lab.manual.site import SERVERS
from lab.slips import setups
from lab.slips.scene import Scene
from lab.stack import HAPROXY_CFG

OTHER = setups.WEB.replace("check", "check inter 500").replace(SERVERS[0], SERVERS[1])
SERVED = OTHER.replace(SERVERS[1], SERVERS[0]) + "  http-request deny if { path_beg /private }\n"


@pytest.mark.parametrize("case", ["outdated-node", "unloaded-edit"])
def test_lost_servers_put_no_other_files_into_effect(case):
    with contextlib.closing(Scene()) as scene:
        active, passive = setups.web(scene, SERVED)
        for node in [passive] if case == "outdated-node" else scene.nodes:
            node.write(HAPROXY_CFG, OTHER)
        await_status(active, "is not committed")
        scene.servers.rules("input", f"ip daddr {SERVERS[0]} tcp dport 8080 reject with tcp reset")
        await_status(passive, r"\ACRITICAL")
        time.sleep(10)
        assert scene.client.run("curl", "-sko/dev/null", "--noproxy", "*", "-w%{http_code}",
                                f"{setups.URL}/private") == "403"


def test_edit_on_the_standby_keeps_no_address_on_a_node_without_servers():
    with contextlib.closing(Scene()) as scene:
        active, passive = setups.web(scene, SERVED)
        passive.write(HAPROXY_CFG, SERVED + "# looked at this on Monday\n")
        await_status(active, "is not committed")
        active.rules("output", f"ip daddr {SERVERS[0]} tcp dport 8080 reject with tcp reset")
        await_status(passive, f"served by {passive.name}", 60)
        assert scene.is_served_within(10)
