"""The events of the fault model, and how a step draws one."""

import asyncio
import itertools
import math
import random
from collections.abc import Awaitable, Callable

from . import files
from .backups import Backups
from .machine import Machine
from .payer import TRY_S, Payer
from .plan import SCENARIOS, STEPS
from .runbooks import Operator
from .scenarios import Scenarios
from .world import WATCH_S, World

AIM_S = 12  # how long an event waits for a change of members; a replacement begins after 5 s
AIM_POLL_S = 0.01
SLOW_MS = 50
CHANGE_S = 0.3  # in this time a leader begins its next change of members
GAPS_S = (0.05, 0.2, 0.5, 1.2)
# A table, and three payments: one prepares, one writes to the table, one depends on that write.
TABLES = 5 * [("payers", "hold", "release", "hold")] + \
    2 * [("references", "order", "order", "same-order")] + \
    [("payers", "release", "hold", "hold"), ("followed", "hold", "release", "release"),
     ("payment_ids", "plain", "plain", "retry"), ("accounts", "plain", "plain", "plain"),
     ("payments", "plain", "plain", "retry")]


class Events:
    def __init__(self, world: World, payer: Payer, backups: Backups, operator: Operator) -> None:
        self.world, self.payer, self.backups, self.operator = world, payer, backups, operator
        self.rng = random.Random()
        self.scenarios = Scenarios(world, payer, operator)
        self.planned = world.plan.scenario
        self.swapped_at = 0.0
        self.has_missed = False  # the last aim saw no change, so the next would only wait too

    def _weights(self) -> dict[Callable[[], Awaitable[None]], float]:
        """Faults are likelier while no node is spare, and crashes while a node is faulty."""
        world, operator = self.world, self.operator
        spare, size = world.spare(), len(world.nodes)
        faults = [fault.kind for fault in world.unrepaired()]
        fault = bool(self._may_fail(world.present()))
        second_disk = len(world.core) == 5 and faults == ["lost-disk"]
        fresh_fault = faults and world.faults[-1].begin > self.swapped_at
        may_change = not operator.is_changing()
        return {
            self.crash: 1.5 if faults or world.gone else 0.7, self.stop: 1,
            self.swap: (not spare and size > 1) * (10 if fresh_fault else 0.5),
            self.pause: 1, self.partition: 1.5 * (size > 1), self.delay: 0.5 * (size > 1),
            self.fill_disk: 0.5, self.move_clock: 0.5 * bool(self._may_be_wrong()),
            self.absence: 4 * (spare > 0 and not faults),
            self.recover: 12 if spare < 0 else 1, self.backup: 2 if faults else 0.5,
            self.lead: 0.7 * (size > 1), self.upgrade: bool(world.old()),
            self.stale_ledger: (fault and spare >= 0) * (1 if spare else 9),
            self.drop_writes: (fault and spare >= 0) * 3, self.corrupt_ledger: fault * 0.7,
            self.corrupt_log: fault * 0.7, self.lose_disk: 1.5 * fault + 4 * second_disk,
            self.grow: (may_change and len(operator.unused()) >= 2) * (30 if size == 1 else 1),
            self.shrink: (may_change and bool(self._may_stay())) * (5 if size == 5 else 0.7),
            self.change_address: may_change * 0.7, self.move: 0.7,
            self.confirm_move: bool(operator.unconfirmed()) * (8 if spare < 0 else 0.3),
            self.aim: 3 * (spare >= 0 and self._expects_change() and not self.has_missed),
            self.revive: 3 * bool(self._may_return()),
            self.replace_stranded: 8 * bool(world.stranded and spare >= 0 and not faults),
            self.scenario: 0.5 * (world.went_on_at > 0 and self.scenarios.may_begin())}

    def _may_return(self) -> list[Machine]:
        """Nodes of the previous release do not reject a former machine."""
        world = self.world
        return [] if world.old() else [one for one in world.formers if not one.process]

    def _may_fail(self, nodes: list[Machine], faults: int = 0) -> list[Machine]:
        """Those that may become the faulty node. A sole voter has no peer with its data."""
        world = self.world
        if len(world.unrepaired()) > faults:
            return []
        return [node for node in nodes if node in world.nodes and [node] != world.core and
                node not in (*world.moving, *world.unjoined, *world.strays, world.gone)]

    def _may_be_wrong(self) -> list[Machine]:
        """The nodes with a movable clock, if they stay a minority."""
        world = self.world
        nodes = [node for node in world.nodes if node.clock]
        wrong = [node for node in nodes if world.has(node, "clock")]
        return nodes if len(wrong) < len(world.core) // 2 else []

    def _may_stay(self) -> list[list[Machine]]:
        """The smaller clusters in which the present faults are still inside the model."""
        world, size = self.world, len(self.world.nodes) - 2
        if size < 1 or len(world.unrepaired()) > 1:
            return []
        return [list(nodes) for nodes in itertools.combinations(world.nodes, size)
                if sum(world.has(node, "clock") for node in nodes) <= size // 2 and
                not any(node in world.strays for node in nodes) and
                (size > 1 or not world.is_faulty(nodes[0]))]

    def _expects_change(self) -> bool:
        world = self.world
        return len(world.core) < len(world.nodes) or bool(world.rejoining) or \
            any(fault.lost_vote for fault in world.unrepaired())

    async def step(self) -> None:
        world, seed = self.world, self.world.plan.seed
        self.rng.seed(f"step {seed} {world.step}")
        gap_s = self.rng.choice(GAPS_S)
        # Each walk favors some events, which makes their rare combinations common.
        weights = {event: weight * random.Random(f"{seed} {event.__name__}").choice((0.3, 1, 2))
                   for event, weight in self._weights().items()}
        # Later steps often end a stall by chance, so the last one favors changes of members.
        if world.step == STEPS - 1:
            weights |= {event: 12 * weights[event] for event in (self.lose_disk, self.aim)}
        # These would often keep the planned scenario from ever beginning.
        if self.planned and not world.old() and world.step < world.plan.scenario_at + 3:
            weights |= {self.shrink: 0, self.stale_ledger: 0, self.corrupt_ledger: 0}
        event, = self.rng.choices(list(weights), list(weights.values()))
        if self.planned and world.step >= world.plan.scenario_at and self.scenarios.may_begin():
            event = self.scenario
        if world.step == world.plan.leaves_at and not world.gone and len(world.nodes) > 1:
            event = self.leave
        world.note(f"STEP {world.step}: {event.__name__}; the last leader is {world.leader()}")
        self.payer.quiet = True
        await event()
        await self.scenarios.meet_if_due()
        self.payer.quiet = False
        world.end([one for one in world.disturbances if one.until <= world.step])
        await asyncio.sleep(gap_s)
        # Otherwise most events would hit a cluster that has not even elected a leader.
        if self.rng.random() < 0.5 and world.spare() >= 0:
            await world.until(self.payer.pay, TRY_S)
        world.step += 1

    def _steps(self) -> int:
        return self.rng.choice((1, 1, 2, 3))

    def _node(self, among: list[Machine] | None = None) -> Machine:
        world = self.world
        nodes = among or world.running() or \
            [one for one in world.nodes if one is not world.gone] or world.nodes
        to_leader, other = self.rng.random() < 0.3, self.rng.choice(nodes)
        return world.leader() if to_leader and world.leader() in nodes else other

    def _links(self, node: Machine, others: list[Machine]) -> tuple[tuple[int, int], ...]:
        out = tuple((node.number, other.number) for other in others if other is not node)
        back = tuple((target, source) for source, target in out)
        return self.rng.choice((out + back, out + back, out + back, out, back, out[:1] + back[:1]))

    def _fell(self, nodes: list[Machine], power: bool, steps: Callable[[], int]) -> None:
        self.world.fell(nodes, power, steps, self.rng)

    def _drop(self, node: Machine, count: int) -> None:
        if self._may_fail([node]) and (dropped := files.drop_writes(node.disk, node.raft, count)):
            self.world.add_fault(node, "dropped-writes", f"{len(dropped)} bytes", dropped)

    async def _crash(self, node: Machine, dropped_writes: int = 0) -> None:
        """Kills a node, perhaps with others. Some of those may go a few payments earlier."""
        world, rng = self.world, self.rng
        # While a machine runs, its kernel keeps the writes of a killed process.
        power, together = rng.random() < 0.7 or dropped_writes > 0, rng.random() < 0.6
        # A machine whose node is stopped can lose unflushed files too.
        others = [other for other in world.nodes if other is not node and
                  (other.process or power and not world.has(other, "off"))]
        rng.shuffle(others)
        # A peer that keeps running remembers the dropped writes, which is the easy case.
        if rng.random() < (0.25 if dropped_writes else 0.6):
            others = others[:rng.randint(0, len(others))]
        spare = max(0, world.spare()) if rng.random() < 0.8 else 0
        early = [other for other in others if other is not world.leader()][:spare]
        late = [other for other in (node, *others) if other not in early]
        tear_chance = rng.choice((0, 0, 0.5) if dropped_writes else (0, 0.6, 1)) * power
        for group in (early, late):
            if group is late and world.spare() >= 0:
                if not dropped_writes and rng.random() < 0.2:
                    self._stall(node)
                await self.payer.pay()
            writers = [one for one in group if one.process]
            self._fell(group, power, lambda: 0 if together else rng.choice((0, 1, 2)))
            if node in writers:
                self._drop(node, dropped_writes)
            for one in writers:
                if rng.random() < tear_chance and files.tear(one.disk, one.raft):
                    world.counts["torn write"] += 1
                    world.note(f"{one} has a torn write")
        for former in self._may_return():
            if not together and world.has(world.successor(former), "off") and rng.random() < 0.5:
                world.revive(former, self._steps())
        # An operator who sees a machine fail may move its data to another one.
        if rng.random() < (0.4 if dropped_writes else 0.1):
            self._move(late[1:])

    def _stall(self, node: Machine) -> None:
        """Until the node's crash, entries reach its peers but not its own disk."""
        self.world.counts["stalled log"] += 1
        self.world.note(f"the log writes of {node} stall")
        node.disk.stall.touch()

    async def crash(self) -> None:
        await self._crash(self._node())

    async def leave(self) -> None:
        node = self.world.gone = self._node()
        await self._crash(node)
        self.world.disturb("off", node, math.inf)
        node.cut_power(self.rng)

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
        side = [self._node() for _ in range(self.rng.randint(1, len(self.world.nodes) // 2))]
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
        node = self._node(self._may_be_wrong())
        self.world.disturb("clock", node, 2 * self._steps(),
                           amount=self.rng.choice((-1, 1)) * self.rng.choice((300, 9000, 3600_000)))

    async def absence(self) -> None:
        """Keeps nodes away until the others have discarded the entries that they need."""
        world = self.world
        count = self.rng.randint(1, world.spare())
        for node in self.rng.sample(world.present(), count):
            held = await world.halt(node, self.rng.random() < 0.5)
            held.until = world.step + self.rng.choice((2, 3, 4))
        await self.payer.pass_snapshot(world.present())

    async def revive(self) -> None:
        """A replaced or removed machine boots, beside its successor or instead of it."""
        world, former = self.world, self.rng.choice(self._may_return())
        node, steps = world.successor(former), self._steps()
        if node in world.nodes and (node.host == former.host or self.rng.random() < 0.3):
            self._fell([node], True, lambda: steps)
        stays = world.is_superseded(former) and self.rng.random() < 0.5
        world.revive(former, math.inf if stays else steps)

    async def replace_stranded(self) -> None:
        world = self.world
        if await world.until(self.payer.pay, TRY_S):
            for node in [node for node in world.stranded
                         if node in world.nodes and node not in world.moving]:
                self.operator.replace(node, new_address=self.rng.random() < 0.5)

    async def scenario(self) -> None:
        name, self.planned = self.planned or self.rng.choice(list(SCENARIOS.values())), None
        await self.scenarios.run(name)

    async def recover(self) -> None:
        """Ends the troubles of one node early."""
        passing = self.world.passing()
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
        node = self.rng.choice(self._may_fail(self.world.present()))
        table, prepares, writes, depends = self.rng.choice(TABLES)
        if not await self.world.until(self.payer.pay, TRY_S):
            return
        await self.payer.pay(prepares)
        before = await self._written_ledger(node, "plain")
        if not before or not await self._written_ledger(node, writes):
            return
        with node.frozen():
            if self._may_fail([node]) and \
                    (pages := files.lose_page_writes(node.disk, node.ledger, table, before)):
                self.world.add_fault(node, "stale-ledger", f"{pages} pages of {table}")
        if self.rng.random() < 0.8:
            await self.payer.pay(depends)

    async def corrupt_ledger(self) -> None:
        node = self._node(self._may_fail(self.world.running()))
        with node.frozen():
            if node.ledger.exists() and \
                    (text := files.corrupt_page(node.disk, node.ledger, self.rng)):
                self.world.add_fault(node, "corrupt-ledger", text)

    async def corrupt_log(self) -> None:
        node = self._node(self._may_fail(self.world.running()))
        held = await self.world.halt(node, self.rng.random() < 0.5)
        held.until = self.world.step + self.rng.randrange(2)
        if self._may_fail([node]) and (found := files.corrupt_log(node.disk, node.raft, self.rng)):
            self.world.add_fault(node, "corrupt-log", *found)

    async def drop_writes(self) -> None:
        world = self.world
        await world.until(self.payer.pay, TRY_S)
        if nodes := self._may_fail(world.present()):
            await self._crash(self.rng.choice(nodes), self.rng.choice((1, 1, 1, 2, 3)))

    async def lose_disk(self) -> None:
        if nodes := self._may_fail(self.world.running(), faults=1):
            self.operator.replace(self._node(nodes), new_address=self.operator.rng.random() < 0.5)
            if self.rng.random() < 0.8:
                await self.aim()

    async def grow(self) -> None:
        self.operator.grow(abandons=self.rng.random() < 0.2)
        await self._during_change()

    async def shrink(self) -> None:
        staying = self.rng.choice(self._may_stay())
        self.operator.shrink([node for node in self.world.nodes if node not in staying])
        await self._during_change()

    async def _during_change(self) -> None:
        """A fault hits the change, or a node misses it, or the next steps just overlap with it."""
        world, draw = self.world, self.rng.random()
        if len(world.core) > 1 and draw < 0.4:
            world.end(world.passing())
            self._fell([self.rng.choice(world.core)], True, lambda: self.rng.choice((1, 2, 4)))

            async def is_complete() -> bool:
                await self.payer.pay()
                return len(world.core) == len(world.nodes)
            if await world.until(is_complete, AIM_S) and not world.gone and self.rng.random() < 0.6:
                await self.leave()
        elif draw < 0.85:
            await self.aim()

    async def change_address(self) -> None:
        self.operator.change_address(self._node())

    def _move(self, among: list[Machine]) -> None:
        world = self.world
        if nodes := [node for node in among if node in world.nodes and
                     node not in world.moving + world.unjoined + world.stranded]:
            self.operator.move(self.rng.choice(nodes), confirms=self.rng.random() < 0.4)

    async def move(self) -> None:
        self._move(self.world.nodes)

    async def confirm_move(self) -> None:
        self.operator.confirm_late(self.rng.choice(self.operator.unconfirmed()))

    async def aim(self) -> None:
        """Strikes just after the leader has logged a step of a change of members."""
        world, rng = self.world, self.rng
        if world.spare() < 0 or rng.random() < 0.7:
            world.end(world.passing())
        # A growth has two steps of each kind, a replacement one, and a shrink two removals.
        grows = any(node not in world.core and node not in world.leaving for node in world.nodes)
        replaces = len(world.core) == len(world.nodes)
        strike = rng.choice((
            *(2 * [self._stall_then_crash, self._drop_change] if len(world.core) == 1 else []),
            *(3 * [self._cut_then_crash] if replaces else []),
            self._cut_then_crash, self._cut_then_crash, self._stall_then_crash, self._drop_change,
            self._crash_anyone))
        wanted = rng.choice(("is receiving", "has caught up") if grows else
                            ("is receiving", "is being removed", "has caught up", "has caught up")
                            if replaces else ("is being removed",))
        count, seen = 1 if replaces else rng.choice((1, 2, 2)), len(world.changes)
        # On slow links, the logged change is still on its way when the fault strikes.
        if is_early := rng.random() < (0.7 if strike == self._cut_then_crash else 0.2):
            leader = world.leader()
            links = ((leader.number, node.number) for node in world.nodes if node is not leader)
            world.disturb("slow", leader, 0, tuple(links), SLOW_MS)

        def found() -> list[tuple[Machine, Machine, str]]:
            return [one for one in world.changes[seen:] if one[2].startswith(wanted)][count - 1:]

        async def is_time() -> bool:
            world.supervise()
            return bool(found()) or not self._expects_change()
        await world.until(is_time, AIM_S, AIM_POLL_S)
        self.has_missed = len(world.changes) == seen
        if found():
            leader, subject, change = found()[0]
            await asyncio.sleep(0 if is_early else (world.plan.round_trip_ms + 20) / 1000)
            world.note(f"AIM {strike.__name__} after {leader} logged: {subject} {change}")
            world.counts["aimed fault"] += 1
            await strike(leader, subject)

    def _isolate(self, node: Machine, steps: int) -> None:
        others = [other.number for other in self.world.machines if other is not node]
        self.world.disturb("cut", node, steps, tuple(
            link for other in others for link in ((node.number, other), (other, node.number))))

    async def _restart(self, node: Machine) -> None:
        """Starts a crashed node, perhaps apart from the others, and tries to pay there."""
        world = self.world
        if self.rng.random() < 0.5:
            self._isolate(node, self.rng.randrange(2))
        world.end([one for one in world.passing() if one.node is node and one.kind != "cut"])
        await world.until(lambda: self.payer.pay(node=node), TRY_S)

    async def _cut_then_crash(self, leader: Machine, _: Machine) -> None:
        self._isolate(leader, 0)
        await asyncio.sleep(CHANGE_S)
        self._fell([leader], self.rng.random() < 0.8, lambda: self.rng.randrange(2))

    async def _stall_then_crash(self, leader: Machine, _: Machine) -> None:
        self._stall(leader)

        async def pay_after(seconds: float) -> None:
            await asyncio.sleep(seconds)
            await self.payer.pay(node=leader)
        count = self.rng.choice((0, 2, 4, 4))  # each becomes an entry of its own
        await asyncio.gather(asyncio.sleep(CHANGE_S),
                             *(pay_after(CHANGE_S * number / count) for number in range(count)))
        self._fell([leader], self.rng.random() < 0.5, lambda: 0)
        await self._restart(leader)

    async def _drop_change(self, leader: Machine, subject: Machine) -> None:
        node = self.rng.choice((leader, leader, leader, subject))

        async def may_fail() -> list[Machine]:
            return self._may_fail([node])
        await self.world.until(may_fail, TRY_S / 2, AIM_POLL_S)
        self._fell([node], True, lambda: 0)
        self._drop(node, self.rng.choice((1, 2, 2, 3)))
        await self._restart(node)

    async def _crash_anyone(self, leader: Machine, subject: Machine) -> None:
        nodes = self.rng.choice(([leader], [subject], [self._node()], list(self.world.nodes)))
        self._fell(nodes, self.rng.random() < 0.5, lambda: self.rng.randrange(3))
