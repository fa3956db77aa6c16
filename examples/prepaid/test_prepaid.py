"""Each test gets its own empty ledger. Run them with `python3 -m unittest` in this directory."""
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from unittest import mock
from uuid import uuid4

from alerts import low_balances
from payledger import Client, Refused, new_key
from payledger.testing import start_ledger
from prepaid import PROMOTIONS, TEAM_RATE, UNUSED, USAGE, Prepaid, set_up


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

    def team(self, customer, name):
        key, fingerprint = new_key()
        self.service.add_team(customer, name, fingerprint, 5000)
        return self.connect(key)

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

    def test_a_plan_ends_with_the_month_of_the_books(self):
        with mock.patch("prepaid.ZONE", timezone(timedelta(hours=9))):
            self.service.add_customer("tokyo")
            self.service.renew_plan("tokyo", 2100, 1, 700)
        self.admin.cluster.clock(advance_to=day(2, 2))
        self.wait_for_expiries(3)
        january = self.admin.account.get(id=UNUSED, effective_before="2100-02-01T00:00:00+09:00")
        self.assertEqual(january["posted"], 700)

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
        team = self.team("acme", "search")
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
        for accounts in (["customer:*", "credit:*"], ["customer:*"]):
            events = self.client.event.list(accounts=accounts)
            self.assertEqual(list(low_balances(events, 5000)), [("acme", 4000), ("acme", 4900)])

    def test_a_debt_stops_requests_and_only_a_purchase_repays_it(self):
        team = self.team("acme", "search")
        self.serve("r1", 100, 11500)
        self.service.sell_pack("acme", "ch_3", 500, day(7, 1))
        self.service.promote("acme", "sorry", 9000, day(3, 1))
        self.assertEqual(self.service.balance("acme"), (9000, -4500))
        for client in (None, team):
            self.refused("insufficient_funds", "r2", 1, client)
        self.service.top_up("acme", "ch_4", 4500)
        self.service.reserve("acme", "r2", 1)
        self.service.sell_pack("acme", "ch_5", 700, day(9, 1))
        self.service.settle("r2", 9200)
        self.assertEqual(self.service.balance("acme"), (500, 0))

    def test_names_are_any_text_and_a_customer_cannot_open_its_credit(self):
        for name in (str(uuid4()), "acme:plan", "*", "", "Müller & Söhne", "cs_live_" + "a" * 250):
            self.service.add_customer(name)
            self.service.sell_pack(name, name, 300, day(7, 1))
            self.service.promote(name, name, 200, day(7, 1))
            self.service.reserve(name, (name, "r1"), 10, self.team(name, name))
            self.service.settle((name, "r1"), 50)
            self.service.refund((name, "r1"), "outage", 5)
            self.assertEqual(self.service.balance(name), (455, 0))
        self.service.reserve("*", "r1", 1)
        self.refused("idempotency_mismatch", "r1", 1)
        key, fingerprint = new_key()
        self.admin.user.create(id="customer:acme", role="pay", fingerprint=fingerprint)
        taken = next(iter(self.client.account.list(main="customer:acme")))["id"]
        with self.assertRaisesRegex(Refused, "not_allowed"):
            self.connect(key).account.open(id=taken.replace("2100", "2101"), currency="USD")

    def test_grants_do_not_use_up_the_accounts_nor_a_team_its_rate(self):
        self.team("acme", "search")
        self.assertEqual([one["rate"] for one in self.admin.user.list()], [0, TEAM_RATE])
        for number in range(64):
            self.service.promote("acme", f"p{number}", 1, day(2, 1) + timedelta(days=number))
            self.service.sell_pack("acme", f"p{number}", 1, day(2, 1) + timedelta(days=number))
        self.assertEqual(self.service.balance("acme"), (5500 + 128, 1000))

    def test_a_refused_or_interrupted_call_succeeds_days_later(self):
        self.service.reserve("acme", "r1", 100)
        self.service.reserve("acme", "free", 0)
        self.admin.mandate.update(id="receipts", max=6000)
        calls = [lambda: self.service.sell_pack("acme", "ch_3", 100, day(1, 20)),
                 lambda: self.service.top_up("acme", "ch_4", 10)]
        for call in calls:
            self.assertRaisesRegex(Refused, "limit_exceeded", call)
        self.admin.cluster.clock(advance_to=day(2, 3))
        for call in 2 * calls:
            call()
        self.service.sell_pack("acme", "ch_1", 3000, day(8, 3))
        self.service.settle("free", 0)
        self.serve("r1", 100, 30)
        self.refused("hold_ended", "r1", 100)
        self.assertRaisesRegex(Refused, "idempotency_mismatch", self.service.settle, "r1", 31)
        self.assertEqual(self.service.balance("acme"), (3070, 1010))

    def cost(self, call, *arguments):
        """The number of requests, plus that of the rows in their responses."""
        run, results = self.client._run, []

        def counted(request):
            results.append({})
            results[-1] = run(request)
            return results[-1]
        with mock.patch.object(self.client, "_run", counted):
            call(*arguments)
        return sum(1 + len(one.get("payments", one.get("accounts", ()))) for one in results)

    def test_calls_do_not_read_the_whole_history(self):
        for number in range(24):
            self.refused("insufficient_funds", "big", 7000)
        self.assertLess(self.cost(self.refused, "insufficient_funds", "big", 7000), 20)
        for number in range(24):
            self.admin.pay(id=uuid4(), debit="credit:acme:pack:2100-07-01", credit="chargebacks",
                           amount=1)
            self.service.promote("acme", f"p{number}", 1, day(3, 1) + timedelta(days=31 * number))
        self.admin.cluster.clock(advance_to=day(7, 1))
        self.assertLess(self.cost(self.service.charge_back, "acme", "ch_1", 3000), 20)
        self.service.charge_back("acme", "ch_2", 1000, "top-up")
        self.assertEqual(self.service.balance("acme")[1], -24)
        self.assertLess(self.cost(self.refused, "insufficient_funds", "r1", 1), 20)

    def test_late_usage_is_dated_back_unless_its_month_is_closed(self):
        for request in ("r1", "r2"):
            self.service.reserve("acme", request, 100)
        self.admin.cluster.clock(advance_to=day(2, 2))
        self.service.settle("r1", 70, used_at=day(1, 2))
        self.admin.period.set(closed_before=day(2, 1))
        for request in ("r1", "r2", "r2"):
            self.service.settle(request, 70, used_at=day(1, 2))
        self.assertEqual(self.admin.account.get(id=USAGE, effective_before=day(2, 1))["posted"], 70)
        self.assertEqual(self.service.balance("acme"), (2860, 1000))

    def test_workers_that_race_book_everything_once(self):
        def at_once(call, *arguments):
            for future in [workers.submit(call, *arguments) for _ in range(4)]:
                future.result()
        workers = self.enterContext(ThreadPoolExecutor(4))
        at_once(self.service.reserve, "acme", "r1", 100)
        at_once(self.service.settle, "r1", 6600)
        at_once(self.service.sell_pack, "acme", "ch_3", 5000, day(9, 1))
        self.assertEqual(self.service.balance("acme"), (4900, 0))
        at_once(self.service.charge_back, "acme", "ch_1", 3000)
        self.assertEqual(self.service.balance("acme"), (1900, 0))
        at_once(self.service.charge_back, "acme", "ch_3", 5000)
        at_once(self.service.refund, "r1", "t1", 1200)
        self.assertEqual(self.service.balance("acme"), (0, -1900))
