"""The backups of a walk. Each history has one directory, which is copied after each run."""

import asyncio
import dataclasses
import re
import shutil
from pathlib import Path

from .checks import Failure
from .machine import TRY_AGAIN, Machine
from .payer import Payer
from .world import World

UNREPLAYABLE = r"cannot be replayed.*--until-seq (\d+)"


@dataclasses.dataclass
class Copy:
    path: Path
    promised_seq: int
    suspect: bool  # it may end with records that only a faulty ledger has
    began: float


class Backups:
    def __init__(self, world: World, payer: Payer) -> None:
        self.world, self.payer = world, payer
        self.copies: list[Copy] = []
        self.wanted: asyncio.Queue[Machine] = asyncio.Queue(1)
        self.suspect = False

    async def serve(self) -> None:
        while True:
            if (node := await self.wanted.get()) not in self.world.strays:
                await self._take(node)
            self.wanted.task_done()

    async def _take(self, node: Machine) -> tuple[int, str]:
        world, begin = self.world, self.world.now()
        seq = max((ack.seq for ack in world.new_acks()), default=0)
        directory = world.scratch / f"backup-since-{world.went_on_at:.2f}"
        status, output = await node.command("backup", "--to", directory)
        world.note(f"backup on {node}: status {status}: {output}")
        faulty = any(fault.node == node.number and fault.in_ledger and fault.end > begin
                     for fault in world.faults)
        if status < 0 and not faulty:
            raise Failure("backup-failed", f"on {node}, with signal {-status}: {output}")
        self.suspect = faulty or self.suspect and status != 0
        if any(directory.glob("0*")):
            path = world.scratch / f"backup.{len(self.copies)}"
            shutil.copytree(directory, path)
            self.copies.append(Copy(path, seq if status == 0 else 0, self.suspect, begin))
        return status, output

    async def verify(self, node: Machine) -> None:
        """Completes the backup beside a sound node, and compares every restore with that node."""
        await self.wanted.join()
        status, output = await self._take(node)
        if status == TRY_AGAIN and await self.world.until(lambda: self.payer.pay(node=node)):
            status, output = await self._take(node)
        if status != 0:
            raise Failure("backup-failed", f"on the healed {node}, with status {status}: {output}")
        for copy in self.copies:
            await self._restore(copy, node)

    async def _restore(self, copy: Copy, node: Machine) -> None:
        config, data = node.config.with_name("restored.conf"), self.world.scratch / "restored"
        config.write_text(node.config.read_text().replace(str(node.data), str(data)))
        shutil.rmtree(data, ignore_errors=True)
        status, output = await node.command("restore", "--from", copy.path, config=config)
        if copy.suspect and (advice := re.search(UNREPLAYABLE, output)):
            self.world.counts["restore up to a faulty record"] += 1
            status, output = await node.command("restore", "--from", copy.path, "--until-seq",
                                                advice[1], config=config)
            if int(advice[1]) < copy.promised_seq:
                raise Failure("wrong-backup", f"{copy.path.name} must reach seq "
                              f"{copy.promised_seq}: {output}")
        if status != 0:
            raise Failure("restore-failed", f"of {copy.path.name}, with status {status}: {output}")
        self.world.counts["restore"] += 1
        seq, digest = re.findall(r"seq (\d+),.* digest ([0-9a-f]+)", output)[-1]
        if copy.suspect or copy.began < self.world.went_on_at:
            return
        live = await self.world.until(lambda: node.result("ledger.digest", {"at": int(seq)}))
        if live.get("digest") != digest or int(seq) < copy.promised_seq:
            raise Failure("wrong-backup", f"{copy.path.name} restores seq {seq} with digest "
                          f"{digest}. It must reach seq {copy.promised_seq}, and {node} has {live}")
