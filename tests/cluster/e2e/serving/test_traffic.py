"""`buoy traffic`, the status and the console after a real incident and a failover. Screenshots stay in out/traffic."""
import base64
import json
import re
import time

from lab import history
from lab.browser import Chromium
from lab.crowd import CONFIG, HOST, Shop
from lab.daily import ADDRESS, CLIENT
from lab.stack import HAPROXY_CFG
from lab.system import REPOSITORY, WORK, require, sh

STORE = "/var/lib/buoy/traffic.db"


def figures(node, options=""):
    return json.loads(node.shell(f"buoy traffic --json {options}"))


def suffer_an_incident(shop):
    """Returns the time at which one server began to close connections."""
    first, second = shop.nodes
    shop.start_clients()
    shop.await_shoppers(200)
    began = time.strftime("%H:%M")
    shop.trouble.write_text("8082")
    title = f"Many requests to {HOST} fail"
    said = require(60, lambda: title in (text := second.attempt("buoy status")[1]) and text, "a warning", 1)
    assert said.startswith("WARNING") and "web/web2 closed the connection without a response" in said
    assert first.shell("ip -o address").count("10.7.0.20") == 1
    shop.trouble.unlink()
    shop.await_ok()
    return began


def test_incident_is_told_after_a_failover_and_on_a_new_node():
    shop = Shop()
    first, second = shop.nodes
    began = suffer_an_incident(shop)
    failed = sum(status == 502 for status in shop.shoppers_since(0))
    assert figures(second)["all"]["failed"] == failed
    listed = {server["name"]: server for server in json.loads(second.shell("buoy server list --json"))}
    assert (listed["web/web2"]["failed"], listed["web/web1"]["failed"], listed["web/old"]["weight"]) == (failed, 0, 0)
    assert f'server="web/web2",cause="no_response"}} {failed}' in first.shell("buoy metrics")
    print(second.shell("buoy server list; buoy traffic --backend web"))

    first.cut_power()
    shop.await_shoppers(100)
    print(told := second.shell(f"buoy traffic --at {began}") + "\n" + second.shell("buoy traffic --last 7d"))
    assert re.search(rf"{HOST}: {failed} of \d+ requests failed.*\n  web/web2 closed the connection without a "
                     r"response, as for (GET|POST) /[a-z]+(/…)?\n", told)
    assert "a failover" in told and re.search(rf"{HOST}  \d\d\.\d\d % served  1 incident of", told)
    assert figures(second)["outages"] == []
    assert "there is no counted site 'www.shop.tset'" in second.attempt("buoy traffic --site www.shop.tset")[1]

    first.file(STORE).write_bytes(b"damaged" * 1000)
    first.file(STORE + "-wal").unlink(missing_ok=True)
    first.power_on()
    shop.await_ok()
    require(30, lambda: figures(first)["all"]["failed"] == failed, "the history is back", 1)


def test_time_without_a_node_is_an_outage():
    shop = Shop()
    first, second = shop.nodes
    shop.start_clients()
    shop.await_shoppers(60)
    first.shell("crm -w resource stop haproxy; sleep 8; crm -w resource start haproxy")
    shop.await_shoppers(60)
    [outage] = figures(second)["outages"]
    assert "no node served" in second.shell("buoy traffic") and figures(first)["outages"] == [outage]


def test_store_that_cannot_be_written_harms_nobody():
    shop = Shop()
    first, second = shop.nodes
    first.shell(f"buoy move lb2; rm -f {STORE}*; mkdir {STORE}")
    first.shut_down()
    first.power_on()
    shop.await_ok()
    first.shell("buoy move lb1")
    shop.start_clients()
    shop.await_shoppers(60)
    status, said = first.attempt("buoy traffic")
    assert status == 1 and f"cannot keep its history, {STORE}" in said
    assert "not known" in first.shell("buoy server list; buoy reload")
    assert figures(second, f"--site {HOST}")["all"]["requests"] > 0
    assert all(0 < status < 400 for status in shop.shoppers_since(0))
    shop.await_ok()


