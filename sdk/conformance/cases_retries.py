"""Lost answers, sticky doubt, failover, deadlines, cancellation and close()."""
import asyncio
import subprocess

from proxy import DROP, TRUNCATE, Gate, after, error, ids_of, instead, passing
from world import call, case, coalescing, deadlines, failed, new_key, until, value


def batch(t, count=2, **options):
    return call("payment.batch", {"mode": "independent",
                                  "items": [t.fields() for _ in range(count)]}, **options)


async def expires_in_the_queue(client, one):
    for seconds in deadlines(0.2):
        outcome = await client.one({**one, "timeout": seconds})
        if outcome.get("code") != "aborted":  # in Go, a deadline can pass before the call starts
            break
    failed(outcome, "Unavailable", says="queued")


@case(quick=True)
async def a_lost_answer_is_replayed(t):
    for fault in (DROP, TRUNCATE, 502, 200, error("unknown")):
        proxy, client = await t.behind(after(fault), passing)
        payment = {**t.pay(metadata={"order": 7}), "mutate": True}
        assert value(await client.one(payment))["replayed"] is True, fault
        sent = {**payment["params"], "amount": "1"}
        assert all(one["params"] == sent for one in proxy.requests), proxy.requests
        assert await t.ledger.posted([payment]) == [1] and await client.retries() >= 1


@case(quick=True)
async def doubt_outlasts_a_revoked_key(t):
    for calls in ([t.pay()], [batch(t)], *[t.payments(3)] * coalescing(t.target)):
        user, key = await t.user()

        async def revoke(_request, forward):
            await forward()
            number = next(row["keys"][0]["number"] for row in (await t.ledger.ask(
                "user.list", limit=1000))["users"] if row["id"] == user)
            await t.ledger.ask("key.end", user=user, number=number)
            return DROP
        _, client = await t.behind(revoke, passing, key=key)
        for one, outcome in zip(calls, await client.all(calls)):
            failed(failed(outcome, "OutcomeUnknown")["cause"], "Refused", "key_unknown")
            assert outcome["data"]["recorded"] is None
            assert outcome.get("id") == one["params"].get("id")
        failed(await client.one(t.pay()), "Refused", "key_unknown")


@case(quick=True)
async def a_retry_never_undoes_a_later_freeze(t):
    async def freeze():
        return (await t.ledger.ask("account.update", id=t.shop, state="frozen"))["changed_seq"]

    async def unfreeze(*rules, **more):
        """The first call opens a connection, on which an HTTP library might retry by itself."""
        proxy, client = await t.behind(passing, *rules, passing)
        update = call("account.update", {"id": t.shop, "state": "open", **more})
        _, outcome = await client.all([call("ledger.info"), update], 1)
        state = (await t.ledger.ask("account.get", id=t.shop))["state"]
        return outcome, state, len(proxy.requests) - 1

    def frozen_before(fault):
        async def rule(_request, forward):
            await forward()
            await freeze()
            return fault
        return rule
    for fault in (DROP, 502, error("unknown")):
        await freeze()
        outcome, *rest = await unfreeze(frozen_before(fault))
        assert rest == ["frozen", 1], (fault, rest)
        failed(outcome, "OutcomeUnknown", says="read the current state")
    outcome, *rest = await unfreeze(frozen_before(DROP), if_seq=await freeze())
    failed(outcome, "OutcomeUnknown", "changed_meanwhile")
    assert rest == ["frozen", 2], rest
    for rule, more in ((after(DROP), {"if_seq": await freeze()}),
                       (instead(error("no_leader")), {})):
        outcome, *rest = await unfreeze(rule, **more)
        assert (value(outcome)["state"], *rest) == ("open", "open", 2), (outcome, rest)


