"""A user learns nothing of what is not his, and asks no more than his rate."""
import asyncio
import json
import os
import re

from client import balances, payment
from cluster import wait_until
from exit_statuses import DONE, REFUSED
from harness import case
from restricted_users import key_of, logged_in, pushed, pushed_until, town, uid, user_params


async def secrets(run, cluster, ann, world):
    """As many commands in both worlds, which differ in all that carol may not know. What she will
    guess is there only in world 0."""
    boss, vault, more = ("boss", "vault", 0) if world == 0 else ("chief", "cellar", 100)
    await ann.call("user.create", user_params(boss, role="admin"))
    client = await logged_in(run, cluster, boss)
    await client.call("account.open", {"id": vault, "currency": "EUR"})
    if world == 0:
        await client.call("account.open", {"id": "carola", "currency": "EUR"})
    else:
        await client.call("payment.create", payment("bank", "shop", 77))
    for params in (
            payment("bank", vault, 50 + more, id=uid(10 + more), reference=vault),
            payment("bank", "shop", 500 + more, id=uid(11 + more), reference="taken"),
            payment("bank", "shop", 5 + more, id=uid(12)),
            payment("shop", vault, 5 + more, id=uid(13 + more), hold_seconds=999),
            {"id": uid(14 + more), "refund": uid(10 + more), "amount": "1"},
            payment("shop", "carol", 7, id=uid(15)),
            payment("shop", "carol", 8, id=uid(16), hold_seconds=999)):
        await client.call("payment.create", params)
    await client.refused("payment.create", payment("shop", "carol", 9999, id=uid(17)))
    await client.refused("payment.create", payment(
        "shop", "carol", 9, id=uid(19), up_to=True,
        conditions=[{"account": "shop", "min": str(9000 + more)}]))
    await client.call("mandate.create", {"id": "till", "holder": "carol", "debit": "shop"})
    await client.call("mandate.create", {"id": vault, "holder": boss, "debit": "shop"})
    await client.call("rule.create", {"id": boss, "debit": "bank", "currency": "EUR",
                                      "max": str(1000 + more), "per": "payment"})
    await client.refused("payment.create", payment("bank", "carol", 9999, id=uid(18)))
    for credit, approver, number in ((vault, boss, 8 + more), ("shop", "carol", 9)):
        await client.call("rule.create", {"id": f"ask:{approver}", "debit": "bank", "max": "9",
                                          "per": "payment",
                                          "currency": "EUR", "credit": credit,
                                          "approvers": [approver]})
        await client.call("payment.create", payment("bank", credit, 10, id=uid(number)))
    await client.call("account.update", {"id": "carol", "overdraft": "1"})
    await client.call("account.update", {"id": "shop", "overdraft": str(1 + more),
                                         "metadata": {"of": boss}})
    await client.call("account.open", {"id": "gift", "currency": "EUR", "main": "shop", "pays": "*",
                                       "expires_at": f"{2100 + more}-01-01T00:00:00Z",
                                       "expires_to": "bank"})


def payments(first):
    fresh = [payment("carol", "shop", 3), payment("carol", "shop", 3, reference="taken"),
             payment("carol", "shop", 3, hold_seconds=999), payment("vault", "carol", 1),
             payment("carol", "shop", 99999), {"refund": uid(10)}, {"capture": uid(13)},
             {"release": uid(13)}, {"refund": uid(15), "amount": "1"}, {"capture": uid(16)},
             payment("shop", "bank", 2), payment("shop", "bank", 99999),
             payment("shop", "bank", 99999, hold_seconds=9), {"raise": uid(13), "amount": "1"},
             payment("shop", "carol", 99999, up_to=True, total="99999"),
             payment("shop", "bank", 99999, up_to=True, valid_until="2020-01-01T00:00:00Z"),
             payment("carol", "shop", 1, conditions=[{"account": "shop", "min": "550"}]),
             payment("shop", "bank", 99999, use_expiring=True), {"lower": uid(13), "amount": "1"}]
    return [{**one, "id": uid(first + index)} for index, one in enumerate(fresh)] + [
        payment("bank", "shop", 5, id=uid(12)), payment("shop", "carol", 7, id=uid(15)),
        payment("shop", "carol", 9999, id=uid(17))]


