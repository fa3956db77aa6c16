"""The runbooks of docs/operations/members.md. Each runs in the background, beside the faults."""

import asyncio
import math
import random
import re
from collections.abc import Callable, Coroutine

from . import disk
from .checks import Failure
from .disturbance import Disturbance
from .machine import BAD_DATA, TRY_AGAIN, Machine
from .world import WATCH_S, World

STEPS_UNTIL_DISTRIBUTED = (0, 0, 1, 2, 5)
SECONDS_UNTIL_ABANDONED = (0.1, 0.2, 0.3, 0.5, 1)


class Operator:
    """Each runbook changes the world's lists at once, and returns the steps that take time."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.rng = random.Random(f"operator {world.plan.seed}")
        self.tasks: dict[asyncio.Task[None], str] = {}
        self.change: asyncio.Task[None] | None = None  # of members or addresses: one at a time
        self.removal: tuple[float, list[Machine]] = (0, [])  # the last one: its start and nodes

    def _begin(self, name: str, steps: Coroutine[None, None, None]) -> asyncio.Task[None]:
        self.world.counts[name] += 1
        task = asyncio.create_task(steps)
        self.tasks[task] = name
        return task

    async def watch(self) -> None:
        """Passes a runbook's failure on, and restarts the nodes that ask for it after a reload."""
        while True:
            await asyncio.sleep(WATCH_S)
            for task in [task for task in self.tasks if task.done()]:
                del self.tasks[task]
                task.result()
            if nodes := [node for node in self.world.present() if node.needs_restart]:
                self.world.counts["restart after a reload"] += 1
                self.world.end([await self.world.halt(nodes[0], clean=True)])

    def is_changing(self) -> bool:
        return self.change in self.tasks

    def unused(self) -> list[Machine]:
        world = self.world
        return [node for node in world.machines
                if node not in world.nodes + world.moving and node is not world.gone]

    def grow(self, abandons: bool) -> None:
        world = self.world
        new = self.unused()[:2]
        world.note(f"the operator adds {new}{', and will abandon that' if abandons else ''}")
        for node in new:
            world.switch_off(node)
        world.site.certify(new)
        world.site.listed += new
        world.leaving.difference_update(new)
        world.nodes += new
        world.unjoined += new
        size = len(world.core)
        self.change = self._begin(f"{'abandon' if abandons else 'grow'} {size} to {size + 2}",
                                  self._grow(new, abandons))

    async def _grow(self, new: list[Machine], abandons: bool) -> None:
        world = self.world
        # The old nodes may learn of the new ones before the change, or only afterwards.
        if self.rng.random() < (0.7 if len(world.core) == 1 else 0.3):
            await self._distribute()
        while any(node in world.unjoined for node in new):
            await asyncio.sleep(WATCH_S)
        if abandons:
            while await self._ask("cluster.add", new) is None:
                await asyncio.sleep(WATCH_S)
            await asyncio.sleep(self.rng.choice(SECONDS_UNTIL_ABANDONED))
            await self._shrink(new)
            return
        await self._order("cluster.add", new)
        world.core = list(world.nodes)
        await self._distribute_later()

    def shrink(self, leaving: list[Machine]) -> None:
        world = self.world
        world.note(f"the operator removes {leaving}")
        world.core = [node for node in world.nodes if node not in leaving]
        world.had_sole_voter |= len(world.core) == 1
        self.change = self._begin(f"shrink {len(world.nodes)} to {len(world.core)}",
                                  self._shrink(leaving))

    async def _shrink(self, leaving: list[Machine]) -> None:
        world = self.world
        world.leaving.update(leaving)
        self.removal = (world.now(), leaving)
        await self._order("cluster.remove", leaving)
        for node in leaving:
            world.retire(node, may_run=self.rng.random() < 0.7)
        world.site.listed = list(world.core)
        await self._distribute_later()
        if self.rng.random() < 0.5:
            world.counts["revoke"] += 1
            world.site.revoke(leaving)
            await self._distribute()

    def unremoved(self, voters: set[int]) -> list[Machine]:
        """A vote without a leader loses a removal that only absent nodes and lost disks had."""
        world, (since, leaving) = self.world, self.removal
        back = [node for node in leaving if node.number in voters and node not in world.nodes]
        return back if any(loss.kind == "forced vote" and loss.absent and loss.time > since
                           for loss in world.losses) else []

    async def repeat_lost_removal(self, voters: set[int]) -> None:
        if back := self.unremoved(voters):
            self.world.counts["repeated removal"] += 1
            await self._ask("cluster.remove", back)

    def replace(self, node: Machine, new_address: bool, keeps_running: bool = False) -> None:
        new_address = new_address and not self.is_changing()
        self.world.replace(node, new_address, keeps_running)
        if new_address:
            self.change = self._begin("replacement at a new address", self._distribute_later())

    async def proceed(self, is_allowed: Callable[[str, int], bool]) -> bool:
        """Runs the command if a status names it, for a problem and a node that are allowed."""
        world = self.world
        for node in [node for node in world.present() if node not in world.strays]:
            for problem in (await node.result("cluster.status")).get("problems", ()):
                found = re.search(r"--without (\d+)", problem["text"])
                if found and not problem.get("over") and problem["node"] in (0, node.number) and \
                        is_allowed(problem["code"], int(found[1])):
                    world.counts["proceed"] += 1  # a node may act before the command exits
                    before = dict(world.given_up_at)
                    world.given_up_at[int(found[1])] = world.now()
                    outcome = await node.command("proceed", "--without", found[1])
                    world.note(f"proceed without n{found[1]} on {node}: {outcome}")
                    if outcome[0] == 0:
                        return True
                    world.counts["proceed"] -= 1
                    world.given_up_at = before
        return False

    def change_address(self, node: Machine) -> None:
        self.world.note(f"the operator changes the address of {node}")
        self.change = self._begin("change of address", self._change_address(node))

    async def _change_address(self, node: Machine) -> None:
        world = self.world
        held = await world.halt(node, clean=True)
        node.change_ports()
        world.site.install(node)
        world.end([held])

        async def is_reachable() -> bool:
            status = await world.leader().result("cluster.status")
            return any(row["id"] == node.number and row["reachable"] and node in world.present()
                       for row in status.get("nodes", ()))
        if self.rng.random() < 0.5:
            await world.until(is_reachable, 10)
        await self._distribute_later()

    async def _ask(self, method: str, nodes: list[Machine]) -> bool | None:
        """Whether the change is complete, or None if the request failed."""
        node = self.rng.choice(self.world.present() or self.world.nodes)
        result = await node.result(method, {"nodes": [one.number for one in nodes]})
        return not result["changed"] if result else None

    async def _order(self, method: str, nodes: list[Machine]) -> None:
        self.world.note(f"{method} {nodes} begins")
        while not await self._ask(method, nodes):
            await asyncio.sleep(WATCH_S)
        self.world.note(f"{method} {nodes} is complete")

    async def _wait_steps(self, count: int) -> None:
        until = self.world.step + count
        while self.world.step < until and not self.world.is_ending:
            await asyncio.sleep(WATCH_S)

    async def _distribute_later(self) -> None:
        await self._wait_steps(self.rng.choice(STEPS_UNTIL_DISTRIBUTED))
        await self._distribute()

    async def _distribute(self) -> None:
        """A machine that is off gets the files after its node has started with the old ones."""
        world, waiting = self.world, list(self.world.nodes)
        while waiting:
            await asyncio.sleep(WATCH_S)
            for node in [node for node in waiting if not world.has(node, "off", "far")][:1]:
                world.note(f"{node} gets the configuration")
                waiting.remove(node)
                world.site.install(node)
                node.reload()

    def move(self, node: Machine, confirms: bool) -> None:
        world = self.world
        world.note(f"the operator moves the data of {node}")
        world.moving.append(node)
        # After an earlier move, the earlier copy is the original.
        is_over = self.rng.random() < 0.5
        if is_over and not node.other_data.exists() and not world.has(node, "full"):
            with node.frozen():
                disk.copy_over(node.data, node.other_data)
        self._begin(f"move {'with' if confirms else 'without'} moved",
                    self._move(node, world.disturb("down", node, math.inf), is_over, confirms))

    async def _move(self, node: Machine, held: Disturbance, is_over: bool, confirms: bool) -> None:
        world = self.world
        world.end([await world.halt(node, clean=True)])
        await self._wait_steps(self.rng.choice((0, 0, 0, 1)))
        while world.has(node, "off"):
            await asyncio.sleep(WATCH_S)
        if node in world.nodes:
            world.note(f"{node} is copied {'over an earlier copy' if is_over else 'anew'}")
            world.copy_data(node, is_over)
            if confirms:
                await self._confirm(node)
        world.moving.remove(node)
        world.end([held])

    async def _confirm(self, node: Machine) -> None:
        world = self.world
        status, output = await node.command("moved")
        world.note(f"moved on {node}: status {status}: {output}")
        # Until it rejoins, a stray can have the cluster's ledger beside its own history's log.
        is_mixed = node in world.strays and "do not belong together" in output and \
            any(node.data.glob("ledger.kept-*"))
        if status == 0:
            world.copies.pop(node, None)
        elif status == BAD_DATA and (world.is_faulty(node) or is_mixed):
            if world.copies.pop(node, None) is not None:
                world.rejoining.add(node)
        elif status != TRY_AGAIN and node in world.nodes and not world.has(node, "full"):
            raise Failure("moved-failed", f"on {node}, with status {status}: {output}")

    def unconfirmed(self) -> list[Machine]:
        """The copies that wait for `payledgerd moved`, and have said so."""
        return [node for node, is_named in self.world.copies.items()
                if is_named and node in self.world.present() and node not in self.world.moving]

    def confirm_late(self, node: Machine) -> None:
        self.world.moving.append(node)
        self._begin("moved on request", self._confirm_late(node))

    async def _confirm_late(self, node: Machine) -> None:
        held = await self.world.halt(node, clean=True)
        if node in self.world.copies:
            await self._confirm(node)
        self.world.moving.remove(node)
        self.world.end([held])
