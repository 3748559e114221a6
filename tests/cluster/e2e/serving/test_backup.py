"""What a backup takes, and when a restore refuses. The machines have no systemd, so the test starts the daemons."""
import functools
import re

import pytest

from lab.daily import ADDRESS, BACKUP, PAGE, Site
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack, release
from lab.system import certificate, require

SCRIPT, RESTORE, FIRST_WITH_BACKUPS = "#!/bin/sh\n", f"buoy restore {BACKUP}", "d6e402c7"


def refusal(node, command):
    """It must leave the machine's files alone."""
    listing = "find /etc/haproxy /etc/corosync /var/lib/buoy/cib -printf '%p %C@\\n'; ls -d /var/lib/buoy/before*"
    before = node.attempt(listing)
    status, said = node.attempt(command)
    assert status == 1 and "xception" not in said and node.attempt(listing) == before, said
    return said


def test_backup_takes_named_files():
    site = Site()
    first = site.nodes[0]
    own = ["/usr/bin/check_site", "/usr/sbin/alert", "/usr/lib/ocf/resource.d/heartbeat/Own", "/opt/a b/ca.pem",
           "/usr/sbin/external", "/usr/bin/inner.sh"]
    for node in site.nodes:
        for path in own:
            node.write(path, SCRIPT + "exit 7\n" * ("ocf" in path), 0o755)
        node.write("/usr/bin/check_site", SCRIPT + "[ ! -e /opt/vars ] || . /opt/vars; /usr/bin/inner.sh\n", 0o755)
    first.shell("cp /bin/true /usr/local/bin/compiled; echo >>/usr/bin/tac; echo A=1 >/opt/vars; mkfifo /etc/haproxy/f")
    first.shell("touch /run/secret; ln -s /run/secret /etc/haproxy; echo 1 >/opt/pid")
    first.shell("crm -F configure", text="""alert note /usr/sbin/alert
        primitive alive ocf:buoy:Check params script="/bin/check_site && /bin/grep -q . /etc/hosts"
        primitive own ocf:heartbeat:Own meta target-role=Stopped a="/opt/a b/ca.pem" b=/usr/bin/tac \
            c=/usr/local/bin/compiled d=/opt/pid""")
    first.write("/etc/haproxy/site.pem", pem := certificate("site"))
    first.write("/etc/letsencrypt/archive/site/cert1.pem", pem[pem.index("-----BEGIN CERT"):])
    first.write(HAPROXY_CFG, PAGE + "backend b\n  external-check command /usr/sbin/external\n  acl a path /opt/vars\n")
    first.shell("buoy backup /etc/haproxy/earlier")
    print(said := first.shell(f"flock /opt/pid buoy backup - >{BACKUP}"))
    taken = {f"/{name}" for name in first.shell(f"tar -tzf {BACKUP}").splitlines()}
    assert {*own, "/usr/bin/tac", "/usr/local/bin/compiled"} <= taken & set(re.findall("Also taken: (.*)", said))
    assert {"/etc/letsencrypt/archive/site/cert1.pem", "/etc/haproxy/secret"} <= taken and "/run/secret" not in taken
    assert not taken & {"/usr/bin/grep", "/etc/hosts", "/etc/haproxy/earlier", "/etc/haproxy/f", "/opt/vars"}
    assert re.search("packages:.* grep", said) and "Not taken: /opt/vars" in said and "not committed" in said
    assert "external-check" not in first.shell(f"tar -xzOf {BACKUP} {HAPROXY_CFG[1:]}")

    first.shell(f"tar -czf other.tar.gz /opt/vars; buoy backup {BACKUP}")
    assert "exists" in refusal(first, "buoy backup other.tar.gz")
    first.shell(f"mkdir full; mount -t tmpfs -o size=1m t full; cp {BACKUP} full/b; ! cp /dev/zero full/z")
    assert "No space" in refusal(first, "buoy backup full/b")
    first.shell(f"cmp {BACKUP} full/b && test ! -e full/b.new")

    new, _ = site.replace(*site.nodes, backup_of=first)
    for path in "''", "/root", "/etc/hosts":
        assert "denied" not in refusal(new, f"buoy restore {path}")
    new.shell("mv /usr/bin/grep .")
    assert "grep for /usr/bin/grep" in refusal(new, RESTORE)
    assert "/usr/bin/tac belongs to the package coreutils" in new.shell(f"mv grep /usr/bin; {RESTORE}")
    assert new.file("/usr/bin/tac").read_bytes() != first.file("/usr/bin/tac").read_bytes()
    new.shell("check_site")


