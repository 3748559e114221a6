"""A third machine beside a pair: first as its witness, then as a node."""
import re
import shutil

from lab.manual.site import HEALTH, INSTALL, invite, on, wait
from lab.stack import AUTHKEY, COROSYNC_CONF


def test_third(site):
    def await_status(text):
        wait(first, f"crm status | grep -F '{text}'")

    site.with_init()
    site.settle(HEALTH)
    site.add(1)
    first, second, third = site.nodes
    on(third, INSTALL, "buoy witness --certificates",
       "openssl req -newkey rsa:2048 -nodes -subj /CN=other -keyout key -outform DER -out other.crq",
       "buoy witness --sign other.crq --cluster other", "systemctl enable --now buoy-witness",
       "buoy corosync-qnetd-tool -l")
    assert "the witness of a cluster" in on(third, "! apt remove libsqlite3-0 2>&1")
    code = re.search(r"witness add .* (\S+)", on(third, "buoy witness"))[1]
    on(first, f"crm cluster witness add 192.168.4.13 {code}")
    await_status("both nodes reach it")
    on(first, "crm cluster witness remove")
    on(third, "systemctl disable --now buoy-witness", "rm -r /var/lib/buoy/witness")

    third.write("/root/key", on(first, "crm cluster witness key 2>/dev/null"))
    on(third, "buoy witness --key key >witness.log 2>&1 &")
    wait(third, "ss -uln | grep :5403", 30)
    on(first, "crm cluster witness add 192.168.4.13", "crm configure property quorum-witness-lost=stop")
    await_status("both nodes reach it")
    on(first, "crm cluster witness remove")

    invite(first, "buoy invite", third)
    shutil.copy(first.file(COROSYNC_CONF), second.file(COROSYNC_CONF))
    on(first, "corosync-cfgtool -R")
    site.settle(HEALTH)

    on(third, "apt purge buoy", f"test -s {AUTHKEY} -a ! -e /var/lib/buoy")
    await_status(f"OFFLINE: [ {third.name} ]")
    on(first, f"crm node delete {third.name}")
    await_status("2 nodes configured")
