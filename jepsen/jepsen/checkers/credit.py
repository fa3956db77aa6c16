"""Credit: each purchase, and each payment that follows it, has exactly the legs that the rules give
it. Credit is not spent after its expiry, returns to its source, and expires once. A limit keeps its
count when it changes.

The events give the order (events.py judges them), and the clients' requests say what was asked.
The checker knows only what the workload uses: totals, no freezes, and limits that do not restore.
"""

import collections
from typing import Any

from ..fields import time_ns
from .events import Balances, code_of
from .finding import Findings

WANTED = ("purchases with credit", "captures of expired credit", "refunds into expired credit",
          "excesses", "lowers", "expiries", "refusals by a limit")
WANTED_MIN = 3
LATE_NS = 2_000_000_000  # an expiry follows within this time, once the cluster works

Json = dict[str, Any]
Legs = list[tuple[str, int]]  # the customer's account and the amount of each leg


def check(run: Any) -> Json:
    return Credit(run).check()


def _take(total: int, rooms: list[int]) -> list[int]:
    """From each room in turn."""
    taken = []
    for room in rooms:
        taken.append(min(room, total))
        total -= taken[-1]
    return taken


class Credit:
    def __init__(self, run: Any) -> None:
        self.run = run
        self.findings = Findings()
        self.seen = dict.fromkeys(WANTED, 0)
        self.balances = Balances(run.events)  # before the event that is being judged
        self.now = 0
        self.credits: dict[str, Json] = {}  # in the order of their openings
        self.limits: dict[str, int] = {}  # by the account, which is also the limit's id
        self.used: collections.Counter[str] = collections.Counter()
        self.sources: dict[str, list[str]] = {}  # of each accepted purchase
        self.paid: dict[str, list[int]] = {}  # likewise, less its refunds

    def check(self) -> Json:
        for seq, event in sorted(self.run.events.items()):
            if not self.balances.advance(seq - 1):
                self.findings.doubt("not all events are known")
                break
            self.now = time_ns(event["time"])
            self._event(event)
        self.balances.advance(len(self.run.events))
        for name, credit in self.credits.items():
            if credit["expires"] + LATE_NS < self.now and self._room(name) != 0:
                self.findings.error(f"account {name} has expired, and keeps {self._room(name)}")
        for what, count in self.seen.items():
            if count < WANTED_MIN:
                self.findings.doubt(f"{what}: wanted >= {WANTED_MIN}, got {count}")
        result: Json = self.findings.result(payments=self.seen)
        return result

    def _event(self, event: Json) -> None:
        subject, what = event["type"].split(".")
        if subject == "account" and "expires_at" in event:
            credit = self.credits.setdefault(event["id"], dict(event))
            credit["expires"] = time_ns(event["expires_at"])
        elif subject in ("rule", "mandate"):
            self.limits[event["id"]] = int(event["max"])
        elif event.get("kind") == "expiry":
            self._expiry(event)
        elif subject == "payment" and what != "expired":
            attempts = self.run.commands.attempts.get(event["id"])
            if attempts:  # fate.py reports the others
                self._payment(event, attempts[0].params)

    def _expect(self, event: Json, what: str, expected: object, seen: object) -> bool:
        if expected != seen:
            ops = [attempt.op for attempt in self.run.commands.attempts.get(event["id"], ())]
            self.findings.error(f"payment {event['id']} at seq {event['seq']} has the {what} "
                                f"{seen}, and not {expected}", ops, [event["seq"]], expected, seen)
        return expected == seen

    def _room(self, name: str) -> int:
        sides = self.balances.accounts[name]
        return int(sides["credits_posted"] - sides["debits_posted"] - sides["debits_held"])

    def _is_expired(self, name: str) -> bool:
        return name in self.credits and self.now >= self.credits[name]["expires"]

    def _expiry(self, event: Json) -> None:
        name = event["legs"][0]["debit"]
        self.seen["expiries"] += 1
        due = self._is_expired(name) and self._room(name) > 0
        if self._expect(event, "outcome", "posted" if due else "none", code_of(event)):
            to = self.credits[name]["expires_to"]
            self._expect(event, "legs",
                         [(name, to, self._room(name)), (self.credits[name]["main"], to, 0)],
                         [(leg["debit"], leg["credit"], int(leg["amount"]))
                          for leg in event["legs"]])

    def _payment(self, event: Json, asked: Json) -> None:
        kind = next((k for k in ("capture", "raise", "lower", "refund") if k in asked), None)
        if kind is not None:
            code, legs = self._follower(asked, kind)
        elif "use_expiring" in asked:
            code, legs = self._purchase(asked)
        else:
            code = "account_expired" if self._is_expired(asked["credit"]) else "posted"
            legs = [(asked["debit"], int(asked["amount"]))]
        self.seen["refusals by a limit"] += code == "limit_exceeded"
        if self._expect(event, "outcome", code, code_of(event)) and code == "posted":
            side = "credit" if kind == "refund" else "debit"
            self._expect(event, "legs", legs,
                         [(leg[side], int(leg["amount"])) for leg in event["legs"]])

    def _spend(self, sources: list[str], total: int, force: bool) -> tuple[str, list[int]]:
        """Takes a new amount from the unexpired credit, and the rest from the main account."""
        main = sources[-1]
        rooms = [0 if self._is_expired(name) else self._room(name) for name in sources[:-1]]
        amounts = _take(total, [*rooms, total])
        if not force and amounts[-1] > max(0, self._room(main)):
            return "insufficient_funds", amounts
        if not force and main in self.limits and self.used[main] + total > self.limits[main]:
            return "limit_exceeded", amounts
        self.used[main] += total
        return "posted", amounts

    def _purchase(self, asked: Json) -> tuple[str, Legs]:
        main, is_hold = asked["debit"], "hold_seconds" in asked
        usable = [name for name, credit in self.credits.items() if credit["main"] == main
                  and credit["pays"] in ("*", asked["credit"]) and not self._is_expired(name)]
        sources = [*sorted(usable, key=lambda name: self.credits[name]["expires"]), main]
        code, amounts = self._spend(sources, int(asked["amount"]), "force" in asked)
        legs = [(name, amount) for name, amount in zip(sources, amounts)
                if amount or is_hold or name == main]
        if code == "posted":
            self.seen["purchases with credit"] += any(amounts[:-1])
            self.sources[asked["id"]] = [name for name, _ in legs]
            self.paid[asked["id"]] = [0 if is_hold else amount for _, amount in legs]
        return code, legs

    def _follower(self, asked: Json, kind: str) -> tuple[str, Legs]:
        first, total = asked[kind], int(asked["amount"])
        sources, paid = self.sources[first], self.paid[first]  # the client knew it was accepted
        left = [leg["amount"] for leg in self.balances.holding.get(first, ())] or [0] * len(paid)
        if kind == "refund":
            amounts = _take(total, paid[::-1])[::-1]
            if total > sum(paid):
                return "exceeds_original", []
            self.paid[first] = [was - back for was, back in zip(paid, amounts)]
            self.seen["refunds into expired credit"] += self._has_expired(sources, amounts)
            return "posted", list(zip(sources, amounts))
        is_past = self.now >= self._ends_ns(first)
        if (kind != "capture" or "force" not in asked) and (is_past or not any(left)):
            return "hold_ended", []
        code, amounts = self._change_hold(kind, sources, left, total, "force" in asked)
        if code == "posted" and kind == "capture":
            self.paid[first] = [was + more for was, more in zip(paid, amounts)]
            self.seen["captures of expired credit"] += self._has_expired(sources, amounts)
        return code, list(zip(sources, amounts))

    def _change_hold(self, kind: str, sources: list[str], left: list[int], total: int,
                     force: bool) -> tuple[str, list[int]]:
        if kind == "raise":
            return self._spend(sources, total, force)
        if kind == "lower" and total < sum(left):
            self.seen["lowers"] += 1
            return "posted", _take(total, left[::-1])[::-1]
        if kind == "capture" and total <= sum(left):
            return "posted", _take(total, left)
        if not force:
            return "exceeds_original", []
        self.seen["excesses"] += 1
        code, excess = self._spend(sources, total - sum(left), True)
        return code, [held + more for held, more in zip(left, excess)]

    def _ends_ns(self, hold: str) -> int:
        command = self.run.commands.payments[hold]
        return int(time_ns(command.time) + command.params["hold_seconds"] * 1_000_000_000)

    def _has_expired(self, sources: list[str], amounts: list[int]) -> bool:
        return any(amount and self._is_expired(name) for name, amount in zip(sources, amounts))
