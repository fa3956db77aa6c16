"""The end of a walk: a quorum must pay, the whole cluster must heal, and nothing may be lost."""

import asyncio
import json

from . import checks
from .backups import Backups
from .checks import Failure
from .machine import Json, Machine
from .payer import Payer
from .plan import SHORT_WAIT_S
from .world import PATIENCE_S, World

OPERATOR_S = SHORT_WAIT_S + 2  # a short wait expires before the operator ends it


class Ending:
    def __init__(self, world: World, payer: Payer, backups: Backups) -> None:
        self.world, self.payer, self.backups = world, payer, backups
        self.proceed_at = 0.0

    async def run(self) -> None:
        world = self.world
        self.payer.quiet = True
        if gone := world.gone:
            world.note(f"END: a quorum must pay without {gone}")
            world.end([one for one in world.disturbances if one.node is not gone])
            self.proceed_at = world.now() + OPERATOR_S
            if not await world.until(lambda: self._quorum_pays(gone)):
                raise await self._stuck("quorum-does-not-pay", f"without {gone}")
            # Beside a faulty node, a lost disk would be a second fault, so the old one returns.
            if not world.unrepaired() and not world.abandoned() and world.plan.seed % 2:
                await world.replace(gone)
        world.note("END: the cluster must heal")
        world.end(list(world.disturbances))
        if not await world.until(self._healed):
            raise await self._stuck("no-healing", "with all nodes")
        sound = [node for node in world.nodes if not world.has_bad_ledger(node)]
        witness = min(sound, key=lambda node: node in world.old())
        acks = list(self.payer.acks)
        for reason in checks.safety(await self._history(witness), acks, world.faults,
                                    world.leaders, world.plan.confirm_results):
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
        return Failure(kind, f"after {PATIENCE_S} s {how}" + "".join(
            f"\n    {node}: {status.get('summary') or node.last_line}"
            for node, status in statuses.items()))

    async def _quorum_pays(self, gone: Machine) -> bool:
        world = self.world
        if await self.payer.pay():
            return True
        faults = [fault for fault in world.unrepaired() if fault.node != gone.number]
        voteless = {fault.node for fault in faults if fault.lost_vote}
        voteless |= {node.number for node in (gone, *world.stranded)}
        if world.plan.nodes - len(voteless) < world.plan.quorum:
            world.note(f"no quorum is left without the nodes {sorted(voteless)}")
            world.counts["no quorum left"] += 1
            return True
        if world.now() < self.proceed_at:
            return False
        self.proceed_at = world.now() + 1
        old = [node for node in world.old() if node is not gone]
        if old and faults:  # the previous release may need every peer to repair a node
            world.counts["upgrade to end a wait"] += 1
            await world.upgrade(old[0])
            return False
        for node, status in (await self._statuses()).items():
            if node not in world.old() and any(
                    not problem.get("over") and f"--without {gone.number}" in problem["text"] and
                    problem["node"] in (0, node.number) and
                    checks.may_wait(problem["code"], world.plan.nodes, faults, len(old))
                    for problem in status.get("problems", ())):
                world.counts["proceed"] += 1
                outcome = await node.command("proceed", "--without", gone.number)
                world.note(f"proceed on {node}: {outcome}")
                if outcome[0] == 0:
                    self.proceed_at = world.now() + OPERATOR_S
                    break
        return False

    async def _healed(self) -> bool:
        world = self.world
        ack = await self.payer.pay()
        if not ack:
            return False
        while world.stranded:
            await world.replace(world.stranded.pop())
        spare = world.plan.nodes - world.plan.quorum
        if (await world.leader().result("cluster.status")).get("spare") != spare:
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
        raise await self._stuck("no-healing", f"of asking {node} for its events")

    async def _check(self, node: Machine, sound: bool) -> None:
        await self.world.halt(node, clean=True)
        status, output = await node.command("check", "--full")
        self.world.note(f"check on {node}: status {status}: {output}")
        # Only this check finds a stale row that no decision has used yet.
        if status != 0 and sound:
            raise Failure("check-failed", f"on {node}, with status {status}: {output}")
