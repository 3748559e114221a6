"""The site's server restarts while the standby has loaded a file with another server, and without the deny rule."""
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
        await_status(active, "a failover would change the service")
        scene.servers.rules("input", f"ip daddr {SERVERS[0]} tcp dport 8080 reject with tcp reset")
        await_status(passive, r"(?s)\ACRITICAL.*does not move to a node with other files.*buoy diff.*buoy move")
        time.sleep(10)
        assert scene.statuses()[0].active == [active.name]
        assert scene.client.run("curl", "-sko/dev/null", "--noproxy", "*", "-w%{http_code}",
                                f"{setups.URL}/private") == "403"
        scene.attempt(passive, "buoy move")
        assert scene.is_served_within(20)
