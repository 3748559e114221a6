"""The order of the test programs and the native build."""
import os
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import projects
import turns

INTERRUPTED = """
import signal, subprocess, types, tiers
signal.signal(signal.SIGTERM, signal.default_int_handler)
tiers.processes.can_isolate = lambda: True
build = lambda: subprocess.run("kill $PPID; sleep 100", shell=True) and None
try:
    tiers.run("default", {}, types.SimpleNamespace(long=None, once=False, jobs=2), build)
except KeyboardInterrupt:
    print("interrupted")
"""


def job(name, needs_native):
    return SimpleNamespace(name=name, project=SimpleNamespace(needs_native=lambda: needs_native))


class TurnTests(unittest.TestCase):
    def test_only_jobs_that_need_the_program_wait_for_its_build(self):
        log, unit_has_run = [], threading.Event()

        def build():
            self.assertTrue(unit_has_run.wait(60))
            log.append("built")

        def run_job(job):
            log.append(job.name)
            unit_has_run.set()
            return [job.name]

        with ThreadPoolExecutor(2) as pool:
            results = turns.run(pool, 2, [job("process", True), job("unit", False)], run_job, build)
        self.assertEqual(["unit", "built", "process"], log)
        self.assertCountEqual(["process", "unit"], results)

    def test_a_failed_build_ends_the_run_without_its_tests(self):
        def build():
            raise projects.Failure("no program")

        started = []
        with ThreadPoolExecutor(2) as pool, self.assertRaisesRegex(projects.Failure, "no program"):
            turns.run(pool, 2, [job("process", True)], started.append, build)
        self.assertEqual([], started)

    def test_a_signal_to_the_runner_alone_ends_the_build(self):
        said = subprocess.check_output([sys.executable, "-Bc", INTERRUPTED], cwd=os.path.dirname(turns.__file__),
                                       text=True, timeout=60)
        self.assertEqual("interrupted\n", said)