def test_console_draws_the_incident():
    shop = Shop()
    suffer_an_incident(shop)
    shop.nodes[0].write(HAPROXY_CFG, CONFIG.replace("timeout queue 10s", "timeout queue 11s"))
    node = shop.nodes[1]
    shop.nodes[0].shell("buoy reload; buoy move lb2")
    node.shell("setsid buoy console >/dev/null 2>&1 &")
    require(20, lambda: ":9665" in node.run("ss", "-Hltn"), "the console listens")
    browser = Chromium(node)
    browser.load("Page.navigate", url="http://localhost:9665/")
    (shots := REPOSITORY / "out/traffic").mkdir(parents=True, exist_ok=True)
    for width, name in (1280, "hour"), (390, "hour"), (390, "day"), (1280, "week"):
        browser.call("Emulation.setDeviceMetricsOverride", width=width, height=1800, deviceScaleFactor=1, mobile=False)
        browser.evaluate(f"document.querySelector('[data-range={name}]').click()")
        step = {"hour": "per minute", "day": "per 10 minutes", "week": "per hour"}[name]
        require(20, lambda: step in browser.evaluate("document.querySelector('#history').innerText"), "the charts")
        time.sleep(1.5)
        (shots / f"{name}-{width}.png").write_bytes(base64.b64decode(browser.call("Page.captureScreenshot")["data"]))
        assert browser.evaluate("document.querySelectorAll('#history canvas').length") == 3
        assert browser.evaluate("document.documentElement.scrollWidth") <= width
        assert re.search(rf"Incident at .*: {HOST}", browser.evaluate("document.querySelector('#history').innerText"))


def bytes_written(node):
    """By the daemon's threads other than its loop, which writes to the network."""
    threads = "pid=$(pgrep -f '[b]uoy cluster$'); ls -d /proc/$pid/task/* | grep -v /$pid$"
    return sum(map(int, node.shell(f"for t in $({threads}); do sed -n 's/^wchar: //p' $t/io; done").split()))


def is_at_rest(node):
    before = bytes_written(node)
    time.sleep(5)
    return bytes_written(node) - before < 100_000


def test_large_history_is_read_and_reaches_the_other_node():
    """It prints the figures of `./buoy bench history`."""
    shop = Shop()
    first, second = shop.nodes
    sh(f"mount -o remount,size=4g {first.disk}; mount -o remount,size=4g {second.disk}")
    sites = range(history.SITES)
    rules = "".join(f"  use_backend app{n} if {{ hdr(host) site{n}.example.com }}\n" for n in sites)
    servers = "".join(f"  server s{k} {CLIENT}:8081\n" for k in range(history.SERVERS_EACH))
    shop.restore(CONFIG.replace("  # rules\n", rules) + "".join(f"backend app{n}\n{servers}" for n in sites))
    first.shut_down()
    for end in "", "-wal":
        first.file(STORE + end).unlink(missing_ok=True)
    now = int(time.time())
    history.write(first.file(STORE), now)
    first.power_on()
    shop.await_ok()
    print(f"the store has {first.file(STORE).stat().st_size >> 20} MB")
    figures(first)
    earlier = time.strftime("%H:%M", time.localtime(now - 9000))
    for options in ("", "--last 24h", "--last 7d", "--last 400d", "--last 7d --backend app7",
                    "--last 400d --site site7.example.com", f"--at {earlier}"):
        took = first.shell(f"for i in 1 2 3 4 5; do a=$(date +%s%N); buoy traffic {options} >/dev/null; "
                           "echo $(( ($(date +%s%N) - a) / 1000000 )); done")
        print(f"buoy traffic {options}: {sorted(map(int, took.split()))[2]} ms")

    then = time.strftime("%Y-%m-%d %H:%M", time.localtime(now - now % 3600 - 300 * history.DAY + 1800))
    options = f"--at '{then}' --site site7.example.com"
    assert figures(first, options)["all"]["requests"] == 3600 * history.SERVERS_EACH
    require(300, lambda: second.attempt(f"buoy traffic {options}")[1] == first.shell(f"buoy traffic {options}"),
            "the other node has the history", 5)
    print(f"the other node has 300 days after {time.time() - now:.0f} s")

    require(120, lambda: is_at_rest(second), "the exchange has ended")
    before = bytes_written(second)
    for _ in range(2):
        began = time.time()
        urls = "".join(f'next\nheader "host: site{n}.example.com"\nurl "http://{ADDRESS}/?[1-100]"\n' for n in sites)
        (WORK / "urls").write_text(urls.removeprefix("next\n"))
        shop.client.run("curl", "-sK", WORK / "urls")
        time.sleep(max(0, began + 60 - time.time()))
    print(f"a day's writes: {(bytes_written(second) - before) * 720 >> 20} MB")
