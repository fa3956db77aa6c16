"""Events: each consumer is told each seq once and in order, all are told the same, it is what the
clients were told, and balances that are kept from events alone are the ledger's."""

import collections

from ..consumers import WANDERER, WAYS
from .final import FinalReads
from .finding import Findings

SIDES = ("debits_posted", "credits_posted", "debits_held", "credits_held")
TYPES = {"currency": "currency.created", "account": "account.opened", "update": "account.updated",
         "level": "cluster.upgraded", "end": "payment.expired"}


class Balances:
    """What a consumer keeps. It adds amounts up, and believes no balance that an event names."""

    def __init__(self, events):
        self.events = events
        self.seq = 0
        self.accounts = collections.defaultdict(lambda: dict.fromkeys(SIDES, 0))
        self.holding = {}  # id -> the legs that a hold, or a payment that waits, still holds

    def advance(self, seq):
        """Goes forward to this seq; returns whether all events up to it are known."""
        while self.seq < seq and self.seq + 1 in self.events:
            self.seq += 1
            self._take(self.events[self.seq])
        return self.seq == seq

    def _take(self, event):
        subject, what = event["type"].split(".")
        if event["type"] == "account.opened":
            self.accounts[event["id"]] = dict.fromkeys(SIDES, 0)
        if subject != "payment" or what == "approved":
            return
        kind = event.get("kind") if what != "refused" else None
        legs = [{**leg, "amount": int(leg["amount"])} for leg in event.get("legs", ())]
        if kind in ("raise", "lower") or (kind == "capture" and event.get("keep")):
            self._change_hold(event["original"], legs, 1 if kind == "raise" else -1)
        else:
            ended = event["original" if kind in ("capture", "release") else "id"]
            self._add(self.holding.pop(ended, ()), "held", -1)
        if what == "posted":
            self._add(legs, "posted", 1)
        elif what in ("held", "pending"):
            self.holding[event["id"]] = legs
            self._add(legs, "held", 1)

    def _change_hold(self, identity, legs, sign):
        """A forced capture may take more than is held, or follow a hold that has ended."""
        held = self.holding.get(identity, ())
        self._add(held, "held", -1)
        for leg, change in zip(held, legs):
            leg["amount"] = max(0, leg["amount"] + sign * change["amount"])
        self._add(held, "held", 1)

    def _add(self, legs, what, sign):
        for leg in legs:
            self.accounts[leg["debit"]][f"debits_{what}"] += sign * leg["amount"]
            self.accounts[leg["credit"]][f"credits_{what}"] += sign * leg["amount"]


def code_of(event):
    """Of a payment's event, as commands.py has it: "posted" is all that was not refused."""
    return event["error"]["data"]["code"] if event["type"] == "payment.refused" else "posted"


def check(run):
    findings = Findings()
    _feeds(run, findings)
    _commands(run, findings)
    compared = _balances(run, findings)
    if not compared:
        findings.doubt("no balance of the final phase was compared with the events")
    for way in sorted(WAYS.keys() - {feed["way"] for _, feed in run.feeds}):
        findings.doubt(f"no event came by way of {way}")
    if len({feed["node"] for _, feed in run.feeds if feed["consumer"] == WANDERER}) < 2:
        findings.doubt("no cursor was taken from one node to another")
    return findings.result(events=len(run.events), connections=len(run.feeds),
                           balances_compared=compared)


def _feeds(run, findings):
    reached = collections.Counter()
    for _, feed in run.feeds:
        name = feed["consumer"]
        who = f"consumer {name} ({feed['way']} at {feed['node']})"
        for seq in feed["seqs"]:
            if seq != reached[name] + 1:
                findings.error(f"{who} was told seq {seq} after {reached[name]}", seqs=[seq])
            reached[name] = seq
        for event in feed["differing"]:
            findings.error(f"{who} was told another event at seq {event['seq']} than the first",
                           seqs=[event["seq"]], expected=run.events[event["seq"]], seen=event)
        if "refused" in feed:
            findings.error(f"{who} was refused after seq {reached[name]}: {feed['refused']}")
    last = max((op.seq for op in FinalReads(run).infos), default=0)
    for name in (*run.survivors, WANDERER):
        if reached[name] < last:
            findings.error(f"consumer {name} came only to seq {reached[name]} of {last}", slow=True)


def _commands(run, findings):
    for seq, event in run.events.items():
        for command in run.commands.by_seq.get(seq, ()):
            told = {"time": command.time or event["time"]}
            if command.kind in TYPES:
                told["type"] = TYPES[command.kind]
            else:
                told["id"] = command.id
                if event["type"] != "payment.pending":  # clients are told how it stands by then
                    told["code"] = command.code
            seen = {name: code_of(event) if name == "code" else event.get(name) for name in told}
            if seen != told:
                findings.error(f"the event at seq {seq} says {seen}, a client was told {told}",
                               [command.testimonies[0].op], [seq], told, seen)


def _balances(run, findings):
    balances, compared = Balances(run.events), 0
    pages = [op for op in run.ops
             if op.phase == "final" and op.f == "list-accounts" and op.result and not op.past]
    for op in sorted(pages, key=lambda op: op.seq):
        for row in op.result["accounts"] if balances.advance(op.seq) else ():
            compared += 1
            kept, shown = balances.accounts.get(row["id"]), {side: int(row[side]) for side in SIDES}
            if kept != shown:
                findings.error(f"account {row['id']}: the events add up to {kept}, the ledger has "
                               f"{shown}", [op], [op.seq], kept, shown)
    return compared
