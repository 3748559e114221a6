"""The runner's verdicts on skips, void runs, crashes and hangs."""
import fcntl
import os
import sys
import tempfile
import unittest
from unittest import mock

import processes
import program
import projects
import skips
import stalls
import summary
from projects import Case
from report import Report, Result

# A test program whose tests do what their names say.
FAKE = """
import fcntl, json, os, signal, sys
words = open(sys.argv[2]).read().splitlines()
report = open(os.environ["BUOY_REPORT"], "a")
def send(kind, **more):
    print(json.dumps({"$type": kind, "TestUniqueID": name, "TestCaseUniqueID": name, **more}), file=report, flush=True)
for name in [words[at + 1] for at, word in enumerate(words) if word == "-id"]:
    if name == "vanishes":
        continue
    send("test-starting", TestDisplayName=name)
    if name == "crashes":
        os._exit(7)
    if name == "exits":
        os._exit(0)
    if name == "hangs":
        signal.pause()
    if name == "daemonizes":
        lock = open(os.environ["LOCK"])
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.fork() == 0:
            os.setsid()
            signal.pause()
    if name == "fails":
        send("test-failed", ExceptionTypes=["Wrong"], Messages=["1 is not 2"], StackTraces=[None])
    else:
        send("test-passed")
    send("test-case-finished")
    if name == "spoils the exit":
        os._exit(3)
"""


def run(*names, **job):
    cases = [Case(name, name) for name in names]
    with processes.nothing_left():
        return program.run(program.Job("fake", projects.Project("fake", (sys.executable, "-c", FAKE)), cases, **job),
                           cases)


def verdicts(results):
    return [(result.name, result.status) for result in results]


class Programs(unittest.TestCase):
    def test_failure_is_not_repeated(self):
        self.assertEqual([("fails", "failed"), ("a", "passed")], verdicts(run("fails", "a")))

    def test_crash_fails_its_test_and_the_others_go_on(self):
        results = run("a", "crashes", "exits", "b")
        self.assertEqual([("a", "passed"), ("crashes", "failed"), ("exits", "failed"), ("b", "passed")],
                         verdicts(results))
        self.assertIn("status 7", results[1].message)

    def test_crash_after_the_last_test_fails(self):
        self.assertEqual([("spoils the exit", "passed"), ("fake", "failed")], verdicts(run("spoils the exit")))

    def test_listed_test_without_a_result_fails(self):
        results = run("a", "vanishes")
        self.assertEqual([("a", "passed"), ("fake", "failed")], verdicts(results))
        self.assertIn("vanishes", results[1].message)

    def test_hang_fails_by_name_and_the_others_go_on(self):
        # The clock leaps once the test has begun, so that a slow machine makes no other test late.
        now, feed = [0], Report.feed

        def feed_and_leap(report, data, at):
            feed(report, data, at)
            now[0] += 121 * sum(name == "hangs" and start == now[0] for name, _, start in report.running())

        with mock.patch.object(program, "time", mock.Mock(monotonic=lambda: now[0])), \
                mock.patch.object(Report, "feed", feed_and_leap):
            results = run("a", "hangs", "b")
        self.assertEqual([("a", "passed"), ("hangs", "failed"), ("b", "passed")], verdicts(results))
        self.assertIn("time limit of 120 s", results[1].message)

    def test_daemon_does_not_outlive_its_program(self):
        for isolated in {processes.can_isolate(), False}:
            with tempfile.NamedTemporaryFile() as lock, mock.patch.object(processes, "can_isolate", lambda: isolated):
                self.assertEqual([("daemonizes", "passed")],
                                 verdicts(run("daemonizes", environment={"LOCK": lock.name})))
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)


class Skips(unittest.TestCase):
    @staticmethod
    def judge(reason, *conditions):
        return skips.judge(Result("a", "skipped", reason), lambda condition: condition in conditions)

    def test_listed_skip_is_allowed_only_under_its_condition(self):
        self.assertEqual("skipped", self.judge("chroot needs root", "not-root").status)
        self.assertEqual("failed", self.judge("chroot needs root", "no-shared").status)

    def test_unlisted_skip_fails(self):
        self.assertEqual("failed", self.judge("not today", *(rule[0] for rule in skips.rules())).status)

    def test_missing_program_fails_with_its_package(self):
        result = self.judge("nft is not installed", *(rule[0] for rule in skips.rules()))
        self.assertEqual("failed", result.status)
        self.assertIn("package nftables", result.message)

    def test_program_that_the_system_lacks_is_skipped(self):
        for reason, status in ("clang-14 is not installed", "skipped"), ("nft is not installed", "failed"):
            result = skips.judge(Result("a", "skipped", reason), unavailable=lambda: ["clang-14"])
            self.assertEqual(status, result.status)

    def test_every_listed_condition_is_known(self):
        for condition, _ in skips.rules():
            self.assertIn(skips.holds(condition), (True, False))

    def test_opt_in_variable_that_is_set_allows_no_skip(self):
        with mock.patch.dict(os.environ, BUOY_OPT_IN="1"):
            self.assertFalse(skips.holds("unset:BUOY_OPT_IN"))


class VoidRuns(unittest.TestCase):
    @staticmethod
    def statuses(*runs, span=(10, 20)):
        """Each run is the statuses of one case's rows, and the stalls."""
        left = list(runs)

        def once(cases):
            rows, seen = left.pop(0)
            return [Result("a", status, case=cases[0], span=span) for status in rows.split()], seen

        return [result.status for result in stalls.repeat_void(once, [Case("a", "a")])]

    def test_failure_during_a_stall_is_void_and_repeated(self):
        self.assertEqual(["void", "passed"], self.statuses(("failed", [(15, 15.1)]), ("passed", [])))

    def test_failure_beside_a_stall_counts(self):
        self.assertEqual(["failed"], self.statuses(("failed", [(9, 9.5), (21, 22)])))

    def test_pass_during_a_stall_counts(self):
        self.assertEqual(["passed"], self.statuses(("passed", [(15, 16)])))

    def test_third_repeat_is_the_last(self):
        self.assertEqual(["void"] * 3 + ["failed"], self.statuses(*[("failed", [(15, 16)])] * 4))

    def test_repeated_rows_count_once(self):
        self.assertEqual(["void", "passed", "passed"],
                         self.statuses(("passed failed", [(15, 16)]), ("passed passed", [])))

    def test_crash_is_never_void(self):
        self.assertEqual(["failed"], self.statuses(("failed", [(15, 16)]), span=None))


class Totals(unittest.TestCase):
    def test_reference_tests_and_void_runs_are_named_but_not_counted(self):
        lines = summary.of_run([Result("ours", "passed"), Result("late", "void"),
                                Result("theirs", "failed", case=Case("t", "t", "reference"))], {}, 0).splitlines()
        self.assertEqual(["reference tests, not counted below: 0 passed, 1 failed, 0 skipped",
                          "1 passed, 0 failed, 0 skipped"], lines[-2:])
        self.assertIn("void late (0.0 s)", lines)

    def test_misspelt_or_second_tier_is_refused(self):
        for marks in (["real-time"], ["soak", "compare"]):
            with self.assertRaises(projects.Failure):
                projects.case_of({"ID": "a", "DisplayName": "a", "Traits": {"Long": marks}})
