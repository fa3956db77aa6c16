"""Money, ids, times, the payment wrappers, lists, and bad input."""
import asyncio
import json
import time
import uuid
from decimal import Decimal
from pathlib import Path

from cluster import slow
from proxy import DROP, error, instead, passing
from world import (HERE, Ledger, call, case, deadlines, failed, new_id, new_key, once_a_language,
                   scripted, value)

VECTORS = json.loads((HERE / "vectors.json").read_text())


async def apply(t, name, inputs):
    return value(await t.driver.send("apply", name=name, inputs=inputs))


@case(lambda target: once_a_language(target) or target.compiled, quick=True)
async def amounts_and_ids_match_the_vectors(t):
    for text, scale, units, printed in VECTORS["amounts"]:
        assert await apply(t, "parse_amount", [[text, scale]]) == [{"value": int(units)}]
        assert await apply(t, "format_amount", [[{"$int": units}, scale]]) == [{"value": printed}]
    for outcome in await apply(t, "parse_amount", VECTORS["bad_amounts"]):
        failed(outcome, "ValueError")
    for name in ("parse_amount", "format_amount") * scripted(t.target):
        for outcome in await apply(t, name, [[19.99, 2], [True, 2], ["1", "2"]]):
            failed(outcome, "TypeError")
    names = VECTORS["ids"] + [[space, name, str(uuid.uuid5(uuid.UUID(space), name))]
                              for space, name in ((new_id(), "x" * n) for n in range(130))]
    assert [value(one) for one in await apply(t, "id_from", [one[:2] for one in names])] == \
        [one[2] for one in names]
    failed((await apply(t, "id_from", [["orders", "7"]]))[0], "ValueError",
           says="UUID" if t.target.compiled else "namespace")
    begin = time.time() * 1000 - 1000
    ids = [uuid.UUID(value(one)) for one in await apply(t, "new_id", [[]] * 500)]
    assert len(set(ids)) == 500 and all(one.version == 7 and one.int >> 80 > begin for one in ids)


@case(quick=True)
async def simulations_sums_and_account_metadata_have_their_types(t):
    client, metadata = await t.client(), {"posted": "12"}
    shop = value(await client.one(call("account.update", {"id": t.shop, "metadata": metadata})))
    assert shop["metadata"] == metadata, shop
    item = {"debit": t.bank, "credit": t.shop, "amount": {"$int": "7"}}
    would, = value(await client.one(
        call("payment.simulate", {"mode": "atomic", "items": [item]})))["results"]
    assert (would["would"], would["legs"][0]["amount"]) == ("posted", 7), would
    value(await client.one(t.pay(amount=5)))
    sums = value(await client.one(
        call("account.sum", {"currency": shop["currency"], "prefix": t.bank})))
    assert sums["credit_normal"] == {"accounts": 1, "posted": -5, "held": 0}, sums


@case(quick=True)
async def metadata_is_erased_by_the_seq_and_time_of_its_result(t):
    client = await t.client()
    paid = value(await client.one(t.pay(metadata={"name": "Ada"})))
    erased = value(await client.one(
        call("metadata.erase", {"record": paid["seq"], "record_time": paid["time"]})))
    assert (erased["record"], erased["record_time"]) == (paid["seq"], paid["time"]), erased
    shown = value(await client.one(call("payment.get", {"id": paid["id"]})))
    assert shown["metadata_erased"] is True and "metadata" not in shown, shown


@case()
async def a_statement_leaves_both_kinds_of_metadata_as_they_are(t):
    client, metadata = await t.client(), {"amount": "12"}
    paid = value(await client.one(t.pay(metadata=metadata)))
    value(await client.one(call("payment.create", {
        "id": str(uuid.uuid4()), "refund": paid["id"], "amount": {"$int": "1"}})))
    refund, sale = value(await client.iterate(call("account.statement", {
        "id": t.shop, "limit": 1, "order": "newest", "with_metadata": True,
        "with_expiring": True})))
    assert refund["original_metadata"] == sale["metadata"] == metadata, (refund, sale)
    assert refund["expiring_credits"] == 0, refund


@case()
async def an_unknown_kind_keeps_its_name(t):
    async def newer(_request, _forward):
        return {"result": {"lines": [{"kind": "pledge"}], "cursor": None}}
    _, client = await t.behind(newer)
    line, = value(await client.iterate(call("account.statement", {"id": t.shop})))
    assert line["kind"] == "pledge", line


