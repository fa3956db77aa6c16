"""The clients of a walk. Some payments must be refused, so that a stale row changes a decision."""

import asyncio
import random
import uuid

from .checks import LIMIT, LIMITED, Ack, Failure
from .machine import Json, Machine
from .world import WATCH_S, World

PAUSE_S = 0.3
PAY_S = 1.0
TRY_S = 2.5  # how long an event tries to get a payment through
HOLD_S = 86400  # longer than any clock is wrong
KINDS = ("plain", "plain", "order", "same-order", "retry", "hold", "release")


class Payer:
    def __init__(self, world: World) -> None:
        self.world = world
        self.rng = random.Random(f"payments {world.plan.seed}")
        self.posted: dict[str, Json] = {}  # the last acknowledged request of each kind
        self.open_hold: Json = {}  # is resent until its outcome is known, so it can be released
        self.quiet = False  # while an event sends its own payments

    async def _levels_are_known(self) -> bool:
        """The first write fixes the feature level, by the nodes that its leader has heard."""
        statuses = [await node.result("cluster.status") for node in self.world.nodes]
        return all(sum(bool(one.get("level_known")) for one in status.get("nodes", ())) ==
                   len(statuses) for status in statuses)

    async def open_accounts(self) -> None:
        if self.world.old() and not await self.world.until(self._levels_are_known):
            raise Failure("no-start", "the nodes have not heard each other")
        requests: list[tuple[str, Json]] = [("currency.create", {"code": "EUR", "scale": 2})]
        requests += [("account.open", {"id": name, "currency": "EUR", "overdraft": "unlimited"})
                     for name in ("bank", "shop", LIMITED)]
        requests += [("rule.create", {"id": "limit", "debit": LIMITED, "currency": "EUR",
                                      "max": str(LIMIT), "per": "total", "restores": True})]
        for method, params in requests:
            if not await self.world.until(lambda: self.world.leader().result(method, params)):
                raise Failure("no-start", f"{await self.world.leader().call(method, params)}")
        for kind in ("plain", "order", "hold", "release"):
            params = self._request(kind)
            if not await self.world.until(lambda: self._send(kind, params, self.world.leader())):
                raise Failure("no-start", f"the first payment of the kind {kind} was not posted")

    def _request(self, kind: str) -> Json:
        fresh = {"id": str(uuid.UUID(int=self.rng.getrandbits(128), version=4))}
        if kind == "retry":
            return self.posted["plain"]
        if kind == "same-order":
            return self.posted["order"] | fresh
        if kind == "release":
            return fresh | {"release": self.posted["hold"]["id"]}
        fresh |= {"debit": "bank", "credit": "shop", "amount": "1"}
        if kind == "hold":
            return self.open_hold or fresh | {"debit": LIMITED, "hold_seconds": HOLD_S}
        return fresh | ({"reference": f"order {fresh['id'][:13]}"} if kind == "order" else {})

    async def _send(self, kind: str, params: Json, node: Machine) -> Ack | None:
        by_rival = self.world.may_pay_apart(node)
        reply = await node.call("payment.create", params, PAY_S)
        result = reply.get("result")
        error = reply.get("error", {}).get("data", {"code": "no response"})
        outcome = f"seq {result['seq']} term {result['term']}" if result else error["code"]
        if kind == "hold":
            self.open_hold = {} if result or error.get("recorded") else params
        self.world.note(f"    pay {kind} {params['id']} at {node}: {outcome}")
        if not result:
            return None
        ack = Ack(params["id"], result["seq"], result["term"], self.world.now(),
                  conditional=kind not in ("plain", "order"),
                  by_rival=by_rival or self.world.may_pay_apart(node))
        self.posted[kind] = params
        self.world.acks.append(ack)
        return ack

    async def pay(self, kind: str = "plain", node: Machine | None = None) -> Ack | None:
        """One attempt, by default at the leader."""
        world = self.world
        node = node or (world.leader() if world.leader() in world.present() else
                        self.rng.choice(world.present() or world.nodes))
        return await self._send(kind, self._request(kind), node)

    async def pass_snapshot(self, nodes: list[Machine], margin: int = 2) -> None:
        """Pays until these nodes have discarded their present log entries, and `margin` more."""
        world = self.world
        for _ in range(world.plan.trailing + margin):
            if not nodes or not await world.until(lambda: self.pay(node=nodes[0]), TRY_S):
                return
        before = {path for node in nodes for path in node.raft.glob("snapshot-*")}
        await self.pay(node=nodes[0])

        async def have_snapshots() -> bool:
            return all(set(node.raft.glob("snapshot-*")) - before for node in nodes)
        if await world.until(have_snapshots, world.plan.snapshot_s + 0.5, WATCH_S):
            world.counts["lag past a snapshot"] += 1

    async def keep_paying(self) -> None:
        while True:
            await asyncio.sleep(PAUSE_S)
            nodes = [node for node in self.world.running() + self.world.revived()
                     if not node.paused]
            if nodes and not self.quiet:
                await self.pay(self.rng.choice(KINDS), self.rng.choice(nodes))
