"""Follows each field that `rpc.discover` lists for a payment through the whole product. A new field
needs a case in `cases`, and an entry in SHOWN if reads show it under another name."""
import shutil

from cards import DAY_S, START, grant, hold, opened, programme
from client import leg, legs_payment, new_id, payment
from dev_node import CREATE, follow, time_of
from harness import case

TIMES = "2100-11-30T00:00:00.000000000Z", "2100-11-29T00:00:00.000000000Z"
DEADLINES = "2101-06-01T00:00:00.000000000Z", "2101-07-01T00:00:00.000000000Z"
LATER = START.replace("12:00", "13:00")
LINKS = ("refund", "capture", "release", "raise", "lower")

# The intended losses, each with its reason. The test also fails if one of them does not occur.
NOT_COMPARED = {
    "id": "Another id is another payment.",
    "valid_until": "It says when a payment may run, not what it is.",
}
NOT_RECOVERED = {
    "valid_until": "A payment that was in time then is in time now.",
    "hold_seconds": "The request states the time that is left.",
    **dict.fromkeys(("up_to", "legs.up_to", "total", "use_expiring"),
                    "The request states the amounts that the old ledger chose."),
    **dict.fromkeys(("conditions", "conditions.account", "conditions.min", "conditions.max",
                     "conditions.entries"), "They tested the balances of the old ledger."),
}

# Where a payment or its event shows a field, unless it has the same name and place.
SHOWN = {
    **{name: lambda one, name=name: one["legs"][0][name]
       for name in ("debit", "credit", "amount", "currency")},
    **{name: lambda one, name=name: one.get("kind") == name and one["original"] for name in LINKS},
    **dict.fromkeys(("up_to", "legs.up_to"), lambda one: "asked" in one["legs"][0]),
    "hold_seconds": lambda one: (time_of(one["ends_at"]) - time_of(one["time"])).total_seconds(),
    "amounts": lambda one: [row["amount"] for row in one["legs"]],
    "legs": lambda one: [leg(row["debit"], row["credit"], row["amount"]) for row in one["legs"]],
}


def described_fields(document):
    """Members of the objects in an array are named like `legs.debit`."""
    def resolved(schema):
        while "$ref" in schema:
            schema = document["components"]["schemas"][schema["$ref"].split("/")[-1]]
        return schema

    method, = (one for one in document["methods"] if one["name"] == CREATE)
    for param in method["params"]:
        yield param["name"]
        schema = resolved(param["schema"])
        for member in resolved(schema.get("items", schema)).get("properties", ()):
            yield f"{param['name']}.{member}"


async def cases(node):
    """For each field, a request that uses it, and another value for that field."""
    async def made(one):
        await node.pay(one)
        return one

    async def part_captured():
        one = await made(hold(20))
        await node.pay(follow("capture", one, amount="9", keep=True))
        return one

    def sale(**more):
        return payment("ann", "shop", 5, **more)

    def split(**more):
        return legs_payment(leg("ann", "shop", 5, **more), leg("ann", "fees", 3))

    def tested(**tests):
        return sale(conditions=[{"account": "ann", **tests}])

    await node.call("currency.create", {"code": "USD", "scale": 2})
    await opened(node, "unused")
    await grant(node, "bonus", 3)
    other = (await made(hold(20)))["id"]
    return {
        "id": (sale(), new_id()),
        "debit": (sale(), "bank"),
        "credit": (sale(), "fees"),
        "amount": (sale(), "6"),
        "currency": (sale(currency="EUR"), "USD"),
        "legs": (split(), [leg("ann", "shop", 5)]),
        "legs.debit": (split(), "bank"),
        "legs.credit": (split(), "fees"),
        "legs.amount": (split(), "6"),
        "legs.currency": (split(currency="EUR"), "USD"),
        "legs.up_to": (split(up_to=True), False),
        "valid_until": (sale(valid_until=DEADLINES[0]), DEADLINES[1]),
        "effective_at": (sale(effective_at=TIMES[0]), TIMES[1]),
        "reference": (sale(reference="order 1"), "order 2"),
        "metadata": (sale(metadata={"order": 1}), {"order": 2}),
        "force": (sale(force=True), False),
        "up_to": (sale(up_to=True), False),
        "total": ({**split(up_to=True), "total": "7"}, "6"),
        "use_expiring": (sale(use_expiring=True), False),
        "conditions": (tested(min="1"), None),
        "conditions.account": (tested(min="1"), "shop"),
        "conditions.min": (tested(min="1"), "2"),
        "conditions.max": (tested(max="5000"), "5001"),
        "conditions.entries": (payment("bank", "unused", 1, conditions=[
            {"account": "unused", "entries": 0}]), 1),
        "hold_seconds": (hold(5), 2 * DAY_S),
        "refund": (follow("refund", await made(sale())), other),
        "amounts": (follow("refund", await made(split()), amounts=["2", "1"]), ["2", "2"]),
        "all_captures": (follow("refund", await part_captured(), all_captures=True), False),
        "capture": (follow("capture", await made(hold(20))), other),
        "keep": (follow("capture", await made(hold(20)), amount="4", keep=True), False),
        "release": (follow("release", await made(hold(20))), other),
        "raise": (follow("raise", await made(hold(20)), amount="4"), other),
        "lower": (follow("lower", await made(hold(20)), amount="4"), other),
    }


