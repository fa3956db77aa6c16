"""Each way of spending or expiring the wrong credit is found."""

import itertools
import unittest

import falsified
from answers import iso

SECOND = 1_000_000_000


class Story:
    """cust has 100 of cash, 30 of `late`, which ends after 9 s, and 20 of `soon`, after 5 s."""

    settings = {"nodes": [], "workload": "credit"}

    def __init__(self):
        self.records, self.seq, self.now = [], 0, 0
        self.ids = map(str, itertools.count())
        self.event("rule.created", id="cust", max="200")
        self.pay("bank", "cust", 100)
        for name, seconds, amount in (("late", 9, 30), ("soon", 5, 20)):
            self.event("account.opened", id=name, main="cust", pays="shop", expires_to="unused",
                       expires_at=iso(seconds * SECOND))
            self.pay("bank", name, amount)

    def record(self, **fields):
        self.records.append({"index": len(self.records), "time": len(self.records), **fields})

    def event(self, what, **fields):
        self.seq += 1
        self.record(process="cluster", f="event",
                    value={"type": what, "seq": self.seq, "time": iso(self.now), **fields})

    def post(self, params, legs, **fields):
        identity = next(self.ids)
        self.event("payment.posted", id=identity, **fields,
                   legs=[{"debit": d, "credit": c, "amount": str(a)} for d, c, a in legs])
        if params is not None:
            begun = {"process": 0, "f": "transfer", "value": {"id": identity, **params}}
            self.record(type="invoke", **begun)
            self.record(type="info", error={"code": "timeout"}, **begun)
        return identity

    def pay(self, debit, credit, amount):
        self.post({"debit": debit, "credit": credit, "amount": str(amount)},
                  [(debit, credit, amount)])

    def buy(self, payee="shop", **taken):
        params = {"debit": "cust", "credit": payee, "amount": str(sum(taken.values())),
                  "use_expiring": True}
        return self.post(params, [(name, payee, amount) for name, amount in taken.items()])

    def refund(self, purchase, **returned):
        self.post({"refund": purchase, "amount": str(sum(returned.values()))},
                  [("shop", name, amount) for name, amount in returned.items()], kind="refund")

    def expire(self, name, amount):
        self.post(None, [(name, "unused", amount), ("cust", "unused", 0)], kind="expiry")


class Credit(falsified.Case):
    checker = "credit"

    def setUp(self):
        self.golden = self.story = Story()
        self.records = self.story.records

    def test_a_good_history_has_no_error_but_proves_too_little(self):
        purchase = self.story.buy(soon=20, late=30, cust=10)
        self.story.now = 6 * SECOND
        self.story.refund(purchase, soon=5, late=30, cust=10)
        self.story.expire("soon", 5)
        self.assertEqual(self.judged()["errors"], [])
        self.doubted("expiries: wanted")

    def test_later_credit_is_spent_first(self):
        self.story.buy(late=10, cust=0)
        self.refused("has the legs")

    def test_expired_credit_is_spent(self):
        self.story.now = 5 * SECOND
        self.story.buy(soon=10, cust=0)
        self.refused("has the legs")

    def test_another_payee_gets_credit(self):
        self.story.buy("other", soon=10, cust=0)
        self.refused("has the legs")

    def test_credit_returns_as_cash(self):
        self.story.refund(self.story.buy(soon=10, cust=0), soon=0, cust=10)
        self.refused("has the legs")

    def test_a_changed_limit_forgets_its_count(self):
        self.story.buy(soon=20, cust=0)
        self.story.event("rule.updated", id="cust", max="25")
        self.story.buy(late=10, cust=0)
        self.refused("posted, and not limit_exceeded")

    def test_credit_expires_early(self):
        self.story.expire("soon", 20)
        self.refused("posted, and not none")

    def test_credit_expires_twice(self):
        self.story.now = 5 * SECOND
        self.story.expire("soon", 20)
        self.story.expire("soon", 20)
        self.refused("posted, and not none")

    def test_credit_never_expires(self):
        self.story.now = 8 * SECOND
        self.story.pay("bank", "cust", 1)
        self.refused("soon has expired, and keeps 20")


if __name__ == "__main__":
    unittest.main()
