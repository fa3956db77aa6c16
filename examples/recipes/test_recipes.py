"""Each test gets its own empty ledger. Run them with `python3 -m unittest` in this directory."""
import sqlite3
import unittest
from datetime import date
from typing import Any
from unittest import mock
from uuid import uuid4

import payouts
from disputes import open_dispute, win_dispute
from orders import Orders
from payledger import Client, OutcomeUnknown, Refused, new_id
from payledger.testing import start_ledger
from tenants import Tenant, add_tenant


class RecipesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.ledger = self.enterContext(start_ledger())
        self.client, self.namespace = self.ledger.client, uuid4()
        self.client.currency.create(code="EUR", scale=2)
        self.client.account.open(id="bank", currency="EUR", normal="debit")
        for name in ("carol", "seller:1", "seller:2", "reserve"):
            self.client.account.open(id=name, currency="EUR")

    def fund(self, account: str, cents: int) -> None:
        self.client.pay(id=new_id(), debit="bank", credit=account, amount=cents)

    def balances(self, *accounts: str) -> list[int]:
        return [self.client.account.get(id=one)["posted"] for one in accounts]

    def lost_response(self) -> Any:
        """Within this block, a payment is executed, but its caller does not learn that."""
        pay = self.client.pay

        def pay_and_fail(**fields: Any) -> None:
            pay(**fields)
            raise OutcomeUnknown("the connection broke", "unreachable")
        return mock.patch.object(self.client, "pay", pay_and_fail)

    def test_orders_and_ledger_agree_after_lost_responses_and_a_restore(self) -> None:
        def states() -> list[str]:
            return [row[0] for row in database.execute("SELECT state FROM orders ORDER BY number")]

        database = sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        orders = Orders(self.client, database)
        self.fund("carol", 100)
        orders.place(1, "carol", "seller:1", 70)
        orders.place(2, "carol", "seller:1", 70)
        with self.lost_response():
            orders.settle()
        orders.try_again(1)  # it is undecided, so it keeps its id
        self.assertEqual((states(), orders.differences()), (["paying", "paying"], {"order 1"}))
        orders.settle()
        self.assertEqual(states(), ["paid", "declined"])
        self.fund("carol", 200)
        orders.try_again(2)
        orders.settle()
        self.assertEqual((states(), orders.differences()), (["paid", "paid"], set()))

        database.execute("DELETE FROM orders WHERE number = 2")  # as after restoring a backup
        self.assertEqual(orders.differences(), {"order 2"})
        orders.place(2, "carol", "seller:1", 70)
        orders.settle()
        self.assertEqual((states(), self.balances("seller:1")), (["paid", "review"], [140]))

    def test_a_won_dispute_returns_what_the_seller_and_the_reserve_paid(self) -> None:
        self.fund("seller:1", 30)
        self.fund("reserve", 500)
        for _ in range(2):
            self.assertEqual(open_dispute(self.client, self.namespace, "7", "seller:1", 100), 70)
        self.assertEqual(self.balances("seller:1", "reserve", "bank"), [0, 430, 430])
        for _ in range(2):
            win_dispute(self.client, self.namespace, "7")
        with self.assertRaises(Refused):
            win_dispute(self.client, self.namespace, "7", attempt=2)
        self.assertEqual(self.balances("seller:1", "reserve", "bank"), [30, 500, 530])

    def test_payouts_survive_a_crash_and_notice_a_missed_run(self) -> None:
        def run_on(day: int) -> list[str]:
            self.client.cluster.clock(advance_to=f"2100-01-0{day}T06:00:00Z")
            return payouts.run(self.client, self.namespace)

        payouts.set_up(self.client, date(2100, 1, 1))
        self.fund("seller:1", 10)
        self.fund("seller:2", 20)
        with self.lost_response(), self.assertRaises(OutcomeUnknown):
            run_on(1)
        self.fund("seller:1", 5)  # after midnight, so it waits for the next day
        self.assertEqual((run_on(1), run_on(1)), ([], []))
        self.assertEqual(self.balances("seller:1", "seller:2", "payouts"), [5, 0, 30])

        self.fund("seller:2", 7)
        self.client.account.update(id="seller:2", state="frozen")
        self.client.cluster.clock(advance_to="2100-01-03T01:00:00Z")
        self.assertEqual(payouts.days_due(self.client), [date(2100, 1, 2), date(2100, 1, 3)])
        self.assertEqual(run_on(3), ["the run of 2100-01-02 was missed",
                                     "payout seller:2 2100-01-03: account_frozen"])
        self.client.account.update(id="seller:2", state="open")
        self.assertEqual((run_on(4), payouts.days_due(self.client)), ([], []))
        self.assertEqual(self.balances("seller:1", "seller:2", "payouts"), [0, 0, 42])

    def test_tenants_share_names_but_no_money(self) -> None:
        for name in ("acme", "acme-2"):
            key = add_tenant(self.client, name)
            client = self.enterContext(Client.with_key(key, self.ledger.url))
            tenant = Tenant(client, name, self.namespace)
            tenant.open("carol")
            tenant.pay("order 1", "bank", "carol", 100)
            self.assertEqual([one["id"] for one in client.account.list()],
                             [f"{name}:bank", f"{name}:carol"])
            self.assertEqual(tenant.imbalance(), 0)
        with self.assertRaises(Refused):
            client.pay(id=new_id(), debit="acme:carol", credit="acme-2:carol", amount=1)
        client.pay(id=new_id(), debit="acme-2:carol", credit="acme:carol", amount=1)
        self.assertEqual(tenant.imbalance(), 1)
        with self.assertRaises(ValueError):
            add_tenant(self.client, "acme:carol")
