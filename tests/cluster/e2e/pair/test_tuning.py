"""The balancer's own parameters, which change without a restart."""
import http.client
import itertools

from lab.pair import HEAD, HERE, VIP, until

GLOBAL = "global\n  insecure-fork-wanted\n  lua-load /mnt/etc/s.lua"
FILES = {"haproxy.cfg": HEAD.replace("global", GLOBAL) + f"""listen web
  bind :80
  http-request lua.block if {{ query -m found }}
  server s {HERE}:7001
""", "s.lua": 'core.register_action("block", { "http-req" }, function(txn) os.execute("sleep " .. txn.f:query()) end)'}


def set_parameter(pair, name, value):
    before = [node.balancer() for node in pair.nodes]
    pair.active.buoy("crm", "resource", "param", "haproxy", "set", name, value)
    pair.active.buoy("crm_resource", "--wait")
    assert [node.balancer() for node in pair.nodes] == before


def survives(seconds):
    client = http.client.HTTPConnection(VIP, timeout=60)
    client.request("GET", f"/?{seconds}")
    try:
        return client.getresponse().status == 200
    except ConnectionError:
        return False


def test_blocking_script_has_the_hang_timeout(start):
    pair = start(FILES)
    assert survives(1.5)
    set_parameter(pair, "hang_timeout", "20s")
    assert survives(5)
    set_parameter(pair, "hang_timeout", "2.5s")
    assert not survives(15)


def test_sharing_is_turned_off_and_on(start):
    pair, weights = start(FILES), itertools.cycle(range(2, 200))

    def is_shared():
        pair.passive.ask(f"set weight web/s {next(weights)}")
        return pair.active.ask("get weight web/s") == pair.passive.ask("get weight web/s")

    set_parameter(pair, "share_runtime_state", "false")
    until("commands stay on the passive node", lambda: not any(is_shared() for _ in range(20)))
    before = pair.passive.ask("get weight web/s")
    pair.active.buoy("reload")
    pair.move()
    assert [node.ask("get weight web/s") for node in (pair.active, pair.passive)] == [before, "1 (initial 1)"]
    set_parameter(pair, "share_runtime_state", "true")
    until("commands reach the active node", is_shared)


def test_wait_includes_the_failback(start):
    pair = start(FILES)
    preferred = pair.active
    preferred.buoy("crm", "configure", "location", "home", "haproxy", "1000:", preferred.name)
    for words in ["crm", "--wait", "node", "online"], ["crm_resource", "--wait"]:
        preferred.buoy("crm", "--wait", "node", "standby")
        preferred.buoy("crm", "node", "online")
        preferred.buoy(*words)
        assert f"running on: {preferred.name}" in preferred.buoy("crm", "resource", "locate", "haproxy")


def test_helper_that_is_stopped_on_purpose_is_no_problem(start):
    node = start(FILES).active
    node.buoy("crm", "configure", "primitive", "helper", "Dummy", "meta", "target-role=Stopped")
    node.buoy("crm", "--wait", "configure", "colocation", "beside", "inf:", "helper", "address")
    status = node.attempt("buoy status")[1]
    assert "clients are served" in status and "helper" not in status
