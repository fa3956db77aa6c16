"""Authority: nothing is taken by a key that has ended, without a mandate, beyond a limit, or
without its approvals; and no limit refuses what it has room for.

The events give the order (events.py judges them). Who sent what with which key, and what a mandate
or rule says, is taken from the clients' own requests. It knows as much of the rules as the workload
uses: one currency, credit-normal accounts, mandates of administrators, nobody is frozen.
"""

import collections

from ..fields import time_ns
from .events import code_of
from .finding import Findings

CHANGES = {"create-user": "user.created", "end-key": "key.ended",
           "create-mandate": "mandate.created", "end-mandate": "mandate.ended",
           "create-rule": "rule.created", "end-rule": "rule.ended"}
WINDOWS = {"day": len("2026-12-25"), "month": len("2026-12"), "total": 0}  # of a time's text
WANTED = ("taken by a key that ended later", "turned away with an ended key",
          "taken under a mandate", "refused by a mandate", "taken under a rule",
          "refused by a rule", "approved", "rejected", "not approved in time")
WANTED_MIN = 3


def check(run):
    return Authority(run).check()


def _matches(pattern, account):
    return account.startswith(pattern[:-1]) if pattern.endswith("*") else account == pattern


def _user(op):
    return op.key and op.key.split("/")[0]


def _subject(kind, fields):
    """What a change is about, from its request or its event."""
    return kind, f"{fields['user']}/{fields['number']}" if kind == "key.ended" else fields["id"]


class Limit:
    """A mandate or a rule, with its counters."""

    def __init__(self, params):
        self.params = params
        self.kind = "mandate" if "holder" in params else "rule"
        self.used = collections.Counter()

    def covers(self, leg, user):
        return self.params.get("holder", user) == user and all(
            _matches(self.params.get(side, "*"), leg[side]) for side in ("debit", "credit"))

    def needs(self, legs, user, event):
        """{counter: amount}. A mandate counts all together, a rule each account alone."""
        per, needs = self.params["per"], collections.Counter()
        window = event["id"] if per == "payment" else event["time"][:WINDOWS[per]]
        for leg in legs:
            if self.covers(leg, user):
                needs[window, leg["debit"] if self.kind == "rule" else None] += int(leg["amount"])
        return needs

    def fits(self, needs):
        return all(self.used[at] + amount <= int(self.params["max"])
                   for at, amount in needs.items())

    def __str__(self):
        return f"{self.kind} {self.params['id']}"


