"""Each way in which a feed can be wrong is found."""

import unittest

import falsified
from synthetic import Synthetic


class Events(falsified.Case):
    checker = "events"

    @classmethod
    def setUpClass(cls):
        cls.golden = Synthetic(1, operations=500, holds=0.4)

    def test_good_feeds_pass(self):
        self.assertGreater(self.passes()["balances_compared"], 10)

    def test_a_gap_between_two_connections(self):
        del self.values("feed")[1]["seqs"][0]
        self.refused("was told seq")

    def test_an_event_twice(self):
        first, second = self.values("feed")[:2]
        second["seqs"].insert(0, first["seqs"][-1])
        self.refused(r"was told seq (\d+) after \1")

    def test_a_feed_that_ends_early(self):
        self.values("feed")[2]["seqs"].pop()
        self.refused("n1 came only to")

    def test_two_nodes_tell_different_events(self):
        self.values("feed")[3]["differing"].append({**self.values("event")[5], "id": "other"})
        self.refused("another event at seq 6")

    def test_a_good_cursor_is_refused(self):
        self.values("feed")[2]["refused"] = "cursor_foreign"
        self.refused("cursor_foreign")

    def test_all_are_told_a_wrong_amount(self):
        self.values("event", type="payment.posted")[9]["legs"][0]["amount"] += "0"
        self.refused("add up to")

    def test_the_end_of_a_hold_names_another(self):
        self.values("event", type="payment.expired")[0]["original"] = "other"
        self.refused("add up to")

    def test_all_are_told_another_refusal_than_the_client(self):
        self.values("event", type="payment.refused")[0]["error"]["data"]["code"] = "other"
        self.refused("a client was told")

    def test_feeds_that_prove_too_little(self):
        for feed in self.values("feed"):
            feed.update(node="n1", way="poll")
        self.records = [record for record in self.records if record["f"] != "event"]
        for why in ("by way of stream", "from one node to another", "no balance"):
            self.doubted(why)


if __name__ == "__main__":
    unittest.main()
