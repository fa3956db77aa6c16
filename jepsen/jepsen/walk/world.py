"""The cluster of a walk: what disturbs it now, which node is faulty, and what the nodes log."""

import asyncio
import collections
import dataclasses
import itertools
import math
import random
import re
import shutil
import signal
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TypeVar

from .. import net
from . import disk, files
from .checks import Failure, Fault, ForcedVote
from .machine import BAD_DATA, Machine
from .plan import MACHINES, Plan
from .site import Site

WATCH_S = 0.1
STARVED_S = 0.05  # a timer that is later than this shows that the machine is overloaded
STRETCH_MAX = 4  # how many times longer an overloaded machine may take
ASK_S = 0.3
RESTART_S = 1.0
RECONNECT_S = 2.0  # a node that was disturbed still counts as unreachable for so long
PATIENCE_S = 90  # for whatever must happen; the product's longest pause is a minute
RESTARTED_STATUSES = (74, 75)
KEEPS_LOST_PAYMENTS, BAD_CONFIG = 76, 78
RECOVERY_MARKERS = ("doubt", "needs-state", "replay", "damaged")
ABSENCES = ("down", "off", "paused", "cut", "full")
CHANGE_LINE = r"node (\d) (is being added|is receiving the log|has caught up|is being removed)"

T = TypeVar("T")


@dataclasses.dataclass(eq=False)
class Disturbance:
    kind: str  # one of ABSENCES, "slow" or "clock"
    node: Machine
    until: float  # the step that ends it
    links: tuple[tuple[int, int], ...] = ()
    amount: int = 0  # milliseconds of delay or clock offset, or free bytes


