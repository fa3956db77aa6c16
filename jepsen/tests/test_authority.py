"""Each way of paying without the right to it is found."""

import itertools
import unittest

import falsified
from answers import iso
from jepsen.checkers.authority import CHANGES, WANTED_MIN
from jepsen.history import classify
from jepsen.workloads.authority import BIG, WITHIN_S

SECOND = 1_000_000_000


class Story:
    """A history in which each step comes out as the test says."""

    settings = {"nodes": [], "workload": "authority"}

    def __init__(self):
        self.records, self.seq, self.now = [], 0, 0
        self.ids = map(str, itertools.count())
        self.change("create-user", id="app")
        self.change("create-user", id="clerk", accounts=["seller"])
        self.change("create-user", id="agent", role="read")
        self.change("create-rule", **BIG)

    def record(self, **fields):
        self.records.append({"index": len(self.records), "time": len(self.records), **fields})

    def event(self, kind, **fields):
        self.seq += 1
        self.record(process="cluster", f="event",
                    value={"type": kind, "seq": self.seq, "time": iso(self.now), **fields})

    def call(self, f, value, key, **answer):
        begun = {"process": 0, "f": f, "value": value, "key": key}
        self.record(type="invoke", **begun)
        self.record(type=classify(f, **answer), **begun, **answer)

    def change(self, f, **params):
        self.event(CHANGES[f], **params)
        self.call(f, params, None, result={"seq": self.seq})

    def limit(self, kind, per="day"):
        name = next(self.ids)
        self.change(f"create-{kind}", id=name, debit="owner:*", max="10", per=per,
                    **({"holder": "agent"} if kind == "mandate" else {}))
        return name

    def pay(self, key, debit, amount, outcome="posted"):
        """Its answer is lost: the events must do."""
        params = {"id": next(self.ids), "debit": debit, "credit": "shop", "amount": str(amount)}
        if outcome == "key_unknown":
            return self.call("transfer", params, key, error={"code": outcome, "recorded": False})
        self.call("transfer", params, key, error={"code": "timeout"})
        self.decide(params["id"], outcome)
        return params["id"]

    def decide(self, identity, outcome):
        kind = outcome if outcome in ("posted", "held", "pending") else "refused"
        self.event(f"payment.{kind}", id=identity, error={"data": {"code": outcome}})

    def vote(self, identity, user, f="approve"):
        self.call(f, {"id": identity}, f"{user}/1",
                  result={"status": "pending" if f == "approve" else "refused"})

    def waits(self, approvers, outcome, rejects=None, after_s=0):
        identity = self.pay("clerk/1", "seller", 1000, "pending")
        for user in approvers:
            self.vote(identity, user)
        if rejects:
            self.vote(identity, rejects, "reject")
        self.now += after_s * SECOND
        self.decide(identity, outcome)
        return identity


class Authority(falsified.Case):
    checker = "authority"

    def setUp(self):
        self.golden = self.story = Story()
        self.records = self.story.records

    def test_a_good_history_passes_and_an_empty_one_does_not(self):
        story = self.story
        self.doubted("payments approved: wanted")
        for number in range(WANTED_MIN):
            story.pay(f"app/{number}", "app", 5)
            story.change("end-key", user="app", number=number)
            story.pay(f"app/{number}", "app", 5, "key_unknown")
            for kind, key in (("mandate", "agent/1"), ("rule", None)):
                name = story.limit(kind)
                story.pay(key, "owner:0", 6)
                story.pay(key, "owner:0", 5, "limit_exceeded")
                story.pay(key, "owner:0", 4)
                story.pay(key, "owner:1", 1, "posted" if kind == "rule" else "limit_exceeded")
                story.now += 86400 * SECOND
                story.pay(key, "owner:0", 10)
                story.change(f"end-{kind}", id=name)
            story.waits(["anna", "ben"], "posted")
            story.waits(["anna"], "not_approved", rejects="ben")
            story.waits(["anna"], "not_approved", after_s=WITHIN_S)
        self.passes()

    def test_a_payment_after_the_end_of_its_key(self):
        self.story.change("end-key", user="app", number=1)
        self.story.pay("app/1", "app", 5)
        self.refused("which ended at seq")

    def test_an_acknowledged_end_is_lost(self):
        self.story.call("end-key", {"user": "app", "number": 1}, None, result={"seq": 1})
        self.refused("had not happened")

    def test_a_good_key_is_turned_away(self):
        self.story.pay("app/1", "app", 5, "key_unknown")
        self.refused("never ended")

    def test_a_payment_after_the_end_of_its_mandate(self):
        self.story.change("end-mandate", id=self.story.limit("mandate"))
        self.story.pay("agent/1", "owner:0", 1)
        self.refused("without a mandate")

    def test_one_cent_too_much_beside_a_hold_and_a_second_limit(self):
        for kind, key in (("mandate", "agent/1"), ("rule", None)):
            self.setUp()
            self.story.limit(kind, "total")
            self.story.pay(key, "owner:0", 10, "held")
            self.story.limit(kind)
            self.story.pay(key, "owner:0", 1)
            self.refused(f"overspends {kind} 0")

    def test_a_limit_refuses_what_fits(self):
        self.story.limit("rule")
        self.story.pay(None, "owner:0", 10, "limit_exceeded")
        self.refused("without a reason")

    def test_a_large_payment_does_not_wait(self):
        self.story.pay("clerk/1", "seller", 1000)
        self.refused("did not wait")

    def test_wrong_decisions(self):
        for why, *course in (("lacks approvals", ["anna", "anna"], "posted"),
                             ("lacks approvals", ["anna", "clerk"], "posted"),
                             ("lacks approvals", ["anna", "agent"], "posted"),
                             ("was told refused", ["anna", "ben"], "posted", "clerk"),
                             ("after its end", ["anna", "ben"], "posted", None, WITHIN_S),
                             ("nobody rejected", ["anna"], "not_approved"),
                             ("were acknowledged", ["anna", "ben"], "not_approved", None, 9)):
            with self.subTest(course):
                self.setUp()
                self.story.waits(*course)
                self.refused(why)

    def test_an_approval_comes_after_the_posting(self):
        self.story.vote(self.story.waits(["anna"], "posted"), "ben")
        self.refused("lacks approvals")

    def test_posted_twice(self):
        self.story.decide(self.story.waits(["anna", "ben"], "posted"), "posted")
        self.refused("decided before")

    def test_it_waits_for_ever(self):
        self.story.pay("clerk/1", "seller", 1000, "pending")
        self.refused("still waits")


if __name__ == "__main__":
    unittest.main()