def test_backup_has_what_the_other_node_and_a_command_line_need():
    first, _ = Site().nodes
    own = ["/opt/second.map", "/usr/local/bin/check_site"]
    for path in *own, "/opt/second.pid":
        first.write(path, SCRIPT, 0o755)
    first.write(HAPROXY_CFG, PAGE + """.if streq("$HAPROXY_LOCALPEER",lb2)
  http-request set-var(txn.a) path,map(/opt/second.map)
global
  pidfile /opt/second.pid
.endif
""")
    first.shell("crm configure primitive alive ocf:buoy:Check params script='timeout 3 check_site grep'")
    said = first.shell(f"ln -s /opt/later /etc/haproxy/link; buoy backup {BACKUP}")
    taken = {f"/{name}" for name in first.shell(f"tar -tzf {BACKUP}").splitlines()}
    assert {*own, "/etc/haproxy/link"} <= taken and "/opt/second.pid" not in taken
    assert re.search("(?m)packages: coreutils$", said), said


def test_restore_keeps_another_nodes_own_files():
    site = Site()
    first, second = site.nodes
    kept, written = ["/opt/notify", "/opt/plain", "/etc/haproxy/own.list"], "/opt/alert"
    first.write("/opt/notify", SCRIPT + "# lb2\n", 0o755)
    first.write(written, SCRIPT, 0o755)
    first.shell("echo true >/opt/plain; echo lb1 >/etc/haproxy/own.list")
    first.shell("crm -F configure", text=f"""alert one /opt/notify
        alert two {written}
        primitive alive ocf:buoy:Check params script="sh /opt/plain" meta target-role=Stopped""")
    said = first.shell(f"crm resource meta haproxy set local-files own.list; buoy backup {BACKUP}")
    assert set(re.findall("This node's own: (.*)", said)) == {*kept, written}

    first, second = site.replace(first, second, backup_of=first)
    for node in first, second:
        for path in kept:
            node.write(path, "new")
    assert "WARNING" not in first.shell(RESTORE)
    assert first.file("/etc/haproxy/own.list").read_text() == "lb1\n"
    said = second.shell(RESTORE)
    assert set(re.findall("WARNING: (.*) stays as this machine has it", said)) == set(kept)
    assert re.findall("WARNING: (.*) is now that of lb1", said) == [written]
    assert [second.file(path).read_text() for path in [*kept, written]] == ["new"] * len(kept) + [SCRIPT]
    assert "no file was changed" in second.shell(RESTORE)


def test_restore_says_that_the_service_fails():
    site = Site()
    first, _ = site.nodes
    for node in site.nodes:
        node.shell("touch /run/works")
    first.shell("crm configure", text="""primitive alive ocf:buoy:Check params script="test -e /run/works" \
            op monitor interval=1s
        clone alive-clone alive meta service-of=address
        location address-alive address rule -inf: not_defined alive or alive eq 0""")
    site.await_ok()
    first.shell(f"buoy backup {BACKUP}")
    first, second = site.replace(*site.nodes, backup_of=first)
    for node in first, second:
        node.shell(RESTORE)
        Stack().enable(node)

    # Without systemd, only a second run meets a daemon.
    require(60, lambda: "alive fails" in first.attempt("buoy status")[1], "the check has failed")
    status, said = first.attempt(RESTORE)
    assert status == 2 and "the service fails on lb1: the check alive fails" in said, said
    for node in first, second:
        node.shell("touch /run/works")
    site.await_ok()
    first.shell(RESTORE)


