"""A task that fails, and a backup that gives another ledger, are found."""

import unittest

import falsified
from answers import account_row, digest_at
from synthetic import Synthetic


def record(f, value, process="cluster"):
    return {"time": 0, "type": "info", "process": process, "f": f, "value": value}


class Tasks(falsified.Case):
    checker = "tasks"

    @classmethod
    def setUpClass(cls):
        golden = cls.golden = Synthetic(1, operations=300, faults=False)
        ledger = golden.leader_ledger
        seen = [r["value"]["nodes"][0]["seq"] for r in golden.records if r["f"] == "status"]
        for number, seq in enumerate((ledger.seq - 20, ledger.seq)):
            end = {"number": number, "seq": seq, "digest": digest_at(seq)}
            golden.records += [record("backup", {**end, "node": "n1"}), record("restored", {
                **end, "until": seen[3], "earlier": {"seq": seen[3], "digest": digest_at(seen[3])},
                "events": [golden.told[seq - back] for back in range(5)],
                "accounts": [{**account_row(ledger, name), "posted": str(account.at(seq)[0])}
                             for name, account in ledger.accounts.items()]})]
        for number, task in enumerate(("upgrade", "backup")):
            golden.records.append(record(f"start-{task}", {
                "window": number, "fault": task, "stage": "after", "effective": True}, "nemesis"))

    def test_good_backups_pass(self):
        self.assertEqual(self.passes()["restored"], 2)

    def test_a_restore_that_differs(self):
        for why, falsify in (
                ("it ends at", lambda restored: restored.update(seq=1)),
                ("it ends at", lambda restored: restored.update(digest="0")),
                ("an earlier moment", lambda restored: restored["earlier"].update(digest="0")),
                ("does not serve", lambda restored: restored.pop("events")),
                ("another event", lambda restored: restored["events"].pop(2)),
                ("has None", lambda restored: restored["accounts"].pop()),
                ("bank has 1,", lambda restored: restored["accounts"][0].update(posted="1"))):
            with self.subTest(why):
                self.setUp()
                falsify(self.values("restored")[0])
                self.refused(why)

    def test_a_task_that_fails(self):
        self.records.append(record("task-failed", {"task": "join", "text": "65", "slow": False}))
        self.refused("join failed")

    def test_an_upgrade_that_raises_nothing(self):
        self.values("event", type="cluster.upgraded")[0]["type"] = "access.changed"
        self.refused("raised 0 times")

    def test_backups_that_prove_too_little(self):
        self.values("backup")[1].update(self.values("backup")[0], number=2)
        self.doubted("backup 2 .* was not compared")
        self.doubted("no backup added")


if __name__ == "__main__":
    unittest.main()
