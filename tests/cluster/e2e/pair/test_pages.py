"""The statistics page over a power cut, and the console's buttons. Chromium leaves screenshots of both."""
import base64
import csv
import http.client
import re
import subprocess
import time
from pathlib import Path

from lab.browser import Chromium
from lab.pair import HEAD, HERE, VIP, get, until
from lab.system import REPOSITORY

SHOTS = REPOSITORY / "out/pair"
SITE = HEAD + f"""frontend web
  bind :8080
  default_backend app
backend app
  balance roundrobin
  server app1 {HERE}:7001 check inter 500
  server app2 {HERE}:7002 check inter 500
  server app3 {HERE}:7003 check inter 500
  server app4 {HERE}:7999 check inter 500
listen database
  mode tcp
  bind :6443
  server primary {HERE}:7004 check inter 500
listen stats
  bind :8404
  stats enable
  stats uri /
  stats show-node
  stats admin if TRUE
"""

# What a process measures itself: ages, average times, and the present rates and connections.
OWN = re.compile(r"last(chg|sess)|downtime|check_duration|[qcrt]time|.*rate|.*_cur|srv_i.*|need_conn_est")


def screenshot(url, path, size="1440,1000", *more):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--hide-scrollbars",
                    "--user-data-dir=/run/browser", "--disable-background-networking", "--virtual-time-budget=1500",
                    f"--window-size={size}", f"--screenshot={path}", *more, url],
                   capture_output=True, check=True, timeout=120, env={"HOME": "/run", "PATH": "/usr/bin:/bin"})


def table():
    rows = csv.DictReader(get(8404, "/;csv")[1].removeprefix("# ").splitlines())
    return {(r["pxname"], r["svname"], name): value for r in rows for name, value in r.items()
            if r["pxname"] != "stats"}


def test_statistics_page(start):
    pair = start({"haproxy.cfg": SITE}, token=3000)
    pair.active.ask("set server app/app2 weight 3; set server app/app3 state drain")
    until("app4 is down", lambda: table()["app", "app4", "status"] == "DOWN")
    for _ in range(200):
        get(8080)
    screenshot(f"http://{VIP}:8404/", f"{SHOTS}/statistics-before.png")
    time.sleep(2)
    before, lost = table(), pair.active
    lost.cut_power()
    began = time.monotonic()
    cards = until("the page is back", lambda: get(8404, "/;cluster")[1])
    named = re.search(r'data-card="address".*?<b[^>]*>(\w+)', cards, re.S)[1]
    print(f"  {time.monotonic() - began:.1f} s after the power cut the card names {named}")
    assert named == pair.other(lost).name
    after = table()
    screenshot(f"http://{VIP}:8404/", f"{SHOTS}/statistics-after.png")
    differing = {key: (value, after[key]) for key, value in before.items() if after[key] != value}
    print(f"  {len(differing)} of {len(before)} cells differ:", ", ".join(sorted({name for _, _, name in differing})))
    assert not (wrong := {key: values for key, values in differing.items() if not OWN.fullmatch(key[2])}), wrong
    assert after["web", "FRONTEND", "req_tot"] == "200" and 0 < int(after["app", "app1", "lastsess"]) < 200


def test_console(start):
    pair = start({"haproxy.cfg": SITE})
    pair.move()
    pair.revive(pair.crash())
    for node in pair.nodes:
        node.background("env", "BUOY_CONSOLE_PASSWORD=secret", "buoy", "console", "--allow-actions")
        # This stands for a tunnel of ssh.
        node.background("socat", f"TCP-LISTEN:9665,bind={node.address},fork", "TCP:127.0.0.1:9665")
    headers = {"Authorization": "Basic " + base64.b64encode(b"u:secret").decode(), "X-Requested-With": "test",
               "Host": "localhost"}

    def page(node):
        return get(9665, "/state", node.address, headers=headers)[1]

    def press(node, action):
        until("the button is there", lambda: f'data-action="{action}"' in page(node))
        c = http.client.HTTPConnection(node.address, 9665, timeout=30)
        c.request("POST", "/" + action, headers=headers)
        assert c.getresponse().status == 200

    press(pair.passive, "server/maint/app/app2")
    press(pair.active, "server/drain/app/app3")
    until("both are in effect", lambda: [table()["app", s, "status"] for s in ("app2", "app3")] == ["MAINT", "DRAIN"])
    held = [http.client.HTTPConnection(VIP, port) for port in (8080, 6443, 6443, 6443)]
    for connection in held:
        connection.request("GET", "/")
    until(lambda: re.sub("<[^>]*>", " ", page(pair.active)), lambda: all(
        words in page(pair.active) for words in ("In step", "outage", "3 of 4 protected", "1 unprotected")), 15)
    url, tunnel = "http://u:secret@localhost:9665/", f"--host-resolver-rules=MAP localhost {pair.active.address}"
    screenshot(url, f"{SHOTS}/console.png", "1440,1150", tunnel)
    pair.passive.write("haproxy.cfg", SITE + "# edited\n")
    until("the difference is shown", lambda: f"An edit on {pair.passive.name} is not committed" in page(pair.active))
    screenshot(url, f"{SHOTS}/console-narrow-dark.png", "500,1900", "--force-dark-mode", tunnel)
    press(pair.active, "server/ready/app/app2")
    until("it is ready on both", lambda: "MAINT" not in pair.passive.ask("show stat"))


def test_pages_beside_an_application(start):
    """The application responds to any path, and to the pages' own after a request for /move."""
    pair = start({"haproxy.cfg": HEAD + f"""frontend web
  bind :8080
  bind :8081
  http-request set-var(proc.moved) int(1) if {{ path /move }}
  http-request unset-var(proc.moved) if {{ path /back }}
  use_backend application if {{ var(proc.moved) -m int 1 }}
  use_backend console if {{ dst_port 8081 }}
  use_backend page if {{ path /stats }}
  default_backend application
backend application
  http-request return status 200 content-type text/html string "<p>Welcome to the shop</p>"
backend page
  stats uri /stats
  stats admin if TRUE
backend shop
  server web1 {HERE}:7001
backend console
  http-request set-header host localhost
  server local 127.0.0.1:9665
"""})
    pair.active.background("buoy", "console")
    browser = Chromium(pair.passive)

    def shown(selector):
        return until(selector, lambda: browser.evaluate(f"document.querySelector('{selector}')?.innerText"))

    browser.load("Page.navigate", url=f"http://{VIP}:8080/stats")
    assert pair.active.name in shown("#buoy-cluster")
    browser.evaluate("const form = document.forms[0].elements; form.s.checked = true; form.action.value = 'drain'")
    browser.load("Runtime.evaluate", expression="document.forms[0].submit()")
    assert browser.evaluate("location.pathname") == "/stats;st=LAST"

    browser.load("Page.navigate", url=f"http://{VIP}:8080/stats")
    shown("#buoy-cluster")
    get(8080, "/move")
    browser.evaluate("sessionStorage.clear(); eval(document.scripts[0].text)")
    assert "another program has responded" in shown("#buoy-cluster")

    get(8080, "/back")
    until("the console responds", lambda: "verdict" in get(8081)[1])
    browser.load("Page.navigate", url=f"http://{VIP}:8081/")
    get(8080, "/move")
    assert "out of date" in shown("#stale:not([hidden])")
    assert "Welcome" not in shown("body")