@case()
async def no_other_update_is_repeated_in_doubt(t):
    for method in ("user.update", "mandate.update", "rule.update", "period.set", "access.set",
                   "cluster.add", "cluster.remove", "cluster.lead"):
        proxy, client = await t.behind(instead(DROP), instead(error("not_allowed")))
        failed(await client.one(call(method, {"if_seq": None, "some": 1}, raw=True)),
               "OutcomeUnknown", "unreachable")
        assert len(proxy.requests) == 1, method
    if t.target.sees_connects:
        client = await t.client(t.url(t.world.dead_port), t.ledger.urls(t.target.scheme)[0],
                                in_order=True)
        value(await client.one(call("account.update", {"id": t.shop, "state": "frozen"})))


@case(real_timeouts=True)
async def a_slow_update_is_awaited_and_not_repeated(t):
    gate = Gate()
    (proxy, client), (clock, payer) = await t.behind(gate), await t.behind(gate)
    update = client.all([call("account.update", {"id": t.shop, "overdraft": 5})])
    await proxy.saw(1)
    payment = payer.all([t.pay()])
    await clock.saw(2)  # the time limit of an attempt has passed
    gate.open()
    assert value((await update)[0])["overdraft"] == 5 and len(proxy.requests) == 1
    value((await payment)[0])


@case()
async def only_a_proof_avoids_doubt(t):
    faults = [(one, "OutcomeUnknown") for one in (DROP, TRUNCATE, 502, 503, error("unknown"))]
    faults += [(error("no_leader"), "Refused")]
    faults += [(status, "OutcomeUnknown") for status in (408, 429)]
    for fault, kind in faults:
        # The harmless failure in between must not clear the doubt.
        _, client = await t.behind(instead(fault), instead(error("overloaded")),
                                   instead(error("not_allowed")))
        failed(await client.one(t.pay()), kind, "not_allowed")
    _, client = await t.behind(instead(DROP), instead(error("not_allowed")))
    failed(await client.one(call("ledger.info")), "Refused")
    _, client = await t.behind(instead(DROP), instead(error("not_allowed")))
    failed(await client.one(call("payment.newer", raw=True)), "OutcomeUnknown")


@case()
async def a_recorded_answer_settles_doubt(t):
    first = t.pay()
    value(await (await t.client()).one(first))
    for payment, code in ((t.pay(debit=t.shop, credit=t.bank, amount=9), "insufficient_funds"),
                          (t.pay(id=first["params"]["id"], amount=2), "idempotency_mismatch")):
        _, client = await t.behind(after(DROP), passing)
        assert failed(await client.one(payment), "Refused", code)["id"] == payment["params"]["id"]


@case()
async def a_failed_connect_is_no_doubt(t):
    dead = t.url(t.world.dead_port)
    for seconds in deadlines(0.3):
        client = await t.client(dead)
        outcome = await client.one(t.pay(timeout=seconds))
        if await client.retries():
            break
    failed(outcome, "Unavailable" if t.target.sees_connects else "OutcomeUnknown", "unreachable",
           says=dead)
    client = await t.client(dead, dead + "/other", t.ledger.urls(t.target.scheme)[0])
    value(await client.one(t.pay()))


@case()
async def the_deadline_ends_a_stalled_call(t):
    gate, stalled = Gate(), [True]

    async def stall_one_node(request, forward):
        return await (gate(request, forward) if stalled else forward())
    for seconds in deadlines(0.5):
        proxies = [await t.proxy(stall_one_node) for _ in range(2)]
        client = await t.client(*proxies)
        outcome = await client.one(t.pay(timeout=seconds))
        if any(proxy.requests for proxy in proxies):
            break
    failed(outcome, "OutcomeUnknown", "unreachable", says="no final answer within")
    stalled.clear()
    value(await client.one(t.pay()))
    assert all(proxy.requests for proxy in proxies), "the client stayed on the stalled node"


@case(real_timeouts=True)
async def a_late_answer_is_not_given_to_another_call(t):
    gate = Gate()

    async def after_the_first(_request, forward):
        await until("the first attempt", lambda: gate.held)
        return await forward()
    _, client = await t.behind(gate, after_the_first)
    first, second = t.payments(2)
    assert value(await client.one(first))["replayed"] is True
    gate.open()
    assert value(await client.one(second))["id"] == second["params"]["id"]


