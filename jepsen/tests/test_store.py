"""What the store keeps."""

import os
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen import store  # noqa: E402


class Store(unittest.TestCase):
    def test_the_newest_of_each_kind_and_the_young_stay(self):
        with tempfile.TemporaryDirectory() as base:
            old = time.time() - 2 * store.YOUNG_S
            for number in range(2 * store.KEPT + 20):
                directory = os.path.join(base, f"name{number % 3}", f"20260101T{number:06d}.000Z")
                os.makedirs(directory)
                if number % 2:  # the others never ended
                    with open(os.path.join(directory, "results.json"), "w", encoding="utf-8") as f:
                        f.write('{"valid": true}')
                os.utime(directory, (old, old) if number != 4 else None)
            os.symlink("name0/20260101T000000.000Z", os.path.join(base, "latest"))
            self.assertEqual(store.prune(base), 19)
            left = sorted(int(stamp[9:15]) for name in ("name0", "name1", "name2")
                          for stamp in os.listdir(os.path.join(base, name)))
            self.assertEqual(left, [4, *range(20, 2 * store.KEPT + 20)])


if __name__ == "__main__":
    unittest.main()
