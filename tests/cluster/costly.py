"""Small requests of the user `careless` that cause much work, for bench/fair and the `work` topics.

Each load prepares the ledger as an administrator, and returns the request to repeat. Ids that
begin with MARK must be made new for each repetition (`renewed`).
"""
import itertools
import json
import uuid

MARK = "00000000-0000-7"
FULL = 8192
RULES = 64
LEGS = 64
HIDDEN = 4096
PLENTY = str(10 ** 12)
_renewals = itertools.count(1)
_marks = itertools.count()


def new_id():
    return str(uuid.uuid4())


def marked():
    return f"{MARK}000-8000-{next(_marks):012x}"


def renewed(body):
    return body.replace(MARK.encode(), b"%08x-0000-7" % next(_renewals))


def body_of(message):
    return json.dumps(message, separators=(",", ":")).encode()


def request(method, number=1, **params):
    return {"jsonrpc": "2.0", "id": number, "method": method, "params": params}


def batch(items, mode="independent", number=1):
    return request("payment.batch", number, mode=mode, results="refused", items=items)


def pay(ident, debit="careless:a", **more):
    return {"id": ident, "debit": debit, "credit": "careless:b", "amount": "1", **more}


def call(cluster, method, **params):
    reply = cluster.post(cluster.running()[0], method, params, 60)
    assert "result" in reply, reply
    return reply["result"]


def post_all(cluster, items, size=2000):
    for first in range(0, len(items), size):
        done = call(cluster, "payment.batch", mode="independent", results="refused",
                    items=items[first:first + size])
        assert not done["refused"], done["refused"][0]


def open_all(cluster, names):
    for name in names:
        call(cluster, "account.open", id=name, currency="EUR", overdraft="unlimited")


def rules_create(cluster, count, method="rule.create", **more):
    for number in range(count):
        call(cluster, method, **{"id": f"limit-{number}", "debit": "careless:*", "currency": "EUR",
                                 "max": PLENTY + "000", "per": "total", **more})


def lowering(hold, ident):
    return {"id": ident, "lower": hold, "amount": "1"}


def lowered_hold(cluster, debit="careless:a", count=1000):
    """Each further lowering of this hold rereads its earlier ones."""
    hold = new_id()
    post_all(cluster, [pay(hold, debit, hold_seconds=3600),
                       {"id": new_id(), "raise": hold, "amount": "1000000"},
                       *(lowering(hold, new_id()) for _ in range(count))], 100)
    return hold


def raised_holds(cluster, count, raises):
    holds = [new_id() for _ in range(count)]
    post_all(cluster, [pay(hold, hold_seconds=3600) for hold in holds])
    post_all(cluster, [{"id": new_id(), "raise": hold, "amount": "1"}
                       for hold in holds for _ in range(raises)])
    return holds


def wide_payments(cluster, count, describe=lambda _: {}):
    open_all(cluster, [f"careless:{number}" for number in range(LEGS)])
    legs = [{"debit": f"careless:{number}", "credit": "careless:b", "amount": "1"}
            for number in range(LEGS)]
    items = [{"id": new_id(), "legs": legs, **describe(number)} for number in range(count)]
    post_all(cluster, items, 256)
    return [item["id"] for item in items]


# ---- the loads ---------------------------------------------------------------------------------

def lowerings(cluster, mode="independent", count=FULL):
    rules_create(cluster, 1, restores=True)
    hold = lowered_hold(cluster)
    return batch([lowering(hold, marked()) for _ in range(count)], mode)


def captures(cluster, count=300, raises=1000, batches=16):
    """The last item of each atomic batch aborts it."""
    rules_create(cluster, 1, restores=True)
    holds = raised_holds(cluster, count, raises)
    return [batch([*({"id": marked(), "capture": hold, "amount": "1"} for hold in holds),
                   pay(marked(), credit="careless:none")], "atomic", number)
            for number in range(batches)]


def simulations(cluster):
    items = lowerings(cluster, count=64)["params"]["items"]
    return [request("payment.simulate", number, mode="independent", items=items)
            for number in range(64)]


def replays(cluster, mode="independent"):
    refund = {"id": new_id(), "refund": wide_payments(cluster, 1)[0]}
    post_all(cluster, [refund])
    return batch([refund] * FULL, mode)


def rules(cluster, mode="independent", **more):
    rules_create(cluster, RULES, **more)
    return batch([pay(marked()) for _ in range(FULL)], mode)


def mandates(cluster):
    open_all(cluster, ["lender"])
    rules_create(cluster, RULES, "mandate.create", debit="lender", holder="careless")
    return batch([pay(marked(), "lender") for _ in range(FULL)])


def approvals(cluster):
    approvers = [f"approver-{number}" for number in range(8)]
    for number, user in enumerate(approvers):
        call(cluster, "user.create", id=user, role="read", fingerprint=f"{number + 1:064x}")
    return rules(cluster, max="0", approvers=approvers, need=1)


def prefix(cluster):
    wide_payments(cluster, HIDDEN, lambda number: {"reference": f"order {number}"})
    return request("payment.list", reference_prefix="order")


def held(cluster):
    open_all(cluster, [f"reader:{number}" for number in range(100)])  # too many for an index
    wide_payments(cluster, HIDDEN, lambda _: {"hold_seconds": 3600})
    return request("payment.list", status="held")


def events(cluster):
    wide_payments(cluster, HIDDEN)
    return request("event.list", accounts=[f"careless:{number}" for number in range(LEGS)],
                   types=["payment.refused"], **{"from": 1000})