ACCOUNTS = ("carol", "shop", "vault", "carola", "gift")
CURSORS = [str(seq) for seq in range(1, 25)]
NO_KEY = "1" * 64
EFFECTIVE = {"effective_before": "2200-01-01T00:00:00Z"}

# What a curious user would ask each method. A new method needs its line.
QUESTIONS = {
    "event.subscribe": [{"from": 0}],
    "event.unsubscribe": [{"subscription": 9}],
    "payment.simulate": [{"mode": mode, "items": items} for mode in ("independent", "atomic")
                         for items in (payments(80), *([one] for one in payments(80)))],
    "account.sum": [{"currency": "EUR", **more} for more in (
        {}, {"at": 20}, {"prefix": "v"}, {"prefix": "car"}, EFFECTIVE)],
    "payment.create": 2 * payments(20),
    "payment.batch": [{"mode": "independent", "items": payments(40)},
                      {"mode": "atomic", "items": payments(60)},
                      {"mode": "atomic", "items": payments(60)[:3]}],
    "payment.approve": [{"id": uid(number)} for number in range(1, 20)],
    "payment.reject": [{"id": uid(number)} for number in range(1, 20)],
    "payment.get": [{"id": uid(number)} for number in range(1, 70)] + [
        {"reference": "vault"}, {"reference": "taken"}],
    "payment.list": [{"account": one} for one in ACCOUNTS] + [
        {"original": uid(10)}, {"original": uid(15)}, {"status": "held"},
        {"status": "pending"}, {"prefix": uid(0)[:8]}] + [
        {"reference_prefix": one} for one in ("v", "taken")] + [
        {"reference_prefix": "va", "cursor": one} for one in CURSORS] + [
        {"account": one, "status": "held"} for one in ACCOUNTS] + [
        {"prefix": uid(100)[:-2], "cursor": one} for one in CURSORS],
    "account.get": [{"id": one, **when} for one in ACCOUNTS
                    for when in ({}, {"at": 20}, EFFECTIVE)],
    "account.list": [{}, {"at": 20}, {"prefix": "v"}, {"prefix": "car", "limit": 1}] + [
        {"cursor": one} for one in CURSORS] + [EFFECTIVE] + [{"main": one} for one in ACCOUNTS],
    "account.statement": [{"id": one, **when} for one in ACCOUNTS for when in ({}, EFFECTIVE)],
    "period.get": [{}],
    "period.set": [{"window_seconds": 1}],
    "account.open": [{"id": one, "currency": "EUR"} for one in ACCOUNTS],
    "account.update": [{"id": one, **change} for one in ACCOUNTS for change in (
        {"state": "open"}, {"metadata": {"of": "boss"}}, {"metadata": {}, "if_seq": 1})],
    "event.list": [{}, {"order": "newest"}, {"wait": True}, {"user": "boss"}, {"user": "carol"},
                   {"accounts": ["vault"]}, {"accounts": ["*"]}],
    "currency.create": [{"code": "EUR", "scale": 2}],
    "user.create": [user_params("boss", role="admin"), {"id": "boss", "role": "read"}],
    "user.update": [{"id": "boss", "frozen": False}],
    "key.create": [{"user": "boss", "fingerprint": NO_KEY}],
    "key.end": [{"user": "boss", "number": 1}],
    "mandate.create": [{"id": "vault", "holder": "boss", "debit": "shop"}],
    "mandate.update": [{"id": one, "until": "2200-01-01T00:00:00Z"} for one in ("till", "vault")],
    "mandate.end": [{"id": "till"}, {"id": "vault"}],
    "mandate.list": [{}, {"holder": "boss"}],
    "rule.create": [{"id": "boss", "debit": "bank", "currency": "EUR", "max": "1000",
                     "per": "payment"}],
    "rule.update": [{"id": "boss", "max": "1000"}],
    "rule.end": [{"id": "boss"}],
    "rule.list": [{}, {"account": "carol"}, {"account": "shop"}, {"account": "bank"}],
    "metadata.erase": [{"record": seq, "record_time": "2026-01-01T00:00:00Z"} for seq in (9, 999)],
    "access.set": [{"closed": True}],
    "session.login": [{"key": key_of("carol")}],
    "cluster.add": [{"nodes": [2, 3]}],
    "cluster.remove": [{"nodes": [2, 3]}],
    "cluster.lead": [{"node": 1}],
    **{method: [{}] for method in (
        "currency.list", "user.list", "ledger.totals", "ledger.info", "ledger.digest",
        "cluster.status", "cluster.clock", "cluster.clients", "cluster.upgrade",
        "rpc.discover")},
}


