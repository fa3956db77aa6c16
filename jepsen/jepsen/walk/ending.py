"""The end of a walk: a quorum must pay, the whole cluster must heal, and nothing may be lost."""

import asyncio
import json
import re

from . import checks
from .backups import Backups
from .checks import Failure
from .machine import Json, Machine
from .payer import Payer
from .plan import SHORT_WAIT_S
from .runbooks import Operator
from .world import PATIENCE_S, World

OPERATOR_S = SHORT_WAIT_S + 2  # a short wait expires before the operator ends it
SILENT_S = 30  # a report of committed entries can delay an election by 20 s


class Ending:
    def __init__(self, world: World, payer: Payer, backups: Backups, operator: Operator) -> None:
        self.world, self.payer, self.backups, self.operator = world, payer, backups, operator
        self.help_at = 0.0  # when the operator next looks at a cluster that does not pay
        self.upgrade_at = 0.0
        self.electing_since: dict[Machine, float] = {}

    def _begin(self, text: str) -> None:
        self.world.note(f"END: {text}")
        self.help_at = self.world.now() + OPERATOR_S
        self.upgrade_at = self.world.unstarved_s + SILENT_S / 2
        self.electing_since = {}

    async def run(self) -> None:
        world = self.world
        self.payer.quiet = world.is_ending = True
        world.end(world.passing())
        if (gone := world.gone) and gone in world.nodes:
            self._begin(f"a quorum must pay without {gone}")
            if not await world.until(lambda: self._quorum_pays(gone)):
                raise await self._stuck("quorum-does-not-pay", f"{PATIENCE_S} s without {gone}")
            # Beside a faulty node, a lost disk would be a second fault, so the old one returns.
            if not world.unrepaired() and not world.abandoned() and world.plan.seed % 2 and \
                    gone in world.nodes and gone not in world.moving and [gone] != world.core:
                await world.replace(gone)
        self._begin("the cluster must heal")
        world.end([one for one in world.disturbances if one.kind == "off"])
        if not await world.until(self._healed):
            unfinished = "".join(f", and an unfinished {name}"
                                 for name in self.operator.tasks.values())
            raise await self._stuck("no-healing", f"{PATIENCE_S} s with all nodes{unfinished}")
        sound = [node for node in world.nodes if not world.has_bad_ledger(node)]
        witness = min(sound, key=lambda node: node in world.old())
        acks = list(self.payer.acks)
        for reason in checks.safety(await self._history(witness), acks, world.faults,
                                    world.leaders, world.plan.confirm_results, world.forced):
            world.counts[f"excused by {reason}"] += 1
        world.counts["payment"] = len(acks)
        await self.backups.verify(witness)
        world.note("END: check --full")
        await asyncio.gather(*(self._check(node, node in sound) for node in world.nodes))

    async def _statuses(self) -> dict[Machine, Json]:
        nodes = self.world.running()
        return dict(zip(nodes, await asyncio.gather(*(node.result("cluster.status")
                                                      for node in nodes))))

    async def _stuck(self, kind: str, how: str) -> Failure:
        statuses = await self._statuses()
        (self.world.store / "status.json").write_text(json.dumps(list(statuses.values()), indent=1))
        return Failure(kind, f"after {how}" + "".join(
            f"\n    {node}: {status.get('summary') or node.last_line}"
            for node, status in statuses.items()))

    def _possible_voters(self) -> list[set[int]]:
        core = {node.number for node in self.world.core}
        return checks.voter_sets(core, {node.number for node in self.world.nodes} - core)

    def _voteless(self) -> set[int]:
        """The nodes that can only vote again as new members."""
        return {fault.node for fault in self.world.unrepaired() if fault.lost_vote} | \
            {node.number for node in (*self.world.rejoining, *self.world.stranded)}

    def _may_proceed(self, problem: str, without: int, gone: Machine | None) -> bool:
        """Whether the fault model allows the wait that the status reports."""
        world, possible, voteless = self.world, self._possible_voters(), self._voteless()
        if not gone:  # only the operator knows that the original of a copy does not run
            return without in voteless and bool(world.rejoining)
        if checks.may_lack_quorum(possible, voteless | {gone.number}):
            return without in voteless or world.machines[without - 1] not in world.present()
        faults = [fault for fault in world.unrepaired() if fault.node != gone.number]
        return without == gone.number and any(
            checks.may_wait(problem, len(voters), faults, len(world.rejoining - {gone}))
            for voters in possible)

    async def _proceed(self, statuses: dict[Machine, Json], gone: Machine | None) -> bool:
        for node, status in statuses.items():
            for problem in status.get("problems", ()):
                found = re.search(r"--without (\d+)", problem["text"])
                if found and not problem.get("over") and problem["node"] in (0, node.number) and \
                        self._may_proceed(problem["code"], int(found[1]), gone):
                    self.world.counts["proceed"] += 1  # a node may act before the command exits
                    outcome = await node.command("proceed", "--without", found[1])
                    self.world.note(f"proceed without n{found[1]} on {node}: {outcome}")
                    if outcome[0] == 0:
                        return True
                    self.world.counts["proceed"] -= 1
        return False

    async def _require_named_waits(self, statuses: dict[Machine, Json]) -> None:
        now = self.world.unstarved_s
        self.electing_since = {
            node: self.electing_since.get(node, now)
            for node, status in statuses.items() if checks.is_silent(node.is_restricted, status)}
        for node, since in self.electing_since.items():
            if now - since > SILENT_S:
                raise await self._stuck("silent-wait", f"{SILENT_S} s in which {node} withheld its "
                                        "vote and named no node")

    async def _help(self, gone: Machine | None) -> None:
        """What the operator does about a cluster that does not pay."""
        world = self.world
        if world.now() < self.help_at:
            return
        statuses = await self._statuses()
        await self._require_named_waits(statuses)
        # Release 0.4.0 can stall after a change of members, and cannot force a vote.
        old = [node for node in world.old() if node in world.present() and
               (world.changes or self._voteless()) and world.unstarved_s > self.upgrade_at]
        pause_s = OPERATOR_S
        if copies := self.operator.unconfirmed():
            self.operator.confirm_late(copies[0])
        elif old:
            world.counts["upgrade to end a wait"] += 1
            for node in old:
                await world.upgrade(node)
        elif not await self._proceed(statuses, gone):
            pause_s = 1
        self.help_at = world.now() + pause_s

    async def _only_outdated_survivors(self, absent: set[int]) -> bool:
        """Whether a disk is lost, and all remaining voters have missed the removal of a node that
        once joined. They cannot tell that from a majority which pays elsewhere."""
        world, voteless = self.world, self._voteless()
        if not any(fault.kind == "lost-disk" for fault in world.unrepaired()) or \
                not checks.may_lack_quorum(self._possible_voters(), absent | voteless):
            return False
        removed = world.joined - {node.number for node in world.nodes}
        statuses = [await node.result("cluster.status") for node in world.core
                    if node.number not in absent | voteless]
        return all(any(row["votes"] and row["id"] in removed for row in status.get("nodes", ()))
                   for status in statuses)

    async def _quorum_pays(self, gone: Machine) -> bool:
        world = self.world
        if await self.payer.pay():
            return True
        absent = {node.number for node in (gone, *world.stranded)}
        if checks.may_lack_quorum(self._possible_voters(), absent) or \
                await self._only_outdated_survivors(absent):
            world.note(f"no quorum may be left without the nodes {sorted(absent)}")
            world.counts["no quorum left"] += 1
            return True
        await self._help(gone)
        return False

    async def _healed(self) -> bool:
        world = self.world
        ack = await self.payer.pay()
        if not ack:
            await self._help(None)
            return False
        while world.stranded:
            await world.replace(world.stranded.pop())
        status, size = await world.leader().result("cluster.status"), len(world.nodes)
        if self.operator.tasks or (status.get("members"), status.get("spare")) != (size, size // 2):
            return False
        replies = await asyncio.gather(*(node.result("ledger.digest", {"at": ack.seq})
                                         for node in world.nodes))
        return all(replies) and len({reply["digest"] for reply in replies}) == 1

    async def _history(self, node: Machine) -> list[Json]:
        events: list[Json] = []
        params = {"types": ["payment.posted", "payment.held", "payment.released"], "limit": 1000}
        while page := await self.world.until(lambda: node.result("event.list", params)):
            events += page["events"]
            if page["end"]:
                (self.world.store / "history.json").write_text(json.dumps(events))
                return events
            params["cursor"] = page["cursor"]
        raise await self._stuck("no-healing", f"{PATIENCE_S} s of asking {node} for its events")

    async def _check(self, node: Machine, sound: bool) -> None:
        await self.world.halt(node, clean=True)
        status, output = await node.command("check", "--full")
        self.world.note(f"check on {node}: status {status}: {output}")
        # Only this check finds a stale row that no decision has used yet.
        if status != 0 and sound:
            raise Failure("check-failed", f"on {node}, with status {status}: {output}")