@case()
async def retry_after_is_honoured(t):
    # A new JVM can take as long for its first retry without waiting.
    proxy, client = await t.behind(*[instead(error("overloaded", retry_after_ms=700))] * 2, passing)
    value(await client.one(t.pay()))
    for retry in (1, 2):
        assert proxy.requests[retry]["at"] - proxy.requests[retry - 1]["at"] >= 0.69
    proxy, client = await t.behind(instead(error("storage_full", retry_after_ms=10 ** 7)))
    failed(await client.one(t.pay()), "Unavailable", "storage_full", says="exceeds the deadline")
    proxy, client = await t.behind(*[instead(DROP)] * 4, passing)
    value(await client.one(t.pay()))
    for retry, wait_s in enumerate((0.05, 0.1, 0.2, 0.4), 1):
        assert proxy.requests[retry]["at"] - proxy.requests[retry - 1]["at"] >= wait_s - 0.01


@case()
async def failover_moves_once_and_not_for_overload(t):
    for fault, count, used in ((error("overloaded"), 1, 1), (error("no_leader"), 3, 2),
                               (DROP, 3, 2)):
        seen = []

        async def fail_together(request, forward):
            seen.append(request)
            if len(seen) > count:
                return await forward()
            await until("all calls", lambda: len(seen) >= count)
            return fault
        proxies = [await t.proxy(fail_together) for _ in range(3)]
        client = await t.client(*proxies)
        for outcome in await client.all([call("ledger.info")] * count):
            value(outcome)
        assert sum(bool(proxy.requests) for proxy in proxies) == used, fault


@case(quick=True)
async def an_explicit_batch_is_resent_whole(t):
    def spoil(fault):
        async def rule(_request, forward):
            reply = await forward()
            reply["result"]["results"][1] = fault
            return reply
        return rule
    proxy, client = await t.behind(spoil(error("overloaded")), passing)
    results = value(await client.one(batch(t)))["results"]
    assert [one["result"]["replayed"] for one in results] == [True, True]
    assert proxy.requests[0]["params"] == proxy.requests[1]["params"]
    _, client = await t.behind(spoil(error("overloaded", retry_after_ms=10 ** 7)))
    failed(await client.one(batch(t)), "OutcomeUnknown", "overloaded")
    _, client = await t.behind(after(DROP), spoil(error("key_unknown")))
    failed(await client.one(batch(t)), "OutcomeUnknown", "key_unknown")


@case(coalescing)
async def cancelling_stops_only_the_wait(t):
    gate = Gate()
    proxy, client = await t.behind(gate)
    shared = [t.pay(tag="shared"), t.pay()]
    running = [client.all(shared)]
    for count, one in enumerate([t.pay(tag="alone"), t.pay(), t.pay()], 1):
        await until("a payment request",
                    lambda: len({ids_of(r)[0] for r in proxy.requests}) == count)
        running.append(client.all([one]))
    await until("four requests", lambda: len({ids_of(r)[0] for r in proxy.requests}) == 4)
    queued, expired = t.pay(tag="queued"), t.pay()
    waiting = client.all([queued])
    await expires_in_the_queue(client, expired)
    await t.cancel("queued")
    failed((await waiting)[0], "Cancelled")
    await t.cancel("shared", "alone")  # this frees a request, which a queued call could take
    gate.open()
    (cancelled, neighbour), (alone,), *others = await asyncio.gather(*running)
    for outcome in (cancelled, alone):
        native = t.target.python or t.target.language == "java"  # the language fixes the exception
        failed(outcome, *["Cancelled"] if native else ["OutcomeUnknown", "aborted"])
    assert value(neighbour)["id"] == shared[1]["params"]["id"]
    value(await client.one(t.pay()))
    assert await t.ledger.posted([*shared, queued, expired]) == [1, 1, 0, 0]


