"""A pending payment that holds more than an expiring account has, which release 0.5.0 accepts."""
import hashlib
import shutil
import time

from cards import FEBRUARY, JANUARY, state
from client import new_id, payment
from cluster import wait_until
from dev_node import CREATE, temporary
from fake_clock import clocks
from harness import case
from releases import PENDING_MADE_S, SIXTH, extract_case, pending_history, send_all, unpacked

KEY = "plk1_" + "anna".ljust(43, "A")


@case()
async def a_single_node_that_has_one_starts(run):
    cluster, old, _ = unpacked(run, SIXTH, 1)
    shutil.move(old / "pending" / "data", cluster.dir)
    cluster.vouch(1, check=True)
    environment, shift = clocks(run, cluster)
    shift(1, PENDING_MADE_S + 60 - int(time.time()))
    cluster.start(env=environment(1))
    client = await run.client(cluster, await cluster.wait_leader())
    assert await state(client, "acme:pack") == (0, 500)
    await client.call(CREATE, payment("acme", "revenue", 1, force=True))
    assert "the ledger is intact" in cluster.log_text(1)


@case()
async def a_restored_one_can_end_in_every_way(run):
    """The account gets 300 meanwhile, which must expire with whatever the payment leaves there."""
    _, old, _ = unpacked(run, SIXTH, 1)
    async with temporary(run) as node:
        for way in ("approve", "reject", "late", "lapse"):
            await node.start(way, "--from", old / "pending" / "backup")
            chain = {"id": (await node.call("payment.get", {"reference": "chain"}))["id"]}
            anna = await node.connect(f"user:{KEY}@")
            await node.pay(payment("acme", "acme:pack", 300, force=True))
            await node.client.refused(CREATE, payment("acme:pack", "revenue", 1, force=True),
                                      "insufficient_funds")
            if way == "late":
                await node.clock(JANUARY)
                await anna.call("payment.approve", chain)  # force passes the account's expiry
            elif way != "lapse":
                await anna.call(f"payment.{way}", chain)
            await node.clock(FEBRUARY)

            async def is_empty():
                return await state(node, "acme:pack") == (0, 0)
            await wait_until("the expiry", 10, is_empty)
            wanted = (-2300, 500, 1800) if way in ("approve", "late") else (-300, 0, 300)
            assert await state(node, "acme", "revenue", "unused") == [(one, 0) for one in wanted]
        await node.stop()
        node.check()


@case()
async def no_new_one_is_accepted_at_level_5(run):
    async with temporary(run) as node:
        extract_case("lost_sale", node.folder)
        await node.start("new")
        assert (await node.client.settled("cluster.upgrade", {"to": 5}))["level"] == 5
        *opening, (_, chain) = pending_history(hashlib.sha256(KEY.encode()).hexdigest())
        await send_all(node.client, opening)
        await node.client.refused(CREATE, chain, "approval_needed", recorded=True)
        small = [payment("acme", "revenue", 1, force=True) for _ in range(2)]
        batch = await node.call("payment.batch", {
            "mode": "independent", "items": [small[0], {**chain, "id": new_id()}, small[1]]})
        assert ["result" in one for one in batch["results"]] == [True, False, True], batch
