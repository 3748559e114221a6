"""Debian's pcs drives a pair, with the commands of "Clusters from Scratch" that need no pcsd.

Buoy comes from the package, or from the archive beside Debian's Corosync. Dummy agents stand in for Apache, DRBD, DLM,
the file system and the power switch.
"""
import re

import pytest

from lab.manual import images
from lab.manual.site import IDLE, INSTALL, UNPACK, on, wait

from .test_switch import BOTH_ONLINE, configure_corosync

IMAGE, A, B = images.with_rivals, "hapx-node01", "hapx-node02"
# After "=>" stands a pattern that the output must have.
COMMANDS = f"""
corosync-cfgtool -s => connected
corosync-cmapctl => members.2.status .str. = joined
pcs status corosync => 2 +1 {B}
pcs quorum status => Quorate: +Yes
pcs status => Online: . {A} {B}
pcs cluster status => partition with quorum
pcs cluster cib => <nodes>
pcs property set stonith-enabled=false
pcs cluster verify --full
pcs stonith list => fence_ipmilan
pcs stonith describe fence_ipmilan => lanplus
pcs cluster cib stonith_cfg
pcs -f stonith_cfg stonith create power fence_dummy pcmk_host_list='{A} {B}' op monitor interval=60s
pcs -f stonith_cfg stonith => power
pcs -f stonith_cfg property set stonith-enabled=true
pcs -f stonith_cfg property => stonith-enabled: true
pcs cluster cib-push stonith_cfg --config
pcs resource create ClusterIP ocf:heartbeat:IPaddr2 ip=192.168.4.20 cidr_netmask=27 op monitor interval=30s
pcs resource standards => systemd
pcs resource providers => heartbeat
pcs resource agents ocf:heartbeat => IPaddr2
pcs resource describe IPaddr2 => cidr_netmask
pcs resource defaults update resource-stickiness=100
pcs resource defaults => resource-stickiness=100
pcs resource create WebSite ocf:heartbeat:Dummy op monitor interval=1min
pcs resource op defaults update timeout=240s
pcs resource op defaults => timeout=240s
pcs constraint colocation add WebSite with ClusterIP INFINITY
pcs constraint order ClusterIP then WebSite
pcs constraint location WebSite prefers {A}=INFINITY
pcs constraint --full => location-WebSite-{A}-INFINITY
{IDLE}; pcs resource => WebSite.*Started {A}
pcs constraint remove location-WebSite-{A}-INFINITY
crm_simulate -sL => WebSite allocation score on {B}
pcs resource move WebSite {B} => is running on node '{B}'
pcs resource move-with-constraint WebSite {A}
{IDLE}; pcs resource clear WebSite
pcs cluster cib drbd_cfg
pcs -f drbd_cfg resource create WebData ocf:pacemaker:Stateful op monitor interval=29s role=Promoted
pcs -f drbd_cfg resource promotable WebData promoted-max=1 promoted-node-max=1 clone-max=2 clone-node-max=1 notify=true
pcs -f drbd_cfg resource create WebFS ocf:pacemaker:Dummy fake=xfs
pcs -f drbd_cfg constraint colocation add WebFS with Promoted WebData-clone
pcs -f drbd_cfg constraint order promote WebData-clone then start WebFS
pcs -f drbd_cfg constraint colocation add WebSite with WebFS
pcs -f drbd_cfg constraint order WebFS then WebSite
pcs -f drbd_cfg resource status => WebData-clone
pcs cluster cib-push drbd_cfg --config
{IDLE}; pcs node standby {A}
{IDLE}; pcs status => WebFS.*Started {B}
pcs node unstandby {A}
pcs node maintenance {B}
pcs node unmaintenance {B}
pcs resource create dlm ocf:heartbeat:Dummy op monitor interval=60s
pcs resource clone dlm clone-max=2 clone-node-max=1
pcs property set no-quorum-policy=freeze
pcs resource disable WebFS --wait => is not running
pcs resource update WebFS fake=gfs2
pcs resource config WebFS => fake=gfs2
pcs resource clone WebFS
pcs resource update WebData-clone promoted-max=2
pcs resource enable WebFS
{IDLE}; pcs resource cleanup
{IDLE}; pcs resource => Promoted: . {A} {B}
pcs config => Resource: WebSite
pcs cluster stop
pcs cluster start
until {BOTH_ONLINE}; do sleep 1; done; {IDLE}; pcs status => pacemaker: active
pcs stonith fence {B} => fenced
pcs stonith history => {B} successful
""".strip().splitlines()


@pytest.mark.limit(1200)
@pytest.mark.parametrize("source", ["package", "archive"])
def test_pcs(site, source):
    configure_corosync(both := site.add(2))
    if source == "package":
        on(both, INSTALL)
    else:
        on(both, "apt install -o Dpkg::Options::=--force-confold corosync pacemaker pacemaker-cli-utils",
           "systemctl disable --now pacemaker", UNPACK, "./buoy install --prefix /usr --force --engine corosync")
    on(both, "systemctl enable --now buoy")
    on(both[0], "apt install pcs")
    wait(both[0], BOTH_ONLINE, 180)
    for command, _, pattern in (line.partition(" => ") for line in COMMANDS):
        assert re.search(pattern, on(both[0], command))