@case(coalescing)
async def a_caller_that_leaves_a_shared_request_is_in_doubt(t):
    """Its deadline passes while the client connects; the request is sent for the other caller."""
    async def delay(data):
        connected.set()
        await opened.wait()
        return data
    for seconds in deadlines(0.3):
        connected, opened = asyncio.Event(), asyncio.Event()
        client = await t.client(await t.relay(delay))
        calls = [t.pay(timeout=seconds), t.pay()]
        running = client.all(calls)
        await connected.wait()
        await client.one(call("ledger.info", timeout=seconds + 0.05))
        opened.set()
        early, late = await running
        value(late)
        if await t.ledger.posted(calls) == [1, 1]:  # else it left before the request was made
            break
    failed(early, "OutcomeUnknown")


@case(quick=True)
async def close_waits_for_calls_and_ends_follow(t):
    gate = Gate()

    async def rule(request, forward):
        if request["method"] == "event.list":
            await asyncio.Future()
        return await gate(request, forward)
    proxy, client = await t.behind(rule)
    following = client.iterate(call("follow", {"from": 0}))
    running = client.all([t.pay()])
    await proxy.saw(2)
    closing = client.send("close")
    assert value(await following) == []
    failed(await client.one(t.pay()), "Unavailable", "closed")
    failed(await client.iterate(call("follow", {"from": 0})), "Unavailable", "closed")
    assert not closing.done()
    gate.open()
    value((await running)[0])
    value(await closing)


@case()
async def at_most_64_requests_are_in_flight(t):
    opened = asyncio.Event()

    async def answer_later(_request, _forward):
        await opened.wait()
        return {"result": {"seq": 64}}
    proxy, client = await t.behind(answer_later)
    # The calls differ, so that the retry of a slow one does not count as another call.
    running = client.all([call("ledger.info", {"min_seq": at + 1}) for at in range(64)])
    await until("64 calls", lambda: len({one["params"]["min_seq"] for one in proxy.requests}) == 64)
    await expires_in_the_queue(client, call("ledger.digest"))
    opened.set()
    assert all("value" in outcome for outcome in await running)
    assert {request["method"] for request in proxy.requests} == {"ledger.info"}


@case()
async def a_rejecting_proxy_fails_at_once(t):
    elsewhere = await t.proxy()
    for status in (307, 404):
        proxy, client = await t.behind(key=new_key())
        proxy.refusal, proxy.location = status, f"http://127.0.0.1:{elsewhere.port}/v1"
        # A rejected WebSocket handshake comes before the payment is sent.
        kind = "Unavailable" if t.target.scheme == "ws" else "OutcomeUnknown"
        outcome = failed(await client.one(t.pay()), kind, says="no node accepts")
        assert f"HTTP {status // 10}" in outcome["message"], outcome
    assert not elsewhere.transports, "a redirect was followed"


@case(lambda target: target.scheme == "http")
async def an_error_page_proves_nothing(t):
    """The node posts the payment, and a proxy replaces its response."""
    statuses = [301, 302, 400, 401, 403, 404, 405, 413, 421, 499]
    if t.target.options.get("fetch") and \
            subprocess.check_output([t.target.command[0], "--version"]).startswith(b"v18."):
        statuses.remove(421)  # Node.js 18's fetch hides it behind a failed repeat of its own
    for status in statuses:
        _, client = await t.behind(after(status))
        calls = t.payments(2)
        for outcome in await client.all(calls):
            failed(outcome, "OutcomeUnknown", says=f"HTTP {status}")
        assert await t.ledger.posted(calls) == [1, 1]
        failed(await client.one(call("ledger.info")), "Unavailable", says=f"HTTP {status}")


@case()
async def an_address_that_has_worked_is_retried(t):
    proxy, client = await t.behind(passing, after(302), passing)
    value(await client.one(t.pay()))
    assert value(await client.one(t.pay()))["replayed"] is True
    for status in (404, 302):
        start = (await t.ledger.ask("ledger.info"))["seq"]
        proxy.refusal, proxy.refused = status, 0
        for transport in proxy.transports:
            transport.abort()
        following = client.iterate(call("follow", {"from": start, "accounts": [t.shop]}), take=1)
        await until("three retries", lambda: proxy.refused >= 3 or following.done())
        paid = await t.ledger.ask("payment.create", **t.fields(amount="1"))
        proxy.refusal = None
        assert [event["id"] for event in value(await following)] == [paid["id"]]