def timeless(value):
    return re.sub(r'\d{4}-\d\d-\d\dT[\d:.]+Z|"term": \d+|-[0-9a-f]{8}"', "", json.dumps(value))


async def all_she_hears(run, world):
    cluster, ann, carol = await town(run)
    methods = {one["name"] for one in (await ann.call("rpc.discover"))["methods"]}
    assert methods <= set(QUESTIONS), f"what could {methods - set(QUESTIONS)} give away?"
    await secrets(run, cluster, ann, world)
    heard = []
    for method, questions in QUESTIONS.items():
        replies = [await carol.reply(method, params) for params in questions]
        assert any(one.get("error", {}).get("code") != -32602 for one in replies), replies
        heard += [(method, *pair) for pair in zip(questions, replies)]
    events = (await carol.call("event.list", {"limit": 1000}))["events"]
    told = await pushed_until(carol, events[-1]["seq"])
    assert told == [{"subscription": 1, **one} for one in events]
    return heard


@case(90)
async def two_ledgers_that_differ_in_secrets_answer_alike(run):
    for one, other in zip(*await asyncio.gather(all_she_hears(run, 0), all_she_hears(run, 1))):
        assert timeless(one) == timeless(other), f"\n{one}\n{other}"


@case(60)
async def each_follower_is_told_his_own_side(run):
    cluster, ann, carol = await town(run, 3)
    await ann.call("user.create", user_params("shop"))
    await carol.call("user.create", user_params("carol:page", role="read", accounts=["carol"]))
    clients = {user: await logged_in(run, cluster, user, 2)
               for user in ("carol", "ann", "shop", "carol:page")}
    for client in clients.values():
        await client.call("event.subscribe", {"types": ["payment.posted"]})
    paid = await carol.call("payment.create", payment("carol", "shop", 1))
    assert balances(paid) == {"carol": 999}
    told = {}
    for user, client in clients.items():
        event, = await pushed_until(client, paid["seq"])
        got = await client.call("payment.get", {"id": paid["id"]})
        assert (got["legs"], got.get("by")) == (event["legs"], event.get("by"))
        told[user] = [got.get("by"), *map(got["legs"][0].get, ("debit_balance", "credit_balance"))]
    assert told == {"carol": ["carol", "999", None], "ann": ["carol", "999", "1"],
                    "shop": [None, None, "1"], "carol:page": [None, "999", None]}, told
    stream = cluster.connection(2)
    stream.request("GET", "/v1/events?from=0&user=carol",
                   headers={"Authorization": "Bearer " + key_of("carol")})
    line = stream.getresponse().readline().decode()
    stream.close()
    assert paid["id"] in line and "credit_balance" not in line, line
    # What is taken from her is taken from her page, in the middle of its subscription.
    await ann.call("user.update", {"id": "carol", "accounts": ["carol:*"]})
    unseen = await ann.call("payment.create", payment("bank", "carol", 1))
    lent = clients["carol:page"]
    await lent.refused("payment.get", {"id": unseen["id"]}, "not_found")
    await ann.call("user.update", {"id": "carol", "frozen": True})
    await lent.refused("currency.list", {}, "key_unknown")

    async def ended():
        return lent.strays[-1]["method"] == "ended"
    await wait_until("the subscription's end", 20, ended)
    assert len(pushed(lent)) == 1, lent.strays


def tool_as(cluster, user, *arguments, status=DONE):
    done = cluster.tool(*arguments, check=False, env={
        "PAYLEDGER_NODES": f"127.0.0.1:{cluster.nodes[1].client_port}",
        "PAYLEDGER_KEY": key_of(user)})
    assert done.returncode == status, (arguments, done.stdout, done.stderr)
    return done.stdout + done.stderr


