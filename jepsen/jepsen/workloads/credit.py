"""Customers spend credit that expires within seconds. Their holds are raised, lowered and captured
by total, also late and by force, while a rule and a mandate change their limits."""

import collections
import datetime
import itertools
from typing import Any

from ..client import Ask, fingerprint
from ..fields import time_ns
from .base import CURRENCY, Base

NAME = "credit"
RULED, LENT, FREE = CUSTOMERS = ("cust:0", "cust:1", "cust:2")  # an agent pays for LENT
AGENT = "agent/1"
AMOUNT_MAX = 100
OPENINGS_PER_S = 5
LIFE_S = (0.5, 3.0)  # of an expiring account
LIMITS = {RULED: "rule", LENT: "mandate"}

Json = dict[str, Any]


class Load(Base):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.now_s = 0.0  # the newest ledger time in a response
        self.numbers = itertools.count()
        self.credits: collections.deque[str] = collections.deque(maxlen=12)
        self.purchases: collections.deque[Json] = collections.deque(maxlen=30)
        self.old_holds: collections.deque[Json] = collections.deque(maxlen=100)
        self.planned: list[Ask] = []
        self.spent: collections.Counter[str] = collections.Counter()  # roughly

    def setup(self) -> list[list[Ask]]:
        limit = {"currency": CURRENCY, "max": str(10 * AMOUNT_MAX), "per": "total"}
        agent = {"id": "agent", "role": "read", "fingerprint": fingerprint(AGENT)}
        return [
            *self.money([*CUSTOMERS, "shop", "other", "unused"], AMOUNT_MAX),
            [self.ask("create-user", agent)],
            [self.ask("create-rule", {"id": RULED, "debit": RULED, "counts_forced": True, **limit}),
             self.ask("create-mandate", {"id": LENT, "debit": LENT, "holder": "agent", **limit})]]

    def next(self) -> list[Ask]:
        due, self.planned = self.planned, []
        if self.rng.random() < OPENINGS_PER_S / self.rate:
            due.append(self._open())
        if self.rng.random() < 2 * OPENINGS_PER_S / self.rate:
            customer = self.rng.choice(list(LIMITS))
            most = max(0, self.spent[customer] + self.rng.randint(-2, 30) * AMOUNT_MAX)
            due.append(self.ask(f"update-{LIMITS[customer]}", {"id": customer, "max": str(most)}))
        return [*due, self.resend() or self._payment()]

    def _expiry(self) -> str:
        """On half seconds, so that accounts expire together."""
        seconds = round(2 * (self.now_s + self.rng.uniform(*LIFE_S))) / 2
        moment = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc)
        return moment.strftime("%Y-%m-%dT%H:%M:%S.%f000Z")

    def _open(self) -> Ask:
        ask: Ask = self.ask("open-account", {
            "id": f"credit:{next(self.numbers)}", "currency": CURRENCY,
            "main": self.rng.choice(CUSTOMERS), "pays": self.rng.choice(("*", "shop")),
            "expires_at": self._expiry(), "expires_to": "unused"})
        return ask

    def _payment(self) -> Ask:
        rng, draw = self.rng, self.rng.random()
        customer, key = rng.choice(CUSTOMERS), None
        if draw < 0.15:
            to = rng.choice(self.credits) if self.credits and draw < 0.12 else customer
            params = self.payment("bank", to, rng.randint(1, 6 * AMOUNT_MAX))
        elif draw < 0.55 or not self.purchases:
            payee = rng.choice(("shop", "shop", "other"))
            params = self.payment(customer, payee, rng.randint(1, AMOUNT_MAX), use_expiring=True)
            key = AGENT if customer == LENT else None
            if rng.random() < 0.6:
                params["hold_seconds"] = 2
            if key is None and rng.random() < 0.1:
                params["force"] = True
        else:
            is_late = bool(self.old_holds) and draw > 0.85
            first = rng.choice(self.old_holds if is_late else self.purchases)
            params = self._follower(first)
            key = AGENT if first["debit"] == LENT and "raise" in params else None
            if key is None and "raise" in params and rng.random() < 0.3:
                params["force"] = True
        ask: Ask = self.ask("transfer", params, key=key)
        return ask

    def _follower(self, first: Json) -> Json:
        rng = self.rng
        kinds = ("capture", "capture", "capture", "raise", "lower", "lower", "refund")
        kind = rng.choice(kinds) if "hold_seconds" in first else "refund"
        params = {"id": self.new_id(), kind: first["id"],
                  "amount": str(rng.randint(1, AMOUNT_MAX // 3))}
        self.attempt(params["id"])
        if kind == "refund" and "hold_seconds" in first:
            params["all_captures"] = True
        if kind == "capture" and rng.random() < 0.6:
            params["keep"] = True
        if kind == "capture" and rng.random() < 0.3:
            params.update(force=True, amount=str(rng.randint(1, AMOUNT_MAX)))
        return params

    def finished(self, ask: Ask, record: Json | None) -> None:
        super().finished(ask, record)
        result = (record or {}).get("result")
        if result is None or result.get("replayed"):
            return
        if "time" in result:
            self.now_s = max(self.now_s, time_ns(result["time"]) / 1e9)
        if ask.f == "open-account" and "main" in ask.value:
            self.credits.append(result["id"])
            if self.rng.random() < 0.5:
                self.planned.append(self.ask("update-account", {
                    "id": result["id"], "expires_at": self._expiry(), "if_seq": result["seq"]}))
        elif "use_expiring" in ask.value:
            self.purchases.append(ask.value)
            self.old_holds.extend([ask.value] if "hold_seconds" in ask.value else [])
            self.spent[ask.value["debit"]] += int(ask.value["amount"]) * 5 // 4
