"""Chromium works with Debian's DokuWiki, and gets early responses to its uploads, in each version of HTTP."""
import collections
import glob
import hashlib
import re
import shutil
from pathlib import Path

import pytest

from http3.balancer import PATTERN, PORT, Balancer, Origin, digest, frontend
from lab.browser import Chromium
from lab.network import Host
from lab.system import WORK, require, sh

SITE = f"https://site:{PORT}"
FILE, DOWNLOADS, AT_ONCE = PATTERN[:1_500_000], 200, 8
PROTOCOL = "performance.getEntriesByType('navigation')[0].nextHopProtocol"
pytestmark = pytest.mark.parametrize("protocol", ["http/1.1", "h2", "h3"], ids=["h1", "h2", "h3"])

WIKI = """
  use_backend php if { path_end .php }
backend php
  timeout server 20s
  use-fcgi-app wiki
  server fpm "$FPM" proto fcgi
fcgi-app wiki
  docroot /usr/share/dokuwiki
  log-stderr stdout format raw local0
"""
DOWNLOAD = """async n => {
    const response = await fetch('/lib/exe/fetch.php?media=file.zip&n=' + n, {cache: 'no-store'});
    const sum = new Uint8Array(await crypto.subtle.digest('SHA-256', await response.arrayBuffer()));
    return response.status + ' ' + Array.from(sum, b => b.toString(16).padStart(2, '0')).join('');
}"""


@pytest.fixture
def host():
    with (host := Host("site")).entered():
        Origin()
        yield host


@pytest.fixture
def browser(host, protocol):
    key = sh("openssl pkey -in site.pem -pubout -outform der | openssl dgst -sha256 -binary | base64").strip()
    return Chromium(host, [f"--origin-to-force-quic-on=site:{PORT}" if protocol == "h3" else "--disable-quic",
                           "--host-resolver-rules=MAP site 127.0.0.1, MAP * ~NOTFOUND",
                           f"--ignore-certificate-errors-spki-list={key}"])


def site(protocol, rules):
    return frontend(options=f"alpn {protocol}", rules=rules, address="quic4@" * (protocol == "h3"))


def start_wiki(host):
    """A wiki that only its one user may read. Its settings and data are copies, so the package's stay as they are."""
    shutil.copytree("/var/lib/dokuwiki/data", "data")
    Path("conf").mkdir()
    files = {
        "prepend.php": f"<?php define('DOKU_CONF', '{WORK}/conf/');",
        "conf/local.php": f"<?php $conf['savedir'] = '{WORK}/data'; $conf['useacl'] = 1;"
                          "$conf['updatecheck'] = $conf['dnslookups'] = 0;",
        "conf/acl.auth.php": "* @ALL 0\n* @user 16\n",
        "conf/users.auth.php": f"ann:{hashlib.sha1(b'secret').hexdigest()}:Ann Tester:ann@a.test:user\n",
        "data/pages/long.txt": "A paragraph of a long page.\n\n" * 6000 + "The last line.",
        "fpm.conf": f"[global]\nerror_log={WORK}/fpm.log\n[wiki]\nuser=root\nlisten={WORK}/fpm.sock\npm=static\n"
                    f"pm.max_children=4\nphp_value[auto_prepend_file]={WORK}/prepend.php\n"
                    f"php_value[session.save_path]={WORK}\nphp_admin_value[upload_tmp_dir]={WORK}\n",
    }
    for name, text in files.items():
        Path(name).write_text(text)
    host.spawn(glob.glob("/usr/sbin/php-fpm*")[0], "-R", "-F", "-y", f"{WORK}/fpm.conf")
    require(30, Path("fpm.sock").exists, "php-fpm listens")


def test_dokuwiki(host, browser, protocol):
    start_wiki(host)
    Path("file.zip").write_bytes(FILE)
    with Balancer(site(protocol, WIKI), FPM=f"{WORK}/fpm.sock") as balancer:
        assert "Permission Denied" in browser.load("Page.navigate", url=f"{SITE}/doku.php?id=long")[1]
        _, page = browser.load("Runtime.evaluate", expression="with (dw__login) "
                               "{ u.value = 'ann'; p.value = 'secret'; requestSubmit(); }")
        assert "Ann Tester" in page and "The last line." in page and browser.evaluate(PROTOCOL) == protocol

        browser.load("Page.navigate", url=f"{SITE}/lib/exe/mediamanager.php")
        chooser = browser.call("Runtime.evaluate", expression="document.querySelector('input[type=file]')")
        browser.call("DOM.setFileInputFiles", files=[f"{WORK}/file.zip"], objectId=chooser["result"]["objectId"])
        browser.evaluate("mediamanager__upload_button.click()")
        require(30, lambda: browser.evaluate("!!document.querySelector('.qq-upload-success')"), "the upload is done")
        assert digest(Path("data/media/file.zip").read_bytes()) == digest(FILE)

        for first in range(0, DOWNLOADS, AT_ONCE):
            numbers = list(range(first, first + AT_ONCE))
            results = browser.evaluate(f"Promise.all({numbers}.map({DOWNLOAD}).map(p => p.catch(String)))")
            assert results == [f"200 {digest(FILE)}"] * AT_ONCE

        # Chromium repeats some failed requests by itself, which only the log shows.
        def logged():
            return re.findall(r" (\S+ \S+) GET \S+file.zip&n=", balancer.output)

        require(30, lambda: len(logged()) >= DOWNLOADS, "all downloads are logged")
        assert collections.Counter(logged()) == {"200 --": DOWNLOADS}


def test_early_response_reaches_the_page(browser, protocol):
    rules = """http-request deny if { path /denied }
        http-request return status 401 if { path /empty }
        http-request redirect location /9 code 303 if { path /moved }"""
    statuses = {"/denied": 403, "/empty": 401, "/moved": 200, "/early": 413}
    with Balancer(site(protocol, rules)) as balancer:
        browser.load("Page.navigate", url=SITE)
        assert browser.evaluate(PROTOCOL) == protocol
        for size in 150_000, 8_000_000:
            upload = f"{{method: 'POST', body: new Uint8Array({size}), signal: AbortSignal.timeout(20000)}}"
            assert statuses == {path: browser.evaluate(f"fetch('{path}', {upload}).then(r => r.status)")
                                for path in statuses}
        require(30, lambda: balancer.output.count(" POST ") == 2 * len(statuses), "each upload is logged once")
