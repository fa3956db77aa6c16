"""The ledger as docs/reference/protocol.md describes it, executable and single-threaded.

Written from the document alone, so that it disagrees where the program does. It knows neither nodes
nor time: whoever replays gives the commands in the order of their seq, with their log time.
"""

from .books import Account, Book, Moment, Outcome, Payment
from .fields import Leg

AMOUNT_LIMIT = 1 << 112  # an amount stays below
BALANCE_LIMIT = 1 << 126  # and a balance, whatever its sign


class Ledger:
    """All state, and one method per command. Each that changes it, or is refused by it, takes the
    next seq."""

    def __init__(self):
        self.seq = 0
        self.level = 1
        self.book = Book()
        self.currencies = {}  # code -> (scale, seq)
        self.accounts = {}  # id -> Account, in order of opening
        self.payments = {}
        self.ended = {}  # id of a hold -> (how, seq)
        self.taken = {}  # id -> what captures and refunds took of each leg
        self.followers = {}  # id -> seqs, oldest first
        self.expired = {}  # seq -> id of a hold that ended by itself there
        self.aborted = {}  # seq -> id of a payment that was aborted with its batch: the id is free
        self.references = {}
        self.totals = {}  # currency -> (posted, held) on either side
        self.accounts_of = {}  # currency -> number of accounts

    def raise_level(self, level):
        if level <= self.level:
            return Outcome("raised", replayed=True)
        self.seq += 1
        self.level = level
        return Outcome("raised")

    def create_currency(self, code, scale):
        known = self.currencies.get(code)
        if known is not None:
            if known[0] != scale:
                return Outcome("already_exists", recorded=False)
            return Outcome("created", replayed=True)
        self.seq += 1
        self.currencies[code] = (scale, self.seq)
        self.totals[code] = (0, 0)
        self.accounts_of[code] = 0
        return Outcome("created")

    def open_account(self, params):
        overdraft = _overdraft(params.get("overdraft", "0"))
        normal = params.get("normal", "credit")
        known = self.accounts.get(params["id"])
        if known is not None:
            same = (known.currency, known.normal, known.opened_with) == (
                params["currency"], normal, overdraft)
            if same:
                return Outcome("opened", replayed=True)
            return Outcome("already_exists", recorded=False)
        if params["currency"] not in self.currencies:
            return Outcome("currency_not_found", recorded=False)
        self.seq += 1
        self.accounts[params["id"]] = Account(
            params["id"], params["currency"], normal, overdraft, self.seq)
        self.accounts_of[params["currency"]] += 1
        return Outcome("opened")

    def update_account(self, params):
        account = self.accounts.get(params["id"])
        if account is None:
            return Outcome("not_found", recorded=False)
        state = params.get("state", account.state)
        overdraft = account.overdraft
        if "overdraft" in params:
            overdraft = _overdraft(params["overdraft"])
        if (state, overdraft) == (account.state, account.overdraft):
            return Outcome("updated", replayed=True)
        if account.changed_seq > params.get("if_seq", account.changed_seq):
            return Outcome("changed_meanwhile", recorded=False)
        if params.get("state") == "closed" and (
                account.posted or account.debits_held or account.credits_held):
            return Outcome("account_not_empty", recorded=False)
        self.seq += 1
        account.state, account.overdraft, account.changed_seq = state, overdraft, self.seq
        return Outcome("updated")

    def expire(self, identity, now_ns):
        """The end of a hold that nobody ended; nobody asks for it. Not before its time."""
        hold = self.payments.get(identity)
        if self.status(identity) != "held" or now_ns is not None and now_ns < hold.ends_ns:
            return Outcome("not_due", recorded=False)
        self.seq += 1
        self.expired[self.seq] = identity
        self._follow(hold, "expired", [0] * len(hold.legs))
        self._post(self.seq, identity, [leg._replace(amount=0) for leg in hold.legs],
                   [-leg.amount for leg in hold.legs])
        return Outcome("expired")

    def create_payment(self, identity, fields, now_ns=None):
        """now_ns: the entry's log time; needed only where time counts."""
        seen = self._seen(identity, fields)
        return self._create(identity, fields, now_ns) if seen is None else seen

    def atomic(self, items, now_ns=None):
        """An atomic batch of (id, Fields): all or none. Returns the outcome of each."""
        if self._hopeless(items):
            return [self._seen(identity, fields) or Outcome("batch_aborted", recorded=False)
                    for identity, fields in items]
        before = self.seq
        self.book.begin_trial()
        outcomes = []
        for identity, fields in items:
            outcomes.append(self.create_payment(identity, fields, now_ns))
            if outcomes[-1].code != "posted":
                break
        refused = outcomes[-1].code != "posted"
        self.book.end_trial(not refused)
        if not refused:
            return outcomes
        self.seq = before
        return self._abort(items, len(outcomes) - 1, outcomes[-1].payment)

    def status(self, identity):
        """How a payment stands now; None: there is none."""
        payment = self.payments.get(identity)
        if payment is None:
            return None
        if payment.code != "posted":
            return "refused"
        if payment.is_hold:
            return self.ended.get(identity, ("held",))[0]
        return "released" if payment.fields.follows == "release" else "posted"

    def open_holds(self):
        """Ids; what ends next comes first."""
        holds = [p for p in self.payments.values() if self.status(p.id) == "held"]
        return [p.id for p in sorted(holds, key=lambda p: (p.ends_ns, p.seq))]

    # ---- what is asked for ---------------------------------------------------------------------

    def _abort(self, items, culprit, payment):
        """Only the culprit of a refused batch is recorded; the others' ids stay free."""
        outcomes, aborted = [], {}
        for k, (identity, fields) in enumerate(items):
            seen = aborted.get(identity) or self._seen(identity, fields)
            if seen is None and k == culprit:
                self.seq += 1
                payment = payment._replace(seq=self.seq)
                self.payments[identity] = payment
                seen = Outcome(payment.code, payment=payment)
            elif seen is None:
                self.seq += 1
                self.aborted[self.seq] = identity
                seen = aborted[identity] = Outcome("batch_aborted", recorded=False, seq=self.seq)
            outcomes.append(seen)
        return outcomes

    def _hopeless(self, items):
        """A payment was refused before, or its id is another's: nothing is recorded."""
        first = {}
        for identity, fields in items:
            seen = self._seen(identity, fields)
            if seen is not None and seen.code != "posted":
                return True
            if self.normalised(first.setdefault(identity, fields)) != self.normalised(fields):
                return True
        return False

    def normalised(self, fields):
        """Leaving out a leg's currency is the same as giving that of its accounts."""
        legs = []
        for leg in fields.legs:
            debit = self.accounts.get(leg.debit)
            known = leg.currency or debit is None
            legs.append(leg if known else leg._replace(currency=debit.currency))
        return fields._replace(legs=tuple(legs), valid_until=None)

    def _seen(self, identity, fields):
        known = self.payments.get(identity)
        if known is None:
            return None
        if known.fields != fields and self.normalised(known.fields) != self.normalised(fields):
            return Outcome("idempotency_mismatch", recorded=False)
        return Outcome(known.code, replayed=True, payment=known)

    # ---- the documented order of checks: each runs over all legs before the next begins --------

    def _create(self, identity, fields, now_ns):
        legs, code = fields.legs, None
        if fields.follows:
            legs, code = self._legs_of_original(fields, now_ns)
        code = code or self._judge(fields, legs, now_ns)
        self.seq += 1
        payment = Payment(identity, self.seq, now_ns, fields, tuple(legs), code, {}, ())
        if code == "posted":
            payment = self._execute(payment)
        self.book.put(self.payments, identity, payment)
        return Outcome(code, payment=payment)

    def _legs_of_original(self, fields, now_ns):
        """(what it comes to, None), or (nothing, why it can't follow that payment)."""
        original = self.payments.get(fields.original)
        if original is None:
            return (), "payment_not_found"
        refunds = fields.follows == "refund"
        fits = original.fields.follows in (None, "capture") and not original.is_hold \
            if refunds else original.is_hold
        if original.code != "posted" or not fits or (
                fields.amounts is not None and len(fields.amounts) != len(original.legs)):
            return (), "original_differs"
        if not refunds and (self.status(original.id) != "held" or now_ns >= original.ends_ns):
            return (), "hold_ended"
        taken = self.taken.get(original.id, [0] * len(original.legs))
        left = [leg.amount - amount for leg, amount in zip(original.legs, taken)]
        amounts = left if fields.amounts is None else fields.amounts
        if any(amount > rest for amount, rest in zip(amounts, left)) or not any(amounts):
            return (), "exceeds_original"
        return [Leg(leg.credit, leg.debit, amount, None) if refunds else
                Leg(leg.debit, leg.credit, amount, None)
                for leg, amount in zip(original.legs, amounts)], None

    def _judge(self, fields, legs, now_ns):
        sides = [(self.accounts.get(leg.debit), self.accounts.get(leg.credit), leg)
                 for leg in legs]
        if any(debit is None or credit is None for debit, credit, _ in sides):
            return "account_not_found"
        for debit, credit, leg in sides:
            if debit.currency != credit.currency or leg.currency not in (None, debit.currency):
                return "currency_mismatch"
        if any(debit is credit for debit, credit, _ in sides):
            return "same_account"
        if any("closed" in (debit.state, credit.state) for debit, credit, leg in sides
               if leg.amount):
            return "account_closed"
        owner = self.references.get(fields.reference)
        if owner is not None and self.status(owner) not in ("released", "expired"):
            return "reference_conflict"
        if fields.valid_until is not None and now_ns >= fields.valid_until:
            return "payment_expired"
        if fields.follows == "release":
            return "posted"
        return self._judge_hold(sides) if fields.hold_seconds is not None else \
            self._judge_amounts(sides, fields.follows == "capture")

    def _judge_amounts(self, sides, was_held):
        """What was held before is there, whatever the limits are by now."""
        changes = {}
        for debit, credit, leg in sides:
            for account, amount in ((debit, -leg.amount), (credit, leg.amount)):
                change = amount if account.normal == "credit" else -amount
                changes[account.id] = changes.get(account.id, 0) + change
        pays = [(self.accounts[a], change) for a, change in changes.items() if change < 0]
        if any(abs(self.accounts[a].posted + change) >= BALANCE_LIMIT
               for a, change in changes.items()):
            return "overflow"
        if any(account.state == "frozen" for account, _ in pays):
            return "account_frozen"
        if not was_held and any(account.overdraft is not None and account.available + change < 0
                                for account, change in pays):
            return "insufficient_funds"
        return "posted"

    def _judge_hold(self, sides):
        """Who may have to pay must have it now; what he may get does not help."""
        debits, credits = {}, {}
        for debit, credit, leg in sides:
            debits[debit.id] = debits.get(debit.id, 0) + leg.amount
            credits[credit.id] = credits.get(credit.id, 0) + leg.amount
        if any(self.accounts[a].debits_held + amount >= BALANCE_LIMIT
               for a, amount in debits.items()) or \
                any(self.accounts[a].credits_held + amount >= BALANCE_LIMIT
                    for a, amount in credits.items()):
            return "overflow"
        pays = [(self.accounts[a], amount) for normal, amounts in (
            ("credit", debits), ("debit", credits)) for a, amount in amounts.items()
                if self.accounts[a].normal == normal]
        if any(account.state == "frozen" for account, _ in pays):
            return "account_frozen"
        if any(account.overdraft is not None and account.available < amount
               for account, amount in pays):
            return "insufficient_funds"
        return "posted"

    # ---- what it does --------------------------------------------------------------------------

    def _execute(self, payment):
        fields, legs = payment.fields, payment.legs
        held = [0] * len(legs)
        if payment.is_hold:
            held = [leg.amount for leg in legs]
            legs = [leg._replace(amount=0) for leg in legs]
        elif fields.follows:
            original = self.payments[fields.original]
            if fields.follows == "release":
                legs = [leg._replace(amount=0) for leg in legs]
            if fields.follows != "refund":
                held = [-leg.amount for leg in original.legs]
            self._follow(original, {"capture": "captured", "release": "released"}.get(
                fields.follows), [leg.amount for leg in legs])
        rows = self._post(payment.seq, payment.id, legs, held)
        if fields.reference is not None:
            self.book.put(self.references, fields.reference, payment.id)
        accounts = {side: self.accounts[side] for leg in legs for side in (leg.debit, leg.credit)}
        return payment._replace(rows=tuple(rows), balances={
            name: (a.posted, a.held, a.available) for name, a in accounts.items()})

    def _follow(self, original, ended, amounts):
        taken = self.taken.get(original.id, [0] * len(amounts))
        self.book.put(self.taken, original.id, [a + b for a, b in zip(taken, amounts)])
        self.book.put(self.followers, original.id,
                      [*self.followers.get(original.id, ()), self.seq])
        if ended:
            self.book.put(self.ended, original.id, (ended, self.seq))

    def _post(self, seq, identity, legs, held):
        """Posts the legs, and changes what is held of each by so much."""
        rows, moved = [], {}
        for leg, change in zip(legs, held):
            debit, credit = self.accounts[leg.debit], self.accounts[leg.credit]
            self.book.set(debit, debits=debit.debits + leg.amount, entries=debit.entries + 1,
                          debits_held=debit.debits_held + change)
            self.book.set(credit, credits=credit.credits + leg.amount, entries=credit.entries + 1,
                          credits_held=credit.credits_held + change)
            rows.append((debit.posted, credit.posted, debit.entries, credit.entries))
            posted, on_hold = self.totals[debit.currency]
            self.book.put(self.totals, debit.currency, (posted + leg.amount, on_hold + change))
            for account, other, amounts in ((debit, credit, (leg.amount, 0)),
                                            (credit, debit, (0, leg.amount))):
                debits, credits, others = moved.setdefault(account.id, (0, 0, set()))
                moved[account.id] = (debits + amounts[0], credits + amounts[1],
                                     others | {other.id} if leg.amount else others)
        for name, (debits, credits, others) in moved.items():
            account = self.accounts[name]
            self.book.append(account.moments, Moment(
                seq, identity, debits, credits, *(others if len(others) == 1 else (None,)),
                account.posted, account.held, account.entries))
        return rows


def _overdraft(text):
    return None if text == "unlimited" else int(text)
