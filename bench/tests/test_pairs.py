"""bench/run loads, postgres and scale: the order of rounds, ratios and publishing."""

import os
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from compare import loads, pairs, publish, tigerbeetle, workspace  # noqa: E402

MACHINE = {"cpu": "x", "cores": 2, "memory_mib": 1, "system": "Debian", "kernel": "6",
           "disk": "ext4", "busy_share": 0.0, "versions": {}}


def measured(names, ours, other):
    """Runs three pairs on systems that return these rates; also returns who ran, in order."""
    order = []
    systems = {pairs.OURS: mock.Mock(rates=iter(ours)), pairs.OTHER: mock.Mock(rates=iter(other))}

    def measure(_space, system, _load, **_options):
        order.append(pairs.OURS if system is systems[pairs.OURS] else pairs.OTHER)
        rate = next(system.rates)
        return {"result": {"payments_per_s": rate, "latency_us": {"p50": 1e6 / rate, "p99": 9000}}}

    content = {"kind": "loads", "pairs": 3, "seconds": 1, "rounds": [], "machine": MACHINE,
               "command": "bench/run loads", "started": "today"}
    with mock.patch("compare.rounds.measure", measure), mock.patch("compare.rounds.say"):
        pairs.run(None, {which: (lambda one=one: one) for which, one in systems.items()},
                  loads.chosen(loads.LOADS, names), content, lambda _: None)
    for system in systems.values():
        system.close.assert_called_once()
    return content, order


class Pairs(unittest.TestCase):
    def test_sides_alternate_and_the_ratio_is_the_median_of_the_pairs(self):
        content, order = measured(["pool-8"], [400, 1000, 700], [100, 500, 200])
        self.assertEqual(order, ["ours", "other", "other", "ours", "ours", "other"])
        self.assertRegex(pairs.ratios_text(content), r" 3\.50 \|.* 4\.00 2\.00 3\.50 \|")

    def test_a_polled_cluster_is_paired_with_itself(self):
        content, order = measured(["polled"], [80, 100, 100, 80, 80, 100], [])
        self.assertEqual(set(order), {"ours"})
        self.assertIn("0.80 0.80 0.80", pairs.ratios_text(content))

    def test_a_load_beside_a_rival_is_published_once(self):
        alone, _ = measured(["pool-2", "alone"], [777] * 3 + [555] * 3, [1] * 6)
        beside, _ = measured(["alone"], [888] * 3, [1] * 3)
        for rival in ("postgres", "tigerbeetle"):
            texts = publish.texts({"loads": alone, rival: {**beside, "kind": rival}})
            page = "".join(texts.values())
            self.assertEqual([rate in page for rate in (" 555 |", " 777 |", " 888 |")],
                             [True, False, True])

    def test_a_ratio_to_a_rival_has_its_range(self):
        beside, _ = measured(["alone"], [888] * 3, [444, 222, 888])
        texts = publish.texts({rival: {**beside, "kind": rival} for rival in pairs.RIVALS})
        page = "".join(texts.values())
        self.assertEqual((page.count(" 888 |"), page.count(" 2.00 (1.00 to 4.00) |")), (2, 2))

    def test_tigerbeetle_is_published_with_and_without_history(self):
        beside, _ = measured(["full"], [900] * 3, [225] * 3)
        beside["rounds"] += [{**row, "side": pairs.NO_HISTORY}
                             for row in measured(["full"], [1] * 3, [300] * 3)[0]["rounds"]
                             if row["side"] == pairs.OTHER]
        self.assertRegex(pairs.rival_text({**beside, "kind": "tigerbeetle"}),
                         r" 900 \| +225 \| +4\.00 [^|]*\| +300 \| +3\.00 ")

    def test_a_group_has_one_network_and_one_disk(self):
        for known in loads.KINDS.values():
            setups = {(load.group, load.round_trip_ms, load.flush_ms) for load in known}
            self.assertEqual(len(setups), len({load.group for load in known}))

    def test_tigerbeetles_report_is_read_or_rejected(self):
        text = "load accepted = 512 tx/s\nbatch latency p50  = 3 ms\nbatch latency p99  = 40 ms\n"
        result = tigerbeetle.read_report(text)
        self.assertEqual((result["payments_per_s"], result["latency_us"]),
                         (512, {"p50": 3000, "p99": 40000}))
        with self.assertRaisesRegex(workspace.Failed, "cannot read"):
            tigerbeetle.read_report(text.replace("accepted", "offered"))

    def test_an_unknown_load_is_named(self):
        with self.assertRaisesRegex(workspace.Failed, "no load pool-3"):
            loads.chosen(loads.LOADS, ["pool-3"])

    def test_the_page_gets_only_the_current_figures(self):
        content, _ = measured(["pool-8"], [777] * 3, [123] * 3)
        with open(publish.PAGE, encoding="utf-8") as file:
            page = publish.replace(file.read(), "network", "stale figures")
        with tempfile.NamedTemporaryFile("w+", encoding="utf-8") as file, \
                mock.patch.object(publish, "PAGE", file.name):
            file.write(page)
            file.flush()
            publish.publish({"loads": content})
            file.seek(0)
            page = file.read()
        self.assertIn(" 777 |", page)
        self.assertNotIn(" 123 |", page)
        self.assertNotIn("stale figures", page)

    def test_a_run_at_another_commit_names_only_that_commit(self):
        found = {}
        for kind, name, commit in ("loads", "read", "aaa111"), ("postgres", "pool-8", "bbb222"):
            machine = {**MACHINE, "commit": commit, "versions": {"payledger": "payledger 1"}}
            found[kind] = {**measured([name], [7] * 3, [1] * 3)[0], "kind": kind,
                           "machine": machine}
        with open(publish.PAGE, encoding="utf-8") as file:
            page = mock.mock_open(read_data=file.read())
        with mock.patch("builtins.open", page):
            publish.publish(found)
        written = page().write.call_args[0][0]
        self.assertEqual(written.count("Debian, ext4"), 1)
        self.assertIn("At commit bbb222: ", written)
