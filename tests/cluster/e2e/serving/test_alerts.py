"""`buoy alert` on a real pair, with stand-ins for the recipients."""
import contextlib
import json
import socket
import time

import pytest

from lab.daily import ADDRESS, BACKUP, CLIENT, PAGE, Site
from lab.receiver import TOKEN, Receiver
from lab.stack import HAPROXY_CFG, Stack, statistics
from lab.system import now, require

STALLED = PAGE.replace("  http-request return", "  http-request pause 20s\n  http-request return")
# A problem is sent after 30 s, and the status is read every 5 s.
QUIET = 40
SENDMAIL = '#!/bin/sh\n{ echo "$*"; cat; } >>/root/mails\n'
COMMAND = "#!/bin/sh\ncat >>/root/inputs\n"


def with_webhook():
    site = Site()
    receiver = Receiver(site.client, CLIENT)
    site.await_ok()
    assert "on lb1 and lb2" in site.nodes[1].shell(f"buoy alert add {receiver.url}")
    return site, receiver


def reasons(message):
    return {problem["reason"] for problem in message["problems"]}


def test_dead_standby_is_told_once_and_so_is_its_return():
    site, receiver = with_webhook()
    active, standby = site.nodes
    standby.cut_power()
    began = now()
    message = receiver.next()
    assert now() - began >= 30
    assert (message["state"], message["incidents"]) == ("Warning", []) and "is offline" in message["summary"]
    status = active.attempt("buoy status")[1]
    assert status.splitlines()[0] in message["text"] and status[status.index("\nWarning"):] in message["message"]

    standby.power_on()
    assert receiver.next()["state"] == "Ok"
    time.sleep(12)
    assert not receiver.messages


@pytest.mark.limit(600)
def test_incidents_are_told_and_planned_work_is_not():
    site, receiver = with_webhook()
    first, second = site.nodes
    first.shell("buoy move lb2 && buoy node standby lb2 && buoy node online lb2")
    first.shut_down()
    first.power_on()
    site.await_ok()
    first.shell("buoy move lb1")
    time.sleep(20)
    assert not receiver.messages

    first.cut_power()
    require(20, lambda: "lb1 was lost" in second.shell("buoy history"), "the failover has ended", 0.5)
    first.power_on()
    message = receiver.next()
    assert message["state"] == "Ok" and "lb1 was lost" in "".join(message["incidents"])

    first.shell(f"buoy probe add http://{ADDRESS}/")
    require(30, lambda: "passes on lb1 and lb2" in first.attempt("buoy status")[1], "the probe is reported")
    # The trial refuses the first file, and only the load shows the second one's fault.
    for text, said in (PAGE.replace("200", "503"), "A reload was refused"), (STALLED, "A reload went back"):
        before = first.file(HAPROXY_CFG).read_text()
        first.write(HAPROXY_CFG, text)
        assert first.attempt("buoy reload", 90)[0]
        first.write(HAPROXY_CFG, before)
        incident, = receiver.next()["incidents"]
        assert incident.startswith(said) and f"the probe http://{ADDRESS}/ fails" in incident

    second.shell("buoy alert mute 7d")
    second.shell("buoy alert mute 2h")
    first.shell("buoy node standby lb2")
    time.sleep(QUIET)
    assert not receiver.messages and "muted until" in first.attempt("buoy status")[1]
    first.shell("buoy alert mute off")
    assert "no_failover" in reasons(receiver.next())


@pytest.mark.limit(600)
def test_hanging_receiver_shows_in_the_status_and_delays_nothing():
    site, receiver = with_webhook()
    first, second = site.nodes
    receiver.responds.clear()
    first.shell("buoy node standby lb2")
    require(60, lambda: receiver.hanging, "a delivery hangs")
    # A blocked loop would respond only at the delivery's time limit of 10 s.
    for node in site.nodes:
        node.shell("crm_mon -1", 5)
    require(60, lambda: "no response within" in second.attempt("buoy status")[1], "the status shows the failure", 1)
    assert "served by lb1" in first.attempt("buoy status")[1]

    first.shell("buoy report /root/report; tar -xzOf /root/report.tar.gz >/root/all")
    public = first.attempt("buoy status --json; buoy metrics; cibadmin -Q; cat /root/all")[1]
    assert "alert_fails" in public and "an alert has not reached webhook" in first.log.read_text()
    # The store has the URL in base64, after this word.
    assert "recipient:" not in public
    assert TOKEN not in public + "".join(node.log.read_text() + node.own_logs() for node in site.nodes)

    receiver.responds.set()
    assert "no_failover" in reasons(receiver.next(90))
    require(20, lambda: "Alerts do not reach" not in first.attempt("buoy status")[1], "the failure is over", 1)


