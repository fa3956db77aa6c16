"""Conservation and overdraft, seen in each answer by itself: no order of operations is needed.

Debits equal credits in every sum over all accounts; a balance is the difference of its two sides;
no account is deeper below zero than its overdraft allows, unless that was changed meanwhile.
Where payments are forced, that holds only for expiring accounts.
"""

from .finding import Findings


def check(run):
    findings = Findings()
    snapshots = 0
    changed = {op.value["id"] for op in run.ops
               if op.f == "update-account" and "overdraft" in op.value}
    forces = any(op.value.get("force") for op in run.ops)
    opened = {name: params for name, params in run.commands.accounts.items()
              if name not in changed and ("main" in params or not forces)}
    for op in run.ops:
        if op.type != "ok" or op.result is None or op.past:
            continue
        if op.f == "read-account":
            _account(findings, op, op.result, opened)
        elif op.f == "list-accounts":
            for row in op.result["accounts"]:
                _account(findings, op, row, opened)
            if op.result["cursor"] is None and op.value.get("cursor") is None:
                snapshots += 1
                _sums(findings, op)
        elif op.f == "totals":
            snapshots += 1
            _totals(findings, op)
        elif op.f == "transfer":
            _balances(findings, op, op.result, opened)
        elif op.f == "batch":
            for answer in op.result["results"]:
                _balances(findings, op, answer.get("result") or {}, opened)
    return findings.result(snapshots=snapshots)


def _account(findings, op, row, opened):
    debits, credits = int(row["debits_posted"]), int(row["credits_posted"])
    posted = int(row["posted"])
    expected = credits - debits if row["normal"] == "credit" else debits - credits
    if posted != expected:
        findings.error(f"account {row['id']} shows {posted}, its two sides differ by {expected}",
                       [op], [op.seq], expected, posted)
    if row["overdraft"] != "unlimited" and row["id"] in opened:
        _limit(findings, op, row["id"], int(row["available"]))


def _limit(findings, op, account, available):
    if available < 0:
        findings.error(f"account {account} is below its overdraft by {-available}", [op], [op.seq],
                       "available >= 0", available)


def _balances(findings, op, result, opened):
    for row in result.get("balances", ()):
        if row["account"] not in opened:
            continue
        if row.get("available") is not None:
            _limit(findings, op, row["account"], int(row["available"]))
        elif "overdraft" in opened[row["account"]]:
            continue
        elif int(row["posted"]) < 0:
            _limit(findings, op, row["account"], int(row["posted"]))


def _sums(findings, op):
    sums = {}
    for row in op.result["accounts"]:
        for what in ("posted", "held"):
            debits, credits = sums.get((row["currency"], what), (0, 0))
            sums[row["currency"], what] = (debits + int(row[f"debits_{what}"]),
                                           credits + int(row[f"credits_{what}"]))
    for (currency, what), (debits, credits) in sums.items():
        _equal(findings, op, f"{currency} {what}", debits, credits)


def _totals(findings, op):
    for row in op.result["totals"]:
        _equal(findings, op, row["currency"], int(row["debits_posted"]), int(row["credits_posted"]))
        _equal(findings, op, row["currency"], int(row["debits_held"]), int(row["credits_held"]))


def _equal(findings, op, currency, debits, credits):
    if debits != credits:
        findings.error(f"{currency}: {debits} debited and {credits} credited at seq {op.seq}",
                       [op], [op.seq], debits, credits)