def value_of(one, field):
    name, _, member = field.partition(".")
    return one.get(name, [{}])[0].get(member) if member else one.get(name)


def changed(request, field, value):
    name, _, member = field.partition(".")
    if member:
        value = [{**request[name][0], member: value}, *request[name][1:]]
    return {key: one for key, one in {**request, name: value}.items() if one is not None}


async def observed(node, field, request, other):
    """What holds for the field now."""
    def shows(one):
        shown = SHOWN[field](one) if field in SHOWN else value_of(one, field)
        return shown == value_of(request, field)

    async def outcome(method, params):
        reply = await node.client.reply(method, params)
        return reply["error"]["data"]["code"] if "error" in reply else reply["result"]["replayed"]

    stored = await node.get(request)
    event, = (await node.call("event.list", {"from": stored["seq"] - 1, "limit": 1}))["events"]
    facts = {"payment.get shows it": shows(stored), "its event shows it": shows(event),
             "a retry is a replay": await outcome(CREATE, request) is True}
    resent = await outcome(CREATE, changed(request, field, other))
    return facts, resent == "idempotency_mismatch"


async def problems(node, requests, stage, lost=()):
    found = []
    for field, (request, other) in requests.items():
        facts, differs = await observed(node, field, request, other)
        if field in lost:
            facts = {"it is lost as listed": not facts["payment.get shows it"]}
        else:
            facts["a change is a mismatch, unless listed"] = differs != (field in NOT_COMPARED)
        found += [f"{field}, {stage}: not true: {fact}" for fact in facts if not facts[fact]]
    return found


@case(60)
async def each_field_survives_each_path(run):
    async with programme(run) as node:  # it ends with `check --full`
        requests = await cases(node)
        fields = set(described_fields(await node.call("rpc.discover")))
        assert fields == set(requests), f"a field without a case: {fields ^ set(requests)}"
        assert {*NOT_COMPARED, *NOT_RECOVERED, *SHOWN} <= fields
        assert all(value_of(one, field) is not None for field, (one, _) in requests.items())
        await node.mark()
        before = node.seq
        await node.pay(*(one for one, _ in requests.values()))
        found = await problems(node, requests, "at first")
        await node.start("old")
        found += await problems(node, requests, "after a restart")

        await node.mark()
        await node.lose(LATER)
        found += await problems(node, requests, "after a backup and restore")
        await node.stop()
        shutil.rmtree(node.folder / "new")

        node.seq = before
        await node.lose(LATER)
        await node.recover()
        found += await problems(node, requests, "after `missing`", NOT_RECOVERED)
        assert not found, "\n".join(found)