@case()
async def a_sum_follows_its_cursor(t):
    accounts = 4200  # one request reads at most 4,096

    async def start():
        ledger = await Ledger.start(t.world.build, nodes=1)
        for first in range(0, accounts, 50):
            opens = [{"jsonrpc": "2.0", "id": n, "method": "account.open",
                      "params": {"id": f"w:{n}", "currency": "EUR"}}
                     for n in range(first, first + 50)]
            status, _, text = await asyncio.to_thread(
                ledger.cluster.http, 1, "POST", "/v1", json.dumps(opens),
                {"Content-Type": "application/json"}, slow(20))
            assert status == 200 and b'"error"' not in text, text
        assert (await ledger.ask("account.sum", currency="EUR"))["cursor"] is not None
        return ledger
    ledger = await t.together(start)
    client = await t.client(*ledger.urls(t.target.scheme))
    sums = value(await client.one(call("account.sum", {"currency": "EUR", "prefix": "w:"})))
    assert sums.get("credit_normal") == {"accounts": accounts, "posted": 0, "held": 0}, sums


@case(quick=True)
async def amounts_are_exact(t):
    client, most = await t.client(), 2 ** 112 - 1
    metadata = {"amount": "12", "posted": 1.5, "inner": {"max": ["7"]}, "__proto__": {"a": "é"}}
    payment = t.pay(amount=most, metadata=metadata,
                    effective_at={"$time": "2026-03-01T12:00:00.250+02:00"})
    assert value(await client.one(payment))["balances"][0]["posted"] == -most
    stored = value(await client.one(call("payment.get", {"id": payment["params"]["id"]})))
    assert stored["legs"][0]["amount"] == most and stored["metadata"] == metadata, stored
    assert stored["effective_at"] == "2026-03-01T10:00:00.250000000Z"
    value(await client.one(t.pay(amount=2, debit=t.shop, credit=t.bank)))
    too_much = t.pay(amount=most, debit=t.shop, credit=t.bank)
    data = failed(await client.one(too_much), "Refused")["data"]
    assert (data["available"], data["needed"], data["recorded"]) == (most - 2, most, True)
    account = value(await client.one(
        call("account.update", {"id": t.shop, "overdraft": "unlimited"})))
    assert (account["overdraft"], account["available"]) == ("unlimited", None)
    assert value(await client.send("scale", code="EUR")) == 2
    failed(await client.send("scale", code="XXX"), "Refused", "currency_not_found")
    if t.target.python or t.target.compiled:
        fields = json.dumps({**t.fields(amount="1"), "metadata": {"huge": 0.5}})
        t.ledger.cluster.http(1, "POST", "/v1", '{"jsonrpc":"2.0","id":1,"method":"payment.create",'
                              f'"params":{fields.replace("0.5", "1e999999")}}}',
                              {"Content-Type": "application/json"}, 20)
        stored = value(await client.one(call("payment.get", {"id": json.loads(fields)["id"]})))
        assert stored["metadata"] == {"huge": Decimal("1e999999")}


@case(scripted)
async def bad_input_sends_nothing(t):
    proxy, client = await t.behind()
    leg = {"debit": t.bank, "credit": t.shop, "amount": 0.5}
    bad = [(t.pay(amount=one), "TypeError", "amount must be") for one in (19.99, "1999", True)]
    bad += [
        (call("pay", {"id": new_id(), "legs": [leg]}), "TypeError", "legs[0].amount"),
        (call("refund_amount", {"id": new_id(), "refund": new_id(), "amounts": [1, 2.5]}),
         "TypeError", "amounts[1]"),
        (t.pay(id=None), "TypeError", "id"), (t.pay(id="order-7"), "ValueError", "UUID"),
        (t.pay(hold_seconds=60), "TypeError", "hold_seconds"),
        (call("reserve", t.fields()), "TypeError", "hold_seconds"),
        (call("refund_all", {"id": new_id(), "refund": None}), "TypeError", "refund"),
        (call("reserve", t.fields(hold_seconds={"$float": "NaN"})), "ValueError", "finite"),
        (call("release", {"id": new_id(), "release": new_id(), "amount": 1}), "TypeError",
         "amount"),
        (t.pay(metadata={"text": "x" * (4 << 20)}), "ValueError", "4 MiB"),
        (t.pay(timeout=-1), "ValueError", "timeout"),
        (t.pay(valid_until={"$time": "2030-01-01T00:00:00" if t.target.python else "never"}),
         "ValueError", "valid_until is a"),
        (call("session.login", {}, raw=True), "ValueError", "option key")]
    for one, kind, says in bad:
        failed(await client.one(one), kind, says=says)
    failed(await client.iterate(call("follow")), "TypeError", says="cursor")
    assert not proxy.transports
    failed((await t.open(timeot=1))[1], "TypeError", says="timeot")


