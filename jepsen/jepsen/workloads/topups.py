"""Clients on different nodes race to top up one wallet, with payments and holds. Rules limit each
wallet's balance by its tier, and its top-ups in a year. New wallets keep opening, so that the
limits are reached again and again."""

import collections
import itertools
from typing import Any

from ..client import Ask
from .base import CURRENCY, Base

NAME = "topups"
AMOUNT_MAX = 100
TURNS_PER_WALLET = 30
RULES = (
    {"id": "basic", "per": "balance", "max": str(3 * AMOUNT_MAX), "tier": ""},
    {"id": "full", "per": "balance", "max": str(5 * AMOUNT_MAX), "tier": "full"},
    {"id": "top-ups", "per": "year", "max": str(6 * AMOUNT_MAX), "restores": True,
     "except": ["promo"]})

Json = dict[str, Any]


class Load(Base):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.numbers = itertools.count(1)
        self.wallets = collections.deque(["wallet:0"], maxlen=2)
        self.holds: collections.deque[Json] = collections.deque(maxlen=6)
        self.purchases: collections.deque[Json] = collections.deque(maxlen=3)
        self.planned: list[Ask] = []

    def setup(self) -> list[list[Ask]]:
        common = {"each": "credit", "credit": "wallet:*", "currency": CURRENCY}
        promo = {"id": "promo", "currency": CURRENCY, "overdraft": "unlimited"}
        return [*self.money(["shop", *self.wallets], AMOUNT_MAX), [self.ask("open-account", promo)],
                *([self.ask("create-rule", {**common, **rule})] for rule in RULES)]

    def next(self) -> list[Ask]:
        due, self.planned = self.planned, []
        if self.rng.random() < 1 / TURNS_PER_WALLET:
            due.append(self.ask("open-account", {
                "id": f"wallet:{next(self.numbers)}", "currency": CURRENCY,
                "tier": self.rng.choice(("", "full"))}))
        again = self.resend()
        return [*due, *([again] if again else self._payments())]

    def _payments(self) -> list[Ask]:
        rng, draw = self.rng, self.rng.random()
        wallet, amount = rng.choice(self.wallets), rng.randint(1, AMOUNT_MAX)
        if draw < 0.35:
            return [self._top_up(wallet, node) for node in rng.sample(self.nodes, 2)]
        if draw < 0.42:
            params = self.payment("promo", wallet, amount)
        elif draw < 0.5 and self.purchases:
            params = self._follower("refund", self.purchases.pop())
        elif draw < 0.7 and self.holds:
            params = self._follower(rng.choice(("capture", "capture", "release")), self.holds.pop())
        else:
            params = self.payment(wallet, "shop", amount)
        return [self.ask("transfer", params)]

    def _top_up(self, wallet: str, node: str) -> Ask:
        hold = {"hold_seconds": 1} if self.rng.random() < 0.4 else {}
        params = self.payment("bank", wallet, self.rng.randint(1, AMOUNT_MAX), **hold)
        ask: Ask = self.ask("transfer", params, node=node)
        return ask

    def _follower(self, kind: str, first: Json) -> Json:
        params = {"id": self.new_id(), kind: first["id"]}
        self.attempt(params["id"])
        if kind == "capture" and self.rng.random() < 0.5:
            params["amount"] = str(self.rng.randint(1, int(first["amount"])))
        return params

    def finished(self, ask: Ask, record: Json | None) -> None:
        super().finished(ask, record)
        result = (record or {}).get("result")
        if result is None:
            return
        if ask.f == "open-account" and "tier" in ask.value:
            if self.rng.random() < 0.5:  # the older wallet may now be above its limit
                self.planned.append(self.ask("update-account", {
                    "id": self.wallets[-1], "tier": self.rng.choice(("", "", "full"))}))
            self.wallets.append(result["id"])
        elif "hold_seconds" in ask.value:
            self.holds.append(ask.value)
        elif ask.value.get("credit") == "shop" and ask.value["debit"] != "bank":
            self.purchases.append(ask.value)
