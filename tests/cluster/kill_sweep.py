"""Kills a procedure after each of its file operations, and checks that nothing is lost.

A first run lists the operations (kill_after.c). Then, for each of them, the procedure runs on a
fresh copy of the same stopped cluster and is killed after that operation. The killed node restarts
twice while one peer is down, payments are made, and every acknowledged id is looked up.

To sweep another procedure, add a row to PROCEDURES in kill_procedures.py and a test that names it.
"""
import asyncio
import collections
import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Awaitable, Callable

from client import payment
from cluster import Cluster, patient, slow, wait_until
from harness import Run
from preload import preloaded

PEER, DOWN, VICTIM = 1, 2, 3
RAFT = f"heartbeat_ms = 25  election_timeout_ms = {int(slow(200))}  snapshot_trailing = 1"
SMALL_LOG = RAFT + "  snapshot_mb = 1"
LANES = 8  # trials that run at the same time; they mostly wait
WAIT_S = 30
DATA_STATUS, AGAIN_STATUS = 65, 75
LOOKUPS_MAX = 64  # in one JSON-RPC array
JSON = {"Content-Type": "application/json"}
# Only a --long run kills after further repeats of an operation, and after these operations, whose
# files are not read again or are next written in full.
REPEATS_MAX = 3
SCRATCH = re.compile(r"\.probe|[ /]lock(\.mdb)?$|raft\.check/|^create .*\.tmp$")
GAVE_UP = re.compile("ledger's file is corrupt|must not vote|not belong together|cannot rejoin")

Point = tuple[str, int]  # an operation, and which of its occurrences


@dataclasses.dataclass
class Scene:
    """A stopped cluster, two accounts that can pay, and the acknowledged payment ids."""

    cluster: Cluster
    debit: str
    credit: str
    ids: list[str]


@dataclasses.dataclass(frozen=True)
class Procedure:
    prepare: Callable[[Run], Awaitable[Scene]]
    # An operation near the end. The first run must reach it.
    reaches: str
    # The arguments of payledgerd, without --config and --node. None: the node's start does it.
    command: tuple[str, ...] | None = None
    # Only operations that match are swept, unless the run is --long. Other rows cover the rest.
    covers: str = ""
    # The directory that the procedure changes, relative to the cluster's.
    under: str = f"data/node{VICTIM}"
    # The nodes that have a leader before the procedure begins.
    needs: tuple[int, ...] = ()
    # The node becomes a new member, which takes both peers.
    joins: bool = False
    # False: the file system cannot exchange two directories in one step.
    exchanges: bool = True
    # The command is one that refuses to run again once it has finished.
    runs_once: bool = False
    # Runs after the kill and the repeated command, before the restarts.
    then: Callable[["Trial"], Awaitable[None]] | None = None


def copy_file(source: str, target: str) -> None:
    """A hard link keeps the inode, so the node does not see that its directory was copied."""
    if os.path.basename(source) == "identity":
        os.link(source, target)
    else:
        shutil.copy(source, target)


