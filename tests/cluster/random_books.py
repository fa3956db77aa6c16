"""A random history on a development node. It combines all fields of a payment with approvals,
holds, expiring credit and atomic batches. Money is short, so payments depend on earlier ones.
With an even seed, rules also limit what accounts receive and hold, and tiers change."""
import datetime
import random
import uuid

from cards import DAY_S, opened, user
from dev_node import CREATE

START = datetime.datetime(2100, 12, 27, 12)
PAYERS = ("ann", "ann", "ann", "ben", "shop")
PAYEES = ("shop", "shop", "ben", "fees", "ann")
APPROVERS = ("eve", "joe")
PAYEE_RULES = (
    {"credit": "ann", "per": "balance", "max": "400", "tier": ""},
    {"credit": "ann", "per": "balance", "max": "900", "tier": "full", "counts_forced": True},
    {"credit": "ben", "per": "balance", "max": "90", "except": ["shop"]},
    {"credit": "credit:*", "per": "balance", "max": "60"},
    {"credit": "shop", "per": "week", "max": "500", "restores": True, "restores_unapproved": True},
    {"credit": "fees", "per": "year", "max": "150", "except": ["ben", "credit:*"]})


def stamp(time):
    return f"{time.isoformat()}Z"


class History:
    def __init__(self, node, seed):
        self.node, self.random, self.now = node, random.Random(seed), START
        self.credit, self.posted, self.holds, self.pending = [], [], [], []
        self.approvers, self.sent = {}, []
        self.limits_payees, self.payee_refusals = seed % 2 == 0, 0

    def one_in(self, count):
        return self.random.randrange(count) == 0

    def amount(self, most=90):
        return str(self.random.randint(1, most))

    def recent(self, items):
        return self.random.choice(items[-4:])

    async def open(self):
        node = self.node
        await node.start("old")
        await node.clock(stamp(self.now))
        await node.call("currency.create", {"code": "EUR", "scale": 2})
        for name in ("bank", "promo"):
            await opened(node, name, overdraft="unlimited")
        for name in ("ann", "ben", "shop", "fees"):
            await opened(node, name)
        for name in APPROVERS:
            self.approvers[name] = await user(node, name, ["*"], role="read")
        for name, need in ("ann", 1), ("shop", 2):
            await node.call("rule.create", {
                "id": name, "debit": name, "currency": "EUR", "max": "45", "per": "payment",
                "need": need,
                "approvers": APPROVERS, "within_seconds": self.random.choice((2, 7, 7)) * DAY_S})
        await node.call("period.set", {"date_expiries": self.one_in(2)})
        await self.pay({"debit": "bank", "credit": "ann", "amount": "300"})
        await self.credit_open()
        for number, rule in enumerate(PAYEE_RULES if self.limits_payees else ()):
            await node.call("rule.create",
                            {"id": f"payee:{number}", "each": "credit", "currency": "EUR", **rule})

    def finished(self, one):
        """Adds the fields that any kind of payment can have."""
        one["id"] = str(uuid.UUID(int=self.random.getrandbits(128), version=4))
        if self.one_in(5):
            one["reference"] = f"order {self.random.randrange(20)}"
        if self.one_in(3):
            one["metadata"] = {"note": self.amount()}
        if self.one_in(8):
            one["valid_until"] = stamp(
                self.now + datetime.timedelta(self.random.choice((-1, 1, 9))))
        if self.one_in(5) and not one.keys() & {"hold_seconds", "raise", "lower", "release"}:
            one["effective_at"] = stamp(self.now - datetime.timedelta(self.random.randrange(40)))
        return one

    def leg(self):
        debit = self.random.choice(PAYERS)
        credit = self.random.choice([name for name in PAYEES if name != debit])
        if self.one_in(10):
            debit = self.recent(self.credit)
        elif self.one_in(15):
            credit = self.recent(self.credit)
        return {"debit": debit, "credit": credit, "amount": self.amount(),
                **({"currency": "EUR"} if self.one_in(4) else {})}

    def payment(self):
        form = self.random.choice(("short", "credit", "credit", "legs", "sweep"))
        legs = [self.leg() for _ in range(self.random.randint(1, 3))]
        if form == "credit":
            legs[0].update(debit="ann", credit="shop", use_expiring=True)
        for leg in legs[:self.random.randint(1, 3)] if form == "sweep" else ():
            leg["up_to"] = True
        one = legs[0] if form in ("short", "credit") or len(legs) == 1 else {"legs": legs}
        if form == "sweep" and "legs" in one and self.one_in(2):
            one["total"] = str(sum(int(leg["amount"]) for leg in legs) - int(legs[0]["amount"]) + 1)
        if self.one_in(4):
            one["conditions"] = [{"account": legs[0]["debit"], **self.random.choice(
                ({"min": "0"}, {"min": "-200"}, {"max": "900"}))}]
        if form != "sweep" and self.one_in(6):
            one["force"] = True
        if self.one_in(3):
            one["hold_seconds"] = self.random.choice((1, 5, 60)) * DAY_S + 1800
            for leg in legs if "total" not in one else ():
                leg["amount"] = self.amount(45)  # a hold cannot wait for approval
        return one

    def follower(self):
        kind = self.random.choice(("refund",) * 3 + ("capture",) * 4
                                  + ("raise", "lower", "release"))
        all_captures = kind == "refund" and self.one_in(4)
        originals = self.posted if kind == "refund" and not all_captures else self.holds
        if not originals:
            return self.payment()
        original = self.recent(originals)
        one = {kind: original["id"], **({"all_captures": True} if all_captures else {})}
        if kind == "release" or (kind in ("refund", "capture") and self.one_in(4)):
            return one
        sizes = [int(leg["amount"]) for leg in original["legs"]]
        most = [1 + (size if kind == "refund" else size // 2) for size in (sum(sizes), *sizes)]
        if self.one_in(2):
            one["amount"] = self.amount(most[0])
        else:
            one["amounts"] = [self.amount(size) if size > 1 else "0" for size in most[1:]]
        if kind == "capture" and not self.one_in(3):
            one["keep"] = True
        if kind == "raise" and self.one_in(2):
            one["hold_seconds"] = 9 * DAY_S + 1800
        if kind != "lower" and self.one_in(5):
            one["force"] = True
        return one

    def grant(self):
        return {"debit": "promo", "credit": self.recent(self.credit), "amount": self.amount(40)}

    def top_up(self):
        return {"debit": "bank", "credit": "ann", "amount": self.amount(200)}

    def draw(self):
        return self.random.choice((self.payment,) * 4 + (self.follower,) * 5
                                  + (self.grant, self.top_up))()

    async def note(self, reply):
        if "result" in reply:
            one = await self.node.get(reply["result"])
            kinds = {"posted": self.posted, "held": self.holds, "pending": self.pending}
            kinds.get(one["status"], []).append(one)

    async def send(self, method, params):
        """An aborted batch leaves its ids free, so a retry of it would be a new payment."""
        reply = await self.node.client.reply(method, params)
        self.payee_refusals += "'rule': 'payee:" in str(reply)
        if "batch_aborted" not in str(reply):
            self.sent.append((method, params))
        return reply

    async def pay(self, one):
        await self.note(await self.send(CREATE, self.finished(one)))

    async def single(self):
        await self.pay(self.draw())

    async def batch(self):
        items = [self.grant(), self.top_up()] if self.one_in(2) else [self.draw(), self.draw()]
        items += [self.draw()] if self.one_in(3) else []
        self.random.shuffle(items)
        reply = await self.send(
            "payment.batch", {"mode": "atomic", "items": [self.finished(one) for one in items]})
        for row in reply.get("result", {}).get("results", ()):
            await self.note(row)

    async def credit_open(self):
        self.credit.append(f"credit:ann:{len(self.credit)}")
        end = self.now + datetime.timedelta(self.random.choice((1, 3, 20, 400)), hours=3)
        await opened(self.node, self.credit[-1], main="ann", pays="shop", expires_at=stamp(end),
                     expires_to="promo")
        await self.pay(self.grant())

    async def decide(self):
        if not self.pending:
            return
        one = self.pending.pop(self.random.randrange(len(self.pending)))
        method = "payment.reject" if self.one_in(6) else "payment.approve"
        for name in APPROVERS[:1] if self.one_in(4) else APPROVERS:
            reply = await self.approvers[name].reply(method, {"id": one["id"]})
        await self.note(reply)

    async def wait(self):
        self.now += datetime.timedelta(1)
        await self.node.clock(stamp(self.now))

    async def freeze(self):
        await self.node.call("account.update", {"id": "ben", "state": "frozen"})
        await self.single()
        if not self.one_in(3):
            await self.node.call("account.update", {"id": "ben", "state": "open"})

    async def change_tier(self):
        await self.node.call("account.update",
                             {"id": "ann", "tier": self.random.choice(("", "full"))})

    async def change_limit(self):
        number = self.random.randrange(len(PAYEE_RULES))
        most = int(PAYEE_RULES[number]["max"]) * self.random.randint(1, 6) // 2
        await self.node.call("rule.update", {"id": f"payee:{number}", "max": str(most)})

    async def erase(self):
        one = self.recent(self.posted + self.pending)
        for seq in {one["seq"], one.get("pending_seq", one["seq"])}:
            event, = (await self.node.call("event.list", {"from": seq - 1, "limit": 1}))["events"]
            await self.node.client.reply("metadata.erase",
                                         {"record": seq, "record_time": event["time"]})

    async def steps(self, count, decisions):
        """`decisions` is their weight: fewer of them leave more payments pending."""
        weights = {self.single: 30, self.batch: 4, self.decide: decisions, self.credit_open: 2,
                   self.wait: 1, self.freeze: 1, self.erase: 1}
        if self.limits_payees:
            weights.update({self.change_tier: 2, self.change_limit: 2})
        for step in self.random.choices(list(weights), list(weights.values()), k=count):
            await step()
