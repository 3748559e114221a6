"""Tests of what judges the promise matrix and the nemesis. They need no machines and no clock."""
import asyncio
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "cluster"))

from lab import known, traffic
from lab.booted import nemesis, site
from lab.booted.verdict import EVENTS, broken, failure, measure, prediction
from lab.faults import FAULTS, parse

BEGAN = 100
REPORT = """What a client notices, at worst
  planned move, cluster stop         nothing: old connections go on, new ones are never refused
  a node dies                        3.08 s (token 3000 ms)
    with ip1 early                   0.38 s (its parameter early_takeover)
  a node receives nothing            6.68 s (token, consensus 3600 ms); an early takeover applies too
  a node's cluster daemon hangs      3.2 s (token, or the address's lease of 1 s)
  the balancer dies                  its restart, some 0.1 s: its death is seen at once
"""


def seen(outage=0, failed=(), connections=()):
    """What a client saw that was served every 10 ms but for the outage."""
    times = [BEGAN - 1 + i / 100 for i in range(1000)]
    return traffic.Seen(
        end=times[-1], interval=0.01, stalls=[], failed=[(BEGAN + at, why) for at, why in failed],
        served={"calm": times, "hit": [t for t in times if not BEGAN < t < BEGAN + outage]},
        connections=[traffic.Lasting(**dict(target="hit", protocol="tcp", kind="echo") | c) for c in connections])


def verdict(event, predicted=None, witness=False, slow=False, two_owners=0, **what):
    figures = measure(seen(**what), BEGAN, lambda protocol: protocol == "tcp", two_owners)
    return broken(figures, EVENTS[event], predicted, witness, slow)


class Verdicts(unittest.TestCase):
    def test_a_calm_run_breaks_nothing(self):
        for event in EVENTS:
            self.assertEqual([], verdict(event, 0, connections=[{}]))

    def test_an_outage_is_bounded(self):
        self.assertEqual([], verdict("powercut", outage=0.35))
        self.assertEqual(["outage"], verdict("powercut", outage=0.45))
        self.assertEqual([], verdict("powercut", outage=0.9, witness=True))
        self.assertEqual(["outage"], verdict("standby", outage=0.9, witness=True))

    def test_a_planned_event_gets_a_tenth_of_a_second(self):
        for event in "standby", "poweroff":
            self.assertEqual([[], ["outage"]], [verdict(event, outage=outage) for outage in (0.1, 0.15)])

    def test_a_stall_excuses_only_times(self):
        for promises, stall, kind in [(["outage"], 0.2, known.Void), (["outage"], 0.05, known.Broken),
                                      (["outage", "ended"], 5, known.Broken), (["failed"], 5, known.Broken)]:
            self.assertIs(kind, type(failure(dict.fromkeys(promises, ""), stall)))

    def test_a_service_that_never_returns_is_an_outage(self):
        self.assertEqual(["outage"], verdict("powercut", outage=60))

    def test_requests_may_fail_only_during_the_outage_of_a_crash(self):
        self.assertEqual([], verdict("powercut", failed=[(0.2, "ConnectionResetError")]))
        self.assertEqual([], verdict("powercut", outage=0.9, witness=True, failed=[(0.8, "ConnectionResetError")]))
        self.assertEqual(["failed"], verdict("powercut", outage=0.3, failed=[(3, "ConnectionResetError")]))
        self.assertEqual(["failed"], verdict("poweroff", failed=[(0.2, "ConnectionResetError")]))

    def test_only_unprotected_connections_may_end_with_their_node(self):
        http, tcp = dict(protocol="http", why="ConnectionResetError"), dict(why="ConnectionResetError")
        self.assertEqual([], verdict("poweroff", connections=[http]))
        self.assertEqual(["ended"], verdict("poweroff", connections=[tcp]))
        self.assertEqual(["ended"], verdict("standby", connections=[http]))

    def test_a_connection_hangs_if_it_is_told_late_or_never(self):
        for connection in dict(why="hangs"), dict(why="ConnectionResetError", wait=3):
            connections = [connection | {"protocol": "tls"}]
            self.assertEqual(["hanging"], verdict("powercut", outage=0.3, connections=connections))

    def test_two_owners_and_wrong_bytes_show(self):
        self.assertEqual(["two-owners"], verdict("active-in", two_owners=0.2))
        self.assertEqual(["wrong-bytes"], verdict("powercut", failed=[(0, "WrongBytes")]))

    def test_a_wrong_prediction_is_a_failure_of_its_own(self):
        self.assertEqual(["outage"], verdict("powercut", 3.08, outage=3))
        self.assertEqual(["outage", "prediction"], verdict("powercut", 0.38, outage=3))
        self.assertEqual(["ended", "prediction"], verdict("standby", 0, connections=[dict(why="OSError")]))

    def test_a_slow_configuration_is_held_to_its_prediction(self):
        self.assertEqual([], verdict("powercut", 3.08, slow=True, outage=3))
        self.assertEqual(["prediction"], verdict("powercut", 3.08, slow=True, outage=3.2))
        self.assertEqual(["failed"], verdict("powercut", 1, slow=True, failed=[(5, "OSError")] * 300))
        self.assertEqual(["ended"], verdict("powercut", 3.08, slow=True, connections=[dict(why="OSError")]))
        self.assertEqual(["outage", "prediction"], verdict("standby", 0, slow=True, outage=1))


