"""Reloads and long waits fail no request."""
import json
import signal
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from http3.balancer import PORT, Balancer
from lab.system import REPOSITORY, require, sh

RELOADS, CLIENTS, WAITING = 20, 200, 20


def crowd(*options):
    process = subprocess.Popen([REPOSITORY / "tests/balancer/http3/h3client.py", "127.0.0.9", str(PORT), *options],
                               stdout=subprocess.PIPE, text=True)
    events = map(json.loads, process.stdout)
    assert (first := next(events))["event"] == "ready", first
    return process, ThreadPoolExecutor().submit(list, events)


def summary(events):
    *others, last = events.result()
    assert not Counter(f"{event['event']}: {event['why']}" for event in others if event["event"] != "goaway")
    return last


@pytest.mark.parametrize("way", ["-sf", "-x", "-W"])
def test_reloads(origin, way, record_property):
    """The waiting requests stay with the first process throughout."""
    started = [Balancer(arguments=["-W"] * (way == "-W"))]
    busy, events = crowd(f"--connections={CLIENTS}", "--path=/pid", "--pause=1")
    _, waiting = crowd(f"--connections={WAITING}", "--path=/held", "--wait", "--patience=500")
    for done in range(RELOADS):
        if way == "-W":
            started[0].process.send_signal(signal.SIGUSR2)
        else:
            started.append(Balancer(arguments=[*["-x", "sock"] * (way == "-x"), "-sf", str(started[-1].pid)]))

        # The next reload so meets the handshakes that this one has caused.
        require(60, lambda: started[0].output.count(f": Proxy f{PORT} stopped") > done, "the former process stops")
        require(60, lambda: Balancer.metric("connections") >= CLIENTS * 0.9, "most clients have moved", 0.05)
    for _ in range(WAITING):
        origin.next_held().set()
    assert summary(waiting)["responses"] == WAITING
    busy.terminate()
    result = summary(events)
    assert len(result["bodies"]) >= RELOADS and "Internal error" not in started[0].output
    require(90, lambda: all(old.process.poll() == 0 for old in started[:-1]), "the former processes exit")
    record_property("figures", "{responses} responses on {connections} connections, {failed} failed, {ended} ended; "
                    "the longest took {longest} s".format(**result))


def test_request_outlasts_the_idle_timeout(origin):
    with Balancer(settings="tune.quic.frontend.max-idle-timeout 2s"):
        _, waiting = crowd("--path=/held", "--wait")
        time.sleep(5)
        origin.next_held().set()
        assert summary(waiting)["responses"] == 1


def test_client_that_learns_late_of_a_reload_is_served():
    with Balancer() as old:
        client, events = crowd("--path=/pid", "--pause=2")
        sh(f"nft 'table inet late {{ chain c {{ type filter hook input priority 0; udp sport {PORT} drop; }}; }}'")
        with Balancer(arguments=["-sf", str(old.pid)]):
            time.sleep(2.5)
            sh("nft delete table inet late")
            client.terminate()
            assert summary(events)["bodies"] == {str(old.pid): 2}
