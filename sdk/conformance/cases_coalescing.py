"""Concurrent payments travel together, and each caller gets what it would have got alone."""
import asyncio
import random
import uuid

from proxy import Gate, error, ids_of, instead, passing
from world import Ledger, call, case, coalescing, deadlines, failed, new_id, until, value


def distinct(proxy):
    """The requests, without those that a busy machine made the client repeat."""
    return list({tuple(ids_of(one)): one for one in proxy.requests}.values())


@case(coalescing)
async def concurrent_payments_share_requests(t):
    proxy, client = await t.behind()
    value(await client.one(t.pay()))
    assert proxy.requests[0]["method"] == "payment.create"
    calls = t.payments(1100)
    for one, outcome in zip(calls, await client.all(calls)):
        assert value(outcome)["id"] == one["params"]["id"]
    assert len(distinct(proxy)) <= 10 and max(len(ids_of(one)) for one in proxy.requests) <= 1000
    for outcome in await client.all(t.payments(140, metadata={"text": "é" * 2000})):
        value(outcome)
    assert max(one["bytes"] for one in proxy.requests) <= (512 << 10) + 200
    proxy, client = await t.behind(coalesce=False)
    await client.all(t.payments(3))
    assert [one["method"] for one in distinct(proxy)] == ["payment.create"] * 3


def mixed_payments(count):
    chance, calls = random.Random(7), []
    names = ["bank", "a", "b", "c"]
    for _ in range(count):
        id_ = str(uuid.UUID(int=chance.getrandbits(128), version=4))
        debit, credit = chance.sample(names, 2)
        leg = {"debit": debit, "credit": credit, "amount": chance.randint(1, 90)}
        earlier = chance.choice(calls[-40:])["params"] if calls else {"id": id_, **leg}
        calls.append(call("payment.create", {"id": id_, **chance.choice([
            leg, leg, leg, earlier, {**leg, "id": earlier["id"]}, {**leg, "amount": 0},
            {**leg, "credit": "nobody"}, {**leg, "debit": "no spaces"}, {**leg, "colour": 1},
            {**leg, "reference": f"order {chance.randrange(50)}"}, {**leg, "hold_seconds": 3600},
            {**leg, "legs": [leg]}, {"legs": [leg, {**leg, "credit": debit}]}, {"legs": [leg] * 2},
            {"legs": [leg, {"debit": debit}]}, {"debit": debit}, {}, {"refund": earlier["id"]},
            {"capture": earlier["id"], "amount": 5}, {"release": earlier["id"]},
            {**leg, "currency": "USD"}, {**leg, "valid_until": "yesterday"}])}, raw=True))
    return calls


def comparable(one, dropped):
    if isinstance(one, list):
        return [comparable(item, dropped) for item in one]
    if not isinstance(one, dict):
        return one
    dropped = dropped | ({"seq"} if one.get("recorded") is False else set())
    return {name: comparable(item, dropped) for name, item in one.items()
            # Typed results do not tell an absent flag from a false one.
            if name not in dropped and item is not None
            and (item is not False or name == "recorded")}


@case(coalescing)
async def coalesced_outcomes_equal_lone_ones(t):
    calls = mixed_payments(3000 if t.world.full else 300)

    async def outcomes(width):
        ledger = await Ledger.start(t.world.build, nodes=1)
        await ledger.ask("account.open", id="bank", currency="EUR", overdraft="unlimited")
        for name in "abc":
            await ledger.ask("account.open", id=name, currency="EUR")
        client, found = await t.client(*ledger.urls(t.target.scheme)), []
        for at in range(0, len(calls), 50):  # 50 fit one batch, whose items run in order
            found += await client.all(calls[at:at + 50], width)
        ledger.cluster.close()
        return found, await client.retries()
    alone, retried = await t.world.once("alone", lambda: outcomes(1))
    coalesced, retries = await outcomes(50)
    dropped = {"time", "term", "ends_at"}
    if retried or retries:  # a busy machine turned some answers into replays
        dropped |= {"replayed", "held", "available", "status", "message"}
    assert len({one.get("code") for one in alone}) > 10
    for one, first, second in zip(calls, alone, coalesced):
        assert comparable(first, dropped) == comparable(second, dropped), (one, first, second)


@case(coalescing)
async def an_unparsable_item_fails_alone(t):
    client = await t.client()
    deep = {}
    for _ in range(13):  # fits a lone payment, but is two levels too deep for a batch
        deep = {"inner": deep}
    calls = t.payments(200)
    calls[77], calls[150] = t.pay(reference="nul \0"), t.pay(metadata=deep)
    outcomes = await client.all(calls)
    failed(outcomes[77], "Refused", "malformed_json")
    assert await t.ledger.posted(calls) == [1] * 77 + [0] + [1] * 122
    assert sum("value" in one for one in outcomes) == 199
    if t.target.language == "go":  # it rejects invalid UTF-8 itself, and has no surrogates
        return
    good, bad = await client.all([t.pay(), t.pay(metadata={"half": "\ud800"})])
    value(good), failed(bad, "Refused", "malformed_json")


@case(coalescing)
async def wide_refunds_keep_their_balances(t):
    count = 200 if t.world.full else 70
    proxy, client = await t.behind()
    wide = call("pay", {"id": new_id(), "legs": [
        {"debit": t.bank, "credit": t.shop, "amount": 1000}] * 64})
    value(await client.one(wide))
    refunds = [call("refund_amount",
                    {"id": new_id(), "refund": wide["params"]["id"], "amounts": [1] * 64})
               for _ in range(count)]
    assert all(value(one)["balances"] for one in await client.all(refunds))
    assert max(len(ids_of(one)) for one in proxy.requests) == 64  # 4,096 legs