@case()
async def bad_options_are_rejected(t):
    zero = -1 if t.target.language == "go" else 0  # in Go, zero means the default
    options = [({"nodes": []}, "PAYLEDGER_NODES"), ({"key": new_key()[:-1]}, "key is malformed"),
               ({"ca": "ca.pem", "nodes": ["localhost:1"]}, "PEM text"),
               ({"timeout": zero}, "timeout"),
               ({"nodes": [f"http://app:{new_key()}@localhost:1"]}, "credentials"),
               ({"ca": "-----BEGIN CERTIFICATE-----", "nodes": ["http://localhost:1"]},
                "not use TLS")]
    if not t.target.options.get("fetch"):
        options.append(({"ca": "-----BEGIN CERTIFICATE-----", "nodes": ["localhost:1"]}, "valid"))
    options += [({"nodes": [one]}, "HOST:PORT") for one in (
        "localhost", "localhost:99999", "ftp://localhost:1", "http://", "local host:1", ":1")]
    if t.target.sync or t.target.compiled:
        options.append(({"nodes": ["ws://localhost:1"]}, "HTTP only"))
    for given, says in options:
        failed((await t.open(**given))[1], "ValueError", says=says)


@case(quick=True)
async def holds_are_raised_and_captured_in_parts(t):
    client = await t.client()
    fields = t.fields(amount=50, hold_seconds=600)
    hold = {**fields, "conditions": [{"account": fields["credit"], "min": -5, "max": 10 ** 20}]}
    steps = [call("reserve", hold),
             call("reserve_more", {"id": new_id(), "raise": hold["id"], "amount": 7}),
             call("capture_amount", {"id": new_id(), "capture": hold["id"], "amount": 20,
                                     "keep": True}),
             call("pay", {"id": new_id(), "debit": fields["credit"], "credit": fields["debit"],
                          "amount": 9, "up_to": True, "total": 8})]
    results = [value(one) for one in await client.all(steps, 1)]
    assert [one["status"] for one in results] == ["held", "raised", "posted", "posted"]
    assert (results[3]["legs"][0]["amount"], results[3]["legs"][0]["asked"]) == (8, 9)


@case(quick=True)
async def wrappers_return_only_what_is_posted(t):
    client = await t.client()
    first, second = (call("reserve", t.fields(amount=50, hold_seconds=600)) for _ in range(2))
    assert [value(one)["status"] for one in await client.all([first, second])] == ["held"] * 2
    capture = call("capture_amount",
                   {"id": new_id(), "capture": first["params"]["id"], "amount": 40})
    refund = {"id": new_id(), "refund": capture["params"]["id"]}
    steps = [capture, call("release", {"id": new_id(), "release": second["params"]["id"]}),
             call("refund_amount", {**refund, "amount": 5}),
             call("payment.create", first["params"])]
    assert [value(one)["status"] for one in await client.all(steps, 1)] == \
        ["posted", "released", "posted", "captured"]
    approver, _ = await t.user()
    await t.ledger.ask("rule.create", id=t.prefix, debit=f"{t.prefix}:*", currency="EUR", max="0",
                       per="payment", approvers=[approver])
    for one in (t.pay(), call("refund_all", {**refund, "id": new_id()})):
        outcome = failed(await client.one(one), "Pending")
        assert (outcome["result"]["status"], outcome["id"]) == ("pending", one["params"]["id"])
    assert value(await client.one(call("payment.create", t.fields())))["status"] == "pending"
    await t.ledger.ask("rule.end", id=t.prefix)


