"""What a cluster answers, made from the model: for histories without a cluster."""

import datetime
import hashlib

from jepsen.fields import FOLLOWERS

EPOCH = datetime.datetime(2026, 11, 23, tzinfo=datetime.timezone.utc)
EPOCH_NS = int(EPOCH.timestamp()) * 1_000_000_000


def iso(nanoseconds):
    """The log time so many nanoseconds after the run's begin."""
    whole = EPOCH + datetime.timedelta(seconds=nanoseconds // 1_000_000_000)
    return whole.strftime("%Y-%m-%dT%H:%M:%S") + f".{nanoseconds % 1_000_000_000:09d}Z"


def digest_at(seq):
    return hashlib.sha256(str(seq).encode()).hexdigest()


def _text(number):
    return None if number is None else str(number)


def account_row(ledger, identity):
    account = ledger.accounts[identity]
    return {
        "id": identity, "currency": account.currency, "scale": 2, "normal": account.normal,
        "state": account.state,
        "overdraft": "unlimited" if account.overdraft is None else str(account.overdraft),
        "posted": str(account.posted), "held": str(account.held),
        "available": _text(account.available),
        "debits_posted": str(account.debits), "credits_posted": str(account.credits),
        "debits_held": str(account.debits_held), "credits_held": str(account.credits_held),
        "entries": account.entries, "changed_seq": account.changed_seq,
        "opened_seq": account.opened_seq, "opened_at": iso(0),
    }


def _past_row(ledger, identity, seq):
    account = ledger.accounts[identity]
    posted, held, entries = account.at(seq)
    return {"id": identity, "posted": str(posted), "held": str(held), "entries": entries,
            "opened_seq": account.opened_seq}


def _kind(ledger, payment):
    """kind, original, status and ends_at of an answer about a posted payment."""
    answer = {"status": ledger.status(payment.id)}
    if payment.is_hold:
        answer.update(kind="hold", ends_at=iso(payment.ends_ns - EPOCH_NS))
    elif payment.fields.follows:
        answer.update(kind=payment.fields.follows, original=payment.fields.original)
    return answer


def _leg(leg):
    return {"debit": leg.debit, "credit": leg.credit, "amount": str(leg.amount),
            "currency": leg.currency or "EUR"}


def payment_answer(ledger, stamps, identity, outcome):
    """(result, error) of payment.create."""
    if outcome.code == "idempotency_mismatch":
        return None, {"code": outcome.code, "param": "amount", "retryable": False,
                      "recorded": False, **stamps[ledger.seq]}
    if outcome.code == "batch_aborted":
        stamp = {} if outcome.seq is None else {**stamps[outcome.seq], "replayed": False}
        return None, {"code": outcome.code, "retryable": False, "recorded": False, **stamp}
    payment = outcome.payment
    stamp = {**stamps[payment.seq], "replayed": outcome.replayed}
    if payment.code != "posted":
        return None, {"code": payment.code, "param": "debit", "retryable": False, "recorded": True,
                      **stamp}
    answer = {"id": identity, **_kind(ledger, payment), **stamp, "balances": []}
    for account, (posted, held, available) in payment.balances.items():
        row = {"account": account, "posted": str(posted)}
        if not outcome.replayed:
            row.update(held=str(held), available=_text(available))
        answer["balances"].append(row)
    if payment.fields.follows in FOLLOWERS:
        answer["legs"] = [_leg(leg) for leg in payment.legs]
    return answer, None


def _stored(ledger, stamps, identity, requests):
    payment = ledger.payments[identity]
    taken = ledger.taken.get(identity, [0] * len(payment.legs))
    answer = {"id": identity, "status": "refused", **stamps[payment.seq], "legs": []}
    for k, leg in enumerate(payment.legs):
        row = _leg(leg)
        if payment.rows:
            row.update(zip(("debit_balance", "credit_balance", "debit_entry", "credit_entry"),
                           (*map(str, payment.rows[k][:2]), *payment.rows[k][2:])))
        if taken[k]:
            row["captured" if payment.is_hold else "refunded"] = str(taken[k])
        answer["legs"].append(row)
    answer.update((name, requests[identity][name]) for name in ("reference", "valid_until")
                  if name in requests[identity])
    if payment.code == "posted":
        answer.update(_kind(ledger, payment), balances=[
            {"account": a, "posted": str(row[0])} for a, row in payment.balances.items()])
        return answer
    answer["error"] = {"code": -32010, "message": "", "data": {"code": payment.code}}
    if payment.is_hold or payment.fields.follows:
        answer["kind"] = payment.fields.follows or "hold"
    if payment.fields.follows:
        answer["original"] = payment.fields.original
        answer["legs"] = [{"amount": str(a)} for a in payment.fields.amounts or ()]
    return answer


def _listed(ledger, stamps, seq, requests):
    """A row of a list of payments: the end of a hold that ran out is one, too."""
    if seq not in ledger.expired:
        return next(_stored(ledger, stamps, identity, requests)
                    for identity, payment in ledger.payments.items() if payment.seq == seq)
    hold = ledger.payments[ledger.expired[seq]]
    return {"id": hold.id, "kind": "release", "original": hold.id, "status": "expired",
            **stamps[seq], "legs": [_leg(leg) for leg in hold.legs]}


def payment_events(ledger, stamps, requests):
    """The events of all payments, and of the ends of holds."""
    for identity, payment in ledger.payments.items():
        row = _stored(ledger, stamps, identity, requests)
        then = "held" if payment.is_hold and payment.code == "posted" else row["status"]
        yield {**row, "type": f"payment.{then}", "status": then}
    for seq in ledger.expired:
        yield {**_listed(ledger, stamps, seq, requests), "type": "payment.expired"}


def read(ledger, stamps, f, params, requests):
    """(result, error) of a read of this state. requests: id -> params of the payments."""
    seq = min(params.get("at", params.get("to", ledger.seq)), ledger.seq)
    stamp = stamps.get(seq, {"seq": 0, "term": 0, "time": iso(0)})
    accounts, payments = ledger.accounts, ledger.payments
    absent = None, {"code": "not_found", "param": "id", "retryable": False, "recorded": False,
                    **stamp}
    if f == "read-account":
        if accounts[params["id"]].opened_seq > seq:
            return absent
        row = _past_row(ledger, params["id"], seq) if "at" in params else \
            account_row(ledger, params["id"])
        return {**row, **stamp}, None
    if f == "read-payment":
        if params["id"] not in payments:
            return absent
        return _stored(ledger, stamps, params["id"], requests), None
    if f == "list-accounts":
        rows = [_past_row(ledger, a, seq) if "at" in params else account_row(ledger, a)
                for a in accounts if accounts[a].opened_seq <= seq]
        start = int(params.get("cursor") or 0)
        end = start + params.get("limit", 100)
        if seq % 3 == 0 and not start:  # a page may end early, or at once
            end = min(end, start + seq % 7)
        return {"accounts": rows[start:end], "cursor": str(end) if end < len(rows) else None,
                **stamp}, None
    if f == "list-payments":
        seqs = [payments[hold].seq for hold in ledger.open_holds()] if "status" in params else \
            ledger.followers.get(params["original"], [])[::-1] if "original" in params else \
            [moment.seq for moment in reversed(accounts[params["account"]].moments)]
        page = seqs[:params.get("limit", 100)]
        return {"payments": [_listed(ledger, stamps, s, requests) for s in page],
                "cursor": "x" if len(seqs) > len(page) else None, **stamp}, None
    if f == "statement":
        return {**_statement(ledger, params, seq), **stamp}, None
    if f == "totals":
        return {"totals": [
            {"currency": code, "scale": 2, "debits_posted": str(posted),
             "credits_posted": str(posted), "debits_held": str(held), "credits_held": str(held),
             "accounts": ledger.accounts_of[code]}
            for code, (posted, held) in ledger.totals.items()], **stamp}, None
    counts = {} if f == "digest" else {
        "accounts": len(accounts), "payments": len(payments), "currencies": len(ledger.currencies)}
    return {**counts, "digest": digest_at(seq), **stamp}, None


def _statement(ledger, params, seq):
    account, begin, lines = ledger.accounts[params["id"]], params.get("from", 0), []
    for moment in account.moments:
        if not begin < moment.seq <= seq or not (moment.debits or moment.credits):
            continue
        fields = ledger.payments[moment.payment].fields
        line = {"seq": moment.seq, "payment": moment.payment, "debits": str(moment.debits),
                "credits": str(moment.credits), "posted": str(moment.posted),
                "counterpart": moment.counterpart, "reference": fields.reference,
                "kind": fields.follows, "original": fields.original}
        lines.append({name: value for name, value in line.items() if value is not None})
    return {"id": account.id, "opening": str(account.at(begin)[0]),
            "closing": str(account.at(seq)[0]), "lines": lines, "cursor": None}