def test_backup_has_lua_modules_and_names_packages():
    first, _ = Site().nodes
    module = "/usr/local/share/lua/5.4/greeting.lua"
    first.write(module, "return {}")
    first.write("/opt/data.lua", "")
    first.write("/etc/haproxy/site.lua", 'require("greeting")\ndofile("/opt/data.lua")\n')
    first.write(HAPROXY_CFG, "global\n  lua-load /etc/haproxy/site.lua\n" + PAGE)
    first.write("/opt/check", SCRIPT + "grep -q . /etc/hosts\n", 0o755)
    said = first.shell(f"crm configure primitive alive ocf:buoy:Check params script=/opt/check; buoy backup {BACKUP}")
    assert f"Also taken: {module}" in said and "Not taken: /opt/data.lua" in said, said
    assert re.search("needs the packages:.* liblua5.4-0", said) and "more packages, such as: grep" in said, said


def test_restore_beside_a_member():
    site = Site()
    first, second = site.nodes
    # The member's description needs several datagrams.
    first.shell(f"""for i in $(seq 60); do echo /$i >/etc/haproxy/$i.list; echo " acl a path -f /etc/haproxy/$i.list"
        done >>{HAPROXY_CFG}; buoy apply && buoy backup {BACKUP}""")
    first.shell(f"sed -i s/former/mistake/ {HAPROXY_CFG}; buoy apply && crm configure location l haproxy 5: lb1")
    assert "differs from the backup" in refusal(first, RESTORE)
    assert "lb2 runs" in refusal(first, f"{RESTORE} --force")
    second, = site.replace(second, backup_of=first)
    said = refusal(second, f"{RESTORE} --force")
    assert f"lb1 runs, and differs from the backup in the CIB, {HAPROXY_CFG}" in said
    for command in re.findall("(?m)^    (.*)", said):
        first.shell(command)
    site.await_page("former")
    second.shell(RESTORE)
    site.start(second)
    assert "no file was changed" in second.shell(RESTORE)

    second, = site.replace(second, backup_of=first)
    first.write(AUTHKEY, bytes(256), 0o400)
    first.shell("systemctl restart buoy")
    Stack().await_members([first])
    assert "another key" in refusal(second, RESTORE)


def test_undo_covers_outside_files_and_spares_local_ones():
    site = Site()
    first, second = site.nodes
    for node in site.nodes:
        node.write("/srv/a page", "former")
        node.write("/etc/haproxy/own.list", node.name)
        node.shell("mkdir /var/lib/sockets; touch /opt/flag")
    first.write(HAPROXY_CFG, PAGE.replace("string former", "file '/srv/a page'") + "  bind unix@/var/lib/sockets/s\n")
    first.shell("crm resource meta haproxy set local-files own.list; crm resource meta address set a /opt/flag")
    first.shell("buoy apply")
    assert "the empty file /opt/flag" in second.shell(f"buoy backup {BACKUP}")
    assert "var/lib/sockets" in second.shell(f"tar -tzf {BACKUP}")
    assert "Broken pipe" in second.shell("(sleep 1; buoy backup -) | true")
    second.shell(f"d=$(mktemp -d); tar -xzf {BACKUP} -C $d; tar -czf {BACKUP} -C $d .")
    first.write(BACKUP, second.file(BACKUP).read_bytes())
    for node in site.nodes:
        node.write("/srv/a page", "mistake")
    first.shell("buoy apply")
    site.await_page("mistake")
    everywhere, *once = re.findall("(?m)^    (.*)", refusal(first, f"{RESTORE} --force"))
    second.shell(everywhere)
    first.shell(" && ".join([everywhere, *once]))
    site.await_page("former")
    assert first.file("/etc/haproxy/own.list").read_text() == "lb1"