def batch_file(cluster, lines):
    path = os.path.join(cluster.dir, "lines.csv")
    with open(path, "w", encoding="ascii") as file:
        file.write("debit,credit,amount,currency\n" + lines * "carol,shop,0.01,EUR\n")
    return path


@case(90)
async def the_command_line_serves_her(run):
    cluster, _, _ = await town(run)
    assert "9.00" in tool_as(cluster, "carol", "pay", "carol", "shop", "1.00 EUR", "--id", uid(2))
    for arguments in (["batch", batch_file(cluster, 2), "--name", "two"], ["account", "list"],
                      ["statement", "carol"], ["history", "carol"], ["currency", "list"],
                      ["payment", "get", uid(2)], ["refund-amount", uid(1), "0.98 EUR"],
                      ["events"],
                      ["user", "create", "carol:page", "--role", "read", "--for", "1h"]):
        tool_as(cluster, "carol", *arguments)
    assert "read all accounts" in tool_as(cluster, "carol", "status", status=REFUSED)
    lines = tool_as(cluster, "ann", "events", "--user", "carol").splitlines()
    assert [json.loads(line)["type"] for line in lines] == 4 * ["payment.posted"] + [
        "user.created", "key.created"], lines
    made = tool_as(cluster, "ann", "events", "--type", "user.created").splitlines()
    assert {event["id"]: event["role"] for event in map(json.loads, made)}["carol"] == "pay"
    assert "role read" in tool_as(cluster, "carol", "user", "create", "x", "--role", "pay",
                                  status=REFUSED)
    tool_as(cluster, "carol", "key", "create", "carol:page")
    ended = tool_as(cluster, "carol", "key", "end", "carol:page", "1")
    assert ended.splitlines()[2].split()[-3:] == ["1/s", "2", "carol"], ended
    assert "still pending approval" in ended, ended


@case(60)
async def a_rate_binds_all_connections_of_a_user(run):
    cluster, ann, carol = await town(run)
    made = await carol.call("user.create", user_params("carol:bot", role="read"))
    assert made["rate"] == 1, made
    await carol.refused("user.update", {"id": "carol:bot", "rate": 0}, "not_allowed")
    bots = [await logged_in(run, cluster, "carol:bot") for _ in range(8)]
    clock = asyncio.get_running_loop().time
    began = clock()
    replies = await asyncio.gather(*(bot.reply("currency.list") for bot in 20 * bots))
    codes = [one["error"]["data"]["code"] for one in replies if "error" in one]
    assert set(codes) == {"overloaded"}, codes
    assert 60 <= len(replies) - len(codes) <= 61 + clock() - began, len(codes)
    await ann.call("user.update", {"id": "carol:bot", "rate": 0})
    await asyncio.gather(*(bot.call("currency.list") for bot in bots))
    # What is malformed counts, too; and long messages by their bytes, before they are read.
    for name in ("carol:wrong", "carol:long"):
        await carol.call("user.create", user_params(name, role="read"))
    wrong, long = [await logged_in(run, cluster, name) for name in ("carol:wrong", "carol:long")]
    replies = await asyncio.gather(*(wrong.reply("no.such") for _ in range(160)))
    assert {one["error"]["data"]["code"] for one in replies} == {"method_not_found", "overloaded"}
    await long.refused("no.such", {"a": 1000000 * "a"}, "method_not_found")
    await long.refused("no.such", {"a": 1000000 * "a"}, "overloaded")
    await long.call("currency.list")
    # Items count, and the command line sends as many at once as pass.
    await ann.call("user.update", {"id": "carol", "rate": 10})
    items = [payment("carol", "shop", 1) for _ in range(601)]
    await carol.refused("payment.batch", {"mode": "independent", "items": items}, "too_many_items")
    # With ids of their own: a line without one also costs a lookup of its id of release 0.1.0.
    path = os.path.join(cluster.dir, "many.jsonl")
    with open(path, "w", encoding="ascii") as file:
        file.writelines(json.dumps(item) + "\n" for item in items)
    tool_as(cluster, "carol", "batch", path)
    assert (await ann.call("account.get", {"id": "shop"}))["posted"] == "601"
