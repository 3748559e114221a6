"""The variables of haproxy.service."""
from lab.pair import HEAD, get


def test_a_rule_has_the_variables_of_the_unit(start):
    rule = 'listen web\n  bind :80\n  http-request return content-type text/plain string "for ${SHOP}"\n'
    pair = start({"haproxy.cfg": HEAD + rule, "/etc/default/haproxy": "SHOP='a b'\n"})
    for _ in pair.nodes:
        assert get(80)[1] == "for a b"
        pair.move()
