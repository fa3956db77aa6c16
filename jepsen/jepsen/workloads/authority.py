"""Users pay with keys, by mandates and under rules that end while they are in use; large payments
wait for approvals, which come too few, twice, from the wrong people, or at the last moment."""

import collections
import heapq
import itertools

from ..client import Ask, fingerprint
from .base import CURRENCY, Base

NAME = "authority"
APPS = ("app:0", "app:1")  # each pays from the account of its name
AGENTS = ("agent:0", "agent:1")
OWNERS = ("owner:0", "owner:1")
CAPPED = ("capped:0", "capped:1")
FIRST_MONEY = 1_000_000_000
AMOUNT_MAX = 100
STEP_S = 0.5  # of a succession
WITHIN_S = 2  # shorter than the healing: nothing waits when the final reads begin
BIG = {"id": "big", "debit": "seller", "currency": CURRENCY, "max": str(AMOUNT_MAX // 4),
       "per": "payment", "approvers": ["anna", "ben", "clerk"], "need": 2,
       "within_seconds": WITHIN_S}
ANNA, BEN = ("approve", "anna", 0), ("approve", "ben", 0)
VOTES = (  # on one payment of the clerk: (f, user, seconds after it)
    (ANNA, BEN),
    (ANNA, BEN, ANNA, BEN),
    (ANNA, ANNA),
    (ANNA, ("approve", "clerk", 0)),
    (ANNA, ("approve", "agent:0", 0)),
    (ANNA, ("reject", "clerk", 0), BEN),
    (("reject", "ben", 0), ("approve", "anna", 0.1), ("approve", "ben", 0.1)),
    (ANNA, ("approve", "ben", WITHIN_S)),
)


class Load(Base):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.turn = 0  # the workload's clock: `rate` turns are a second
        self.planned = []  # a heap of (turn, tie, Ask)
        self.ties = itertools.count()
        self.newest_key = collections.defaultdict(lambda: 1)

    def setup(self):
        users = [*({"id": app, "role": "pay"} for app in APPS),
                 {"id": "clerk", "role": "pay", "accounts": ["seller"]},
                 *({"id": user, "role": "read"} for user in (*AGENTS, "anna", "ben"))]
        mandates = [self._limits("mandate", agent, holder=agent, debit="owner:*", credit="shop")
                    for agent in AGENTS]
        for steps in (*map(self._keys, APPS), *mandates,
                      self._limits("rule", "cap", debit="capped:*")):
            self._step(steps, *next(steps), 0)
        return [*self.money([*APPS, *OWNERS, *CAPPED, "seller", "shop"], FIRST_MONEY),
                [self.ask("create-user", {**user, "fingerprint": fingerprint(f"{user['id']}/1")})
                 for user in users],
                [self.ask("create-rule", BIG)]]

    # ---- successions: endless (f, params), each sent until it is answered ------------------------

    def _keys(self, user):
        for number in itertools.count(2):
            yield "create-key", {"user": user, "fingerprint": fingerprint(f"{user}/{number}")}
            self.newest_key[user] = number
            yield "end-key", {"user": user, "number": number - 1}

    def _limits(self, kind, name, **fields):
        """One is live, two, one, none. Each has room for some of what is wanted of it."""
        for number in itertools.count():
            pair = [f"{name}:{number}{letter}" for letter in "ab"]
            for identity in pair:
                per = self.rng.choice(("total", "day", "month", "payment"))
                room = AMOUNT_MAX * self.rng.uniform(0.5, 1)
                room *= 1 if per == "payment" else self.rate * STEP_S / 12
                yield f"create-{kind}", {"id": identity, **fields, "currency": CURRENCY,
                                         "max": str(int(room)), "per": per}
            for identity in pair:
                yield f"end-{kind}", {"id": identity}

    def _step(self, steps, f, params, after_s):
        def done(_, record):
            if record is not None and "result" in record:
                self._step(steps, *next(steps), STEP_S)
            else:
                self._step(steps, f, params, STEP_S / 2)
        self._plan(after_s, Ask(f, params, done=done))

    def _plan(self, after_s, ask):
        heapq.heappush(self.planned, (self.turn + after_s * self.rate, next(self.ties), ask))

    # ---- payments ------------------------------------------------------------------------------

    def next(self):
        self.turn += 1
        due = []
        while self.planned and self.planned[0][0] <= self.turn:
            due.append(heapq.heappop(self.planned)[2])
        return [*due, self.resend() or self._payment()]

    def _payment(self):
        rng, draw = self.rng, self.rng.random()
        if draw < 0.3:
            app = rng.choice(APPS)
            number = max(1, self.newest_key[app] - (rng.random() < 0.4))
            return self._pay([app], f"{app}/{number}")
        if draw < 0.65:
            return self._pay(OWNERS, f"{rng.choice(AGENTS)}/1")
        if draw < 0.85:
            return self._pay(CAPPED, None)
        return self._pay(["seller"], "clerk/1")

    def _pay(self, accounts, key):
        rng = self.rng
        legs = [(rng.choice(accounts), "shop", rng.randint(1, AMOUNT_MAX))
                for _ in range(rng.choice((1, 1, 1, 2)))]
        hold = {"hold_seconds": 1} if rng.random() < 0.1 else {}
        return self.ask("transfer", self.payment_of_legs(legs, **hold), key=key)

    def finished(self, ask, record):
        super().finished(ask, record)
        if ask.f == "transfer" and record and record.get("result", {}).get("status") == "pending":
            for f, user, after_s in self.rng.choice(VOTES):
                self._plan(after_s, self.ask(f, {"id": ask.value["id"]}, key=f"{user}/1"))

    def final_pages(self):
        return [("list-payments", {"account": "shop", "limit": 1000})]  # with the ends of holds