@case(coalescing)
async def legs_that_the_ledger_fills_in_are_counted(t):
    proxy, client = await t.behind()
    hold = call("reserve", t.fields(amount=500, hold_seconds=600))
    value(await client.one(hold))
    for calls in ([t.pay(use_expiring=True) for _ in range(100)],
                  [call("lower", {"id": new_id(), "lower": hold["params"]["id"], "amount": 1})
                   for _ in range(100)]):
        assert all(value(one)["balances"] for one in await client.all(calls))
    assert 1 < max(len(ids_of(one)) for one in proxy.requests) <= 64


@case(coalescing)
async def a_rate_limit_shrinks_the_batches(t):
    _, key = await t.user(rate=1)
    proxy, client = await t.behind(key=key)
    calls = [t.pay(tag="rest") for _ in range(100)]
    running = client.all(calls)
    for _ in range(100):
        if running.done() or sum(await t.ledger.posted(calls)) >= 60:
            break
        seen = len(proxy.requests)
        await until("a further request", lambda: len(proxy.requests) > seen or running.done())
    assert not running.done(), running.result()[0]
    await t.cancel("rest")
    assert sum(await t.ledger.posted(calls)) >= 60
    assert not [one for one in await running if one.get("error") == "Refused"]
    # The limit grows again.
    proxy, client = await t.behind(instead(error("overloaded", param="items")), passing)
    await client.all(t.payments(2))
    await client.all(t.payments(30))
    assert max(len(ids_of(one)) for one in proxy.requests) > 2


@case(coalescing)
async def queued_calls_get_the_code_that_holds_them_up(t):
    async def all_fail_with(code, client, count, seconds):
        for timeout in deadlines(seconds):  # a reply must arrive before the deadline
            outcomes = await client.all(t.payments(count, timeout=timeout))
            errors = [one for one in outcomes if "error" in one]
            if {one["code"] for one in errors} == {code}:
                break
        assert {one["code"] for one in errors} == {code}, errors[-1]
        assert not [one for one in errors if "param" in one["data"]]

    _, key = await t.user(rate=1)
    await all_fail_with("overloaded", await t.client(key=key, in_order=True), 150, 0.5)
    proxy, client = await t.behind(instead(error("no_leader")))
    stuck = []
    for count in range(1, 5):  # these take all slots
        stuck.append(client.all([t.pay(tag="stuck")]))
        await until("a payment request", lambda: len(distinct(proxy)) == count)
    await all_fail_with("no_leader", client, 3, 1)
    await t.cancel("stuck")
    await asyncio.gather(*stuck)


@case(coalescing, quick=True)
async def only_unsettled_items_are_resent(t):
    async def spoil(_request, forward):
        reply = await forward()
        reply["result"]["results"][1] = error("unknown")
        return reply
    proxy, client = await t.behind(spoil, instead(error("not_allowed")))
    calls = t.payments(3)
    first, second, third = await client.all(calls)
    value(first), failed(second, "OutcomeUnknown"), value(third)
    assert ids_of(proxy.requests[1]) == [calls[1]["params"]["id"]]

    async def shorten(_request, forward):
        reply = await forward()
        del reply["result"]["results"][0]
        return reply
    malformed = instead({"result": {"results": [error("not_allowed", param=7)] * 3}})
    for rule in (shorten, malformed):
        _, client = await t.behind(rule, passing)
        calls = t.payments(3)
        assert [value(one)["id"] for one in await client.all(calls)] == \
            [one["params"]["id"] for one in calls]


@case(coalescing)
async def an_error_of_the_batch_applies_to_every_item(t):
    for fault, kind in (("unknown", "OutcomeUnknown"), ("no_leader", "Refused")):
        proxy, client = await t.behind(instead(error(fault)), instead(error("not_allowed")))
        for outcome in await client.all(t.payments(4)):
            failed(outcome, kind, "not_allowed")
        assert len(distinct(proxy)) == 1
    calls = t.payments(2)

    async def too_new(request, forward):
        culprit = calls[0]["params"]["id"] in ids_of(request)
        return error("not_supported_yet", retry_after_ms=10 ** 7) if culprit else await forward()
    _, client = await t.behind(too_new)
    first, second = await client.all(calls)
    failed(first, "Unavailable", "not_supported_yet"), value(second)


@case(coalescing)
async def random_cancellations_mix_up_no_answers(t):
    gate = Gate()
    proxy, client = await t.behind(gate)
    doomed = set(random.Random(3).sample(range(600), 60))
    calls = [t.pay(tag="doomed" if at in doomed else None, amount=at + 1) for at in range(600)]
    running = []
    for at in range(0, 600, 100):
        running.append(client.all(calls[at:at + 100]))
        await until("a request", lambda: len(distinct(proxy)) >= min(len(running), 4))
    await client.one(call("ledger.info", timeout=0.05))  # all calls have started by now
    await t.cancel("doomed")
    gate.open()
    outcomes = [one for part in running for one in await part]
    for at, count in enumerate(await t.ledger.posted(calls)):
        if at not in doomed:
            assert value(outcomes[at])["id"] == calls[at]["params"]["id"] and count == 1
        elif at >= 400:
            assert count == 0 and outcomes[at]["error"] == "Cancelled", outcomes[at]
