"""The cluster of a walk: what disturbs it now, which node is faulty, and what the nodes log."""

import asyncio
import collections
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
from . import checks, disk
from .checks import Ack, Failure, Fault, Loss
from .disturbance import ABSENCES, Disturbance, between_hosts
from .machine import BAD_DATA, Machine
from .plan import HOSTS, MACHINES, Plan
from .site import Site

WATCH_S = 0.1
STARVED_S = 0.05  # a timer that is later than this shows that the machine is overloaded
STRETCH_MAX = 4  # how many times longer an overloaded machine may take
ASK_S = 0.3
RESTART_S = 1.0
RECONNECT_S = 2.0  # a node that was disturbed still counts as unreachable for so long
PATIENCE_S = 90  # for whatever must happen; a rejected state transfer pauses for a minute
MEETING_S = 10  # for so long two quorums that reach each other may both acknowledge
TERMS_PER_ERA = 1_000_000  # RAFT_FORCED_TERMS: `proceed` begins a new era
RESTARTED_STATUSES = (74, 75)
KEEPS_LOST_PAYMENTS, BAD_CONFIG = 76, 78
RECOVERY_MARKERS = ("doubt", "needs-state", "replay", "damaged")
CHANGE_LINE = r"node (\d) (is being added|is receiving the log|has caught up|is being removed)"

