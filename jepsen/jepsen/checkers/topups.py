"""Top-ups: a payment or hold to a wallet is refused exactly if it would exceed one of the wallet's
limits, and the refusal names the oldest such rule. No limit refuses a capture or a refund.

The events give the order (events.py judges them), and the clients' requests say what was asked.
The checker knows only what the workload uses: one leg, rules per balance, and restoring rules per
year. Every rule has `each: "credit"`, and covers the accounts under one prefix.
"""

import collections
from typing import Any

from .events import Balances, code_of
from .finding import Findings

WANTED = ("refusals per balance", "refusals per year", "refusals because of holds",
          "restored holds", "refunds above a limit", "races lost to another node")
WANTED_MIN = 3

Json = dict[str, Any]
Counter = tuple[str, str, str]  # the rule, the wallet and the year


def check(run: Any) -> Json:
    return TopUps(run).check()


class TopUps:
    def __init__(self, run: Any) -> None:
        self.run = run
        self.findings = Findings()
        self.seen = dict.fromkeys(WANTED, 0)
        self.balances = Balances(run.events)  # before the event that is being judged
        self.rules: list[Json] = []
        self.tiers: dict[str, str] = {}
        self.used: collections.Counter[Counter] = collections.Counter()
        self.holds: dict[str, tuple[int, list[Counter]]] = {}  # the amount, and what counted it
        self.winners: dict[str, Any] = {}  # the operation of each wallet's newest top-up

    def check(self) -> Json:
        for seq, event in sorted(self.run.events.items()):
            if not self.balances.advance(seq - 1):
                self.findings.doubt("not all events are known")
                break
            self._event(event)
        for what, count in self.seen.items():
            if count < WANTED_MIN:
                self.findings.doubt(f"{what}: wanted >= {WANTED_MIN}, got {count}")
        result: Json = self.findings.result(payments=self.seen)
        return result

    def _event(self, event: Json) -> None:
        subject, what = event["type"].split(".")
        attempts = self.run.commands.attempts.get(event.get("id"))
        if event["type"] == "rule.created":
            self.rules.append(event)
        elif subject == "account" and "tier" in event:
            self.tiers[event["id"]] = event["tier"]
        elif what == "expired":
            self._restore(event["id"], 0)
        elif subject == "payment" and attempts:  # fate.py reports the others
            (self._top_up if "credit" in attempts[0].params else self._follower)(event, attempts)

    def _rules_of(self, payer: str, wallet: str) -> list[Json]:
        tier = self.tiers.get(wallet, "")
        return [rule for rule in self.rules if wallet.startswith(rule["credit"].rstrip("*"))
                and rule.get("tier", tier) == tier and payer not in rule.get("except", ())]

    def _room(self, rule: Json, wallet: str, year: str) -> int:
        if rule["per"] != "balance":
            return int(rule["max"]) - self.used[rule["id"], wallet, year]
        sides = self.balances.accounts[wallet]
        return int(int(rule["max"]) - sides["credits_posted"] + sides["debits_posted"]
                   - sides["credits_held"])

    def _expect(self, event: Json, attempts: list[Any], expected: str | None) -> None:
        """`expected` is the id of the rule that must refuse the payment, if one must."""
        is_limited = code_of(event) == "limit_exceeded"
        seen = event["error"]["data"].get("rule", "an unnamed rule") if is_limited else None
        if seen != expected:
            verdict = f"exceeds {expected}" if expected else "fits every limit"
            outcome = f"is refused by {seen}" if seen else "is not refused by a limit"
            self.findings.error(f"payment {event['id']} at seq {event['seq']} {verdict}, and "
                                f"{outcome}", [attempt.op for attempt in attempts], [event["seq"]],
                                expected, seen)

    def _top_up(self, event: Json, attempts: list[Any]) -> None:
        asked, op, year = attempts[0].params, attempts[0].op, event["time"][:4]
        wallet, amount = asked["credit"], int(asked["amount"])
        rules = self._rules_of(asked["debit"], wallet)
        exceeded = next((rule for rule in rules if amount > self._room(rule, wallet, year)), None)
        self._expect(event, attempts, exceeded["id"] if exceeded else None)
        if code_of(event) == "posted":
            counters = [(rule["id"], wallet, year) for rule in rules if rule["per"] == "year"]
            self.used.update(dict.fromkeys(counters, amount))
            self.winners[wallet] = op
            if "hold_seconds" in asked:
                self.holds[event["id"]] = amount, counters
        elif exceeded:
            held, winner = self.balances.accounts[wallet]["credits_held"], self.winners.get(wallet)
            self.seen[f"refusals per {exceeded['per']}"] += 1
            if exceeded["per"] == "balance":
                room = self._room(exceeded, wallet, year)
                self.seen["refusals because of holds"] += amount <= room + held
            self.seen["races lost to another node"] += (
                winner is not None and winner.node != op.node
                and winner.begin < op.end and op.begin < winner.end)

    def _follower(self, event: Json, attempts: list[Any]) -> None:
        self._expect(event, attempts, None)
        if code_of(event) != "posted":
            return
        asked, leg = attempts[0].params, event["legs"][0]
        if "capture" in asked:
            self._restore(asked["capture"], int(leg["amount"]))
        elif "release" in asked:
            self._restore(asked["release"], 0)
        else:
            self.seen["refunds above a limit"] += any(
                int(leg["amount"]) > self._room(rule, leg["credit"], event["time"][:4])
                for rule in self._rules_of(leg["debit"], leg["credit"]))

    def _restore(self, hold: str, captured: int) -> None:
        amount, counters = self.holds.pop(hold, (captured, []))
        self.used.subtract(dict.fromkeys(counters, amount - captured))
        self.seen["restored holds"] += amount > captured