class Predictions(unittest.TestCase):
    def test_each_event_gets_its_line(self):
        wanted = {"standby": 0, "powercut": 0.38, "kill-daemon": 3.2, "kill-balancer": 0.1, "passive-in": None}
        self.assertEqual(wanted, {event: prediction(REPORT, EVENTS[event]) for event in wanted})

    def test_the_slowest_address_counts(self):
        self.assertEqual(3.08, prediction(REPORT + "    with ip2 early    not possible: why\n", EVENTS["powercut"]))

    def test_a_missing_line_is_an_error(self):
        self.assertRaises(ValueError, prediction, "buoy check: no such file", EVENTS["powercut"])


class Scenarios(unittest.TestCase):
    @staticmethod
    def played(scenario):
        """Each fault begins a second after the one before."""
        steps = parse(scenario, 2)
        for i, step in enumerate(steps):
            step.began, step.ended = BEGAN + i, BEGAN + i + step.seconds
        return steps

    def test_every_drawn_fault_exists(self):
        drawn = {step.fault for seed in range(500) for step in parse(nemesis.draw(seed, 3), 3)}
        self.assertEqual({"wait", *nemesis.PLANNED, *nemesis.UNPLANNED}, drawn)
        self.assertIs(site.reinstall, FAULTS["reinstall"])

    def test_a_bad_step_is_named(self):
        for step in "powercut C 1", "explode A 1", "wait", "powercut A":
            self.assertRaisesRegex(ValueError, "step 2", parse, f"wait 1; {step}", 2)

    def test_what_is_promised(self):
        for scenario, is_protected, wanted in [
                ("standby A 5", False, True), ("standby A 5; stop B 1", True, False), ("drop_all B 5", False, True),
                ("powercut A 1", True, True), ("powercut A 1", False, False)]:
            self.assertEqual(wanted, nemesis.is_promised(BEGAN - 2, is_protected, self.played(scenario)), scenario)

    def test_two_nodes_that_are_cut_off_keep_connections_only_without_quorum(self):
        steps = self.played("drop_all A 5; drop_all B 5")
        self.assertEqual([True, False], [nemesis.is_promised(BEGAN - 2, True, steps, q) for q in (False, True)])

    def test_a_node_that_is_cut_off_cannot_take_over_from_a_stopped_one(self):
        self.assertEqual([True, False], [nemesis.too_few_nodes(self.played(f"unplug A 5; stop {node} 1"))
                                         for node in "BA"])

    def test_two_owners_last_for_a_lease_only_if_a_daemon_stalls_as_they_meet(self):
        self.assertEqual([1.25, 0.25, 0.25], [nemesis.longest_two_owners(self.played(scenario)) for scenario in (
            "unplug A 2; freeze B 5", "unplug A 5; freeze B 1", "freeze B 5")])


class Bytes(unittest.IsolatedAsyncioTestCase):
    async def test_one_wrong_bit_shows(self):
        connection = traffic._Http1("http@192.0.2.1", "watch", 7)
        connection.reader, connection.exchanges = asyncio.StreamReader(), 1
        data = bytearray(traffic.piece(7, 400))
        data[-1] ^= 1
        connection.reader.feed_data(data)
        await connection.exchange()
        with self.assertRaises(traffic.WrongBytes):
            await connection.exchange()
