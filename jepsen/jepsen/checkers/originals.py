"""Holds, captures and refunds, seen in the answers by themselves: no order of operations is needed.

A hold ends once: by one capture or release before its end, or by itself from then on. Nobody gets
more of a leg than there was, by however many refunds. At the end each payment says what was taken.
"""

from ..fields import time_ns
from .finding import Findings


class Original:
    """A payment that others followed."""

    def __init__(self):
        self.enders = []  # (how, Testimony) of a hold
        self.taken = {}  # id of a capture or refund -> (Testimony, amount of each leg)

    def sums(self):
        return [sum(amounts) for amounts in zip(*(a for _, a in self.taken.values()))]


def check(run):
    findings = Findings()
    posted = {identity: command for identity, command in run.commands.payments.items()
              if command.code == "posted"}
    originals, counts = {}, {"captures": 0, "releases": 0, "refunds": 0, "ends": 0}
    for identity, command in posted.items():
        fields = command.attempt.fields
        if fields.follows in (None, "raise", "lower"):
            continue
        counts[fields.follows + "s"] += 1
        original = originals.setdefault(fields.original, Original())
        told = next((t for t in command.testimonies if t.legs is not None), None)
        if fields.follows != "refund":
            original.enders.append((fields.follows, command.testimonies[0]))
        if fields.follows != "release" and told is not None:
            original.taken[identity] = (told, [int(leg["amount"]) for leg in told.legs])
    for commands in run.commands.by_seq.values():
        for command in commands:
            if command.kind == "end":
                counts["ends"] += 1
                originals.setdefault(command.id, Original()).enders.append(
                    ("end", command.testimonies[0]))
    for identity, original in originals.items():
        if identity in posted:
            _ended_once(findings, posted[identity], original)
            _never_above(findings, posted[identity], original)
        else:
            guilty = [t for _, t in original.enders] + [t for t, _ in original.taken.values()]
            findings.error(f"payment {identity} was followed, and never posted", [guilty[0].op],
                           [guilty[0].seq], "refused", "posted")
    _finally_told(findings, posted, originals)
    return findings.result(**counts, contested=_contested(run))


def _ended_once(findings, hold, original):
    enders = sorted(original.enders, key=lambda ender: ender[1].seq)
    if len(enders) > 1:
        findings.error(f"hold {hold.id} ended twice: by a {enders[0][0]}, and by a {enders[1][0]}",
                       [t.op for _, t in enders[:2]], [t.seq for _, t in enders[:2]], "one end",
                       len(enders))
    for how, testimony in enders:
        seconds = hold.attempt.fields.hold_seconds
        if seconds is None or None in (hold.time, testimony.time):
            continue
        late = time_ns(testimony.time) - time_ns(hold.time) - seconds * 1_000_000_000
        if (late >= 0) != (how == "end"):
            findings.error(f"hold {hold.id} ended by a {how} {abs(late) / 1e9:.3f} s "
                           f"{'after' if late >= 0 else 'before'} its time",
                           [hold.testimonies[0].op, testimony.op], [hold.seq, testimony.seq])


def _never_above(findings, payment, original):
    """Compares with the legs as they were asked for, or, of a capture, as it came to."""
    legs = [leg.amount for leg in payment.attempt.fields.legs] or _amounts(payment)
    taken = original.sums()
    if legs and any(amount > leg for leg, amount in zip(legs, taken)):
        findings.error(f"{taken} was taken of payment {payment.id}, which has {legs}",
                       [payment.testimonies[0].op, *(t.op for t, _ in original.taken.values())],
                       [payment.seq], f"<= {legs}", taken)


def _amounts(payment):
    told = next((t.legs for t in payment.testimonies if t.legs is not None), ())
    return [int(leg["amount"]) for leg in told]


def _finally_told(findings, posted, originals):
    """The final reads say what was taken of each payment, and how each hold ended."""
    for testimony in (t for command in posted.values() for t in command.testimonies
                      if t.stored is not None and t.op.phase == "final"):
        original = originals.get(testimony.id, Original())
        hold = testimony.stored.get("kind") == "hold"
        seen = [int(leg.get("captured" if hold else "refunded", 0)) for leg in testimony.legs]
        if any(map(int.__sub__, seen, original.sums() or [0] * len(seen))):
            findings.error(f"payment {testimony.id} says that {seen} was taken of it",
                           [testimony.op], [testimony.seq], original.sums(), seen)
        ended = {"capture": "captured", "release": "released", "end": "expired"}.get(
            original.enders[0][0] if original.enders else None, "held")
        # One that runs out in the final phase may have been read before.
        if hold and testimony.status not in (ended, "held" if ended == "expired" else ended):
            findings.error(f"hold {testimony.id} says that it is {testimony.status}",
                           [testimony.op], [testimony.seq], ended, testimony.status)


def _contested(run):
    """How many holds several requests wanted to end, and payments that several wanted back."""
    wanted = {}
    for identity, attempts in run.commands.attempts.items():
        for attempt in attempts:
            if attempt.fields.follows:
                wanted.setdefault(attempt.fields.original, set()).add(identity)
    return sum(len(ids) > 1 for ids in wanted.values())
