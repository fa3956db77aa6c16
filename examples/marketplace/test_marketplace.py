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
        self.shop.add_buyer("carol")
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

    def test_shipping_captures_only_the_shipped_items(self) -> None:
        self.assertTrue(self.shop.reserve(ORDER))
        self.assertEqual(self.balances(), ["19.96", "0.00", "0.00", "0.00"])
        self.shop.ship(ORDER, ["lamp"])
        self.assertEqual(self.balances(), ["80.01", "17.63", "1.99", "0.37"])
        with self.assertRaisesRegex(ValueError, "did not charge for desk"):
            self.shop.refund(ORDER, "desk")
        self.shop.refund(ORDER, "lamp")
        self.assertEqual(self.balances(), ["100.00", "0.00", "0.00", "0.00"])
        self.assertEqual(self.timeline(), ["reserved", "paid", "refunded"])

    def test_a_reservation_expires(self) -> None:
        self.shop.reserve(ORDER)
        self.client.cluster.clock(advance_to=datetime.now(timezone.utc) + timedelta(days=8))
        self.assertFalse(self.shop.reserve(ORDER))
        with self.assertRaises(Refused):
            self.shop.ship(ORDER, ["lamp"])
        self.assertEqual(self.shop.available("wallet:carol"), "100.00")
        self.assertEqual(self.timeline(), ["reserved", "expired", "declined: hold_ended"])

    def test_refunds_leave_no_cent_behind(self) -> None:
        cheap = Order(8, "carol", "sam", {"pin": "0.05", "clip": "0.49"})
        for order in (ORDER, cheap):
            self.shop.sell(order)
            for item in [*order.prices, *order.prices]:
                self.shop.refund(order, item)
        self.assertEqual(self.balances(), ["100.00", "0.00", "0.00", "0.00"])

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
        self.shop.refund(ORDER, "lamp")
        database = self.connect()
        database.execute("CREATE TEMP TRIGGER crash BEFORE INSERT ON cursors "
                         "BEGIN SELECT RAISE(ABORT, 'crash before the cursor is stored'); END")
        with self.assertRaises(sqlite3.IntegrityError):
            Timeline(self.client, database).update(forever=True)
        self.assertEqual(self.timeline(), ["paid", "refunded"])
