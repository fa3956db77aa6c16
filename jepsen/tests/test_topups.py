"""The checker of top-ups finds each way in which a wallet's limit can pass or refuse wrongly."""

import itertools
import unittest

import falsified

WALLET = "wallet:0"


class Story:
    """A wallet may hold 100, or 300 in the tier `full`. It may receive 200 a year, besides what
    comes from `promo`."""

    settings = {"nodes": [], "workload": "topups"}

    def __init__(self):
        self.records, self.seq, self.year = [], 0, 2030
        self.ids = map(str, itertools.count())
        for rule in ({"id": "basic", "per": "balance", "max": "100", "tier": ""},
                     {"id": "full", "per": "balance", "max": "300", "tier": "full"},
                     {"id": "top-ups", "per": "year", "max": "200", "except": ["promo"]}):
            self.event("rule.created", credit="wallet:*", each="credit", **rule)

    def record(self, **fields):
        self.records.append({"index": len(self.records), "time": len(self.records), **fields})

    def event(self, what, **fields):
        self.seq += 1
        self.record(process="cluster", f="event", value={
            "type": what, "seq": self.seq, "time": f"{self.year}-06-01T00:00:00Z", **fields})

    def send(self, params, what, leg, refused_by=None, **fields):
        identity = next(self.ids)
        if refused_by:
            what = "refused"
            fields["error"] = {"data": {"code": "limit_exceeded", "rule": refused_by}}
        self.event(f"payment.{what}", id=identity, **fields,
                   legs=[dict(zip(("debit", "credit", "amount"), map(str, leg)))])
        begun = {"process": 0, "f": "transfer", "value": {"id": identity, **params}}
        self.record(type="invoke", **begun)
        self.record(type="info", error={"code": "timeout"}, **begun)
        return identity

    def pay(self, amount, debit="bank", credit=WALLET, **more):
        return self.send({"debit": debit, "credit": credit, "amount": str(amount)}, "posted",
                         (debit, credit, amount), **more)

    def hold(self, amount, **more):
        params = {"debit": "bank", "credit": WALLET, "amount": str(amount), "hold_seconds": 1}
        return self.send(params, "held", ("bank", WALLET, amount), **more)

    def spend(self, amount):
        return self.pay(amount, WALLET, "shop")

    def capture(self, hold, amount, **more):
        self.send({"capture": hold, "amount": str(amount)}, "posted", ("bank", WALLET, amount),
                  kind="capture", original=hold, **more)

    def refund(self, purchase, amount, **more):
        self.send({"refund": purchase}, "posted", ("shop", WALLET, amount), kind="refund",
                  original=purchase, **more)

    def tier(self, name):
        self.event("account.updated", id=WALLET, tier=name)


class TopUps(falsified.Case):
    checker = "topups"

    def setUp(self):
        self.golden = self.story = Story()
        self.records = self.story.records

    def test_a_good_history_has_no_error_but_proves_too_little(self):
        story = self.story
        story.capture(story.hold(100), 60)
        purchase = story.spend(60)
        story.event("payment.expired", id=story.hold(100))
        story.pay(100)
        story.refund(purchase, 60)
        story.hold(1, refused_by="basic")
        story.tier("full")
        story.pay(41, refused_by="top-ups")
        story.pay(50, "promo")
        story.pay(40)
        story.year += 1
        story.pay(50)
        self.assertEqual(self.judged()["errors"], [])
        self.doubted("races lost to another node: wanted")

    def test_two_top_ups_exceed_the_balance(self):
        self.story.pay(60)
        self.story.pay(41)
        self.refused("exceeds basic, and is not refused")

    def test_an_open_hold_is_forgotten(self):
        self.story.hold(60)
        self.story.hold(41)
        self.refused("exceeds basic, and is not refused")

    def test_spending_frees_the_yearly_limit(self):
        for _ in range(2):
            self.story.pay(100)
            self.story.spend(100)
        self.story.pay(1)
        self.refused("exceeds top-ups, and is not refused")

    def test_a_captured_amount_is_restored(self):
        self.story.tier("full")
        self.story.capture(self.story.hold(200), 150)
        self.story.pay(51)
        self.refused("exceeds top-ups, and is not refused")

    def test_a_former_tier_still_applies(self):
        self.story.tier("full")
        self.story.tier("")
        self.story.pay(101)
        self.refused("exceeds basic, and is not refused")

    def test_a_top_up_that_fits_is_refused(self):
        self.story.pay(100, refused_by="basic")
        self.refused("fits every limit, and is refused by basic")

    def test_an_excepted_payer_is_refused(self):
        self.story.tier("full")
        self.story.pay(250, "promo", refused_by="top-ups")
        self.refused("fits every limit, and is refused by top-ups")

    def test_the_refusal_names_the_younger_rule(self):
        self.story.pay(250, refused_by="top-ups")
        self.refused("exceeds basic, and is refused by top-ups")

    def test_a_capture_is_refused(self):
        self.story.capture(self.story.hold(100), 100, refused_by="basic")
        self.refused("fits every limit, and is refused by basic")

    def test_a_refund_is_refused(self):
        self.story.pay(100)
        purchase = self.story.spend(100)
        self.story.pay(100)
        self.story.refund(purchase, 100, refused_by="basic")
        self.refused("fits every limit, and is refused by basic")


if __name__ == "__main__":
    unittest.main()
