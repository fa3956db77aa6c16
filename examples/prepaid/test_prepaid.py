"""Each test gets its own empty ledger. Run them with `python3 -m unittest` in this directory."""
import unittest
from datetime import datetime, timezone
from uuid import uuid4

from alerts import low_balances
from payledger import Client, Refused, new_key
from payledger.testing import start_ledger
from prepaid import PROMOTIONS, UNUSED, USAGE, Prepaid, set_up


def day(month, number):
    return datetime(2100, month, number, tzinfo=timezone.utc)


class PrepaidTest(unittest.TestCase):
    def setUp(self):
        self.ledger = self.enterContext(start_ledger())
        self.admin = self.ledger.client
        self.admin.cluster.clock(advance_to=day(1, 2))
        self.client = self.connect(set_up(self.admin))
        self.service = Prepaid(self.client, uuid4())
        for _ in range(2):  # every call is safe to repeat
            self.service.add_customer("acme")
            self.service.renew_plan("acme", 2100, 1, 2000)
            self.service.sell_pack("acme", "ch_1", 3000, day(7, 1))
            self.service.promote("acme", "welcome", 500, day(1, 15))
            self.service.top_up("acme", "ch_2", 1000)

    def connect(self, key):
        return self.enterContext(Client.with_key(key, self.ledger.url))

    def serve(self, request, estimate, cost, team=None):
        self.service.reserve("acme", request, estimate, team)
        for _ in range(2):
            self.service.settle(request, cost)

    def refused(self, code, *request):
        with self.assertRaises(Refused) as caught:
            self.service.reserve("acme", *request)
        self.assertEqual(caught.exception.code, code)

    def posted(self, *accounts):
        return [self.admin.account.get(id=one)["posted"] for one in accounts]

    def wait_for_expiries(self, count):
        events = self.client.follow(from_=0, types=["payment.posted"])
        expiries = (event for event in events if event.get("kind") == "expiry")
        for _ in range(count):
            next(expiries)

    def test_the_credit_that_ends_first_pays_first(self):
        self.serve("r1", 1000, 800)
        credit = {one["id"].split(":")[2]: one["posted"]
                  for one in self.client.account.list(main="customer:acme")}
        self.assertEqual(credit, {"promotion": 0, "plan": 1700, "pack": 3000})
        self.service.reserve("acme", "r2", 5000)
        self.assertEqual(self.service.balance("acme"), (0, 700))
        self.refused("insufficient_funds", "r3", 701)
        self.service.cancel("r2")
        self.assertEqual(self.service.balance("acme"), (4700, 1000))

    def test_unused_credit_expires_and_the_next_month_has_its_own(self):
        self.serve("r1", 200, 200)
        self.admin.cluster.clock(advance_to=day(2, 1))
        self.service.renew_plan("acme", 2100, 2, 2000)
        self.assertEqual(self.service.balance("acme"), (5000, 1000))
        self.wait_for_expiries(2)
        self.assertEqual(self.posted(USAGE, UNUSED, PROMOTIONS), [200, 2000, 200])

    def test_a_cost_above_the_estimate_takes_credit_then_cash_and_then_makes_a_debt(self):
        self.serve("r1", 100, 5600)
        self.assertEqual(self.service.balance("acme"), (0, 900))
        self.serve("r2", 900, 1000)
        self.assertEqual(self.service.balance("acme"), (0, -100))
        self.refused("insufficient_funds", "r3", 1)

    def test_a_team_budget_counts_the_real_cost_and_keeps_its_count(self):
        key, fingerprint = new_key()
        self.service.add_team("acme", "search", fingerprint, 5000)
        team = self.connect(key)
        self.serve("r1", 4000, 1000, team)
        self.serve("r2", 1000, 3000, team)
        self.refused("limit_exceeded", "r3", 1001, team)
        self.service.set_budget("acme", "search", 2000)
        self.refused("limit_exceeded", "r4", 1, team)
        self.service.set_budget("acme", "search", 4500)
        self.refused("limit_exceeded", "r5", 501, team)
        self.serve("r6", 500, 500, team)

    def test_a_refund_after_the_expiry_turns_no_credit_into_cash(self):
        self.serve("r1", 6000, 6000)
        self.admin.cluster.clock(advance_to=day(2, 1))
        for _ in range(2):
            self.service.refund("r1", "t1", 600)
        self.assertEqual(self.service.balance("acme"), (100, 1000))
        self.service.refund("r1", "t2", 5400)
        self.assertEqual(self.service.balance("acme"), (3000, 1000))
        self.wait_for_expiries(2)
        self.assertEqual(self.posted(USAGE, UNUSED, PROMOTIONS), [0, 2000, 0])

    def test_a_charge_or_an_expiry_raises_one_alert(self):
        self.serve("r1", 100, 100)
        self.admin.cluster.clock(advance_to=day(2, 1))
        self.wait_for_expiries(2)
        self.serve("r2", 100, 100)
        self.service.renew_plan("acme", 2100, 2, 2000)
        self.serve("r3", 100, 100)
        self.serve("r4", 900, 900)
        events = self.client.event.list(accounts=["customer:*"])
        self.assertEqual(list(low_balances(events, 5000)), [("acme", 4000), ("acme", 4900)])