async def run_daemon(cluster: Cluster, arguments: tuple[str, ...], node: int,
                     env: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Runs a command in a session of its own, and again if it fails only for the moment, as during
    an election."""
    async def attempt() -> subprocess.CompletedProcess[str]:
        done = await asyncio.to_thread(
            subprocess.run,
            [os.path.join(cluster.build, "payledgerd"), *arguments, "--config", cluster.config,
             "--node", str(node)],
            env={**os.environ, **env}, cwd=cluster.dir, start_new_session=True,
            capture_output=True, text=True, timeout=patient(WAIT_S), check=False)
        assert done.returncode != AGAIN_STATUS, done.stderr
        return done
    return await wait_until(f"payledgerd {arguments[0]}", WAIT_S, attempt, 0.5)


class Trial:
    """One run of a procedure, on the files of the scene and the ports of `cluster`."""

    def __init__(self, procedure: Procedure, scene: Scene, cluster: Cluster, library: str) -> None:
        self.procedure = procedure
        self.scene = scene
        self.cluster = cluster
        self.library = library
        self.ids = list(scene.ids)
        self.pending = payment(scene.debit, scene.credit, 1)
        self.trace = pathlib.Path(cluster.dir, "trace")

    def reset(self) -> None:
        shutil.rmtree(self.cluster.dir)
        shutil.copytree(self.scene.cluster.dir, self.cluster.dir, copy_function=copy_file,
                        ignore=shutil.ignore_patterns("*.log", "*.so"))
        self.cluster.write_config()
        self.trace.touch()
        for node in self.cluster.nodes.values():
            node.process = None
            pathlib.Path(node.log_path).touch()

    def operations(self) -> list[str]:
        return self.trace.read_text(encoding="utf-8").splitlines()

    async def daemon(self, *arguments: str, node: int = VICTIM,
                     env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
        return await run_daemon(self.cluster, arguments, node, env or {})

    async def must(self, *arguments: str, node: int = VICTIM) -> None:
        done = await self.daemon(*arguments, node=node)
        assert done.returncode == 0, f"{arguments[0]}: status {done.returncode}: {done.stderr}"

    async def pays(self) -> bool:
        """One attempt through the victim. It repeats a payment until that is acknowledged."""
        with contextlib.suppress(OSError, AssertionError, http.client.HTTPException):
            reply = await asyncio.to_thread(self.cluster.post, VICTIM, "payment.create",
                                            self.pending)
            if "result" in reply:
                self.ids.append(self.pending["id"])
                self.pending = payment(self.scene.debit, self.scene.credit, 1)
                return True
        return False

    async def is_member(self) -> bool:
        """Whether the victim votes under a new id, and the other nodes know it."""
        logs = "".join(map(self.cluster.log_text, self.cluster.nodes))
        if f"node {VICTIM} has caught up and now votes" not in logs:
            return False
        summaries = [(await self.cluster.status(one))["summary"] for one in self.cluster.nodes]
        return all("any one node may fail" in summary for summary in summaries)

    async def wait(self, what: str, probe: Callable[[], Awaitable[bool]]) -> None:
        """Waits for `probe`, or for the end of the victim."""
        async def over() -> bool:
            return not self.cluster.nodes[VICTIM].alive() or self.gave_up() or await probe()
        await wait_until(what, WAIT_S, over, 0.1)
        assert not self.gave_up(), "the node gave up its log or its ledger"

    def gave_up(self) -> bool:
        return not self.procedure.joins and bool(GAVE_UP.search(self.cluster.log_text(VICTIM)))

    async def interrupt(self, point: Point | None) -> None:
        """Runs the procedure until the point, or to its end if the point does not come."""
        procedure, cluster = self.procedure, self.cluster
        env = {"LD_PRELOAD": self.library, "PAYLEDGER_TEST_TRACE": str(self.trace),
               "PAYLEDGER_TEST_UNDER": os.path.join(os.path.realpath(cluster.dir), procedure.under)}
        if not procedure.exchanges:
            env["PAYLEDGER_TEST_NO_EXCHANGE"] = "1"
        if point is not None:
            env.update(PAYLEDGER_TEST_KILL_AFTER=point[0], PAYLEDGER_TEST_KILL_COUNT=str(point[1]))
        if procedure.needs:
            cluster.start(*procedure.needs)
            await cluster.wait_leader(WAIT_S)
        if procedure.command is not None:
            done = await self.daemon(*procedure.command, env=env)
            assert done.returncode in (0, -signal.SIGKILL), done
            return

        async def finished() -> bool:
            return procedure.reaches in self.operations() and await (
                self.is_member() if procedure.joins else self.pays())
        cluster.start(PEER)
        cluster.start(VICTIM, env=env)
        await self.wait("the procedure", finished)
        cluster.kill(VICTIM)
        assert cluster.nodes[VICTIM].process.returncode == -signal.SIGKILL

    async def recover(self) -> None:
        procedure, cluster = self.procedure, self.cluster
        if procedure.command is not None:
            was_done = procedure.runs_once and pathlib.Path(cluster.data_dir(VICTIM),
                                                            "identity").exists()
            done = await self.daemon(*procedure.command)
            assert done.returncode == 0 or (was_done and done.returncode == DATA_STATUS), \
                f"the repeated command: status {done.returncode}: {done.stderr}"
        if procedure.then is not None:
            await procedure.then(self)
        if procedure.joins:
            cluster.start(VICTIM)
            await self.wait("the node to vote", self.is_member)
            cluster.kill(DOWN)

    async def verify(self) -> None:
        cluster = self.cluster
        cluster.start(PEER)
        for _ in range(2):
            cluster.kill(VICTIM)
            cluster.start(VICTIM)
            await self.wait("a payment with one peer down", self.pays)
            cluster.check_no_crash()
        await cluster.wait_equal(WAIT_S)
        replies = []
        for begin in range(0, len(self.ids), LOOKUPS_MAX):
            body = [{"jsonrpc": "2.0", "id": one, "method": "payment.get",
                     "params": {"id": one, "stale": True}}
                    for one in self.ids[begin:begin + LOOKUPS_MAX]]
            _, _, text = await asyncio.to_thread(cluster.http, VICTIM, "POST", "/v1",
                                                 json.dumps(body), JSON, WAIT_S)
            replies += json.loads(text)
        assert len(replies) == len(self.ids), replies[:1]
        lost = [reply for reply in replies if "result" not in reply]
        assert not lost, f"{len(lost)} of {len(replies)} payments are lost: {lost[0]}"
        cluster.kill(*cluster.nodes)
        failure = await asyncio.to_thread(cluster.check_failure, VICTIM)
        assert not failure, failure

    @contextlib.asynccontextmanager
    async def running(self):
        await asyncio.to_thread(self.reset)
        try:
            yield
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.cluster.tails()}") from error
        finally:
            self.cluster.kill(*self.cluster.nodes)


def points_of(operations: list[str], procedure: Procedure, is_long: bool) -> list[Point]:
    seen: collections.Counter[str] = collections.Counter()
    points = []
    for operation in operations:
        seen[operation] += 1
        is_essential = (seen[operation] <= REPEATS_MAX and re.search(procedure.covers, operation)
                        and not SCRATCH.search(operation))
        if is_essential or (is_long and ".probe-" not in operation):  # that name is random
            points.append((operation, seen[operation]))
    return points


@contextlib.contextmanager
def lanes_of(run: Run, count: int):
    """Clusters without files."""
    lanes = [Cluster(run.build, raft=SMALL_LOG) for _ in range(count)]
    try:
        yield lanes
    finally:
        for lane in lanes:
            lane.close()


async def sweep(run: Run, procedure: Procedure) -> None:
    library = preloaded(run, run.cluster(), "tests/cluster/kill_after.c")
    scene = await procedure.prepare(run)
    failures: list[tuple[Point, str]] = []
    missed: list[Point] = []

    async def work(lane: Cluster, queue: list[Point]) -> None:
        while queue and not failures:
            point = queue.pop()
            trial = Trial(procedure, scene, lane, library)
            try:
                async with trial.running():
                    await trial.interrupt(point)
                    if trial.operations().count(point[0]) < point[1]:
                        missed.append(point)  # threads and elections make the runs differ
                    await trial.recover()
                    await trial.verify()
            except AssertionError as error:
                failures.append((point, str(error)))

    with lanes_of(run, LANES) as lanes:
        first = Trial(procedure, scene, lanes[0], library)
        async with first.running():
            await first.interrupt(None)
        points = points_of(first.operations(), procedure, run.rounds(False, True))
        every_point = points_of(first.operations(), procedure, True)
        assert (procedure.reaches, 1) in points, points
        queue = list(points)
        await asyncio.gather(*(work(lane, queue) for lane in lanes))
    assert not failures, f"killed after {[point for point, _ in failures]}: {failures[0][1]}"
    # Each further election of the first run adds writes of the term and vote.
    regular = [name for name, count in missed
               if count == 1 or not name.startswith(("write raft/metadata", "write raft/owner"))]
    assert (procedure.reaches, 1) not in missed and 4 * len(regular) <= len(points), missed
    run.note(f"{len(points) - len(missed)} kills, {len(missed)} operations did not recur; "
             f"--long has {len(every_point)} points")