@case()
async def a_credit_rule_needs_no_debit_and_shows_its_exceptions(t):
    client = await t.client()
    side = {"each": "credit", "credit": t.shop, "currency": "EUR"}
    rules = [{"id": f"{t.prefix}:balance", **side, "max": 10, "per": "balance"},
             {"id": f"{t.prefix}:week", **side, "max": 5, "per": "week", "except": [t.bank]},
             {"id": f"{t.prefix}:year", "debit": t.shop, "currency": "EUR", "max": 7,
              "per": "year", "except": ["fees", "savings:*"]}]

    def terms(rule):
        return [rule.get(name) for name in ("id", "each", "per", "except")] + [
            rule.get("debit", "*")]
    for rule in rules:
        assert terms(value(await client.one(call("rule.create", rule)))) == terms(rule)
    value(await client.one(t.pay(amount=6)))
    refusal = failed(await client.one(t.pay(amount=5)), "Refused", "limit_exceeded")
    assert refusal["data"]["rule"] == rules[0]["id"], refusal
    listed = value(await client.iterate(call("rule.list", {"account": t.shop})))
    listed = [one for one in listed if one["id"].startswith(t.prefix)]
    assert list(map(terms, listed)) == list(map(terms, rules)), listed
    assert [one["available"] for one in listed] == [4, 5, 7], listed
    sideless = {name: one for name, one in rules[0].items() if name != "each"}
    failed(await client.one(call("rule.create", {**sideless, "id": t.prefix, "per": "day"})),
           "Refused", "missing_field", says="debit")
    for rule in rules:
        await t.ledger.ask("rule.end", id=rule["id"])


@case(quick=True)
async def lists_go_on_after_empty_pages(t):
    async def empty(request, _forward):
        return {"result": {"lines": [], "cursor": request["params"]["cursor"]}}
    await (await t.client()).all([t.pay(amount=at + 1) for at in range(5)], 1)
    statement = call("account.statement", {"id": t.shop, "limit": 2})
    _, client = await t.behind(passing, empty, passing)
    assert [line["credits"] for line in value(await client.iterate(statement))] == [1, 2, 3, 4, 5]
    proxy, client = await t.behind()
    assert value(await client.iterate(statement, pages=True, take=1))[0]["closing"] == 15
    assert not any(one["params"].get("cursor") for one in proxy.requests), "the list is not lazy"
    events = value(await client.iterate(call("event.list", {"accounts": [t.shop]})))
    assert len(events) == 6 and proxy.requests[-1]["params"]["limit"] == 1000


@case(quick=True)
async def reads_by_effective_time_are_paged_and_lack_holds(t):
    client = await t.client()
    await client.all([t.pay(amount=day, effective_at=f"2024-12-0{day}T12:00:00Z")
                      for day in (3, 1, 2)], 1)
    before = {"effective_before": "2025-01-01T00:00:00Z"}
    lines = value(await client.iterate(call("account.statement", {
        "id": t.shop, "limit": 1, "effective_from": "2024-12-02T00:00:00Z", **before})))
    assert [(one["posted"], one["effective_at"][:10]) for one in lines] == [
        (3, "2024-12-02"), (6, "2024-12-03")], lines
    accounts = value(await client.iterate(call("account.list", {
        "prefix": t.prefix, "limit": 1, **before})))
    assert {one["id"]: one["posted"] for one in accounts}[t.shop] == 6, accounts
    assert value(await client.one(call("account.get", {"id": t.shop, **before})))["posted"] == 6
    sums = value(await client.one(call("account.sum", {"currency": "EUR", "prefix": t.shop,
                                                       **before})))
    assert sums["credit_normal"]["posted"] == 6, sums
    assert value(await client.one(call("period.get", {})))["window_seconds"] == 0


@case()
async def follow_passes_on_what_it_does_not_know(t):
    new = {"type": "moon.landed", "cursor": "c2", "crew": {"size": 3}}
    proxy, client = await t.behind(
        instead({"result": {"events": [], "cursor": "c1", "end": True}}), instead(DROP),
        instead({"result": {"events": [new], "cursor": "c2", "end": True}}),
        instead(error("key_unknown")))
    pages = value(await client.iterate(call("follow", {"from": 0}), pages=True, take=2))
    assert [page["events"] for page in pages] == [[], [new]]
    assert [one["params"].get("cursor") for one in proxy.requests] == [None, "c1", "c1"]
    failed(await client.iterate(call("follow", {"cursor": "c2"})), "Refused", "key_unknown")
    client = await t.client(t.url(t.world.dead_port))
    failed(await client.iterate(call("follow", {"from": 0}, timeout=0.2)), "Unavailable")


