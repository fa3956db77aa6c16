"""Reads from the machines that may have another history: strays and former machines."""

import asyncio

from .checks import Ack, Failure
from .machine import Machine
from .world import ASK_S, World

READ_S = 1.0


async def _read(world: World, node: Machine, ack: Ack) -> None:
    """A default read must fail, or find a payment that was acknowledged before it."""
    process, is_exempt = node.process, world.may_pay_apart(node) or world.has_bad_ledger(node)
    reply = await node.call("payment.get", {"id": ack.id}, READ_S)
    world.supervise()
    if node.process is not process or ack.time < world.went_on_at:
        return
    if reply.get("error", {}).get("data", {}).get("code") == "not_found" and not is_exempt:
        raise Failure("stale-read", f"{node} serves a default read without {ack.id}")
    result = reply.get("result", {})
    if (result.get("seq"), result.get("term")) == (ack.seq, ack.term) and node in world.strays:
        # A ledger that applies new entries to another history finds the payment too.
        digests = [(await one.result("ledger.digest", {"at": ack.seq})).get("digest")
                   for one in (node, world.leader())]
        if digests[0] and digests[0] == digests[1] and node in world.strays and \
                ack.time > world.went_on_at:
            world.note(f"{node} has the cluster's history")
            world.counts["stray caught up"] += 1
            world.forget_stray(node)


async def watch(world: World) -> None:
    while True:
        await asyncio.sleep(ASK_S)
        nodes = [node for node in {*world.strays, *world.revived()}
                 if node.process and not node.paused and not world.has(node, "far")]
        if world.strays and world.old():  # the previous release does not detect another history
            world.counts["upgrade after a loss"] += 1
            await asyncio.gather(*map(world.upgrade, world.old()))
        elif nodes and (acks := world.new_acks()):
            await asyncio.gather(*(_read(world, node, acks[-1]) for node in nodes))