def test_other_node_sends_what_one_cannot():
    site, receiver = with_webhook()
    site.client.rules("input", "ip saddr 10.7.0.11 tcp dport 8065 reject with tcp reset")
    site.nodes[0].shell("buoy node standby lb2")
    assert receiver.next()["sender"] == "lb2"
    site.client.run("nft", "flush ruleset")
    site.client.rules("input", "ip saddr 10.7.0.12 tcp dport 8065 reject with tcp reset")
    site.nodes[0].shell("buoy node online lb2")
    message = receiver.next()
    assert (message["sender"], message["state"]) == ("lb1", "Ok")


@pytest.mark.limit(600)
def test_recipients_are_added_and_removed():
    site = Site()
    first, second = site.nodes
    receiver = Receiver(site.client, CLIENT)
    for node in site.nodes:
        node.write("/usr/local/sbin/sendmail", SENDMAIL, 0o755)
    first.write("/usr/local/bin/notify", COMMAND, 0o755)
    for wrong in ("test", "mute 2h", "add", "add ftp://host/", "add mailto:-oQ@example.com", "add --command notify",
                  "add --command /missing", "add --heartbeat mailto:a@example.com", "remove nobody"):
        status, said = first.attempt(f"buoy alert {wrong}")
        assert status == 1 and said.startswith("buoy alert "), said

    second.shut_down()
    first.shell("buoy alert add -", text=receiver.url)
    first.shell("buoy alert add mailto:ops@example.com")
    first.shell("buoy alert add --command /usr/local/bin/notify")
    first.shell(f"buoy alert add --heartbeat {receiver.url}")
    first.shell(f"buoy alert add {receiver.url}")
    first.shell("buoy alert mute 2h")
    require(15, lambda: receiver.heartbeats, "the heartbeat is called")
    second.power_on()
    site.await_ok()
    assert second.shell("buoy alert list").count(TOKEN) == 2
    assert second.file("/var/lib/buoy/alerts").stat().st_mode & 0o077 == 0
    status, said = second.attempt("setpriv --reuid=nobody --regid=nogroup --groups=haclient buoy alert list")
    assert status == 1 and TOKEN not in said

    status, said = first.attempt("buoy alert test")
    assert status == 1 and "from lb2: the program is not installed" in said, said
    assert (said.count(": handed to sendmail"), said.count(": handed to the program")) == (2, 1), said
    assert "1 of 8 deliveries failed" in said and "not installed" in first.shell("buoy alert list"), said
    assert sorted((message["sender"], message["test"]) for message in receiver.messages) == [
        ("lb1", True), ("lb2", True)]
    assert second.file("/root/mails").read_text().startswith("-i ops@example.com\nTo: ops@example.com\nSubject: Test")
    assert json.loads(first.file("/root/inputs").read_text())["served"]

    # A node that was away must not bring a removed recipient back.
    second.shut_down()
    first.shell("buoy alert remove mailto:ops@example.com")
    second.power_on()
    site.await_ok()
    listed = first.shell("buoy alert list")
    assert "ops@" not in listed and second.shell("buoy alert list") == listed

    first.shell(f"buoy backup {BACKUP}")
    for node in site.replace(first, second, backup_of=first):
        node.shell(f"buoy restore {BACKUP}", 120)
        Stack().enable(node)
    site.await_ok()
    assert site.nodes[1].shell("buoy alert list") == listed
    site.nodes[1].shell("buoy alert test")


def test_email_alert_comes_only_from_the_active_node():
    site = Site(more=f"""mailers local
  mailer only {CLIENT}:2525
backend web
  email-alert mailers local
  email-alert from lb@example.com
  email-alert to ops@example.com
  server a {CLIENT}:8081 check inter 300ms
  server b {CLIENT}:8082
""")

    def senders_at_a_failure():
        with site.client.socket(CLIENT) as server:
            server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            server.bind((CLIENT, 8081))
            server.listen()
            require(20, lambda: all(statistics(n)["web", "a"]["status"] == "UP" for n in site.nodes), "it is up")
            mailer = site.client.socket(CLIENT)
            mailer.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            mailer.bind((CLIENT, 2525))
            mailer.listen()
        require(20, lambda: all(statistics(n)["web", "a"]["status"] == "DOWN" for n in site.nodes), "it is down")
        mailer.settimeout(2)
        senders = set()
        with mailer, contextlib.suppress(TimeoutError):
            while True:
                senders.add(mailer.accept()[1][0])
        return senders

    assert senders_at_a_failure() == {"10.7.0.11"}
    site.nodes[0].shell("buoy move lb2")
    assert senders_at_a_failure() == {"10.7.0.12"}
