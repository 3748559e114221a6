"""Requests a URL on a new connection every 20 ms, until SIGTERM. The exit status is 1 if a request has failed."""
import signal
import sys
import time
import urllib.request

stopped = []
signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
print("asking", flush=True)
total, failed, longest, last = 0, 0, 0.0, time.monotonic()
while not stopped:
    total += 1
    try:
        direct.open(sys.argv[1], timeout=2).close()
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    except OSError:
        failed += 1
    time.sleep(0.02)
print(f"{total} requests, {failed} failed, longest gap {longest:.2f} s")
sys.exit(1 if failed else 0)
