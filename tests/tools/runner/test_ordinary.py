"""The pure parts of the explorer's comparison of ordinary steps."""
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "cluster"))

from lab.explore.ordinary.compare import ASPECTS, Comparison
from lab.explore.ordinary.plan import Plan, changes, draw, events
from lab.explore.ordinary.run import Record

USUAL = dict.fromkeys(ASPECTS, "1") | {"status": "200", "connection": "kept"}


def findings(client, ours, rival, release, commanded=None):
    """Of one step. The three arguments are what differs from the usual answer."""
    fresh = "new " + client.partition(" ")[2]
    records = [Record([{fresh: USUAL | rival, client: USUAL | own}], [commanded or {}], {fresh: USUAL, client: USUAL})
               for own in (ours, rival, release)]
    return list(Comparison(Plan("web", "move"), *records).verdict.findings)


class OrdinaryTests(unittest.TestCase):
    def test_seeds_reach_every_step(self):
        plans = [draw(seed) for seed in range(100)]
        self.assertEqual({*changes("web"), *events("web")}, {step for plan in plans for step in plan.steps})
        self.assertEqual({""}, {plan.problem() for plan in plans})
        self.assertIn("step 'map apply'", Plan("database", "move; map apply").problem())

    def test_each_aspect_is_compared(self):
        for aspect in ASPECTS:
            self.assertEqual([aspect], findings("kept h2 member", {aspect: "2"}, {}, {}))

    def test_only_tcp_may_keep_an_old_rule(self):
        self.assertEqual(["status"], findings("kept h2 guest", {}, {"status": "403"}, {}))
        self.assertEqual([], findings("kept tcp guest", {}, {"status": "closed"}, {}))

    def test_runtime_state_may_stay_and_must_where_the_release_keeps_it(self):
        self.assertEqual([], findings("new h2 member", {"map": "2"}, {}, {}, {"map": {"2"}}))
        self.assertEqual(["map"], findings("new h2 member", {}, {}, {"map": "2"}, {"map": {"2"}}))

    def test_held_request_must_outlive_what_it_does_elsewhere(self):
        closed = {"status": "closed"}
        self.assertEqual(["ended"], findings("held h2 member", closed, closed, {}))
        self.assertEqual([], findings("held h2 member", closed, closed, closed))

    def test_shutdown_may_end_a_connection_whose_counterpart_is_older_than_a_reload(self):
        def judge(steps, ours, rival):
            """The second step meets the connections on different nodes, so only the third is compared."""
            records = [Record([{"new tcp member": USUAL, "kept tcp member": USUAL | answer}
                               for answer in ({"node": node}, {"connection": second}, {"connection": third})], [{}] * 3)
                       for node, second, third in (("passive", ours, "new"), ("active", rival, "kept"))]
            return list(Comparison(Plan("database", steps), *records, records[0]).verdict.findings)

        steps = "rule reload; reboot_passive; maintenance socket"
        self.assertEqual([], judge(steps, ours="new", rival="kept"))
        self.assertEqual(["ended"], judge(steps, ours="new", rival="new"))
        self.assertEqual(["ended"], judge(steps, ours="kept", rival="kept"))
        self.assertEqual(["ended"], judge("touch; reboot_passive; maintenance socket", ours="new", rival="kept"))
        self.assertEqual(["ended"], judge("rule reload; reboot_passive; touch", ours="new", rival="kept"))
