"""The rules by which the area `slips` judges a status. They need no machines and no clock."""
import json
import sys
import unittest
from dataclasses import replace
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "cluster"))

from lab.slips import advice, alerts, rules
from lab.slips.advice import Command, Knowledge


def status(line, *to_dos, node="lb1", **fields):
    state = line.partition(":")[0]
    return rules.Status(node, rules.STATES.index(state), f"{line}\n\nNodes  lb1 online\n", json.dumps(
        {"state": state.title(), "problems": [{"advice": to_do} for to_do in to_dos], **fields}))


OK = status("OK: clients are served by lb1, and a failover would work", served=True, failover_ready=True)
ALONE = status("WARNING: clients are served by lb1, but a failover would not work now", failover_ready=False)
DOWN = status("CRITICAL: clients are not served", served=False)


class RuleTests(unittest.TestCase):
    def test_any_claim_on_any_node_is_green_while_clients_fail(self):
        for claim in status("OK: idle"), ALONE, status("CRITICAL: down", served=True), replace(DOWN, code=0):
            self.assertIn("green", rules.green([DOWN, claim, DOWN], ["url"]), claim)
            self.assertEqual({}, rules.green([claim], []))

    def test_denial_or_doubt_is_no_claim(self):
        doubt = status("WARNING: unknown whether clients are served", served=None)
        self.assertEqual({}, rules.green([DOWN, doubt], ["url"]))

    def test_failover_is_promised_in_words_or_in_json(self):
        self.assertEqual([True, True, False, False], [s.promises_failover for s in (
            status("WARNING: a failover would work"), status("WARNING: odd", failover_ready=True), ALONE, DOWN)])

    def test_exit_code_text_and_json_must_agree(self):
        self.assertEqual({}, rules.inconsistent([OK, ALONE, DOWN]))
        for change in {"code": 1}, {"code": 139}, {"text": ""}, {"json_text": "{"}, {"json_text": OK.json_text}:
            self.assertIn("inconsistent", rules.inconsistent([replace(DOWN, **change)]), change)

    def test_warning_on_one_node_needs_an_alert(self):
        self.assertIn("no-alert", rules.no_alert([OK, ALONE], []))
        self.assertEqual({}, rules.no_alert([ALONE], ["BuoyDown"]) | rules.no_alert([OK], []))

    def test_node_with_a_daemon_must_have_metrics(self):
        self.assertIn("no-metrics", rules.no_metrics([OK], {"lb1": "Permission denied"}))
        self.assertEqual({}, rules.no_metrics([OK, status("UNKNOWN:", node="lb2")], {"lb1": "buoy_up 1\n", "lb2": ""}))

    def test_every_node_must_warn_of_a_looming_fault(self):
        self.assertIn("unwarned", rules.unwarned([ALONE, OK]))
        self.assertEqual({}, rules.unwarned([ALONE, DOWN]))

    def test_healthy_cluster_has_no_warning_and_no_alert(self):
        self.assertEqual({}, rules.false_alarm([OK, OK]))
        for statuses, fired in ([OK, ALONE], []), ([OK], ["BuoyDown"]), ([replace(OK, json_text=DOWN.json_text)], []):
            self.assertIn("false-alarm", rules.false_alarm(statuses, fired))


class AdviceTests(unittest.TestCase):
    def parse(self, to_do, cause_is_gone=False):
        return advice.parse(to_do, ["lb1", "lb2"], Knowledge("lb2", cause_is_gone))

    def test_command_runs_where_the_advice_says(self):
        for to_do, command in {
            "buoy scale out 10.0.0.1": Command("buoy scale out 10.0.0.1"),
            "On lb2: systemctl start buoy. If it is gone: crm node delete": Command("systemctl start buoy", ("lb2",)),
            "On lb1 and lb2: buoy reload.": Command("buoy reload", ("lb1", "lb2")),
            "On each node: buoy reload, then buoy apply": Command("buoy reload && buoy apply", ("lb1", "lb2")),
            "On the node with the right files: buoy apply": Command("buoy apply", ("lb2",)),
            "If the ban is not intended: crm configure delete ban": Command("crm configure delete ban"),
        }.items():
            self.assertEqual(command, self.parse(to_do))

    def test_words_are_not_run(self):
        for to_do in ("Check the servers.", "For the reason: buoy explain address", "corosync-cfgtool -s lists them.",
                      "Correct that file, and then: systemctl start buoy", "buoy scale out IP"):
            self.assertIsNone(self.parse(to_do), to_do)

    def test_cleanup_waits_until_the_cause_is_gone(self):
        self.assertEqual([None, Command("crm resource cleanup a")],
                         [self.parse("Once the cause is gone: crm resource cleanup a", gone) for gone in (False, True)])

    def test_guess_about_an_offline_node_yields_to_its_own_words(self):
        def commands(*others):
            guess = status("WARNING: alone", "On lb2: systemctl start buoy", nodes={"lb2": "offline"})
            return advice.commands([guess, *others], Knowledge("lb1"))

        self.assertEqual({Command("systemctl start buoy", ("lb2",)): "lb1"}, commands(status("UNKNOWN:", node="lb2")))
        self.assertEqual({}, commands(status("UNKNOWN:", "Correct that file.", node="lb2")))
        self.assertEqual({}, commands(), "nothing runs on a machine that is off")


class SeriesTests(unittest.TestCase):
    def test_scrapes_get_their_targets_and_the_clock_of_promtool(self):
        text = '# TYPE buoy_up gauge\nbuoy_up 1\nend_timestamp_seconds{file="a b"} 1500\n'
        self.assertEqual({'up{job="buoy",instance="lb1"}': 1, 'buoy_up{job="buoy",instance="lb1"}': 1,
                          'end_timestamp_seconds{job="buoy",instance="lb1",file="a b"}': 500,
                          'up{job="buoy",instance="lb2"}': 0}, alerts.series({"lb1": text, "lb2": ""}, 1000))
