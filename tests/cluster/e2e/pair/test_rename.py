"""A balancer's resource gets another name, and serves what it has served."""
import contextlib
import threading

from lab.pair import HEAD, get, until


def site(version, denied="/admin"):
    return HEAD + f"""frontend f
  bind :8080
  http-request deny if {{ path {denied} }}
  http-request return status 200 content-type text/plain lf-string "{version} %[str(k),map(/mnt/etc/v.map)]"
"""


def rename(pair):
    pair.active.shell("crm -w resource stop haproxy && crm configure rename haproxy lb && crm -w resource start lb")


def test_refused_edit_stays_refused_under_a_new_name(start):
    pair = start({"haproxy.cfg": site(0), "v.map": "k 0\n"})
    node, statuses, done = pair.active, set(), threading.Event()
    node.buoy("apply")
    for _ in range(5):
        get(8080, "/admin")
    node.write("haproxy.cfg", site(1, "/none"))
    node.refusal("apply")

    def visit():
        while not done.wait(0.01):
            with contextlib.suppress(OSError):
                statuses.add(get(8080, "/admin")[0])

    threading.Thread(target=visit, daemon=True).start()
    rename(pair)
    node.write("v.map", "k 1\n")
    assert "haproxy.cfg is skipped" in node.attempt("buoy reload")[1]
    done.set()
    assert (statuses, get(8080)[1]) == ({403}, "0 1")


def test_own_file_outlasts_a_new_name(start):
    pair = start({"v.map": "k 0\n"}, before=lambda node: node.write("haproxy.cfg", site(node.name)))
    pair.active.write("v.map", "k 1\n")
    pair.active.buoy("reload")
    rename(pair)
    pair.active.write("v.map", "k 2\n")
    pair.active.buoy("reload")
    until(lambda: f"{[get(8080, '/', node.address)[1] for node in pair.nodes]}",
          lambda: all(get(8080, "/", node.address)[1] == f"{node.name} 2" for node in pair.nodes))


def test_standby_of_the_old_name_leaves_the_ports_at_once(start):
    """It gets no commits, and an unneeded process otherwise stays for 10 s."""
    pair = start({"haproxy.cfg": site(0), "v.map": "k 0\n"})
    active, standby = pair.active, pair.passive
    active.write("v.map", "k 1\n")
    active.buoy("reload")
    rename(pair)
    active.write("v.map", "k 2\n")
    active.buoy("reload")
    until("only the new standby listens", lambda: {get(8080, "/", standby.address)[1] for _ in range(30)} == {"0 2"}, 4)
