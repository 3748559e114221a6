"""The variables of haproxy.service."""
from lab.pair import HEAD, get, until


def test_a_rule_has_the_variables_of_the_unit(start):
    rule = 'listen web\n  bind :80\n  http-request return content-type text/plain string "for ${SHOP}"\n'
    pair = start({"haproxy.cfg": HEAD + rule, "/etc/default/haproxy": "SHOP='a b'\n"})
    for _ in pair.nodes:
        assert get(80)[1] == "for a b"
        pair.move()


def test_a_variable_that_differs_is_reported_unless_it_is_local(start):
    rule = 'listen web\n  bind :80\n  http-request return hdr shop "${SHOP}" hdr rack %[env(RACK)] hdr all "${ALL}"\n'
    pair = start({"haproxy.cfg": HEAD + rule, "/etc/default/haproxy": "SHOP=a\nRACK=1\nALL=x\nUNUSED=1\n"})

    def expect(*texts):
        def problems():
            return tuple(p["Text"] for p in pair.active.call("membership")["Sharing"]["Problems"])
        until(problems, lambda: problems() == texts)

    def change(variables):
        pair.passive.write("/etc/default/haproxy", variables)
        pair.active.shell("crm resource reload haproxy")

    change("SHOP=b\nALL=x\nUNUSED=2\n")
    expect("differs from another node in $SHOP, $RACK")
    assert "local-variables" in pair.active.shell("buoy status || true")
    pair.active.shell("crm resource meta haproxy set local-variables RACK")
    expect("differs from another node in $SHOP")
    change("SHOP=a\nALL=x\nUNUSED=2\n")
    expect()


def test_a_changed_variable_is_reported_until_it_is_loaded(start):
    rule = 'listen web\n  bind :80\n  http-request return content-type text/plain string "for ${SHOP}"\n'
    pair = start({"haproxy.cfg": HEAD + rule, "/etc/default/haproxy": "SHOP=a\nUNUSED=1\n"})

    def expect(*nodes):
        def status():
            return pair.active.shell("buoy status || true")
        until(status, lambda: tuple(n for n in pair.nodes if f"$SHOP has changed on {n.name}" in status()) == nodes)
        assert "UNUSED" not in status()

    expect()
    pair.passive.write("/etc/default/haproxy", "SHOP=b\nUNUSED=2\n")
    pair.active.write("/etc/default/haproxy", "SHOP=a\nUNUSED=2\n")
    expect(pair.passive)
    pair.active.write("/etc/default/haproxy", "SHOP=b\n")
    expect(*pair.nodes)
    assert get(80)[1] == "for a"
    for node in pair.nodes:
        node.shell("buoy reload")
    expect()
    assert get(80)[1] == "for b"
