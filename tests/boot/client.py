"""client.py HOST PORT: asks the lab's API server up to fifty times a second, each time on a new connection, beside ten watches that never end.
SIGTERM ends it; then it tells how many requests failed and how many watches ended, and its status is 1 if anything did."""
import http.client, signal, ssl, sys, threading, time

host, port = sys.argv[1], int(sys.argv[2])
trusting = ssl._create_unverified_context()
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
requests = failed = events = ended = 0


def connection():
    return http.client.HTTPSConnection(host, port, timeout=5, context=trusting)


def tell(what, error):
    print(time.strftime("%H:%M:%S"), what, repr(error), flush=True)


def watch(opened):
    global events, ended
    while not stop.is_set():
        c = connection()
        try:
            c.request("GET", "/api/v1/watch")
            answer = c.getresponse()
            while not stop.is_set():
                if not answer.readline():
                    raise http.client.HTTPException("end of the stream")
                events += 1
                opened.set()
        except (OSError, http.client.HTTPException) as e:
            ended += 1
            tell("watch", e)
            time.sleep(0.1)


for _ in range(10):
    opened = threading.Event()
    threading.Thread(target=watch, args=[opened]).start()
    opened.wait(10)
print("watching", flush=True)
while not stop.is_set():
    requests += 1
    c = connection()
    try:
        c.request("GET", "/readyz")
        if c.getresponse().status != 200:
            raise http.client.HTTPException("not ready")
    except (OSError, http.client.HTTPException) as e:
        failed += 1
        tell("request", e)
    c.close()
    stop.wait(0.02)
for thread in set(threading.enumerate()) - {threading.current_thread()}:
    thread.join()
print(f"{requests} requests, {failed} failed; {events} events of 10 watches, which ended {ended} times")
sys.exit(1 if failed or ended else 0)
