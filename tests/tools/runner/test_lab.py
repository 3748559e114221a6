"""The lab's pure parts, and its types."""
import subprocess
import sys
import unittest
from pathlib import Path

CLUSTER = Path(__file__).resolve().parents[2] / "cluster"
sys.path.append(str(CLUSTER))

from lab import figures, gate, known, verdicts
from lab.explore.search import shrink
from lab.explore.situation import CHOICES, CONDITIONS, CROWDS, EVENTS, STANDING, Situation, draw
from lab.explore.verdict import Outcome, measure, worse
from lab.faults import FAULTS, parse
from lab.traffic import Lasting, Seen


class LabTests(unittest.TestCase):
    def test_package_passes_mypy(self):
        result = subprocess.run(["mypy", "--config-file=../mypy.ini", "--cache-dir=/dev/null", "-p", "lab"],
                                cwd=CLUSTER, capture_output=True, text=True)
        self.assertEqual(0, result.returncode, result.stdout + result.stderr)

    def test_figures_replace_only_their_own_table(self):
        other = "text\n<!-- bench: b -->\nkept\n<!-- end -->\n"
        records = "a\tr\tx\t0.5\t0.9\na\tr\tx\t0.6\na\ts\ty\t50\t50\n"
        table = "| v, 3 rounds | x | y |\n| --- | --- | --- |\n| r | 0.60 (0.50–0.90) | – |\n| s | – | 50 |\n"
        self.assertEqual([f"<!-- bench: a -->\n\n{table}\n<!-- end -->{other}"],
                         figures.rewrite([f"<!-- bench: a -->\nold\n<!-- end -->{other}"], records, "v"))
        self.assertIn("| r | errors |", figures.rewrite([other], "b\tr\tx\n", "v")[0])
        for wrong in "", records:
            self.assertRaises(ValueError, figures.rewrite, [other], wrong, "v")

    def test_seeds_reach_every_choice_and_can_be_pasted(self):
        drawn = [draw(seed) for seed in range(1000)]
        for name, values in CHOICES.items():
            self.assertEqual(set(values), {getattr(situation, name) for situation in drawn})
        self.assertEqual({*CONDITIONS, *CROWDS, *EVENTS, *STANDING},
                         {step.fault for situation in drawn for step in situation.faults()})
        self.assertEqual(drawn, [eval(str(draw(seed))) for seed in range(1000)])

    def test_shrinking_leaves_only_the_cause(self):
        cause = Situation("port_dead A 22", network="two")
        least = Situation("reload B 3; wait 1; port_dead A 22; wait 2; move A 3", network="two", nat=True, nodes=3,
                          protocol="h2")
        attempts = shrink(least)
        with self.assertRaises(StopIteration):
            simpler = next(attempts)
            while True:
                least = simpler if (fails := simpler.contains(cause)) else least
                simpler = attempts.send(fails)
        self.assertEqual(cause, least)

    def test_stall_excuses_time_but_no_connection(self):
        ended = Lasting("a", "tcp", "echo", ended=3, why="WrongBytes")
        outcome = measure(Seen(0.1, {"a": [0.5, 1, 6]}, 6.5, connections=[ended], stalls=[(2, 4)]), 0)
        self.assertEqual((3, 1, ["wrong-bytes"]), (outcome.outage, outcome.ended, list(outcome.findings)))

    def test_worse_is_a_longer_outage_or_an_ended_connection(self):
        ours = [Outcome(9), Outcome(4), Outcome(3, 1), Outcome(0, 1)]
        self.assertEqual([True, False, True, True], [bool(worse(outcome, Outcome(3))) for outcome in ours])

    def test_any_three_seeds_in_a_row_have_a_defect_and_then_a_fault(self):
        compound = [s.faults()[0].fault in STANDING and len(s.faults()) > 1 for s in map(draw, range(200))]
        self.assertTrue(all(any(compound[first:first + 3]) for first in range(198)))

    def test_harm_is_needless_until_the_active_node_has_a_fault(self):
        def is_needless(scenario, at, has_majority=False):
            for number, step in enumerate(steps := parse(scenario, 2), 1):
                step.began = 10 * number
            calm = verdicts.calm_until(steps, has_majority)
            self.assertEqual(bool(verdicts.needless([at], [], calm)), bool(verdicts.needless([], [at], calm)))
            return bool(verdicts.needless([at], [], calm))

        self.assertEqual([True, False], [is_needless("bad_edit A 9; powercut A 9", at) for at in (15, 25)])
        self.assertEqual([True, False], [is_needless(f"{fault} B 9", 15) for fault in ("powercut", "switch_restarts")])
        self.assertEqual([True, False], [is_needless("peers_lost B 9", 15, majority) for majority in (True, False)])
        self.assertLessEqual(verdicts.HARMLESS | verdicts.SHARED, set(FAULTS))

    def test_status_of_one_node_can_be_wrong_in_both_directions(self):
        reports = [(0, "OK"), (1, "WARNING: clients are served by n1"), (1, "WARNING: x"), (2, "CRITICAL"), (3, "")]
        for is_served, right in (True, ["", "", "", "false-alarm", ""]), (False, ["green", "green", "", "", ""]):
            self.assertEqual(right, ["".join(verdicts.wrong_status({"n1": (3, ""), "n2": report}, is_served))
                                     for report in reports])

    def test_status_that_crashes_is_never_right(self):
        for is_served in True, False:
            self.assertIn("no-status", verdicts.wrong_status({"n1": (134, "")}, is_served))

    def test_log_may_have_only_the_bugs_that_were_asked_for(self):
        for line in ("[ALERT] (7) : Internal error: x", "assertion failed for 10.0.0.1", "the scheduler failed: x",
                     "buoy has exited with status 139", "haproxy: signal 6", "buoy.service: exited, status=11/SEGV"):
            self.assertIn("log", verdicts.bugs({"n1": f"fine\n{line}\n"}, ["other"]))
            self.assertEqual({}, verdicts.bugs({"n1": line}, [line[-6:]]))
        self.assertEqual({}, verdicts.bugs({"n1": "buoy has exited with status 137\nsignal 9\nsignal 15"}))

    def test_gate_has_no_known_failure_and_measures_times_alone(self):
        self.assertEqual(1, gate.load()["times"].jobs)
        for text in "a/b", "part p 2\na/known", "part p many", "part p 1\npart p 2":
            self.assertRaisesRegex(ValueError, r"txt:\d: expected", gate.parse, text, ["a/known"])

    def test_known_failure_excuses_only_what_it_lists(self):
        entry = known.parse("a/b always green wrong-bytes  # why")["a/b"]
        broken = [["green"], ["green", "unserved"], ["wrong-bytes"]]
        self.assertEqual([True, False, False], list(map(entry.excuses, broken)))
        for text in "a/b always", "a/b often green", "a/b always green\na/b always blind":
            self.assertRaisesRegex(ValueError, r"txt:\d: expected", known.parse, text)
