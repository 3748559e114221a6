"""What the status counts of real clients."""
import concurrent.futures
import threading

from lab.pair import HEAD, get, until

RELOADS = 6


def test_reloads_lose_no_counts(start):
    pair = start({"haproxy.cfg": HEAD + "listen web\n  bind :80\n  http-request return\n"})
    end = threading.Event()

    def accepted():
        return sum(port["Accepted"] for at in pair.active.call("membership")["Traffic"] for port in at.get("Ports", []))

    def keep_asking():
        clients = 0
        while not end.wait(0.05):
            get(80)
            clients += 1
        return clients

    get(80)
    before = until("a client is counted", accepted)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asking = pool.submit(keep_asking)
        try:
            for _ in range(RELOADS):
                pair.active.shell("buoy reload")
        finally:
            end.set()
    # A replaced process can accept a client after its last report.
    least = before + asking.result() - RELOADS
    until(lambda: f"{accepted()} of at least {least} clients are counted", lambda: accepted() >= least, 15)
