"""The caps on an atomic batch, also beside release 0.6.3. A resend gets its outcome."""
import asyncio
import random

import costly
from client import new_id
from harness import case
from releases import case_cluster
from restricted_users import logged_in, user_params
from work_cluster import DISPUTE, PATIENT, opened

BEYOND_CAP, WITHIN_CAP = 500, 300  # payments under 64 rules
REPLAYS_FITTING = 2080  # of a refund with 64 legs


async def send(client, items):
    reply = await client.reply("payment.batch", {"mode": "atomic", "results": "refused",
                                                 "items": items}, 60)
    return reply.get("result") or reply["error"]


def payments(count):
    return [costly.pay(new_id()) for _ in range(count)]


def codes(result):
    return [one["error"]["data"]["code"] for one in result["refused"]]


def aborting(cluster, count):
    """The amounts of a raise depend on the items before it."""
    hold, = costly.raised_holds(cluster, 1, 1)
    return [{"id": new_id(), "raise": hold, "amount": "1"}, *payments(count - 2),
            costly.pay(new_id(), credit="careless:none")]


async def check_outcomes(client, posted, aborted):
    for items in posted:
        assert (await send(client, items)).get("replayed") == len(items)
    for items in aborted:
        assert codes(await send(client, items)) == \
            ["batch_aborted"] * (len(items) - 1) + ["account_not_found"]


async def check_refusal(cluster, client, items):
    seq = costly.call(cluster, "ledger.info")["seq"]
    error = await send(client, items)
    assert error["data"]["code"] == "batch_too_large" and "rules" in error["message"], error
    assert not error["data"]["retryable"] and not error["data"]["recorded"], error
    assert costly.call(cluster, "ledger.info")["seq"] == seq


async def upgrade_and_resend(run, top):
    cluster = await opened(run, old=(1, 2), top=top)
    costly.call(cluster, "user.create", **user_params("careless", accounts=["careless:*"]))
    wide = costly.replays(cluster)["params"]["items"]
    client = await logged_in(run, cluster, "careless", 3)
    posted, aborted = [payments(2000)], [aborting(cluster, 2000)]
    assert (await send(client, posted[0]))["posted"] == 2000
    await check_outcomes(client, posted, aborted)

    # With these rules, both batches are beyond the caps. The new follower confirms their resends.
    costly.rules_create(cluster, costly.RULES)
    await cluster.wait_equal()
    assert (await cluster.terminate(2, 20))[0] == 0
    await check_outcomes(client, posted, aborted)

    # The old follower confirms the new leader, and relays its refusals.
    await cluster.lead(3)
    client = await logged_in(run, cluster, "careless", 1)
    await check_outcomes(client, [*posted, wide[:REPLAYS_FITTING]], aborted)
    assert (await send(client, payments(BEYOND_CAP)))["data"]["code"] == "batch_too_large"

    cluster.start(2)
    await cluster.wait_equal()
    cluster.kill(1)
    cluster.start(1)
    cluster.kill(3)
    await cluster.wait_leader(but=3)
    client = await logged_in(run, cluster, "careless", await cluster.follower())
    await check_outcomes(client, posted, aborted)
    new = payments(BEYOND_CAP)
    await check_refusal(cluster, client, new)
    await check_refusal(cluster, client, wide[:REPLAYS_FITTING + 1])
    assert (await send(client, new[:WITHIN_CAP]))["posted"] == WITHIN_CAP
    cluster.start(3)
    await cluster.wait_equal()
    assert not any(DISPUTE in cluster.log_text(number) for number in cluster.nodes)


@case(120)
async def resends_get_their_outcomes_after_an_upgrade_and_a_failover(run):
    await upgrade_and_resend(run, PATIENT)


@case(120)
async def both_releases_confirm_each_other_beyond_the_caps(run):
    await upgrade_and_resend(run, PATIENT + "confirm_results = true")


