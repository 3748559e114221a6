"""A secret in haproxy.cfg or in a probe reaches only root's terminal."""
import json

import pytest

from lab.daily import ADDRESS, CLIENT, PAGE, Site
from lab.receiver import Receiver
from lab.stack import HAPROXY_CFG
from lab.system import require

SECRET = "qzxwvy"
AT_TERMINAL = "script -qec '{}' /dev/null"


def everything_public(site):
    node = site.nodes[1]
    node.shell("buoy report /root/report; tar -xzOf /root/report.tar.gz >/root/all")
    said = node.attempt("buoy status; buoy status --json; buoy metrics; buoy history; buoy revisions; cat /root/all")[1]
    return said + "".join(each.log.read_text() + each.own_logs() for each in site.nodes)


def fetch(site, address):
    return site.client.run("curl", "-sm5", "--noproxy", "*", f"{address}:9664/metrics", check=False)


@pytest.mark.limit(300)
def test_word_of_a_parser_error_stays_on_the_terminal():
    site = Site()
    active, passive = site.nodes
    receiver = Receiver(site.client, CLIENT)
    active.shell(f"buoy alert add {receiver.url}")
    for line in f"http-request set-header X-Key a {SECRET}", f'stats auth "admin:{SECRET}':
        active.write(HAPROXY_CFG, f"{PAGE}  {line}\n")
        for command in "buoy apply", "buoy reload", "crm resource reload haproxy":
            code, output = active.attempt(command)
            assert code and "haproxy.cfg:11]" in output and SECRET not in output, output

    broken = f"{PAGE}  http-request set-header X-Key a {SECRET}\n"
    active.write(HAPROXY_CFG, broken)
    for command in "buoy apply", "buoy reload":
        assert SECRET in active.attempt(AT_TERMINAL.format(command))[1]

    # A reload on the passive node meets the line, and the alert says so.
    active.write(HAPROXY_CFG, PAGE)
    passive.write(HAPROXY_CFG, f'{PAGE}  stats auth "admin:{SECRET}\n  http-request set-header X-Key a {SECRET}\n')
    assert passive.attempt("buoy reload")[0]
    messages = []
    while "haproxy.cfg:11]" not in json.dumps(messages):
        messages.append(receiver.next(90))
    passive.write(HAPROXY_CFG, PAGE)
    assert SECRET not in json.dumps(messages) + everything_public(site) + active.shell("cibadmin -Q")


def test_diff_is_masked_without_a_terminal():
    active, _ = Site().nodes
    active.write(HAPROXY_CFG, f"{PAGE}  stats auth admin:{SECRET}\n")
    for command in "buoy diff", "buoy apply --dry-run":
        output = active.attempt(command)[1]
        assert "+  stats auth admin:******" in output and SECRET not in output, output
        assert SECRET in active.attempt(AT_TERMINAL.format(command))[1]


def test_query_of_a_probe_is_only_in_its_list():
    site = Site()
    active, _ = site.nodes
    receiver = Receiver(site.client, CLIENT)
    active.shell(f"buoy alert add {receiver.url}")
    for number in 1, 2:
        active.shell(f"buoy probe add 'http://{ADDRESS}/?k={SECRET}{number}'")
    assert SECRET in active.shell("buoy probe list")

    active.shell("setsid buoy metrics --listen '[::]:9664' </dev/null >/dev/null 2>&1 &")
    series = f'buoy_probe_success{{url="http://{ADDRESS}/",address="{ADDRESS}",node="lb2"}} 1\n'
    require(30, lambda: fetch(site, "10.7.0.11").count(series) == 1, "the two probes share a series", 0.5)
    assert fetch(site, ADDRESS) == "this is a floating IP; expected the node's own address\n"

    active.write(HAPROXY_CFG, PAGE.replace("200", "503"))
    code, output = active.attempt("buoy apply")
    message = ""
    while "An apply was refused" not in message:
        message += json.dumps(receiver.next())
    assert code and f"the probe http://{ADDRESS}/ fails" in output, output
    active.write(HAPROXY_CFG, PAGE.replace("200", "503"))
    output += active.attempt("buoy apply --force")[1]
    require(60, lambda: "fails" in active.attempt("buoy status")[1], "the probe fails", 0.5)
    assert SECRET not in output + message + everything_public(site)


def test_candidate_that_crashes_makes_the_apply_ask():
    site = Site()
    active, _ = site.nodes
    site.await_page("former")
    active.write("/etc/haproxy/crash.lua", 'core.register_action("crash", {"http-req"}, '
                 'function() package.loadlib("libc.so.6", "abort")() end)\n')
    text = PAGE.replace("global\n", "global\n  lua-load /etc/haproxy/crash.lua\n")
    active.write(HAPROXY_CFG, text.replace("  http-request", "  http-request lua.crash\n  http-request"))
    code, output = active.attempt("buoy apply")
    assert code == 1 and "a candidate has failed" in output and "needs --yes" in output, output
    site.await_page("former")
