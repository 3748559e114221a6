"""Chromium on a host of the lab, where it reaches nothing else."""
import json
import os
import select
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from .network import Host
from .system import WORK, Failure, now, sh

PATIENCE = 20


class Chromium:
    """The DevTools pipe crosses network namespaces."""

    def __init__(self, host: Host, options: Sequence[str] = ("--disable-quic",), trusted: Path | None = None) -> None:
        """`trusted` is the certificate of an authority."""
        (home := WORK / "browser").mkdir()
        if trusted:
            store = f"{home}/.pki/nssdb"
            sh(f"""mkdir -p {store}; certutil -N --empty-password -d sql:{store}
                certutil -A -n lab -t C,, -i {trusted} -d sql:{store}""")
        self._process = host.spawn(
            "sh", "-c", f'HOME={home} TMPDIR={home} exec "$@" 3<&0 4>&1 >/dev/null 2>&1', "sh", "chromium",
            "--headless", "--remote-debugging-pipe", f"--user-data-dir={home}", "--disable-gpu", *options,
            "--no-first-run", "--no-proxy-server", "--disable-background-networking", "--disable-component-update",
            "--disable-sync", "--no-sandbox", "about:blank")
        self._unread, self._calls, self._session = b"", 0, dict[str, str]()
        target = self.call("Target.createTarget", url="about:blank")
        self._session = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Page.enable")

    def _ask(self, method: str, parameters: object, is_wanted: Callable[[Any], bool], seconds: float) -> Any:
        self._calls += 1
        print(json.dumps(dict(id=self._calls, method=method, params=parameters, **self._session)), end="\0",
              file=self._process.stdin, flush=True)
        end, pipe = now() + seconds, self._process.stdout
        while True:
            while b"\0" not in self._unread:
                if not (pipe and select.select([pipe], [], [], max(0, end - now()))[0]
                        and (data := os.read(pipe.fileno(), 1 << 16))):
                    raise Failure(f"Chromium: {method}: no result within {seconds} s")
                self._unread += data
            text, self._unread = self._unread.split(b"\0", 1)
            if is_wanted(message := json.loads(text)):
                return message

    def call(self, method: str, **parameters: object) -> Any:
        if "result" not in (reply := self._ask(method, parameters, lambda m: bool(m.get("id") == self._calls), 60)):
            raise Failure(f"Chromium: {method}: {reply}")
        return reply["result"]

    def evaluate(self, expression: str) -> Any:
        """Its value, or what its promise resolves to."""
        reply = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in reply:
            raise Failure(f"Chromium: {reply['exceptionDetails']}")
        return reply["result"].get("value")

    def load(self, method: str, **parameters: object) -> tuple[float, str]:
        """The seconds until a page was there, and its text."""
        began = now()
        self._ask(method, parameters, lambda m: bool(m.get("method") == "Page.loadEventFired"), PATIENCE)
        return now() - began, self.call("Runtime.evaluate", expression="document.body.innerText")["result"]["value"]
