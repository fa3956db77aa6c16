"""Each test gets its own empty ledger. Run them with `python3 -m unittest` in this directory."""
import sqlite3
import tempfile
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path
from uuid import uuid4

from marketplace import Marketplace, Order
from payledger import Refused
from payledger.testing import start_ledger
from timeline import Timeline

ORDER = Order(7, buyer="carol", seller="sam", prices={"lamp": "19.99", "desk": "60.05"})


class MarketplaceTest(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(start_ledger()).client
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory()), "shop.db")
        self.shop = Marketplace(self.client, uuid4())
        self.shop.set_up()
        self.shop.add_buyer("carol", 4711)
        self.shop.add_seller("sam")
        self.shop.top_up("ch_1", "carol", "100.00")

    def balances(self) -> list[str]:
        return [self.shop.available(one) for one in ("wallet:carol", "seller:sam", "fees", "tax")]

    def connect(self) -> sqlite3.Connection:
        database = sqlite3.connect(self.path)
        self.addCleanup(database.close)
        return database

    def timeline(self) -> list[str]:
        """The order's timeline, as a newly started process finds it."""
        timeline = Timeline(self.client, self.connect())
        timeline.update()
        return timeline.of(ORDER.number)

    def test_repeated_calls_pay_once(self) -> None:
        for _ in range(2):
            self.shop.top_up("ch_1", "carol", "100.00")
            self.shop.sell(ORDER)
            self.shop.pay_out("sam", "2040-01", "70.00")
        self.assertEqual(self.balances(), ["19.96", "0.54", "7.99", "1.51"])
        self.assertEqual(self.shop.available("bank"), "30.00")

    def test_a_declined_order_is_paid_by_one_later_attempt(self) -> None:
        order = Order(7, "carol", "sam", {"sofa": "150.00"})
        with self.assertRaises(Refused):
            self.shop.sell(order)
        self.shop.top_up("ch_2", "carol", "200.00")
        self.shop.sell(order, attempt=2)
        with self.assertRaises(Refused):
            self.shop.sell(order, attempt=3)
        self.assertEqual(self.balances(), ["150.00", "132.15", "15.00", "2.85"])
        self.assertEqual(self.timeline(),
                         ["declined: insufficient_funds", "paid", "declined: reference_conflict"])

    def test_an_order_ships_in_two_parts(self) -> None:
        self.assertTrue(self.shop.reserve(ORDER))
        for _ in range(2):
            self.shop.ship(ORDER, "lamp")
        self.assertEqual(self.balances(), ["19.96", "17.63", "1.99", "0.37"])
        self.shop.ship(ORDER, "desk")
        self.assertEqual(self.balances(), ["19.96", "70.54", "7.99", "1.51"])
        self.assertEqual(self.timeline(), ["reserved", "paid", "paid"])

    def test_only_shipped_items_are_charged_and_refunded(self) -> None:
        self.shop.reserve(ORDER)
        self.shop.ship(ORDER, "lamp")
        self.shop.cancel(ORDER)
        self.assertEqual(self.balances(), ["80.01", "17.63", "1.99", "0.37"])
        with self.assertRaises(Refused):
            self.shop.refund(ORDER, "r1", "60.05", shipped="desk")
        self.shop.refund(ORDER, "r2", "19.99", shipped="lamp")
        self.assertEqual(self.balances(), ["100.00", "0.00", "0.00", "0.00"])
        self.assertEqual(self.timeline(), ["reserved", "paid", "refunded"])

    def test_a_reservation_expires(self) -> None:
        self.shop.reserve(ORDER)
        self.client.cluster.clock(advance_to=datetime.now(timezone.utc) + timedelta(days=8))
        self.assertFalse(self.shop.reserve(ORDER))
        with self.assertRaises(Refused):
            self.shop.ship(ORDER, "lamp")
        self.assertEqual(self.shop.available("wallet:carol"), "100.00")
        self.assertEqual(self.timeline(), ["reserved", "expired", "declined: hold_ended"])

    def test_refunds_leave_no_cent_behind(self) -> None:
        order = Order(8, "carol", "sam", {"chair": "90.00"})
        self.shop.sell(order)
        for case, amount in 2 * [("r1", "33.33"), ("r2", "33.33"), ("r3", "23.34")]:
            self.shop.refund(order, case, amount)
        self.assertEqual(self.balances(), ["100.00", "0.00", "0.00", "0.00"])
        with self.assertRaises(Refused):
            self.shop.refund(order, "r4", "0.01")

    def test_a_wallet_carries_its_customer_number(self) -> None:
        self.assertEqual(self.client.account.get(id="wallet:carol")["metadata"], {"customer": 4711})

    def test_month_end_ignores_later_payments(self) -> None:
        self.shop.add_buyer("dave", 4712)
        self.shop.top_up("ch_2", "dave", "25.00")
        month_end = datetime.now(timezone.utc) + timedelta(days=1)
        self.client.cluster.clock(advance_to=month_end + timedelta(days=1))
        self.shop.sell(ORDER)
        self.assertEqual(self.shop.owed_to_buyers(at=month_end), "125.00")
        self.assertEqual(self.shop.owed_to_buyers(), "44.96")

    def test_a_payout_cannot_exceed_the_earnings(self) -> None:
        self.shop.sell(ORDER)
        with self.assertRaises(Refused) as caught:
            self.shop.pay_out("sam", "2040-01", "70.55")
        self.assertEqual(caught.exception.data["available"], 7054)

    def test_a_full_payout_takes_what_is_there(self) -> None:
        self.shop.sell(ORDER)
        for _ in range(2):
            self.assertEqual(self.shop.pay_out_all("sam", "2040-01"), "70.54")
        self.assertEqual(self.shop.available("seller:sam"), "0.00")

    def test_the_timeline_survives_a_crash(self) -> None:
        self.shop.sell(ORDER)
        self.assertEqual(self.timeline(), ["paid"])
        self.shop.refund(ORDER, "r1", "19.99")
        database = self.connect()
        database.execute("CREATE TEMP TRIGGER crash BEFORE INSERT ON cursors "
                         "BEGIN SELECT RAISE(ABORT, 'crash before the cursor is stored'); END")
        with self.assertRaises(sqlite3.IntegrityError):
            Timeline(self.client, database).update(forever=True)
        self.assertEqual(self.timeline(), ["paid", "refunded"])
