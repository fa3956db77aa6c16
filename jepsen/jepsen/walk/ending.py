"""The end of a walk: a quorum must pay, the whole cluster must heal, and nothing may be lost."""

import asyncio
import json
import uuid

from . import checks
from .backups import Backups
from .checks import Failure
from .machine import Json, Machine
from .payer import Payer
from .runbooks import Operator
from .world import PATIENCE_S, World

OPERATOR_S = 5  # the wait after a kill ends by itself before the operator looks
SILENT_S = 30  # a report of committed entries can delay an election by 20 s
NO_QUORUM_S = 20  # a status that has a command for a lost quorum names it by then
STRAY_S = 30  # a stray that has rejected a ledger may accept a later one
PROCEEDS_BESIDE_REMOVED = 3  # the command must be safe even if the operator skips a step


class Ending:
    def __init__(self, world: World, payer: Payer, backups: Backups, operator: Operator) -> None:
        self.world, self.payer, self.backups, self.operator = world, payer, backups, operator
        self.help_at = 0.0  # when the operator next looks at a cluster that does not pay
        self.began_at = self.helped_at = 0.0
        self.proceeds = 0  # accepted in this phase
        self.needs_restore = False
        self.electing_since: dict[Machine, float] = {}
        self.unremoved: dict[int, bool] = {}  # voters whose removal was lost: are they reachable?

    def _begin(self, text: str) -> None:
        self.world.note(f"END: {text}")
        self.help_at = self.world.now() + OPERATOR_S
        self.began_at = self.helped_at = self.world.unstarved_s
        self.proceeds = 0
        self.electing_since = {}

    async def run(self) -> None:
        world = self.world
        self.payer.quiet = world.is_ending = True
        world.end(world.passing())
        # Until a replacement is committed, the cluster cannot know which machine is meant.
        world.shut_down([one for one in world.revived() if not world.is_superseded(one)])
        if (gone := world.gone) and gone in world.nodes:
            self._begin(f"a quorum must pay without {gone}")
            if not await world.until(lambda: self._quorum_pays(gone)):
                raise await self._stuck("quorum-does-not-pay", f"{PATIENCE_S} s without {gone}")
            # Beside a faulty node, a lost disk would be a second fault, so the old one returns.
            if not world.unrepaired() and not self._strays() and world.plan.seed % 2 and \
                    gone in world.nodes and gone not in world.moving and [gone] != world.core:
                world.replace(gone)
        self._begin("the cluster must heal")
        world.end([one for one in world.disturbances if one.kind == "off"])
        if not await world.until(self._healed):
            unfinished = "".join(f", and an unfinished {name}"
                                 for name in self.operator.tasks.values())
            raise await self._stuck("no-healing", f"{PATIENCE_S} s with all nodes{unfinished}")
        for node in world.strays:
            world.require_preserved(node)
        if self.needs_restore:
            self._require_stored()
            return
        sound = [node for node in world.nodes if not world.has_bad_ledger(node)]
        witness = min(sound, key=lambda node: node in world.old())
        acks = list(world.acks)
        for reason in checks.safety(await self._history(witness), acks, world.faults, world.losses):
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

    def _strays(self) -> set[int]:
        return {node.number for node in self.world.nodes if node in self.world.strays}

    def _may_proceed(self, problem: str, without: int, absent: set[int]) -> bool:
        """Whether the fault model allows the wait that the status reports."""
        world, possible, voteless = self.world, self._possible_voters(), self._voteless()
        # Only the operator knows that the original of a copy does not run.
        if not absent or without in {node.number for node in world.rejoining}:
            return without in voteless and bool(world.rejoining)
        if checks.may_lack_quorum(possible, voteless | absent):
            return without in voteless | absent or \
                world.machines[without - 1] not in world.present()
        faults = [fault for fault in world.unrepaired() if fault.node not in absent]
        silent = (absent | {node.number for node in world.rejoining}) - {without}
        return without in absent and any(checks.may_wait(problem, len(voters), faults, len(silent))
                                         for voters in possible)

    async def _require_named_waits(self, statuses: dict[Machine, Json], absent: set[int]) -> None:
        now = self.world.unstarved_s
        self.electing_since = {
            node: self.electing_since.get(node, now)
            for node, status in statuses.items() if checks.is_silent(node.is_restricted, status)}
        for node, since in self.electing_since.items():
            if now - since > SILENT_S:
                if "stop any that were removed" in statuses[node]["summary"] and self.proceeds and \
                        self._stop_removed(absent):
                    self.electing_since = {}
                    return
                raise await self._stuck("silent-wait", f"{SILENT_S} s in which {node} withheld its "
                                        "vote and named no node")

    def _note_unremoved(self, statuses: dict[Machine, Json]) -> None:
        rows = [row for node, status in statuses.items() if node not in self.world.strays
                for row in status.get("nodes", ()) if row.get("votes")]
        reachable = {row["id"] for row in rows if row["reachable"]}
        self.unremoved = {node.number: node.number in reachable
                          for node in self.operator.unremoved({row["id"] for row in rows})}

    async def _help(self, absent: set[int]) -> None:
        """What the operator does about a cluster that does not pay."""
        world = self.world
        if world.now() < self.help_at:
            return
        statuses = await self._statuses()
        await self._require_named_waits(statuses, absent)
        self._note_unremoved(statuses)
        for copy in filter(world.is_faulty, world.copies):  # its own log does not ask for `moved`
            world.copies[copy] |= any(f"waits for node {copy.number}: run `payledgerd moved`" in
                                      status.get("summary", "") for status in statuses.values())
        if copies := self.operator.unconfirmed():
            self.operator.confirm_late(copies[0])
        elif await self.operator.proceed(
                lambda problem, without: self._may_proceed(problem, without, absent)):
            self._after_proceed(absent)
        else:
            self.help_at = world.now() + 1
            return
        self.help_at, self.helped_at = world.now() + OPERATOR_S, world.unstarved_s

    def _after_proceed(self, absent: set[int]) -> None:
        self.proceeds += 1
        if self.proceeds > PROCEEDS_BESIDE_REMOVED:
            self._stop_removed(absent)

    def _stop_removed(self, absent: set[int]) -> bool:
        """The runbook says to stop removed machines. A quorum of intact voters must pay anyway."""
        world = self.world
        removed = [one for one in world.revived() if world.successor(one) not in world.nodes]
        corrupt = {fault.node for fault in world.unrepaired() if fault.kind == "corrupt-log"}
        if removed and absent and corrupt and \
                checks.may_lack_quorum(self._possible_voters(), absent | corrupt):
            world.counts["removed machines stopped"] += 1
            world.shut_down(removed)
            return True
        return False

    def _has_no_way_on(self, absent: set[int]) -> bool:
        """Whether no quorum of intact voters may be left, and no status names a command."""
        world = self.world
        unfit = absent | self._voteless() | self._strays()
        if self._strays():  # otherwise the released cases of `proceed` cover a faulty voter
            unfit |= {fault.node for fault in world.unrepaired() if fault.kind != "dropped-writes"}
        unfit |= {number for number, is_reachable in self.unremoved.items() if not is_reachable}
        possible = self._possible_voters()
        possible += [voters | set(self.unremoved) for voters in possible]
        return world.unstarved_s > self.helped_at + NO_QUORUM_S and \
            checks.may_lack_quorum(possible, unfit)

    def _require_stored(self) -> None:
        """Without a quorum, the payments must still be on a disk that `restore` can use."""
        world = self.world
        world.counts["only restore is left"] += 1
        stored = b"".join(node.stored() for node in world.nodes)
        for ack in world.acks:
            if uuid.UUID(ack.id).bytes not in stored and \
                    not checks.excuse(ack, world.faults, world.losses):
                raise Failure("lost-payment", f"{ack.id} is on no node's disk")

    async def _quorum_pays(self, gone: Machine) -> bool:
        world = self.world
        if await self.payer.pay():
            return True
        absent = {gone.number} | self._strays()
        if checks.may_lack_quorum(self._possible_voters(), absent) or self._has_no_way_on(absent):
            world.note(f"no quorum may be left without the nodes {sorted(absent)}")
            world.counts["no quorum left"] += 1
            return True
        await self._help(absent)
        return False

    def _strays_to_replace(self) -> set[Machine]:
        """A node with another history is exempt from healing, so the runbook replaces it."""
        world = self.world
        ended = set(world.stranded)
        if world.unstarved_s > self.began_at + STRAY_S:
            ended |= world.unconvinced & set(world.strays)
        return ended & set(world.nodes) - set(world.moving)

    async def _healed(self) -> bool:
        world = self.world
        ack = await self.payer.pay()
        if not ack:
            absent = self._strays()
            await self._help(absent)
            self.needs_restore = bool(absent) and self._has_no_way_on(absent)
            return self.needs_restore
        self.helped_at = world.unstarved_s
        for node in self._strays_to_replace():
            world.counts["stray replaced"] += 1
            world.replace(node)
        status, size = await world.leader().result("cluster.status"), len(world.nodes)
        await self.operator.repeat_lost_removal(
            {row["id"] for row in status.get("nodes", ()) if row.get("votes")})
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
