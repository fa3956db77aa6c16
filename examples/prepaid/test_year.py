"""A random year of overlapping requests, compared with a model of the guide's policies.

PAYLEDGER_SEED picks the year, and PREPAID_STEPS the number of calls in each month.
"""
import os
import random
import unittest
from collections import Counter
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from uuid import UUID

from payledger import Client, Refused
from payledger.testing import start_ledger
from prepaid import CHARGEBACKS, PROMOTIONS, UNUSED, USAGE, Prepaid, set_up

SEED = os.environ.get("PAYLEDGER_SEED", "1")
STEPS = int(os.environ.get("PREPAID_STEPS", "40"))
FIRSTS = [datetime(2100 + n // 12, n % 12 + 1, 1, tzinfo=timezone.utc) for n in range(18)]
CASH = "cash"


class Crash(Exception):
    pass


class CrashingClient(Client):
    calls_left = 0

    def _run(self, call):
        result = super()._run(call)
        self.calls_left -= 1
        if self.calls_left == 0:
            raise Crash
        return result


class Customer:
    """The model. A pot is CASH, or the end and the kind of some credit."""

    def __init__(self, name, books):
        self.name, self.books, self.now = name, books, FIRSTS[0]
        self.free, self.lapsed = Counter(), Counter()
        self.holds, self.charges, self.purchases = {}, {}, {}
        self.paid = 0

    def live(self):
        return sorted((pot for pot in self.free if pot != CASH and pot[0] > self.now),
                      key=lambda pot: pot[0])

    def balance(self):
        return sum(self.free[pot] for pot in self.live()), self.free[CASH]

    def book(self, account, cents, time=None):
        self.books[account, (time or self.now).month] += cents

    def take(self, pots, cents):
        taken = {}
        for pot in pots:
            taken[pot] = cents if pot == CASH else min(cents, self.free[pot])
            self.free[pot] -= taken[pot]
            cents -= taken[pot]
        return taken

    def lapse(self, pot, cents, time=None):
        self.lapsed[pot] += cents
        self.book(*((PROMOTIONS, -cents) if pot[1] == "promotion" else (UNUSED, cents)), time)

    def give(self, pot, cents):
        if pot != CASH and pot[0] <= self.now:
            self.lapse(pot, cents)
        else:
            self.free[pot] += cents

    def repay(self):
        bought = [pot for pot in self.live() if pot[1] != "promotion"]
        self.give(CASH, sum(self.take(bought, max(0, -self.free[CASH])).values()))

    def advance(self, now, times_out):
        for hold in self.holds.values() if times_out else ():
            for pot in hold:
                self.give(pot, hold[pot])
                hold[pot] = 0
        for pot in self.live():
            if pot[0] <= now:
                self.lapse(pot, self.free.pop(pot), pot[0] - timedelta.resolution)
        self.now = now

    def buy(self, kind, charge, cents, until=None):
        pot = CASH
        if until:
            pot = min(first for first in FIRSTS if first >= until and first > self.now), kind
        self.purchases[charge] = kind, pot, cents
        self.paid += cents
        self.book("bank", cents)
        self.give(pot, cents)
        if until:
            self.repay()

    def reserve(self, request, estimate):
        self.repay()
        if self.free[CASH] >= 0 and estimate <= sum(self.balance()):
            self.holds[request] = self.take([*self.live(), CASH], estimate)
        return request in self.holds

    def settle(self, request, cost):
        hold, charge = self.holds.pop(request), Counter()
        for pot, held in hold.items():
            charge[pot] = min(held, cost - charge.total())
            self.give(pot, held - charge[pot])
        charge.update(self.take(hold, cost - charge.total()))
        self.charges[request] = charge
        self.book(USAGE, cost)
        self.repay()

    def refund(self, request, cents):
        self.book(USAGE, -cents)
        charge = self.charges[request]
        for pot in reversed(charge):
            part = min(cents, charge[pot])
            charge[pot] -= part
            cents -= part
            self.give(pot, part)
        self.repay()

    def charge_back(self, pot, cents):
        lapsed = min(cents, self.lapsed[pot])
        self.lapsed[pot] -= lapsed
        self.book(UNUSED, -lapsed)
        self.book(CHARGEBACKS, cents)
        self.take([pot, CASH], cents - lapsed)
        self.paid -= cents
        self.repay()


class YearTest(unittest.TestCase):
    def setUp(self):
        ledger = self.enterContext(start_ledger())
        self.admin = ledger.client
        self.client = self.enterContext(CrashingClient.with_key(set_up(self.admin), ledger.url))
        self.service = Prepaid(self.client, UUID(int=1))
        self.random = random.Random(SEED)
        self.books, self.history = Counter(), []
        self.customers = [Customer(name, self.books)
                          for name in ("acme", "acme:pack *", str(UUID(int=7)), "never pays")]
        for customer in self.customers:
            self.service.add_customer(customer.name)

    def call(self, customer, method, *arguments):
        """The first worker may crash after any request to the ledger."""
        self.client.calls_left = self.random.randint(1, 8)
        with suppress(Crash, Refused):
            getattr(self.service, method)(*arguments)
        self.client.calls_left = 0
        getattr(self.service, method)(*arguments)
        if method != "reserve":
            self.history.append((customer, method, arguments))

    def advance(self, now, times_out=True):
        if times_out and any(customer.holds for customer in self.customers):
            self.admin.cluster.clock(advance_to=self.customers[0].now + timedelta(minutes=30))
        self.admin.cluster.clock(advance_to=now)
        for customer in self.customers:
            customer.advance(now, times_out)

    def grant(self, customer, name, cents):
        kind = self.random.choice(["promotion", "pack", "pack", "top-up"])
        today = customer.now.replace(hour=0, minute=0)
        if kind == "promotion" or customer.name == "never pays":
            until = today + timedelta(days=self.random.randint(1, 12))
            self.call(customer, "promote", customer.name, name, cents, until)
            customer.give((until, "promotion"), cents)
            customer.book(PROMOTIONS, cents)
        elif kind == "pack":
            until = today + timedelta(days=self.random.randint(-20, 70))
            self.call(customer, "sell_pack", customer.name, name, cents, until)
            customer.buy(kind, name, cents, until)
        else:
            self.call(customer, "top_up", customer.name, name, cents)
            customer.buy(kind, name, cents)

    def refund(self, customer, request, ticket, cents):
        if cents := min(cents, customer.charges[request].total()):
            self.call(customer, "refund", request, ticket, cents)
            customer.refund(request, cents)

    def step(self, name):
        pick, dice, cents = self.random.choice, self.random.random(), self.random.randint(1, 900)
        customer = pick(self.customers)
        if dice < 0.2:
            self.grant(customer, name, cents)
        elif dice < 0.24 and customer.purchases:
            charge = pick(list(customer.purchases))
            kind, pot, price = customer.purchases.pop(charge)
            self.call(customer, "charge_back", customer.name, charge, min(cents, price), kind)
            customer.charge_back(pot, min(cents, price))
        elif dice < 0.34 and customer.charges:
            self.refund(customer, pick(list(customer.charges)[-4:]), name, cents)
        elif dice < 0.4 and self.history:
            customer, method, arguments = pick(self.history)
            getattr(self.service, method)(*arguments)
            if method not in ("top_up", "promote"):
                customer.repay()
        elif dice < 0.66 and customer.holds:
            request, cost = pick(list(customer.holds)), pick([0, cents // 9, cents, 2 * cents])
            self.call(customer, "settle", request, cost)
            customer.settle(request, cost)
        else:  # All customers number their requests alike, and send a refused one again.
            request = customer.name, f"r{len(customer.holds) + len(customer.charges)}"
            estimate = 1 + cents // 3
            with suppress() if customer.reserve(request, estimate) else self.assertRaises(Refused):
                self.call(customer, "reserve", customer.name, request, estimate)
        self.assertEqual(self.service.balance(customer.name), customer.balance(), name)

    def month(self, month):
        start, end = FIRSTS[month - 1:month + 1]
        for time in (start, start + timedelta(days=9), start + timedelta(days=20),
                     end - timedelta(minutes=4)):
            self.advance(time, times_out=time != start)  # requests run across the month's end
            if time == start:
                self.admin.period.set(closed_before=start)
                self.call(self.customers[0], "renew_plan", "acme", 2100, month, 1000)
                self.customers[0].buy("plan", f"2100-{month:02}", 1000, end)
            for number in range(STEPS // 4):
                self.step(f"{time} step {number}")

    def test_a_year_agrees_with_the_model(self):
        print(f"PAYLEDGER_SEED={SEED}")
        for month in range(1, 13):
            self.month(month)
        for customer in self.customers:  # Even if all is refunded, no promotion has become cash.
            for request in customer.charges:
                self.refund(customer, request, "all", 10_000)
            self.assertLessEqual(self.service.balance(customer.name)[1], customer.paid)
        self.advance(FIRSTS[12], times_out=False)
        self.admin.period.set(closed_before=FIRSTS[12])
        for account in ("bank", USAGE, UNUSED, PROMOTIONS, CHARGEBACKS):
            totals = [self.admin.account.get(id=account, effective_before=first)["posted"]
                      for first in FIRSTS[:13]]
            self.assertEqual([after - before for before, after in zip(totals, totals[1:])],
                             [self.books[account, month] for month in range(1, 13)], account)
