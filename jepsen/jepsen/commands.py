"""Which command took which seq: gathered from all that anybody was told.

A payment is known from the answer to the request that made it, from a replay, or from a later read.
Each such testimony names the seq; checkers/idempotency.py compares the testimonies with one
another.

Payments that were aborted with their atomic batch took a seq too, but only the answer to the batch
knows it: their ids are free. Where it was lost, the one that was refused is known, and the others
must have stood around it.

Nobody asks for the end of a hold that ran out: lists of its accounts' payments show it. A change of
an account whose answer was lost is known from the seq that the account shows since.
"""

from .fields import payment_fields, stored_fields


class Attempt:
    """One request that could have made a payment: a payment.create, or an item of a batch."""

    __slots__ = ("op", "item", "params", "_fields")

    def __init__(self, op, item, params):
        self.op = op
        self.item = item  # position in the batch, None for payment.create
        self.params = params
        self._fields = None

    @property
    def fields(self):
        if self._fields is None:
            self._fields = payment_fields(self.params)
        return self._fields

    @property
    def atomic(self):
        return self.item is not None and self.op.value["mode"] == "atomic"


class Testimony:
    """One answer that says what became of a payment."""

    __slots__ = ("op", "id", "seq", "term", "time", "code", "param", "replayed", "balances",
                 "status", "legs", "stored", "attempt")

    def __init__(self, op, identity, answer, code, attempt=None, stored=None):
        self.op = op
        self.id = identity
        self.seq = answer["seq"]
        self.term = answer.get("term")
        self.time = answer.get("time")
        self.code = code
        self.param = answer.get("param")
        self.replayed = answer.get("replayed")  # None: it comes from a read
        self.balances = answer.get("balances")
        self.status = answer.get("status")
        self.legs = answer.get("legs")
        self.attempt = attempt
        self.stored = stored  # payment.get's answer


class Command:
    """One command that took a seq. kind: currency, account, update, level, payment, aborted, end
    (of a hold that ran out; id is the hold's)."""

    __slots__ = ("seq", "kind", "id", "params", "code", "term", "time", "testimonies", "attempt")

    def __init__(self, seq, kind, identity, params, code):
        self.seq = seq
        self.kind = kind
        self.id = identity
        self.params = params
        self.code = code
        self.term = self.time = self.attempt = None
        self.testimonies = ()


def outcomes(op):
    """(item, identity, params, result, error) of each payment that the operation asked for.

    Of a batch without an answer, result and error are None."""
    if op.f == "transfer":
        yield None, op.value["id"].lower(), op.value, op.result, op.error
        return
    answers = (op.result or {}).get("results")
    for k, params in enumerate(op.value["items"]):
        answer = answers[k] if answers else {"error": op.error}
        error = answer.get("error")
        if answers and error is not None:
            error = error["data"]
        yield k, params["id"].lower(), params, answer.get("result"), error


