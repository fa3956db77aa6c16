"""What is made of a run, and what many runs have to reach together."""

import json
import os
import random
import sys
import tempfile
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.dirname(HERE), HERE]

from jepsen import demo, faults, matrix, report, totals  # noqa: E402
from jepsen.operations import load  # noqa: E402
from synthetic import Synthetic  # noqa: E402
from test_checkers import old_read  # noqa: E402


class Verdicts(unittest.TestCase):
    def test_only_a_valid_run_passes(self):
        row = {"effective_windows": 5, "acknowledged": 9, "first_error": "lost"}
        for valid, slow, start in ((True, False, "PASSED"), (False, False, "FAILED: lost"),
                                   (False, True, "TOO SLOW"), ("unknown", False, "NO VERDICT")):
            results = {"valid": valid, "summary": {**row, "only_slow": slow}}
            self.assertRegex(demo.verdict(results), f"^{start}")


class Reports(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = folder.name

    def _written(self):
        """(results, report) of the stored run."""
        valid = report.write_run(self.path)["valid"]
        with open(os.path.join(self.path, "results.json"), encoding="utf-8") as file:
            results = json.load(file)
        self.assertEqual(results["valid"], valid)
        with open(os.path.join(self.path, "report.txt"), encoding="utf-8") as file:
            return results, file.read()

    def test_a_good_run(self):
        Synthetic(1).save(self.path)
        results, text = self._written()
        self.assertIs(results["summary"]["valid"], True)
        self.assertTrue(text.startswith("valid\n"))
        self.assertIn("window 1 (", text)

    def test_a_bad_run_names_the_operations_of_its_errors(self):
        synthetic = Synthetic(1)
        old_read(synthetic.records, random.Random(1))
        synthetic.save(self.path)
        results, text = self._written()
        self.assertIs(results["valid"], False)
        error = next(r["errors"][0] for r in results["checkers"].values() if r["errors"])
        for line in (error["text"], *error["operations"]):
            self.assertIn(line, text)

    def test_what_can_not_be_judged_is_unknown(self):
        synthetic = Synthetic(1)
        synthetic.records = synthetic.records[:0]
        synthetic.save(self.path)
        self.assertEqual(self._written()[0]["valid"], "unknown")
        os.unlink(os.path.join(self.path, "history.jsonl"))
        with open(os.path.join(self.path, "harness.txt"), "w", encoding="utf-8") as file:
            file.write("it broke")
        results, text = self._written()
        self.assertEqual(results["valid"], "unknown")
        self.assertIn("it broke", text)

    def test_what_a_whole_matrix_has_to_reach(self):
        good = {"valid": True, "acknowledged": 60_000, "effective_windows": 40,
                "leader_changes": 20, "state_transfers": 5, "power_cuts": 10,
                "leader_times_s": [1.0] * 19 + [4.0], "caught_up_s": [1.0]}
        sums = totals.Totals([good, good])
        self.assertEqual(sums.shortfalls(True), [])
        self.assertIn("1.00 s (p95), 4.00 s (max) of 40", sums.sentence())
        for name, value, full in (
                ("acknowledged", 10, True), ("power_cuts", 0, True), ("state_transfers", 0, True),
                ("leader_times_s", [1.0] * 10 + [3.5] * 10, False),
                ("leader_times_s", ["never"], False), ("leader_times_s", [], True),
                ("caught_up_s", [], True)):
            with self.subTest(name=name, value=value):
                bad = {**good, name: value}
                self.assertEqual(len(totals.Totals([bad, bad]).shortfalls(full)) > 0, True)

    def test_only_what_a_busy_machine_may_cause_is_tried_again(self):
        self.assertTrue(matrix.may_run_again({"valid": "unknown"}))
        self.assertTrue(matrix.may_run_again({"valid": False, "only_slow": True}))
        self.assertFalse(matrix.may_run_again({"valid": False, "only_slow": False}))
        self.assertFalse(matrix.may_run_again({"valid": True, "only_slow": False}))

    def test_the_parts_of_a_matrix_have_each_cell_once(self):
        parts = [matrix.matrix_cells(False, 7, f"{number}/3") for number in (1, 2, 3)]
        self.assertCountEqual(sum(parts, []), matrix.matrix_cells(False, 7))
        for full, part in ((False, "0/2"), (False, "3/2"), (False, "1"), (True, "1/2")):
            self.assertRaises(ValueError, matrix.matrix_cells, full, 7, part)

    def test_the_short_matrix_has_each_fault(self):
        named = {name for cell in matrix.SHORT for name in cell.faults.split(",")}
        self.assertEqual(named, {*faults.PLANS, "tasks"})

    def checking_s(self, operations):
        Synthetic(2, operations=operations, threads=16, accounts=20, registers=60).save(self.path)
        begin = time.process_time()
        run = load(self.path)
        self.assertIs(report.check_all(run)["valid"], True)
        self.assertGreater(len(run.ops), operations)
        return time.process_time() - begin

    def test_checking_grows_with_the_history_and_not_with_its_square(self):
        self.assertLess(self.checking_s(15000), 3 * 10 * self.checking_s(1500))


if __name__ == "__main__":
    unittest.main()
