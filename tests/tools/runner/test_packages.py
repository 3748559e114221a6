"""./buoy test on a machine without its packages. The package manager and the SDK are stand-ins."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from projects import ROOT

STAND_INS = {
    "bin/id": 'echo "$USER_ID"',
    "bin/dpkg-query": "cat installed",
    "bin/apt-cache": 'shift; for p; do [ "$p" = "$LACKED" ] || echo "$p | 1.0 | mirror"; done',
    "bin/apt-get": '[ "$1" = install ] || exit 0; usr/sbin/policy-rc.d; echo $? >>policies\n'
                   'for p; do [ "$p" != "$BROKEN" ] || exit 100; echo "$p installed" >>installed; done',
    "bin/dotnet": "echo 11.0.100; mkdir -p out",
    "bin/python3": "echo the tests run",
    "tests/balancer/http3/packages.sh": 'if [ "$1" = --check ]; then test -e http3; else touch http3; fi',
    "usr/sbin/policy-rc.d": "exit 0",
}


class PackageTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copy(ROOT / "buoy", self.root)
        shutil.copytree(ROOT / "tests/tools/runner", self.root / "tests/tools/runner")
        for name, text in STAND_INS.items():
            (file := self.root / name).parent.mkdir(parents=True, exist_ok=True)
            file.write_text(f"#!/bin/sh\n{text}\n")
            file.chmod(0o755)

    def launch(self, user, broken="", lacked=""):
        environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "DPKG_ROOT": str(self.root),
                       "USER_ID": str(user), "BROKEN": broken, "LACKED": lacked}
        return subprocess.run(["./buoy", "test"], cwd=self.root, env=environment, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)

    def test_root_installs_the_default_tier_once_and_starts_no_daemon(self):
        self.assertIn("the tests run", self.launch(0).stdout)
        self.assertEqual("the tests run\n", self.launch(0).stdout)
        installed = (self.root / "installed").read_text().split()
        self.assertEqual([1, 1, 0], [installed.count(name) for name in ("gcc", "php-fpm", "chromium")])
        self.assertEqual("ID=debian\n" in Path("/etc/os-release").read_text(), (self.root / "http3").exists())
        self.assertEqual("101\n101\n", (self.root / "policies").read_text())
        self.assertIn("exit 0", (self.root / "usr/sbin/policy-rc.d").read_text())

    def test_package_that_apt_lacks_is_named_once_and_left_out(self):
        self.assertRegex(self.launch(0, lacked="clang-14").stdout, "(?s)has no clang-14.*the tests run")
        self.assertEqual("the tests run\n", self.launch(0).stdout)
        self.assertNotIn("clang-14", (self.root / "installed").read_text())

    def test_empty_package_lists_end_the_run(self):
        self.assertEqual(1, self.launch(0, lacked="dpkg").returncode)

    def test_another_user_first_gets_the_command(self):
        self.assertIn(f"sudo {self.root}/tests/tools/runner/install.sh", self.launch(1000).stdout.splitlines()[0])
        self.assertFalse((self.root / "installed").exists())

    def test_failed_installation_ends_the_run(self):
        result = self.launch(0, broken="php-fpm")
        self.assertEqual((1, False), (result.returncode, "the tests run" in result.stdout))
