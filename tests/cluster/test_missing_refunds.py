"""`payledgerd missing` recovers the refunds of a hold that has expired in the cluster, where its
lost captures become plain payments."""
import random

from client import legs_payment, payment
from dev_node import CREATE, JANUARY, december, follow
from harness import case
from restricted_users import user_params


async def posted(node):
    return [(await node.call("account.get", {"id": one}))["posted"] for one in ("ann", "shop")]


async def lose_refunds(node):
    """The hold covers the first returned refund by itself, and the second only in part."""
    hold = payment("ann", "shop", 300, hold_seconds=600)
    kept = follow("capture", hold, amount="192", keep=True)
    await node.pay(hold, kept)
    await node.mark()
    refunds = [follow("refund", kept, amount=one) for one in ("3", "36")]
    await node.pay(follow("refund", hold, amount="185", all_captures=True),
                   follow("capture", hold, amount="37", keep=True), *refunds,
                   follow("capture", hold, amount="50"))
    await node.lose(JANUARY)
    return refunds


@case(60)
async def a_refund_is_split_only_if_its_hold_cannot_cover_it(run):
    async with december(run) as node:
        covered, split = await lose_refunds(node)
        for _ in range(2):
            await node.recover()
            assert await posted(node) == ["945", "55"]
        assert (await node.call(CREATE, covered))["replayed"]
        await node.client.refused(CREATE, split, "idempotency_mismatch")


@case(60)
async def a_refund_that_its_client_sent_again_gets_no_second_part(run):
    async with december(run) as node:
        _, split = await lose_refunds(node)
        early = node.missing().stdout
        await node.pay(split)
        await node.send(early)
        await node.send(node.missing().stdout)
        assert await posted(node) == ["760", "240"], "only the refund of 185 no longer fits"
        assert sorted(one.split(":")[0] for one in node.differences().values()) == [
            "effective time", "status"]


@case(60, long_only=True)
async def a_lost_pending_refund_causes_no_split(run):
    async with december(run) as node:
        await node.call("user.create", user_params("checker"))
        await node.call("rule.create", {"id": "large", "debit": "shop", "currency": "EUR",
                                        "max": "50", "per": "payment", "approvers": ["checker"]})
        hold = payment("ann", "shop", 300, hold_seconds=600)
        await node.pay(hold, kept := follow("capture", hold, amount="100", keep=True))
        await node.mark()
        _, large, _ = await node.pay(follow("capture", hold, amount="50"),
                                     follow("refund", hold, amount="80", all_captures=True),
                                     refund := follow("refund", kept, amount="40"))
        assert large["status"] == "pending"
        await node.lose(JANUARY)
        await node.recover()
        assert (await node.call(CREATE, refund))["replayed"]


async def random_steps(node, captures):
    """Captures and refunds at random. The ledger refuses the refunds that are too large."""
    for hold, own in captures:
        for _ in range(random.randrange(14)):
            amounts = random.sample([str(random.randrange(5)), str(random.randrange(1, 5))], 2)
            step = random.choice([
                follow("capture", hold, amounts=amounts, keep=True),
                follow("capture", hold, amounts=amounts, keep=True, force=random.random() < 0.3),
                *[follow("refund", hold, amounts=amounts, all_captures=True)] * 3,
                *(follow("refund", one, amounts=amounts) for one in own * 2)])
            if "result" in await node.client.reply(CREATE, step) and "capture" in step:
                own.append(step)


@case(120, long_only=True)
async def random_refunds_come_back_once(run):
    async with december(run) as node:
        await node.pay(payment("bank", "ann", 10**6))
        leg = {"debit": "ann", "credit": "shop", "amount": "200"}
        captures = [(legs_payment(leg, leg, hold_seconds=600), []) for _ in range(100)]
        await node.pay(*(hold for hold, _ in captures))
        await random_steps(node, captures)
        await node.mark()
        await random_steps(node, captures)
        before = await posted(node)
        await node.lose(JANUARY)
        for _ in range(2):
            await node.recover()
            assert await posted(node) == before
        for capture in (one for _, own in captures for one in own):
            await node.client.reply(CREATE, follow("refund", capture, force=True))
        assert (await posted(node))[1] == "0", "exactly the rest can still be refunded"
