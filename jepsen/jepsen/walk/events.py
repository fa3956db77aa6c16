"""The events of the fault model, and how a step draws one."""

import asyncio
import math
import random
from collections.abc import Awaitable, Callable

from . import files
from .backups import Backups
from .machine import Machine
from .payer import Payer
from .world import WATCH_S, World

TRY_S = 2.5  # how long an event tries to get a payment through
GAPS_S = (0.05, 0.2, 0.5, 1.2)
# A table, and three payments: one prepares, one writes to the table, one depends on that write.
TABLES = 5 * [("counters", "hold", "release", "hold")] + \
    2 * [("references", "order", "order", "same-order")] + \
    [("counters", "release", "hold", "hold"), ("followed", "hold", "release", "release"),
     ("payment_ids", "plain", "plain", "retry"), ("accounts", "plain", "plain", "plain"),
     ("payments", "plain", "plain", "retry")]


class Events:
    def __init__(self, world: World, payer: Payer, backups: Backups) -> None:
        self.world, self.payer, self.backups = world, payer, backups
        self.rng = random.Random()
        self.swapped_at = 0.0

    def _weights(self) -> dict[Callable[[], Awaitable[None]], float]:
        """Faults are likelier while no node is spare, and crashes while a node is faulty."""
        world = self.world
        spare = len(world.present()) - world.plan.quorum
        faults = [fault.kind for fault in world.unrepaired()]
        may_fail = not world.abandoned()
        fault = may_fail and not faults
        second_disk = may_fail and world.plan.nodes == 5 and faults == ["lost-disk"]
        fresh_fault = faults and world.faults[-1].begin > self.swapped_at
        return {
            self.crash: 1.5 if faults or world.gone else 0.7, self.stop: 1,
            self.swap: (not spare) * (10 if fresh_fault else 0.5),
            self.pause: 1, self.partition: 1.5, self.delay: 0.5, self.fill_disk: 0.5,
            self.move_clock: 0.5, self.absence: 6 * (spare > 0 and not faults),
            self.recover: 12 if spare < 0 else 1, self.backup: 2 if faults else 0.5,
            self.lead: 0.7, self.upgrade: bool(world.old()),
            # Beside older releases, a copy of a wrong ledger still counts as a second opinion.
            self.stale_ledger: (fault and spare >= 0 and not world.old()) * (1 if spare else 12),
            self.drop_writes: (fault and spare >= 0) * 3, self.corrupt_ledger: fault * 0.7,
            self.corrupt_log: fault * 0.7, self.lose_disk: fault + 4 * second_disk}

    async def step(self) -> None:
        world, seed = self.world, self.world.plan.seed
        self.rng.seed(f"step {seed} {world.step}")
        gap_s = self.rng.choice(GAPS_S)
        # Each walk favors some events, which makes their rare combinations common.
        weights = {event: weight * random.Random(f"{seed} {event.__name__}").choice((0.3, 1, 2))
                   for event, weight in self._weights().items()}
        event, = self.rng.choices(list(weights), list(weights.values()))
        if world.step == world.plan.leaves_at:
            event = self.leave
        world.note(f"STEP {world.step}: {event.__name__}; the last leader is {world.leader()}")
        self.payer.quiet = True
        await event()
        self.payer.quiet = False
        world.end([one for one in world.disturbances if one.until <= world.step])
        await asyncio.sleep(gap_s)
        # Otherwise most events would hit a cluster that has not even elected a leader.
        if self.rng.random() < 0.5 and len(world.present()) >= world.plan.quorum:
            await world.until(self.payer.pay, TRY_S)
        world.step += 1

    def _steps(self) -> int:
        return self.rng.choice((1, 1, 2, 3))

    def _node(self, among: list[Machine] | None = None) -> Machine:
        world = self.world
        nodes = among or world.running() or [one for one in world.nodes if one is not world.gone]
        to_leader, other = self.rng.random() < 0.3, self.rng.choice(nodes)
        return world.leader() if to_leader and world.leader() in nodes else other

    def _links(self, node: Machine, others: list[Machine]) -> tuple[tuple[int, int], ...]:
        out = tuple((node.number, other.number) for other in others if other is not node)
        back = tuple((target, source) for source, target in out)
        return self.rng.choice((out + back, out + back, out + back, out, back, out[:1] + back[:1]))

    async def _crash(self, node: Machine, dropped_writes: int = 0) -> None:
        """Kills a node, perhaps with others. Some of those may go a few payments earlier."""
        world, rng = self.world, self.rng
        others = [other for other in world.running() if other is not node]
        rng.shuffle(others)
        # A peer that keeps running remembers the dropped writes, which is the easy case.
        if rng.random() < (0.25 if dropped_writes else 0.6):
            others = others[:rng.randint(0, len(others))]
        power, together = rng.random() < 0.7, rng.random() < 0.6
        spare = max(0, len(world.present()) - world.plan.quorum) if rng.random() < 0.8 else 0
        early = [other for other in others if other is not world.leader()][:spare]
        late = [other for other in (node, *others) if other not in early]
        tear_chance = rng.choice((0, 0, 0.5) if dropped_writes else (0, 0.6, 1)) * power
        for group in (early, late):
            if group is late and len(world.present()) >= world.plan.quorum:
                await self.payer.pay()
            group = [one for one in group if one.process]
            for one in group:
                world.disturb("off" if power else "down", one,
                              0 if together else rng.choice((0, 1, 2)))
            for one in group:
                one.kill()
            for one in group:
                one.reap()
                if power:
                    one.reboot()
                if one is node and (dropped := files.drop_writes(one.raft, dropped_writes)):
                    world.add_fault(one, "dropped-writes", f"{len(dropped)} bytes", dropped)
                # After a tear, the previous release waits even for a replaced disk.
                if rng.random() < tear_chance and one not in world.old() and files.tear(one.raft):
                    world.counts["torn write"] += 1
                    world.note(f"{one} has a torn write")

    async def crash(self) -> None:
        await self._crash(self._node())

    async def leave(self) -> None:
        node = self.world.gone = self._node()
        await self._crash(node)
        self.world.disturb("off", node, math.inf)
        node.kill()
        node.reap()

    async def stop(self) -> None:
        node = self._node()
        self.world.disturb("down", node, self._steps())
        self.world.note(f"{node} is stopped")
        node.stop()

    async def swap(self) -> None:
        """A sound node goes just before another node returns, so that the quorum changes."""
        world = self.world
        self.swapped_at = world.now()
        sound = [node for node in world.present() if not world.has_bad_ledger(node)]
        held = await world.halt(self._node(sound), self.rng.random() < 0.7)
        await self.recover()
        await world.until(self.payer.pay, TRY_S)
        held.until = world.step + self.rng.randrange(2)

    async def pause(self) -> None:
        self.world.disturb("paused", self._node(), self._steps())

    async def partition(self) -> None:
        side = [self._node() for _ in range(self.rng.randrange(1, self.world.plan.quorum))]
        rest, steps = [node for node in self.world.nodes if node not in side], self._steps()
        for node in side:
            self.world.disturb("cut", node, steps, self._links(node, rest))

    async def delay(self) -> None:
        node = self._node()
        self.world.disturb("slow", node, self._steps(), self._links(node, self.world.nodes),
                           self.rng.choice((50, 200, 700)))

    async def fill_disk(self) -> None:
        self.world.disturb("full", self._node(), self._steps(),
                           amount=self.rng.choice((0, 1 << 14, 10 << 20)))

    async def move_clock(self) -> None:
        node = self._node([node for node in self.world.nodes if node.clock])
        self.world.disturb("clock", node, 2 * self._steps(),
                           amount=self.rng.choice((-1, 1)) * self.rng.choice((300, 9000, 3600_000)))

    async def absence(self) -> None:
        """Keeps nodes away until the others have discarded the entries that they need."""
        world = self.world
        count = self.rng.randint(1, len(world.present()) - world.plan.quorum)
        for node in self.rng.sample(world.present(), count):
            held = await world.halt(node, self.rng.random() < 0.5)
            held.until = world.step + self.rng.choice((2, 3, 4))
        for _ in range(world.plan.trailing + 2):
            if not await world.until(self.payer.pay, TRY_S):
                return
        await asyncio.sleep(min(world.plan.snapshot_s, TRY_S))

    async def recover(self) -> None:
        """Ends the troubles of one node early."""
        passing = [one for one in self.world.disturbances if one.until != math.inf]
        node = self.rng.choice(passing).node if passing else None
        self.world.end([one for one in passing if one.node is node])

    async def backup(self) -> None:
        nodes = [node for node in self.world.nodes if not self.world.has(node, "off")]
        nodes += 2 * [node for node in nodes if self.world.has_bad_ledger(node)]
        if nodes and not self.backups.wanted.full():
            self.backups.wanted.put_nowait(self.rng.choice(nodes))

    async def lead(self) -> None:
        target = self.rng.choice(self.world.nodes)
        self.world.note(f"{target} is asked to lead")
        await self._node(self.world.present()).call("cluster.lead", {"node": target.number}, 0.5)

    async def upgrade(self) -> None:
        await self.world.upgrade(self._node(self.world.old()))

    async def _written_ledger(self, node: Machine, kind: str) -> bytes:
        """Pays, and returns the node's ledger file once it has that payment; else nothing."""
        ack = await self.world.until(lambda: self.payer.pay(kind), TRY_S)

        async def read() -> bytes:
            with node.frozen():
                data = node.ledger.read_bytes() if node.ledger.exists() else b""
            return data if data and ack and files.has_record(data, ack.seq) else b""
        return await self.world.until(read, TRY_S, WATCH_S) if ack else b""

    async def stale_ledger(self) -> None:
        node = self.rng.choice(self.world.present())
        table, prepares, writes, depends = self.rng.choice(TABLES)
        if not await self.world.until(self.payer.pay, TRY_S):
            return
        await self.payer.pay(prepares)
        before = await self._written_ledger(node, "plain")
        if not before or not await self._written_ledger(node, writes):
            return
        with node.frozen():
            if pages := files.lose_page_writes(node.ledger, table, before):
                self.world.add_fault(node, "stale-ledger", f"{pages} pages of {table}")
        if self.rng.random() < 0.8:
            await self.payer.pay(depends)

    async def corrupt_ledger(self) -> None:
        node = self._node()
        with node.frozen():
            if node.ledger.exists() and (text := files.corrupt_page(node.ledger, self.rng)):
                self.world.add_fault(node, "corrupt-ledger", text)

    async def corrupt_log(self) -> None:
        node = self._node()
        held = await self.world.halt(node, self.rng.random() < 0.5)
        held.until = self.world.step + self.rng.randrange(2)
        if found := files.corrupt_log(node.raft, self.rng):
            self.world.add_fault(node, "corrupt-log", *found)

    async def drop_writes(self) -> None:
        await self.world.until(self.payer.pay, TRY_S)
        if nodes := [node for node in self.world.present() if node not in self.world.old()]:
            await self._crash(self.rng.choice(nodes), self.rng.choice((1, 1, 1, 2, 3)))

    async def lose_disk(self) -> None:
        await self.world.replace(self._node())