class Commands:
    """by_seq: seq -> [Command], one unless something is wrong. payments: id -> Command.
    attempts: id -> [Attempt]. testimonies: id -> [Testimony]. absent: id -> [Op] of not_found."""

    def __init__(self, run):
        self.attempts = {}
        self.testimonies = {}
        self.absent = {}
        self.by_seq = {}
        self.payments = {}
        self.accounts = {}  # id -> params of its opening
        self.changes = {}  # (account, seq) -> (Op, row) that shows its newest change
        self.unasked = []  # (Op, account, seq) of changes that nobody asked for
        self.strangers = []  # testimonies about payments that nobody asked for
        self.unexplained = []  # (Testimony, text): what is stored is not what was asked
        self.maybe_aborted = set()  # seqs around a refused item of a batch whose answer was lost
        for op in run.ops:
            self._gather(op)
        self._later_levels(run)
        self._settle_changes(run)
        self._settle()

    @property
    def last_seq(self):
        return max(self.by_seq, default=0)

    def _gather(self, op):
        if op.f in ("transfer", "batch"):
            self._gather_payments(op)
        elif op.type != "ok":
            return
        elif op.f == "read-payment":
            if op.result is None:
                self.absent.setdefault(op.value["id"].lower(), []).append(op)
            else:
                self._read(op, op.result)
        elif op.f == "list-payments" and op.result is not None:
            for row in op.result["payments"]:
                self._read(op, row)
        elif op.result is not None:
            self._gather_others(op)

    def _gather_others(self, op):
        if op.f in ("create-currency", "open-account"):
            self._gather_setup(op)
        elif op.f == "upgrade" and not op.result["replayed"]:
            self._keep(op, "level", op.result["level"], op.result)
        elif op.f == "update-account" and not op.result["replayed"]:
            self._keep(op, "update", op.value["id"], op.result)
        rows = op.result.get("accounts", ()) if op.f == "list-accounts" else \
            (op.result,) if op.f in ("read-account", "update-account") else ()
        for row in rows:
            if row.get("changed_seq", row["opened_seq"]) > row["opened_seq"]:
                self.changes.setdefault((row["id"], row["changed_seq"]), (op, row))

    def _gather_payments(self, op):
        for item, identity, params, result, error in outcomes(op):
            attempt = Attempt(op, item, params)
            self.attempts.setdefault(identity, []).append(attempt)
            if op.type != "ok":
                continue
            if result is not None:
                self._testify(Testimony(op, identity, result, "posted", attempt))
            elif error.get("recorded"):
                self._testify(Testimony(op, identity, error, error["code"], attempt))
            elif error["code"] == "batch_aborted" and "seq" in error:
                self._gather_aborted(Testimony(op, identity, error, error["code"], attempt))

    def _gather_aborted(self, testimony):
        known = self.by_seq.setdefault(testimony.seq, [])
        if any(c.id == testimony.id and c.testimonies[0].op is testimony.op for c in known):
            return  # the same id twice in the batch
        command = Command(testimony.seq, "aborted", testimony.id, None, testimony.code)
        command.term, command.time = testimony.term, testimony.time
        command.testimonies, command.attempt = (testimony,), testimony.attempt
        known.append(command)

    def _read(self, op, row):
        if row.get("kind") == "release" and row["status"] == "expired":
            self._keep(op, "end", row["original"], row)
            return
        code = row["error"]["data"]["code"] if row["status"] == "refused" else "posted"
        self._testify(Testimony(op, row["id"].lower(), row, code, stored=row))

    def _testify(self, testimony):
        self.testimonies.setdefault(testimony.id, []).append(testimony)

    def _gather_setup(self, op):
        kind = "currency" if op.f == "create-currency" else "account"
        identity = op.value["code" if kind == "currency" else "id"]
        if kind == "account":
            self.accounts[identity] = op.value
        self._keep(op, kind, identity, op.result)

    def _later_levels(self, run):
        """The operator who upgrades is no client: the events say which seq that took."""
        if any(window.fault == "upgrade" for window in run.windows):
            for event in run.events.values():
                if event["type"] == "cluster.upgraded":
                    self._keep(run.ops[0], "level", event["to"], event)

    def _keep(self, op, kind, identity, answer):
        """A command that is no payment of a client; answer says its seq, and perhaps its time."""
        seq = answer["seq"]
        known = self.by_seq.setdefault(seq, [])
        for command in known:
            if (command.kind, command.id) == (kind, identity):
                return
        command = Command(seq, kind, identity, op.value, "created")
        command.term, command.time = answer.get("term"), answer.get("time")
        command.testimonies = (Testimony(op, identity, answer, "created"),)
        known.append(command)

    def _settle_changes(self, run):
        """Changes whose own answer was lost: each is one that was asked for after the one before,
        which its if_seq names."""
        newest = {}
        for (account, seq), (op, row) in sorted(self.changes.items(), key=lambda c: c[0][1]):
            before = newest.get(account, row["opened_seq"])
            newest[account] = seq
            if any((c.kind, c.id) == ("update", account) for c in self.by_seq.get(seq, ())):
                continue
            asked = next((o for o in run.ops if o.f == "update-account" and o.type == "info"
                          and o.value["id"] == account and o.value["if_seq"] == before
                          and all(row[k] == v for k, v in o.value.items() if k != "if_seq")), None)
            if asked is None:
                self.unasked.append((op, account, seq))
            else:
                self._keep(asked, "update", account, {"seq": seq})

    def _settle(self):
        for identity, testimonies in self.testimonies.items():
            if identity not in self.attempts:
                self.strangers.extend(testimonies)
                continue
            first = min(testimonies, key=_trust)
            command = Command(first.seq, "payment", identity, None, first.code)
            command.term, command.time = first.term, first.time
            command.testimonies = testimonies
            self.payments[identity] = command
            self.by_seq.setdefault(first.seq, []).append(command)
        for command in self.payments.values():
            command.attempt = self._winner(command)
            command.params = command.attempt.params
            for attempt in self.lost_batches(command):
                first = command.seq - attempt.item
                self.maybe_aborted.update(range(first, first + len(attempt.op.value["items"])))

    def lost_batches(self, command):
        """Attempts at a refused payment in atomic batches that may have been aborted by it, without
        anybody being told."""
        if command.kind != "payment" or command.code == "posted" or \
                any(t.replayed is False for t in command.testimonies):
            return []
        return [a for a in self.attempts[command.id] if a.atomic and a.op.type == "info"
                and self.same_fields(a.fields, command.attempt.fields)]

    def same_fields(self, one, other):
        return one == other or self.normalised(one) == self.normalised(other)

    def normalised(self, fields):
        legs = []
        for leg in fields.legs:
            account = self.accounts.get(leg.debit)
            if leg.currency is None and account is not None:
                leg = leg._replace(currency=account["currency"])
            legs.append(leg)
        return fields._replace(legs=tuple(legs), valid_until=None)

    def _winner(self, command):
        """The attempt that made the payment; among equal ones any that explains the outcome."""
        attempts = self.attempts[command.id]
        if len(attempts) == 1:
            return attempts[0]
        for testimony in command.testimonies:
            if testimony.replayed is False:
                return testimony.attempt
        candidates = attempts
        stored = next((t for t in command.testimonies if t.stored is not None), None)
        if stored is not None:
            candidates = [a for a in attempts if self.same_fields(
                a.fields, stored_fields(stored.stored, a.fields))]
            if not candidates:
                text = "what is stored equals none of the requests under this id"
                self.unexplained.append((stored, text))
                return attempts[0]
        else:
            replay = command.testimonies[0].attempt
            if replay is not None:
                candidates = [a for a in attempts if self.same_fields(a.fields, replay.fields)]
        possible = [a for a in candidates if a.op.type != "fail"] or candidates
        return min(possible, key=lambda a: self._fit(command, a))

    def _fit(self, command, attempt):
        """Small is likely: in a batch if its neighbours there are neighbours in the order, too."""
        if attempt.item is None:
            return 1
        items = attempt.op.value["items"]
        for k in (attempt.item - 1, attempt.item + 1):
            neighbour = self.payments.get(items[k]["id"].lower()) if 0 <= k < len(items) else None
            if neighbour is not None and abs(neighbour.seq - command.seq) == 1:
                return 0
        return 2


def _trust(testimony):
    """The answer to the request itself first, then replays, then reads; early ones first."""
    order = 0 if testimony.replayed is False else 1 if testimony.replayed else 2
    return order, testimony.op.index
