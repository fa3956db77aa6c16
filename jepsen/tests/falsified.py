"""What the tests share that falsify a good history, and want one checker to say why it is wrong."""

import json
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen.checkers import ALL  # noqa: E402
from jepsen.operations import Run  # noqa: E402


class Case(unittest.TestCase):
    """A subclass names its `checker`, and has `golden` with records and settings."""

    def setUp(self):
        self.records = json.loads(json.dumps(self.golden.records))

    def values(self, f, **wanted):
        return [r["value"] for r in self.records
                if r["f"] == f and wanted.items() <= r["value"].items()]

    def judged(self):
        return ALL[self.checker].check(Run(self.records, self.golden.settings))

    def passes(self):
        result = self.judged()
        self.assertEqual((result["errors"], result["doubts"]), ([], []))
        return result

    def refused(self, why):
        self.assertRegex("\n".join(error["text"] for error in self.judged()["errors"]), why)

    def doubted(self, why):
        self.assertRegex("\n".join(self.judged()["doubts"]), why)