@case()
async def many_loops_follow_a_quiet_ledger(t):
    """More loops than one connection may have, with a timeout that is shorter than the silence."""
    proxy, client = await t.behind()
    feed = call("follow", {"from": 0, "accounts": [t.shop], "types": ["payment.refused"]})
    loops = [client.iterate({**feed, "timeout": slow(0.5)} if at == 0 else feed, take=2)
             for at in range(18)]
    await proxy.saw(18)
    await (await t.client(t.url(t.world.dead_port))).one(call("ledger.info", timeout=slow(0.6)))
    value(await client.one(call("payment.batch", {"mode": "atomic", "items": [
        t.fields(), t.fields(debit=t.shop, credit=t.bank, amount=9)]})))
    for loop in loops:
        events = value(await loop)
        finals = await apply(t, "is_final_refusal", [[event] for event in events])
        assert finals == [{"value": False}, {"value": True}], events


async def private_ledger(t):
    ledger = await Ledger.start(t.world.build, nodes=1, tls=True)
    _, ledger.cluster.key = await t.user(ledger, role="admin")
    await ledger.ask("access.set", closed=True)
    return ledger


async def ca_comes_from_the_environment(t, private):
    if t.target.name not in ("node-http", "python-sync"):
        return
    program = """
import os
from payledger import Client
Client().call("ledger.info")
Client(os.environ["PLAIN"], key="").call("ledger.info")
os.environ["PAYLEDGER_CA"] = "none.pem"
try:
    Client()
except ValueError as error:
    print(error)
""" if t.target.python else """
import { Client } from 'payledger'
await new Client().call('ledger.info')
await new Client({ nodes: process.env.PLAIN, key: '' }).call('ledger.info')
process.env.PAYLEDGER_CA = 'none.pem'
try { new Client() } catch (error) { console.log(error.message) }
"""
    assert "PAYLEDGER_CA: cannot read none.pem" in await t.script(
        program, PAYLEDGER_NODES=private.urls("http")[0].split("/")[2],
        PAYLEDGER_CA=str(Path(private.cluster.pki, "ca.pem")), PAYLEDGER_KEY=private.cluster.key,
        PLAIN=t.ledger.urls("http")[0])


@case(quick=True)
async def tls_keys_and_hosts_fail_with_a_reason(t):
    private = await t.world.once("private", lambda: private_ledger(t))
    await t.open_accounts(private)
    (url,), key = private.urls(t.target.scheme), private.cluster.key
    own, other = (Path(one.cluster.pki, "ca.pem").read_text() for one in (private, t.ledger))

    async def fails(kind, says, *nodes, calls=1, **options):
        client = await t.client(*nodes, **options)
        for outcome in await client.all(t.payments(calls)):
            failed(outcome, kind, says=says)
    if t.target.options.get("fetch"):
        failed((await t.open(url, ca=own))[1], "TypeError", says="fetch")
    else:
        client = await t.client(url, ca=own, key=key)
        value(await client.one(t.pay()))
        cursor = (await t.ledger.history())[-1]["cursor"].split("-")[1]
        failed(await client.iterate(call("follow", {"cursor": f"1-{cursor}"})), "Refused",
               "cursor_foreign")
        value(await (await t.client(url.split("/")[2], ca=own, key=key)).one(t.pay()))
        await ca_comes_from_the_environment(t, private)
        await fails("Refused", "key is unknown", url, ca=own, key=new_key())
        await fails("Refused", "PAYLEDGER_KEY", url, ca=own, calls=1 if t.target.sync else 60)
    if t.target.sees_connects:
        await fails("Unavailable", "certificate rejected", url, ca=other, key=key)
        plain = t.ledger.urls(t.target.scheme + "s")[0]
        await fails("Unavailable", "does not use TLS", plain, ca=own)
        client = await t.client(t.url(private.cluster.nodes[1].client_port))
        for seconds in deadlines(0.3):  # the hint needs a last attempt that was not cut short
            outcome = await client.one(call("ledger.info", timeout=seconds))
            if "TLS" in outcome.get("message", ""):
                break
        failed(outcome, "Unavailable", says="If the nodes use TLS")

    async def rename_host(data):
        return data.replace(b" 127.0.0.1:", b" elsewhere.example:")
    if not t.target.options.get("fetch"):  # Node.js 18's fetch breaks when it repeats after a 421
        await fails("Unavailable", "Host", await t.relay(rename_host))