T = TypeVar("T")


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
        self.acks: list[Ack] = []
        self.losses: list[Loss] = []
        self.went_on_at = 0.0  # the last time that the cluster may have given up payments
        self.given_up_at: dict[int, float] = {}  # by node: when `proceed` last named it
        self.strays: dict[Machine, bytes] = {}  # may have another history: what they had stored
        self.rivals: set[Machine] = set()  # strays that may have a quorum of their own
        self.apart_at = 0.0  # the last time that rivals may not have reached the others
        self.formers: list[Machine] = []  # replaced and removed machines, with their disks
        self.contested: set[Machine] = set()  # the former machine ran before they had its vote
        self.leaders: dict[int, int] = {}  # by term
        self.led_in: dict[Machine, int] = {}  # the last term in which it knew a leader
        self.gone: Machine | None = None
        self.unjoined: list[Machine] = []
        self.stranded: list[Machine] = []  # strays that have exited, and must be replaced
        self.unconvinced: set[Machine] = set()  # strays that have rejected the cluster's ledger
        self.counts: collections.Counter[str] = collections.Counter()
        self.network = net.Network(HOSTS, plan.seed, plan.round_trip_ms)
        self.release = programs / "payledgerd"
        self.machines = [
            Machine(number, store, scratch,
                    programs / "payledgerd-old" if number in plan.old else self.release,
                    number in plan.wrong_clocks) for number in range(1, MACHINES + 1)]
        self.nodes = self.machines[:plan.nodes]  # with those that are being added or removed
        self.core = list(self.nodes)  # without them
        self.had_sole_voter = plan.nodes == 1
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
        return [node for node in self.running()
                if not self.has(node, *ABSENCES) and node not in self.rivals]

    def revived(self) -> list[Machine]:
        return [former for former in self.formers if self.has(former, "revived")]

    def successor(self, former: Machine) -> Machine:
        return self.machines[former.number - 1]

    def is_superseded(self, former: Machine) -> bool:
        """Whether its replacement or removal is certainly committed."""
        node = self.successor(former)
        return node.has_voted or node not in self.nodes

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

    def leave_behind(self, nodes: list[Machine], are_rivals: bool = False) -> None:
        """The cluster goes on without these machines, perhaps from an older point."""
        self.note(f"the cluster leaves {nodes} behind{' as rivals' if are_rivals else ''}")
        self.went_on_at, self.apart_at = self.now(), self.unstarved_s
        for node in nodes:
            self.strays[node] = b"" if node in self.nodes and self.is_faulty(node) else \
                node.stored()
        self.rivals.update(nodes if are_rivals else ())

    def may_pay_apart(self, node: Machine) -> bool:
        return node in self.rivals and self.unstarved_s - self.apart_at < MEETING_S and \
            (self.had_sole_voter or any(one.process for one in self.rivals - {node}))

    def new_acks(self) -> list[Ack]:
        """The payments that the present history certainly has."""
        return [ack for ack in self.acks
                if ack.time > self.went_on_at and not ack.conditional and not ack.by_rival]

    def require_preserved(self, node: Machine) -> None:
        with node.frozen():
            kept = [path.read_bytes() for pattern in ("ledger.kept-*/data.mdb", "raft.old/[0o]*")
                    for path in node.data.glob(pattern)]
            lost = checks.unpreserved(self.acks, self.strays[node], node.stored() + b"".join(kept),
                                      node.log_path.read_text(errors="replace"))
        if lost:
            raise Failure("not-preserved", f"{node} has discarded the payments {lost}")

    def forget_stray(self, node: Machine) -> None:
        self.require_preserved(node)
        del self.strays[node]
        self.unconvinced.discard(node)
        self.rivals.discard(node)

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
        self._end(ending)
        self.supervise()

    def _end(self, ending: list[Disturbance]) -> None:
        for one in ending:
            self.disturbances.remove(one)
            self.note(f"{one.node} no longer {one.kind}")
            self._apply(one)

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
                delay_ms = max((one.amount for one in self.disturbances
                                if one.kind == "slow" and link in one.links), default=0)
                for hosts in between_hosts(link):
                    self.network.quality(*hosts, delay_ms=delay_ms)
        elif changed.kind in ("cut", "off", "far", "revived"):
            if changed.kind == "revived" and amount is None:
                node.cut_power(random.Random(self.step))
            self._connect()

    def _connect(self) -> None:
        sites = {node.host: self.has(node, "far") for node in self.machines + self.revived()
                 if not self.has(node, "off")}
        self.network.set_cuts(
            {hosts for one in self.disturbances if one.kind == "cut" for link in one.links
             for hosts in between_hosts(link)} |
            {(source, target) for source, target in itertools.permutations(range(1, HOSTS + 1), 2)
             if source not in sites or sites[source] != sites.get(target)})

    def fell(self, nodes: list[Machine], power: bool, steps: Callable[[], float],
             rng: random.Random) -> list[Disturbance]:
        """Kills the nodes at the same moment, or cuts their power."""
        held = []
        for node in nodes:
            node.kill()
        for node in nodes:
            held.append(self.disturb("off" if power else "down", node, steps()))
            node.reap()
            node.disk.stall.unlink(missing_ok=True)
            if power and (lost := node.cut_power(rng)):
                self.counts["unflushed loss"] += 1
                self.note(f"{node} loses {'; '.join(lost)}")
        return held

    def revive(self, former: Machine, steps: float) -> None:
        """It runs until that step, until it exits, or until its successor needs the address."""
        self.shut_down([other for other in self.revived() if other.host == former.host])
        node = self.successor(former)
        if not self.is_superseded(former):
            self.contested.add(node)
        self.counts["revived after its removal" if node not in self.nodes else
                    "revived instead" if self.has(node, "off") else "revived beside"] += 1
        self.apart_at = self.unstarved_s
        self.disturb("revived", former, steps)

    def shut_down(self, formers: list[Machine]) -> None:
        self._end([one for one in self.disturbances if one.node in formers])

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

    def replace(self, node: Machine, new_address: bool = False,
                keeps_running: bool = False) -> None:
        """Gives the node a new, empty machine, as the runbook says."""
        if node in self.unjoined:
            return
        former = self._renew(node, keeps_running)
        self.add_fault(node, "lost-disk", f"{former} is replaced with join")
        self.unjoined.append(node)
        if new_address:
            node.host = (node.host + MACHINES - 1) % HOSTS + 1
        if keeps_running:
            for one in self.disturbances:
                one.node = former if one.node is node and one.kind == "far" else one.node
            self.revive(former, math.inf)
        self._connect()

    def _renew(self, node: Machine, keeps_running: bool = False) -> Machine:
        """A faulty machine never returns, because it could be a second faulty node by then. Nor
        does one that asks to become a member, because nothing tells it from a successor."""
        self._free_disk(node)
        if not keeps_running:
            node.cut_power(random.Random(self.step))
            node.new_lines()
        former = node.renew()
        if former.has_voted and not self.is_faulty(node) and \
                node not in (*self.copies, *self.rejoining):
            self.formers.append(former)
        if node in self.strays:
            self.strays[former] = self.strays.pop(node)
        self.rivals = {former if one is node else one for one in self.rivals}
        self.stranded = [one for one in self.stranded if one is not node]
        self.copies.pop(node, None)
        self.rejoining.discard(node)
        self.contested.discard(node)
        return former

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
        node.has_voted &= node not in (*self.copies, *self.rejoining)
        self.copies.pop(node, None)
        self.rejoining.discard(node)
        if not may_run or self.is_faulty(node) or node in self.unjoined + self.stranded:
            self.switch_off(node)

    def switch_off(self, node: Machine) -> None:
        """Takes a machine that is no member out of service."""
        self.note(f"{node} is out of service")
        if node in self.removed:
            self._renew(node)
        node.program = self.release
        for nodes in (self.removed, self.unjoined):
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
        elif status in RESTARTED_STATUSES:
            await asyncio.sleep(ASK_S)
        else:
            raise Failure("join-failed", f"on {node}, with status {status}: {output}")

    def supervise(self) -> None:
        """Reads the logs, judges each exit, and starts the nodes that should run."""
        for node in self.machines:
            if not node.process or self.has(node, *ABSENCES, "slow"):
                self.disturbed_at[node.number] = self.unstarved_s
                if node in self.nodes and node not in self.stranded:
                    self.apart_at = self.unstarved_s
            elif node in self.core and not self.is_faulty(node):
                node.has_voted = True
        # Rivals need only give way to a quorum, which a node that repairs itself may prevent.
        if self.copies or self.rejoining or \
                any(fault.begin > self.went_on_at for fault in self.unrepaired()):
            self.apart_at = self.unstarved_s
        for former in self.revived():
            self._supervise_former(former)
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

    def _supervise_former(self, former: Machine) -> None:
        node = self.successor(former)
        status = former.process.poll() if former.process else None
        for line in former.new_lines():
            former.is_removed |= "this node was removed" in line
            if "Assertion" in line:
                raise Failure("assertion", f"{former}: {line}")
            # A removed machine may have the longest log when the operator accepts a loss.
            if "the running nodes get their votes" in line and self.counts["proceed"] and \
                    node not in self.nodes and former not in self.rivals:
                self.counts["forced vote"] += 1
                self._go_on()
        if status is not None:
            self.note(f"{former} exited with status {status}")
            if status not in (KEEPS_LOST_PAYMENTS, BAD_CONFIG) and \
                    not (status in (0, BAD_DATA) and former.is_removed):
                raise Failure("node-exited", f"{former}, with status {status}: {former.last_line}")
            self.shut_down([former])
        elif node.host == former.host and node in self.nodes + self.removed and \
                not self.has(node, "off"):
            self.shut_down([former])
        elif not former.process:
            self.note(f"{former} starts")
            former.start()

    def _read(self, node: Machine, line: str) -> None:
        own = [fault for fault in self.unrepaired() if fault.node == node.number]
        bad_ledger = any(fault.in_ledger for fault in own)
        if node in self.copies and "`payledgerd moved`" in line:
            self.copies[node] = True
        if found := re.search(r"term=(\d+) leader=([1-9])", line):
            self.leaders[int(found[1])] = int(found[2])
            self.led_in[node] = int(found[1])
        elif found := re.search(CHANGE_LINE, line):
            self.changes.append((node, self.machines[int(found[1]) - 1], found[2]))
        elif "votes only for a" in line or "votes normally again" in line:
            node.is_restricted = "only" in line
        elif "does not contain this node's history" in line and node in self.strays:
            self.unconvinced.add(node)
        elif "this node was removed" in line:
            node.is_removed = True
        elif "needs a restart" in line:
            node.needs_restart = True
        elif "Assertion" in line and not (bad_ledger and "mdb.c" in line):
            raise Failure("assertion", f"{node}: {line}")
        elif "differs from the majority's" in line or "ledger's file is corrupt" in line:
            self.counts["outvoted" if "majority" in line else "corruption found"] += 1
            if not bad_ledger and node not in self.strays:
                raise Failure("sound-node-outvoted", f"{node}: {line}")
        elif "the transferred ledger is intact" in line:
            self.counts["state transfer"] += 1
            if any(fault.kind == "lost-disk" for fault in own):
                self._note_side(node)
        elif "unusable segments are in" in line:
            for fault in own:
                fault.dropped += fault.after_damage
                fault.resumed = True
        elif "rejoins as a new member" in line:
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
                is_commanded = self.given_up_at.get(int(found[1]), -math.inf) >= fault.begin
                if fault.dropped and is_commanded and int(found[1]) in absent:
                    fault.abandoned |= absent
                    self.leave_behind([one for one in self.nodes + self.removed
                                       if one.number in absent])

    def _note_side(self, node: Machine) -> None:
        """A new disk fits both histories. If the rivals have filled it, it is one of them."""
        if any(one.process for one in self.rivals) and node in self.led_in and \
                self.led_in[node] // TERMS_PER_ERA < max(self.leaders) // TERMS_PER_ERA:
            self.note(f"{node} has the history of the rivals")
            self.counts["new disk among rivals"] += 1
            self.strays.setdefault(node, b"")
            self.rivals.add(node)

    def _go_on(self, has_gap: Machine | None = None) -> None:
        """Records what the running nodes have. A log after a gap in the state is of no use."""
        kept = b""
        for node in self.present():
            with node.frozen():
                kept += node.ledger.read_bytes() if node is has_gap else node.stored()
        absent = [node for node in self.nodes if self.has(node, "off", "far")]
        self.losses.append(Loss("forced vote", self.now(), {node.number for node in absent}, kept))
        if absent:
            formers = [former for former in self.formers if not self.is_superseded(former)]
            self.leave_behind(absent + formers, are_rivals=not has_gap)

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
        elif status in (0, BAD_DATA) and node.is_removed and node in self.contested:
            self.counts["replacement undone"] += 1
            self.replace(node)
        elif status == KEEPS_LOST_PAYMENTS and node in self.strays or \
                status == BAD_CONFIG and node in self.rivals:
            self.counts["stray exited"] += 1
            self.stranded.append(node)
        elif status == BAD_CONFIG and "sole voter" in node.last_line and \
                (rivals := [one for one in self.rivals if one.process]):
            self.counts["sole voter met a rival"] += 1
            self.shut_down([one for one in rivals if one in self.formers])
            for one in set(rivals) - set(self.formers):
                one.end_all()
                self.stranded.append(one)
        # A process that has only just begun has no handler for the signal to reload.
        # libraft's shutdown over conflicting entries is no disk error, and a restart repeats it.
        elif status in (*RESTARTED_STATUSES, -signal.SIGHUP) and \
                "conflicting terms" not in node.last_line or \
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
                    self.contested.discard(node)
                    self.note(f"{node} is repaired")