class World:
    def __init__(self, plan: Plan, scratch: Path, store: Path, programs: Path) -> None:
        self.plan, self.scratch, self.store = plan, scratch, store
        self.begin = time.monotonic()
        self.steps_log = (store / "steps.log").open("w", buffering=1)
        self.unstarved_s = 0.0  # the clock of all time limits
        self.step = 0
        self.is_ending = False
        self.disturbances: list[Disturbance] = []
        self.disturbed_at: dict[int, float] = {}
        self.faults: list[Fault] = []
        self.forced: list[ForcedVote] = []
        self.leaders: dict[int, int] = {}  # by term
        self.gone: Machine | None = None
        self.unjoined: list[Machine] = []
        self.joined: set[int] = set()  # have had another Raft id than that of `format`
        self.stranded: list[Machine] = []  # exited with entries that an expired wait gave up
        self.counts: collections.Counter[str] = collections.Counter()
        self.network = net.Network(MACHINES, plan.seed, plan.round_trip_ms)
        self.release = programs / "payledgerd"
        self.machines = [
            Machine(number, store, scratch,
                    programs / "payledgerd-old" if number in plan.old else self.release,
                    number in plan.wrong_clocks) for number in range(1, MACHINES + 1)]
        self.nodes = self.machines[:plan.nodes]  # with those that are being added or removed
        self.core = list(self.nodes)  # without them
        self.leaving: set[Machine] = set()  # were named in `cluster.remove`
        self.removed: list[Machine] = []  # still run, until they learn of their removal
        self.moving: list[Machine] = []  # the operator works on their data
        self.copies: dict[Machine, bool] = {}  # without `moved`: whether its log has asked for that
        self.rejoining: set[Machine] = set()  # copies that cannot keep their vote
        self.changes: list[tuple[Machine, Machine, str]] = []  # as logged: leader, subject, change
        self.site = Site(plan, scratch / "pki", programs / "payledger", self.nodes)

    def now(self) -> float:
        return time.monotonic() - self.begin

    def note(self, text: str) -> None:
        wall = time.time()
        self.steps_log.write(f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(wall))}."
                             f"{int(wall % 1 * 1000):03}Z {self.now():6.2f} {text}\n")

    async def until(self, ask: Callable[[], Awaitable[T]], seconds: float = PATIENCE_S,
                    pause_s: float = ASK_S) -> T:
        """Asks until the answer is true or the time is over. Returns the last answer."""
        deadline, latest = self.unstarved_s + seconds, self.now() + STRETCH_MAX * seconds
        while not (answer := await ask()) and self.unstarved_s < deadline and self.now() < latest:
            await asyncio.sleep(pause_s)
        return answer

    def has(self, node: Machine, *kinds: str) -> bool:
        return any(one.node is node and one.kind in kinds for one in self.disturbances)

    def passing(self) -> list[Disturbance]:
        """The disturbances that a step will end."""
        return [one for one in self.disturbances if one.until != math.inf]

    def running(self) -> list[Machine]:
        return [node for node in self.nodes if node.process and not node.stopping]

    def present(self) -> list[Machine]:
        return [node for node in self.running() if not self.has(node, *ABSENCES)]

    def spare(self) -> int:
        """How many more nodes may be absent. During a change of members this is an estimate."""
        voters = self.core if len(self.core) > 1 else self.nodes
        return sum(node in voters and not self.copies.get(node) and node not in self.rejoining
                   or len(voters) == 1 for node in self.present()) - len(voters) // 2 - 1

    def old(self) -> list[Machine]:
        return [node for node in self.nodes if node.program != self.release]

    def leader(self) -> Machine:
        """The last known one."""
        node = self.machines[self.leaders[max(self.leaders)] - 1 if self.leaders else 0]
        return node if node in self.nodes else self.core[0]

    def is_faulty(self, node: Machine) -> bool:
        return any(fault.node == node.number for fault in self.unrepaired())

    def unrepaired(self) -> list[Fault]:
        return [fault for fault in self.faults if fault.end == math.inf]

    def has_bad_ledger(self, node: Machine) -> bool:
        return any(fault.node == node.number and fault.in_ledger and
                   (not node.ledger.exists() or node.ledger.stat().st_ino == fault.inode)
                   for fault in self.unrepaired())

    def abandoned(self) -> set[int]:
        return {number for numbers in (*(fault.abandoned for fault in self.faults),
                                       *(one.absent for one in self.forced)) for number in numbers}

    def add_fault(self, node: Machine, kind: str, text: str, dropped: bytes = b"",
                  after_damage: bytes = b"") -> None:
        fault = Fault(node.number, kind, self.now(), dropped=dropped, lost_vote=kind == "lost-disk",
                      after_damage=after_damage)
        fault.inode = node.ledger.stat().st_ino if fault.in_ledger else 0
        self.faults.append(fault)
        self.counts[kind] += 1
        self.note(f"FAULT {node} {kind}: {text}")

    def disturb(self, kind: str, node: Machine, steps: float,
                links: tuple[tuple[int, int], ...] = (), amount: int = 0) -> Disturbance:
        one = Disturbance(kind, node, self.step + steps, links, amount)
        self.disturbances.append(one)
        self.note(f"{node} {kind} until step {one.until} {links or ''} {amount or ''}".rstrip())
        self._apply(one)
        return one

    def end(self, ending: list[Disturbance]) -> None:
        for one in ending:
            self.disturbances.remove(one)
            self.note(f"{one.node} no longer {one.kind}")
            self._apply(one)
        self.supervise()

    def _apply(self, changed: Disturbance) -> None:
        node = changed.node
        amount = next((one.amount for one in self.disturbances
                       if one.node is node and one.kind == changed.kind), None)
        if changed.kind == "paused":
            node.pause(amount is not None)
        elif changed.kind == "full":
            node.limit_disk(amount)
        elif changed.kind == "clock" and node.clock:
            node.clock.shift(amount or 0)
        elif changed.kind == "slow":
            for link in changed.links:
                self.network.quality(*link, delay_ms=max(
                    (one.amount for one in self.disturbances
                     if one.kind == "slow" and link in one.links), default=0))
        elif changed.kind in ("cut", "off"):
            off = {one.node.number for one in self.disturbances if one.kind == "off"}
            self.network.set_cuts(
                {link for one in self.disturbances if one.kind == "cut" for link in one.links} |
                {link for link in itertools.permutations(range(1, MACHINES + 1), 2)
                 if off & set(link)})

    async def halt(self, node: Machine, clean: bool) -> Disturbance:
        """Ends the process. The node stays down until the caller ends the disturbance."""
        held = self.disturb("down", node, math.inf)
        self.note(f"{node} is {'stopped' if clean else 'killed'}")
        if clean:
            node.pause(False)
            node.stop()
        else:
            node.kill()
            node.reap()

        async def ended() -> bool:
            return node.process is None
        if not await self.until(ended, pause_s=WATCH_S):
            raise Failure("hung-stop", f"{node} still runs {PATIENCE_S} s after SIGTERM")
        return held

    async def upgrade(self, node: Machine) -> None:
        held = await self.halt(node, clean=True)
        node.program = self.release
        self.end([held])

    async def replace(self, node: Machine) -> None:
        """Gives the node a new, empty disk, as the runbook says."""
        if node in self.unjoined:
            return
        held = await self.halt(node, clean=False)
        self.add_fault(node, "lost-disk", "replaced with join")
        self._discard_data(node)
        self.unjoined.append(node)
        self.end([held])

    def _discard_data(self, node: Machine) -> None:
        node.end_all()
        self._free_disk(node)
        self.copies.pop(node, None)
        self.rejoining.discard(node)
        if node.data.exists():
            shutil.move(node.data, self.scratch / f"{node}-until-{self.now():.3f}")
        shutil.rmtree(node.other_data, ignore_errors=True)
        node.cut_power(random.Random(0))

    def _free_disk(self, node: Machine) -> None:
        self.disturbances = [one for one in self.disturbances
                             if one.node is not node or one.kind != "full"]
        node.limit_disk(None)

    def copy_data(self, node: Machine, is_over: bool) -> None:
        """Puts a copy in the place of a stopped node's data, and keeps the original."""
        target = node.other_data
        node.end_all()
        self._free_disk(node)
        had_bad_ledger = node.ledger.exists() and self.has_bad_ledger(node)
        if not is_over:
            shutil.rmtree(target, ignore_errors=True)
        disk.copy_over(node.data, target)
        original = node.data.rename(target.with_name("original"))
        target.rename(node.data)
        original.rename(target)
        node.disk.flush(node.data)  # as unmounting the new disk does
        for fault in self.unrepaired():
            if fault.node == node.number and had_bad_ledger:
                fault.inode = node.ledger.stat().st_ino
        self.copies[node] = False

    def retire(self, node: Machine, may_run: bool) -> None:
        """The node is no member any more. If it has not noticed that, it may keep running."""
        if node not in self.nodes:
            return
        self.nodes.remove(node)
        self.removed.append(node)
        self.copies.pop(node, None)
        self.rejoining.discard(node)
        if not may_run or self.is_faulty(node) or node in self.unjoined + self.stranded:
            self.switch_off(node)

    def switch_off(self, node: Machine) -> None:
        """Takes a machine that is no member out of service."""
        self.note(f"{node} is out of service")
        self._discard_data(node)
        node.new_lines()
        node.program = self.release
        for nodes in (self.removed, self.unjoined, self.stranded):
            if node in nodes:
                nodes.remove(node)
        for fault in self.unrepaired():
            if fault.node == node.number:
                fault.end = self.now()

    async def join_new_disks(self) -> None:
        """`join` needs a peer and disk space, so it may take several attempts."""
        while True:
            await asyncio.sleep(WATCH_S)
            for node in list(self.unjoined):
                if node in self.unjoined and not self.has(node, *ABSENCES):
                    await self._join(node)

    async def _join(self, node: Machine) -> None:
        shutil.rmtree(node.data, ignore_errors=True)
        self.site.install(node)
        status, output = await node.command("join")
        self.note(f"join on {node}: status {status}")
        if status == 0:
            self.unjoined.remove(node)
            self.joined.add(node.number)
        elif status in RESTARTED_STATUSES:
            await asyncio.sleep(ASK_S)
        else:
            raise Failure("join-failed", f"on {node}, with status {status}: {output}")

    def supervise(self) -> None:
        """Reads the logs, judges each exit, and starts the nodes that should run."""
        for node in self.machines:
            if not node.process or self.has(node, *ABSENCES, "slow"):
                self.disturbed_at[node.number] = self.unstarved_s
        for node in self.nodes + self.removed:
            status = node.process.poll() if node.process else None
            for line in node.new_lines():
                self._read(node, line)
            if status is not None:
                node.reap()
                self._exited(node, status)
            if not node.process and not self.has(node, "down", "off", "paused") \
                    and node in self.nodes + self.removed \
                    and node not in self.stranded + self.unjoined and self.now() >= node.start_at:
                self.note(f"{node} starts")
                node.start()

    def _read(self, node: Machine, line: str) -> None:
        own = [fault for fault in self.unrepaired() if fault.node == node.number]
        bad_ledger = any(fault.in_ledger for fault in own)
        if node in self.copies and "`payledgerd moved`" in line:
            self.copies[node] = True
        if found := re.search(r"term=(\d+) leader=([1-9])", line):
            self.leaders[int(found[1])] = int(found[2])
        elif found := re.search(CHANGE_LINE, line):
            self.changes.append((node, self.machines[int(found[1]) - 1], found[2]))
        elif "votes only for a" in line or "votes normally again" in line:
            node.is_restricted = "only" in line
        elif "this node was removed" in line:
            node.is_removed = True
        elif "needs a restart" in line:
            node.needs_restart = True
        elif "Assertion" in line and not (bad_ledger and "mdb.c" in line):
            raise Failure("assertion", f"{node}: {line}")
        elif "differs from the majority's" in line or "ledger's file is corrupt" in line:
            self.counts["outvoted" if "majority" in line else "corruption found"] += 1
            if not bad_ledger and node.number not in self.abandoned():
                raise Failure("sound-node-outvoted", f"{node}: {line}")
        elif "the transferred ledger is intact" in line:
            self.counts["state transfer"] += 1
        elif "unusable segments are in" in line:
            for fault in own:
                fault.dropped += fault.after_damage
                fault.resumed = True
        elif "rejoins as a new member" in line:
            self.joined.add(node.number)
            for fault in own:
                fault.lost_vote |= not fault.in_ledger
            if self.copies.pop(node, None) is not None:
                self.rejoining.add(node)
        elif "the running nodes get their votes" in line:
            self.counts["forced vote"] += 1
            self._go_on()
        elif "giving up the state after" in line:
            if not self.counts["proceed"]:
                raise Failure("lost-payment", f"{node}, without a command: {line}")
            self.counts["state given up"] += 1
            self._go_on(has_gap=node)
        elif found := re.search(r"going on without node (\d+)", line):
            self.counts["ended wait"] += 1
            absent = {number for number, at in self.disturbed_at.items()
                      if self.unstarved_s - at < RECONNECT_S and number != node.number}
            if self.has(node, "cut", "slow"):
                absent.add(int(found[1]))
            self.note(f"{node} goes on without n{found[1]}; unreachable: {sorted(absent)}")
            for fault in own:
                if fault.dropped and int(found[1]) in absent:
                    fault.abandoned |= absent

    def _go_on(self, has_gap: Machine | None = None) -> None:
        """Records what the running nodes have. A log after a gap in the state is of no use."""
        kept = b""
        for node in self.present():
            with node.frozen():
                kept += node.ledger.read_bytes() if node is has_gap else \
                    files.stored(node.raft, node.ledger)
        absent = {node.number for node in self.nodes if self.has(node, "off")}
        self.forced.append(ForcedVote(self.now(), absent, kept))

    def _exited(self, node: Machine, status: int) -> None:
        self.note(f"{node} exited with status {status}")
        if node.stopping and status in (0, -signal.SIGTERM):
            return
        if status in (0, BAD_DATA) and node in self.leaving and node.is_removed:
            self.retire(node, may_run=True)
            self.switch_off(node)
        elif status in (BAD_CONFIG, BAD_DATA) and node in self.nodes and \
                re.search("has grown. add the other", node.last_line) and \
                node.listed_at_start < len(self.site.listed):
            self.counts["configuration on request"] += 1
            self.site.install(node)
        elif status == KEEPS_LOST_PAYMENTS and node.number in self.abandoned():
            self.stranded.append(node)
        # A process that has only just begun has no handler for the signal to reload.
        elif status in (*RESTARTED_STATUSES, -signal.SIGHUP) or \
                status < 0 and self.has_bad_ledger(node):
            node.start_at = self.now() + RESTART_S
        else:
            raise Failure("node-exited", f"{node}, with status {status}: {node.last_line}")

    async def watch(self) -> None:
        while True:
            self.supervise()
            before = self.now()
            await asyncio.sleep(WATCH_S)
            if self.now() - before < WATCH_S + STARVED_S:
                self.unstarved_s += WATCH_S

    async def watch_repairs(self) -> None:
        """A node is repaired once it has a sound ledger, votes, and then applies a new record."""
        while True:
            await asyncio.sleep(ASK_S)
            for node in self.rejoining & set(self.present()):
                status = await node.result("cluster.status")
                if status.get("ready") and any(row["id"] == node.number and row["votes"]
                                               for row in status["nodes"]):
                    self.rejoining.discard(node)
            for fault in self.unrepaired():
                node = self.machines[fault.node - 1]
                recovering = self.has_bad_ledger(node) or node not in self.present() or \
                    any((node.data / name).exists() for name in RECOVERY_MARKERS)
                status = {} if recovering else await node.result("cluster.status")
                rows = {row["id"]: row for row in status.get("nodes", ())}
                if not status.get("ready") or not rows[node.number]["votes"]:
                    fault.sound_at_seq = None
                elif fault.sound_at_seq is None:
                    fault.sound_at_seq = max(row.get("seq") or 0 for row in rows.values())
                elif rows[node.number]["seq"] > fault.sound_at_seq:
                    self.supervise()
                    fault.end = self.now()
                    self.note(f"{node} is repaired")
