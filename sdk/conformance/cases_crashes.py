"""Real nodes are killed and stopped under all clients at once."""
import asyncio

from cluster import wait_until
from world import call, case, failed, value, within


async def repair(cluster):
    for number in cluster.nodes:
        if cluster.nodes[number].paused:
            cluster.resume(number)
    cluster.start()
    await cluster.wait_leader()


@case(quick=True, real_timeouts=True)
async def no_payment_or_event_is_lost_when_leaders_die(t):
    cluster, kills = t.ledger.cluster, 4 if t.world.full else 2
    t.cleanups.append(lambda: t.together(lambda: repair(cluster)))
    client, consumer = await t.measuring_client(), await t.measuring_client()
    feed = {"from": 0, "accounts": [t.shop], "types": ["payment.posted"], "limit": 64}
    following = consumer.iterate(call("follow", feed), take=200 * kills)

    async def prepare(hold_commits):
        leader = await cluster.wait_leader()
        seq = (await t.ledger.ask("ledger.info"))["seq"]
        for number in cluster.nodes:
            if hold_commits and number != leader:
                cluster.pause(number)
        return leader, seq

    async def kill(leader, seq, hold_commits):
        async def paying():
            return (await t.ledger.ask("ledger.info", stale=True))["seq"] > seq
        # With the followers stopped, the leader dies with entries that it could not commit.
        await (asyncio.sleep(0.25) if hold_commits else wait_until("payments", 20, paying, 0))
        cluster.kill(leader)
        await repair(cluster)

    calls = []
    for round_ in range(kills):
        leader, seq = await t.together(lambda: prepare(round_ % 2))
        calls += t.payments(200)
        running = client.all(calls[-200:])
        await t.together(lambda: kill(leader, seq, round_ % 2))
        for one, outcome in zip(calls[-200:], await running):
            assert value(outcome)["id"] == one["params"]["id"]

    victim = await t.together(cluster.follower)
    urls = t.ledger.urls(t.target.scheme)
    client = await t.client(urls[victim - 1], *urls, in_order=True)
    value(await client.one(call("cluster.status")))

    async def stop():
        cluster.pause(victim)
    await t.together(stop)
    calls += t.payments(20)
    assert all(value(one) for one in await client.all(calls[-20:]))
    await t.together(lambda: repair(cluster))
    assert await t.ledger.posted(calls) == [1] * len(calls)
    events = value(await following)
    restarted = call("follow", {**feed, "cursor": events[-1]["cursor"]})
    events += value(await (await t.client()).iterate(restarted, take=20))
    assert [event["seq"] for event in events] == [
        event["seq"] for event in t.ledger.events
        if event["type"] == "payment.posted" and event["legs"][0]["credit"] == t.shop]


@case(real_timeouts=True)
async def every_outcome_is_true_when_all_nodes_die(t):
    cluster = t.ledger.cluster
    t.cleanups.append(lambda: t.together(lambda: repair(cluster)))
    client = await t.measuring_client()
    value(await client.one(t.pay()))

    async def stall():
        leader = await cluster.wait_leader()
        for number in set(cluster.nodes) - {leader}:
            cluster.pause(number)

    async def kill():
        await asyncio.sleep(0.2)
        cluster.kill(*cluster.nodes)
    await t.together(stall)
    calls = t.payments(40, timeout=1)
    running = client.all(calls)
    await t.together(kill)
    later = t.payments(40, timeout=1)
    # Far below the client's own timeout, and far enough above 1 s for a busy machine.
    outcomes = await within(10, client.all(later))
    calls, outcomes = calls + later, await running + outcomes
    await t.together(lambda: repair(cluster))
    for outcome, count in zip(outcomes, await t.ledger.posted(calls)):
        if outcome.get("error") != "OutcomeUnknown":
            assert failed(outcome, "Unavailable") and count == 0, outcome
    for outcome in await client.all([call("pay", one["params"]) for one in calls]):
        value(outcome)
    assert await t.ledger.posted(calls) == [1] * 80