def tangled_batch(earlier):
    """Its items follow, repeat or contradict each other and `earlier` ones, or are forbidden."""
    items = []
    for _ in range(random.randint(1, 6)):
        other = random.choice(items if items and random.random() < 0.7 else earlier[-9:])
        items.append(random.choice([
            costly.pay(new_id()), costly.pay(new_id(), hold_seconds=3600, amount="5"),
            costly.pay(new_id(), "careless:b", credit="careless:a", up_to=True, amount="2"),
            costly.pay(new_id(), random.choice(["bank", "careless:none"])),
            {"id": new_id(), random.choice(["refund", "capture", "release"]): other["id"]},
            {"id": new_id(), random.choice(["refund", "raise"]): other["id"], "amount": "1"},
            other, other, {**other, "metadata": {"other": new_id()}}]))
    earlier += items
    return items


@case(120)
async def both_releases_reach_the_same_verdicts(run):
    cluster = await opened(run, old=(1,), top=PATIENT + "confirm_results = true")
    costly.call(cluster, "user.create", **user_params("careless", accounts=["careless:*"]))
    earlier, seen = payments(1), set()
    for leader in (1, 2):
        await cluster.lead(leader)
        client = await logged_in(run, cluster, "careless", leader)
        for result in await asyncio.gather(*(send(client, tangled_batch(earlier))
                                             for _ in range(400))):
            seen.update(codes(result))
    await cluster.wait_equal()
    assert seen >= {"not_allowed", "idempotency_mismatch", "insufficient_funds"}, seen
    assert not any(DISPUTE in cluster.log_text(number) for number in cluster.nodes)


async def check_deposed_leader(run, cluster, code, changes):
    """The leader refuses a batch with `code`. After the `changes`, its successor posts it."""
    leader = await cluster.wait_leader()
    client = await logged_in(run, cluster, "careless", leader)
    batch = costly.batch(payments(BEYOND_CAP), "atomic")["params"]
    await client.refused("payment.batch", batch, code, retryable=False)

    cluster.pause(leader)
    successor = await cluster.wait_leader(but=leader)
    admin = await run.client(cluster, successor)
    await asyncio.gather(*(admin.settled(*change) for change in changes))
    await (await logged_in(run, cluster, "careless", successor)).settled("payment.batch", batch)
    resend = await client.send("payment.batch", batch)
    cluster.resume(leader)
    reply = await resend
    assert "result" in reply or reply["error"]["data"]["retryable"], reply
    assert (await client.settled("payment.batch", batch))["replayed"] == BEYOND_CAP


@case(90, real_timeouts=True)
async def a_deposed_leader_does_not_refuse_what_its_successor_posted(run):
    cluster = await opened(run)
    costly.call(cluster, "user.create", **user_params("careless", accounts=["careless:*"]))
    costly.rules_create(cluster, costly.RULES)
    ends = [("rule.end", {"id": f"limit-{number}"}) for number in range(costly.RULES)]
    await check_deposed_leader(run, cluster, "batch_too_large", ends)


@case(90, real_timeouts=True)
async def a_deposed_leader_does_not_apply_an_old_rate(run):
    cluster = await opened(run)
    costly.call(cluster, "user.create", **user_params("careless", accounts=["careless:*"], rate=5))
    await check_deposed_leader(run, cluster, "too_many_items",
                               [("user.update", {"id": "careless", "rate": 0})])


@case(60)
async def what_release_0_6_2_accepted_beyond_the_caps_keeps_its_outcome(run):
    cluster, facts = case_cluster(run, "beyond_caps", 1, top=PATIENT)
    cluster.start()
    await cluster.wait_leader()
    costly.call(cluster, "user.create", **user_params("careless", accounts=["careless:*"]))
    client = await logged_in(run, cluster, "careless", 1)
    await check_outcomes(client, [facts["posted"]], [facts["aborted"]])
    await check_refusal(cluster, client, payments(BEYOND_CAP))