class Authority:
    def __init__(self, run):
        self.run = run
        self.findings = Findings()
        self.seen = dict.fromkeys(WANTED, 0)
        self.asked = {_subject(CHANGES[op.f], op.value): op.value
                      for op in run.ops if op.f in CHANGES}
        self.changed = {}  # subject -> seq
        self.limits = {}  # id -> Limit, the live ones
        self.waiting = {}  # id -> (its first event, the rules that it waits for)
        self.decided = {}  # id -> its last event
        self.votes = collections.defaultdict(list)  # id -> [Op]
        for op in run.ops:
            if op.f in ("approve", "reject"):
                self.votes[op.value["id"]].append(op)

    def check(self):
        events = self.run.events
        if len(events) < max((op.seq or 0 for op in self.run.ops), default=0):
            self.findings.doubt("not all events are known")
            return self.findings.result()
        for _, event in sorted(events.items()):
            if event["type"] in CHANGES.values():
                self._change(event)
            elif event["type"].startswith("payment.") and event["type"] != "payment.expired":
                self._payment(event)
        for op in self.run.ops:
            self._answer(op)
        for first, _ in self.waiting.values():
            self._error(first, "still waits at the end", slow=True)
        for what, count in self.seen.items():
            if count < WANTED_MIN:
                self.findings.doubt(f"payments {what}: wanted >= {WANTED_MIN}, got {count}")
        return self.findings.result(payments=self.seen)

    def _error(self, event, text, slow=False):
        ops = [attempt.op for attempt in self.run.commands.attempts.get(event["id"], ())]
        self.findings.error(f"payment {event['id']} ({event['type']} at seq {event['seq']}) {text}",
                            ops + self.votes[event["id"]], [event["seq"]], slow=slow)

    def _change(self, event):
        subject = _subject(event["type"], event)
        if subject in self.changed or subject not in self.asked:
            self.findings.error(f"{subject} at seq {event['seq']}: twice, or nobody asked for it")
            return
        self.changed[subject] = event["seq"]
        if event["type"] in ("mandate.created", "rule.created"):
            self.limits[event["id"]] = Limit(self.asked[subject])
        elif event["type"] in ("mandate.ended", "rule.ended"):
            del self.limits[event["id"]]

    def _answer(self, op):
        """What a client was told is what the events say."""
        if op.f in CHANGES and op.result is not None:
            subject = _subject(CHANGES[op.f], op.value)
            if self.changed.get(subject, op.seq + 1) > op.seq:
                self.findings.error(f"{subject} was acknowledged, and had not happened", [op])
        if op.code == "key_unknown":
            self.seen["turned away with an ended key"] += 1
            ended = self.changed.get(("key.ended", op.key))
            if ended is None:
                self.findings.error(f"key {op.key} was turned away, and never ended", [op])
        if op.f in ("transfer", "approve", "reject", "read-payment"):
            status = "refused" if op.code == "not_approved" else (op.result or {}).get("status")
            last = self.decided.get(op.value["id"], {}).get("type")
            if status in ("posted", "refused") and last != f"payment.{status}":
                self.findings.error(f"a client was told {status}, the events say {last}", [op])

    def _payment(self, event):
        identity = event["id"]
        if identity in self.decided or identity not in self.run.commands.attempts:
            self._error(event, "was decided before, or nobody asked for it")
            return
        op = self.run.commands.attempts[identity][0].op  # all are equal, and have the same key
        if identity not in self.waiting:
            self._first(event, op)
        elif event["type"] != "payment.approved":
            self._last(event, op, *self.waiting.pop(identity))
        if identity not in self.waiting:
            self.decided[identity] = event

    def _first(self, event, op):
        user, legs = _user(op), op.value.get("legs", [op.value])
        if ("key.ended", op.key) in self.changed:
            self._error(event, f"came with key {op.key}, which ended at seq "
                               f"{self.changed['key.ended', op.key]}")
        needs = {limit: wanted for limit in self.limits.values()
                 if (wanted := limit.needs(legs, user, event))}
        beyond = [limit for limit, wanted in needs.items() if not limit.fits(wanted)]
        asking = [limit for limit in beyond if "approvers" in limit.params]
        refusing = [limit for limit in beyond if limit not in asking]
        if event["type"] == "payment.refused":
            if code_of(event) == "limit_exceeded" and refusing:
                self.seen[f"refused by a {refusing[0].kind}"] += 1
            elif not (code_of(event) == "approval_needed" and asking):
                self._error(event, f"is {code_of(event)} without a reason")
            return
        self.seen["taken by a key that ended later"] += ("key.ended", op.key) in self.asked
        if user and not all(self._may_pay(user, leg) for leg in legs):
            self._error(event, f"was taken from {user} without a mandate")
        for limit in refusing:
            self._error(event, f"overspends {limit}")
        for limit in needs.keys() - asking:
            limit.used.update(needs[limit])
            self.seen[f"taken under a {limit.kind}"] += "approvers" not in limit.params
        if asking and event["type"] == "payment.pending":
            self.waiting[event["id"]] = event, asking
        elif asking or event["type"] not in ("payment.posted", "payment.held"):
            self._error(event, "did not wait" if asking else "waits without a reason")

    def _may_pay(self, user, leg):
        params = self.asked["user.created", user]
        own = params.get("accounts", (user, f"{user}:*")) if params.get("role") != "read" else ()
        return any(_matches(pattern, leg["debit"]) for pattern in own) or any(
            limit.kind == "mandate" and limit.covers(leg, user) for limit in self.limits.values())

    def _last(self, event, op, first, rules):
        within_s = min(rule.params["within_seconds"] for rule in rules)
        late = time_ns(event["time"]) >= time_ns(first["time"]) + within_s * 1_000_000_000
        # Those that may have been executed before anybody knew of the decision.
        votes = [vote for vote in self.votes[event["id"]]
                 if vote.type != "fail" and vote.begin < self.run.first_told[event["seq"]]]
        if event["type"] == "payment.refused":
            self.seen["not approved in time" if late else "rejected"] += 1
            if not late and not any(vote.f == "reject" for vote in votes):
                self._error(event, "was refused before its end, and nobody rejected it")
            if self._enough(rules, op, [vote for vote in votes if vote.result is not None]):
                self._error(event, "was refused, though its approvals were acknowledged")
            return
        self.seen["approved"] += 1
        if late:
            self._error(event, "was approved after its end")
        if not self._enough(rules, op, votes):
            self._error(event, "lacks approvals")

    @staticmethod
    def _enough(rules, op, votes):
        users = {_user(vote) for vote in votes if vote.f == "approve"} - {_user(op)}
        return all(len(users & set(rule.params["approvers"])) >= rule.params["need"]
                   for rule in rules)