def test_restore_over_stopped_nodes():
    site = Site()
    first, second = site.nodes
    first.write("/etc/haproxy/certs/a.pem", certificate("a"))
    first.write(HAPROXY_CFG, PAGE + "  bind :443 ssl crt /etc/haproxy/certs\n")
    for node in site.nodes:
        node.write("/opt/alert", SCRIPT, 0o755)
    first.shell("crm configure alert one /opt/alert")
    first.shell(f"""set -e; buoy apply; buoy backup {BACKUP}; d=$(mktemp -d); tar -xzf {BACKUP} -C $d
        chmod 700 $d/etc/haproxy; tar -czf {BACKUP} -C $d .
        echo >>$d/var/lib/buoy/cib/cib.xml; tar -czf edited -C $d .""")
    assert "was edited" in refusal(first, "buoy restore --force edited")
    second.write(BACKUP, first.file(BACKUP).read_bytes())
    first.write("/etc/haproxy/certs/0.pem", certificate("mistake"))
    first.shell(f"sed -i s/former/mistake/ {HAPROXY_CFG}; buoy apply && buoy address remove --force {ADDRESS}")
    for node in site.nodes:
        node.shell("systemctl stop buoy; echo mistake >>/opt/alert")
    for node in site.nodes:
        said = node.shell(f"buoy restore --force - <{BACKUP} && systemctl start buoy")
        assert node.file("/opt/alert").read_text() == SCRIPT
        assert ("/opt/alert is now that of lb1" in said) == (node is second)
        site.await_page("former")
        assert node.shell(f"stat -c %a / /etc/haproxy {HAPROXY_CFG}; ls /etc/haproxy/certs").split() == [
            "755", "755", "640", "a.pem"]
    site.await_ok()


@pytest.mark.prepare(call=functools.partial(release, FIRST_WITH_BACKUPS))
def test_backup_of_a_release_restores():
    site = Site(Stack(release(FIRST_WITH_BACKUPS)))
    first, second = site.nodes
    first.shell(f"buoy backup {BACKUP}")
    second, = site.replace(second, backup_of=first)
    assert "does not describe its files" in refusal(second, RESTORE)
    site.await_page("former")
    for node in site.replace(first, second, backup_of=first):
        node.shell(RESTORE)
        Stack().enable(node)
        site.await_page("former")
    site.await_ok()
    site.nodes[0].cut_power()
    site.await_page("former")


def test_restore_finds_a_member_by_multicast():
    site = Site()
    first, second = site.nodes
    second.cut_power()
    first.write(COROSYNC_CONF, "totem {\nversion: 2\ncluster_name: lab\ntransport: udp\ninterface {\nringnumber: 0\n"
                "bindnetaddr: 10.7.0.0\nmcastaddr: 239.255.1.1\nmcastport: 5405\n}\n}\n"
                "quorum {\nprovider: corosync_votequorum\nexpected_votes: 1\n}\n")
    first.shell("systemctl restart buoy")
    Stack().await_members([first])
    first.shell(f"buoy backup {BACKUP} && crm configure location l haproxy 5: lb1")
    second, = site.replace(second, backup_of=first)
    assert "10.7.0.11 runs, and differs from the backup in the CIB" in refusal(second, RESTORE)


def test_format_number_follows_the_backup():
    """A backup by tar has no number, so the machine's own must go. A newer one is refused."""
    site, number = Site(), "/var/lib/buoy/format"
    first, second = site.nodes
    assert first.shell(f"cat {number}").strip() == "1"
    first.shell(f"tar -czf /root/old.tar.gz /etc/haproxy /etc/corosync /var/lib/buoy/cib; echo 2 >{number}")
    first.shell(f"buoy backup {BACKUP}")
    for node in second, first:
        node.shell("systemctl stop buoy")
    for command in "buoy cluster", "buoy check --upgrade", f"{RESTORE} --force":
        assert "in format 2" in refusal(first, command)
    first.attempt("buoy restore /root/old.tar.gz --force")
    assert not first.file(number).exists()
    for node in site.nodes:
        node.shell("systemctl start buoy")
    site.await_ok()
    assert first.shell(f"cat {number}").strip() == "1"


def test_restore_names_an_error_and_goes_on():
    """A backup has only committed files, so the error is a name that only the old machines knew."""
    site = Site()
    first, _ = site.nodes
    for node in site.nodes:
        node.shell("echo 192.0.2.1 office.test >>/etc/hosts")
    first.shell(f"printf 'backend office\\n  acl office src office.test\\n' >>{HAPROXY_CFG} && buoy apply --yes "
                f"&& buoy backup {BACKUP}")
    first, _ = site.replace(*site.nodes, backup_of=first)
    said = first.shell(RESTORE)
    assert f"this version refuses {HAPROXY_CFG}" in said and re.search(r"haproxy.cfg:\d+", said), said
    assert "office.test" in first.file(HAPROXY_CFG).read_text()
