"""Sequences that can give a cluster two histories. Single steps rarely add up to one."""

import asyncio
import contextlib
import math
import random
import uuid

from . import disk, files
from .checks import Failure, Loss
from .disturbance import Disturbance
from .machine import Machine
from .payer import TRY_S, Payer
from .plan import STEPS
from .runbooks import Operator
from .world import MEETING_S, PATIENCE_S, WATCH_S, World

SETTLE_S = 12  # a replacement takes 6 s
ELECTION_S = 3  # for restarted nodes to elect a leader, if they wrongly do not wait
PROCEED_S = 3  # for a command to take effect


class Scenarios:
    def __init__(self, world: World, payer: Payer, operator: Operator) -> None:
        self.world, self.payer, self.operator = world, payer, operator
        self.rng = random.Random(f"scenarios {world.plan.seed}")
        self.meets_at: int | None = None  # the step after which the absent machines return
        self.away: list[Disturbance] = []

    def may_begin(self) -> bool:
        world = self.world
        return len(world.core) > 1 and self.meets_at is None and not (
            world.old() or world.gone or world.copies or self.operator.tasks or
            any(fault.in_ledger for fault in world.unrepaired()) or
            any(node in world.strays for node in world.nodes))

    async def _is_whole(self) -> bool:
        world = self.world
        if not await self.payer.pay() or world.unrepaired() or world.copies or world.rejoining or \
                len(world.present()) < len(world.nodes):
            return False
        return (await world.leader().result("cluster.status")).get("spare") == len(world.nodes) // 2

    async def run(self, name: str) -> None:
        """Does nothing unless the cluster becomes whole in time."""
        world = self.world
        world.end(world.passing())
        if not await world.until(self._is_whole, SETTLE_S) or not self.may_begin():
            return
        world.note(f"SCENARIO {name}")
        world.counts[name.replace("_", " ")] += 1
        await getattr(self, name)()

    def _divide(self) -> tuple[list[Machine], Machine, list[Machine]]:
        """Two minorities, and the node that makes a quorum with either."""
        nodes = self.rng.sample(self.world.nodes, len(self.world.nodes))
        half = len(nodes) // 2
        return nodes[:half], nodes[half], nodes[half + 1:]

    def _cut_power(self, nodes: list[Machine]) -> list[Disturbance]:
        return self.world.fell(nodes, True, lambda: math.inf, random.Random(self.rng.random()))

    async def _switch_off(self, nodes: list[Machine]) -> list[Disturbance]:
        """With or without a clean stop."""
        stopped = await asyncio.gather(*(self.world.halt(node, clean=True) for node in nodes)) \
            if self.rng.random() < 0.5 else []
        held = self._cut_power(nodes)
        self.world.end(stopped)
        return held

    async def _advance(self, nodes: list[Machine], snapshot_chance: float) -> None:
        await self.world.until(lambda: self.payer.pay("order", nodes[0]), SETTLE_S)
        if self.rng.random() < snapshot_chance:
            await self.payer.pass_snapshot(nodes, self.rng.choice((2, 20, 20)))

    async def _go_on(self, absent: list[Machine]) -> None:
        """Runs `proceed` until the others pay. Further steps may come before the meeting."""
        world, numbers = self.world, {node.number for node in absent}

        async def pays() -> bool:
            if await self.operator.proceed(lambda _, without: without in numbers):
                return bool(await world.until(self.payer.pay, PROCEED_S))
            return bool(world.present() and await self.payer.pay())
        if not await world.until(pays):
            raise Failure("quorum-does-not-pay", f"after {PATIENCE_S} s without {absent}")
        await self._advance(world.present(), 0.2)
        self.meets_at = min(world.step + self.rng.choice((0, 0, 1, 3)), STEPS - 1)

    async def split(self) -> None:
        """The operator takes a cut-off majority for lost, and replaces one of its nodes."""
        world = self.world
        _, replaced, far = self._divide()
        keeps_paying = self.rng.random() < 0.75
        self.away = [world.disturb("far", node, math.inf) for node in (replaced, *far)]
        await self._advance(far, 0.3 if keeps_paying else 1)
        world.leave_behind([replaced, *far], are_rivals=True)
        self.operator.replace(replaced, new_address=True, keeps_running=True)
        if not keeps_paying:
            world.shut_down(world.formers[-1:])
            self.away += await self._switch_off(far)
        await self._go_on(far)
        if keeps_paying:
            await self.payer.pay("same-order", far[0])

    async def roll_back(self) -> None:
        """A majority returns to volume snapshots, which were taken at the same moment."""
        world = self.world
        others, middle, absent = self._divide()
        snapshots = {node: world.scratch / f"{node}-volume" for node in (middle, *others)}
        since = world.now()
        stopped = await asyncio.gather(*(world.halt(node, clean=True) for node in snapshots)) \
            if self.rng.random() < 0.5 else []
        leaders = dict(world.leaders)
        with contextlib.ExitStack() as stack:
            for node in snapshots:
                stack.enter_context(node.frozen())
            for node, snapshot in snapshots.items():
                disk.take_snapshot(node.data, snapshot)
        world.end(stopped)
        await self._advance(absent, 0.85)
        self.away = await self._switch_off(absent)
        held = self._cut_power(list(snapshots))
        await asyncio.sleep(WATCH_S)  # for the last responses and log lines
        world.supervise()
        for node, snapshot in snapshots.items():
            disk.restore_snapshot(snapshot, node.data)
            node.disk.flush(node.data)
        # Any process that remembers the longer logs would report the rollback.
        world.shut_down(world.revived())
        for node in list(world.removed):
            world.switch_off(node)
        world.leaders = leaders
        world.losses.append(Loss("rollback", world.now(), {one.number for one in absent},
                                 since=since))
        world.leave_behind(absent)
        world.end(held)
        await self._go_on(absent)

    async def _drop(self, lagging: list[Machine], faulty: Machine, holders: list[Machine]) -> None:
        """After a power cut, only the holders have the last payments, and they stay off."""
        world, count = self.world, self.rng.choice((1, 1, 2, 3))
        held = await self._switch_off(lagging)
        for _ in range(count):
            await world.until(self.payer.pay, SETTLE_S)
        held += self._cut_power([faulty])
        self.away = await self._switch_off(holders)
        if dropped := files.drop_writes(faulty.disk, faulty.raft, count):
            world.add_fault(faulty, "dropped-writes", f"{len(dropped)} bytes", dropped)
        world.end(held)

    async def drop_and_proceed(self) -> None:
        lagging, faulty, holders = self._divide()
        await self._drop(lagging, faulty, holders)
        await self._go_on(holders)

    async def drop_and_revive(self) -> None:
        """A former machine boots before its successor, which has the only copy of a payment."""
        world = self.world
        lagging, faulty, holders = self._divide()
        self.operator.replace(holders[0], new_address=self.rng.random() < 0.5)
        former = world.formers[-1]
        if not await world.until(self._is_whole, SETTLE_S):
            return
        await self._drop(lagging, faulty, holders)
        world.revive(former, self.rng.choice((1, math.inf)))
        await world.until(self.payer.pay, ELECTION_S + TRY_S)
        self.meets_at = world.step

    async def meet_if_due(self) -> None:
        world = self.world
        if self.meets_at is None or world.step < self.meets_at:
            return
        self.meets_at = None
        was_healthy = len(world.core) == len(world.nodes) > 1 and \
            not (world.passing() or world.moving or world.copies or world.rejoining) and \
            all(fault.begin < world.went_on_at for fault in world.unrepaired()) and \
            await self.payer.pay()
        rivals = [node for node in world.rivals if node.process]
        for node in rivals:
            world.strays[node] = node.stored()
        world.end([one for one in self.away if one in world.disturbances])
        if rivals:
            await self._require_one_side(rivals)
        elif self.rng.random() < 0.5:
            await self._require_stored_by_quorum()
        else:
            await world.until(self._have_strays_ended, TRY_S)
        if was_healthy and not await world.until(self.payer.pay):
            raise Failure("quorum-stopped", f"nothing is paid {PATIENCE_S} s after the return of "
                          f"{list(world.strays)}")

    async def _have_strays_ended(self) -> bool:
        return not any(node.process for node in self.world.strays)

    async def _require_one_side(self, rivals: list[Machine]) -> None:
        world = self.world
        world.end(world.passing())
        await world.until(self._have_strays_ended, MEETING_S + WATCH_S)
        for node in rivals:
            ack = await self.payer.pay(node=node) if node.process else None
            if ack and not ack.by_rival and \
                    not any(uuid.UUID(ack.id).bytes in one.stored() for one in world.present()):
                raise Failure("two-quorums", f"{node} acknowledged {ack.id} in its own history, "
                              f"{MEETING_S} s after it met the others")

    async def _require_stored_by_quorum(self) -> None:
        """Pauses a follower, so that a payment needs the nodes that have returned."""
        world = self.world
        followers = [node for node in world.present()
                     if node not in world.strays and node is not world.leader()]
        if not followers or len(world.core) < len(world.nodes) or world.revived() or \
                world.rejoining or any(fault.lost_vote for fault in world.unrepaired()):
            return
        paused = world.disturb("paused", followers[0], math.inf)
        ack = await world.until(self.payer.pay, TRY_S)
        if ack and not ack.by_rival:
            nodes = [node for node in world.nodes if uuid.UUID(ack.id).bytes in node.stored()]
            if len(nodes) <= len(world.nodes) // 2:
                raise Failure("unstored-payment", f"only {nodes} have stored {ack.id}")
        world.end([paused])
