"""Both pages in Chromium: 40 backends, long names, a phone and a keyboard. The screenshots stay in out/pair."""
import base64

from lab.browser import Chromium
from lab.pair import HEAD, HERE, VIP, until
from lab.system import REPOSITORY

SHOTS = REPOSITORY / "out/pair"
CONSOLE = "http://u:secret@localhost:9665/"
LONG = "application-server-in-the-second-data-centre-no-"
BACKENDS = [f"customer-portal-of-the-northern-region-{number}" for number in range(40)]
SERVERS = "".join(f"  server {LONG}{n} {HERE}:700{n} check inter 2s fall 1\n" for n in (1, 2, 3))
SERVERS += f"  server {LONG}9 {HERE}:7999 check inter 2s fall 1\n"
SITE = (HEAD + f"frontend web\n  bind :8080\n  default_backend {BACKENDS[0]}\n"
        + "".join(f"  use_backend {name} if {{ path /{name} }}\n" for name in BACKENDS[1:-1])
        + f"frontend other\n  bind :8081\n  default_backend {BACKENDS[-1]}\n"
        + "".join(f"backend {name}\n{SERVERS}" for name in BACKENDS)
        + "listen stats\n  bind :8404\n  stats enable\n  stats uri /\n  stats admin if TRUE\n")


def look(browser, name):
    SHOTS.mkdir(parents=True, exist_ok=True)
    for width in 1280, 390:
        browser.call("Emulation.setDeviceMetricsOverride", width=width, height=1800, deviceScaleFactor=1, mobile=False)
        (SHOTS / f"{name}-{width}.png").write_bytes(base64.b64decode(browser.call("Page.captureScreenshot")["data"]))
        assert browser.evaluate("document.documentElement.scrollWidth") <= width


def press(browser, key, code, text=""):
    browser.call("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=code, text=text)
    browser.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)


def test_large_site_on_a_phone_and_by_keyboard(start):
    pair = start({"haproxy.cfg": SITE}, token=5000)
    pair.active.background("env", "BUOY_CONSOLE_PASSWORD=secret", "buoy", "console", "--allow-actions")
    until("the console listens", lambda: ":9665" in pair.active.run("ss", "-Hltn"))
    browser = Chromium(pair.active)
    browser.load("Page.navigate", url=CONSOLE)

    def text(selector):
        return browser.evaluate(f"document.querySelector('{selector}')?.innerText ?? ''")

    def drain(number):
        selector = f'[data-action^="server/drain"][data-action$="-{number}"]'
        browser.evaluate(f"window.button = document.querySelector('{selector}'); button.focus()")
        press(browser, "Enter", 13, "\r")

    until(lambda: text("#problems"), lambda: "and 37 more" in text("#problems"))
    until("the title has a sign", lambda: "Healthy" not in browser.evaluate("document.title"))
    assert browser.evaluate("document.querySelectorAll('.servers tr').length") == 4
    look(browser, "large-console")

    browser.evaluate("confirm = () => true; window.said = ''; alert = words => said += words; 0")
    order = "[...document.querySelectorAll('.servers tr')].map(row => row.id).join()"
    before = browser.evaluate(order)
    for number in 2, 1:
        drain(number)
        until("the server drains", lambda: browser.evaluate("button.ariaDisabled == 'true'"))
        assert browser.evaluate("document.activeElement == button") and browser.evaluate(order) == before
    drain(3)
    until("the last one is refused", lambda: "would have no server" in browser.evaluate("said"))
    assert pair.active.ask("show stat").count(",DRAIN,") == 80

    pair.active.buoy("node", "standby", pair.passive.name)
    browser.evaluate(f"""document.querySelector('[data-action="node/standby/{pair.active.name}"]').click()""")
    until("the last node is refused", lambda: "no other node" in browser.evaluate("said"))
    pair.active.buoy("server", "drain", f"{LONG}3", "--force")
    until(lambda: text("#problems"), lambda: "buoy server ready" in text("#problems"))
    until(lambda: text("#problems"), lambda: text("#problems").count("Critical") == 1
          and "cannot serve" not in text("#problems"))
    look(browser, "large-console-outage")

    pair.active.ask(f"set server {BACKENDS[0]}/{LONG}1 state maint")
    browser.load("Page.navigate", url=f"http://{VIP}:8404/")
    look(browser, "large-statistics")
    assert browser.evaluate("document.querySelector('td[data-state=MAINT]').offsetWidth") < 390 / 2
    assert browser.evaluate("[...document.querySelectorAll('[type=checkbox], select')].every(box => box.labels.length)")
    browser.evaluate("document.querySelector('.wrap tr[class]').focus()")
    press(browser, "Tab", 9)
    assert text("#buoy-tip:not([hidden])")
    assert "Some servers are hidden" in browser.load("Page.navigate", url=f"http://{VIP}:8404/;up")[1]
