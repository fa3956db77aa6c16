"""The nodes: their files, processes, supervisor and status.

Everything of a node that is worth keeping goes to the run's directory; its data lies in the scratch
directory, on a disk of its own where faults of disks are wanted.
"""

import asyncio
import contextlib
import os
import resource
import shutil
import signal
import subprocess
import time

from . import net
from .backups import Backups
from .client import ERRORS, Link, Lost
from .clock import Clock
from .disk import Disk

PEER_PORT, CLIENT_PORT = 7100, 7200
RESTART_S = 1.0
LAST_LINE_BYTES = 400
STATUS_EVERY_S = 0.2
DIGEST_EVERY = 5  # statuses
CORE_BYTES_MAX = 512 << 20
DISK_MB = 512
DISK_RESERVE_MB = 16
STATUS_FIELDS = ("id", "role", "term", "seq", "index", "digest", "reachable", "clock_offset_ns",
                 "votes", "version")
TRY_AGAIN, TRY_AGAIN_S = 75, 30
RESTARTED_STATUSES = (74, 75)  # as docs/operations/troubleshooting.md tells a supervisor
SERVING = b"serves clients at"  # the log line of a node that takes part


class ProgramFailed(RuntimeError):
    def __init__(self, done):
        self.status = done.returncode
        self.output = done.stdout
        super().__init__(f"{' '.join(done.args)}: status {self.status}\n{done.stdout}{done.stderr}")


class Node:
    def __init__(self, number, directory, log_directory):
        self.number = number
        self.name = f"n{number}"
        self.directory = directory
        self.log_directory = log_directory
        self.program = self.config = None  # paths, for its next start
        self.process = None
        self.pid = None
        self.starting = False  # its process may exist, but `pid` is not known yet
        self.held = True  # the supervisor does not start it
        self.wanted = asyncio.Event()  # not held
        self.cause = None  # why it ends, where somebody wants that
        self.paused = False
        self.ended_for_good = None  # a status that a restart does not mend
        self.starts = 0
        self.disk = None
        self.clock = None
        self.task = None

    @property
    def alive(self):
        return self.pid is not None

    @property
    def data(self):
        return os.path.join(self.directory, "mnt" if self.disk else ".", "data")


class Cluster:
    """options: build, nodes, seed, disks (bool), clocks (bool), environment {name: value},
    preloads, spares (how many nodes may be added), next (the next release's program, or None)"""

    def __init__(self, scratch, store, history, options):
        self.scratch = scratch
        self.store = store
        self.history = history
        self.options = options
        self.build = os.path.join(scratch, "bin")
        self.next_program = os.path.join(self.build, "payledgerd-next")
        self.network = None
        self.nodes = []
        self.spares = []  # nodes that are no members
        self.backups = Backups(self)
        self.seqs_seen = set()  # of which a node told its digest
        self.faults_on = {}  # node name -> faults that may end its process by themselves
        self.last_status = {}  # node name -> its last status, None where it gave none
        self.closing = False
        self.tasks = []

    # ---- files ---------------------------------------------------------------------------------

    def prepare(self):
        count, seed = self.options["nodes"], self.options["seed"]
        # Copies: a build that goes on meanwhile changes nothing.
        os.makedirs(self.build)
        for name in ("payledgerd", "payledger"):
            shutil.copy2(os.path.join(self.options["build"], name), self.build)
        if self.options.get("next"):
            shutil.copy2(self.options["next"], self.next_program)
        total = count + self.options.get("spares", 0)
        self.network = net.Network(total, seed, self.options.get("round_trip_ms", 0))
        for number in range(1, total + 1):
            node = Node(number, os.path.join(self.scratch, f"n{number}"),
                        os.path.join(self.store, f"n{number}"))
            node.program = os.path.join(self.build, "payledgerd")
            os.makedirs(node.directory)
            os.makedirs(node.log_directory)
            if self.options.get("disks"):
                node.disk = Disk(os.path.join(node.directory, "disk"),
                                 os.path.join(node.directory, "mnt"), DISK_MB,
                                 seed * 10 + number)
            if self.options.get("clocks"):
                node.clock = Clock(os.path.join(node.directory, "clock"))
            (self.nodes if number <= count else self.spares).append(node)
        # The first nodes are never told of the spares: they have to find them by themselves.
        if self.spares:
            self._configure(self.nodes + self.spares, "grown.conf")
        self._configure(self.nodes, "cluster.conf")
        self.execute(os.path.join(self.build, "payledger"), "pki", "init", "--dir",
                     os.path.join(self.scratch, "pki"), "--nodes", str(total))
        for node in self.nodes:
            self.execute(*_command(node, "format"))
        for node in self.nodes + self.spares:
            if node.disk:
                node.disk.canary_synced()

    def _configure(self, nodes, name):
        path = os.path.join(self.scratch, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(self._config(nodes))
        shutil.copy2(path, self.store)
        for node in nodes:
            node.config = path

    def _config(self, nodes):
        data = "n{id}/mnt/data" if self.options.get("disks") else "n{id}/data"
        lines = ['cluster = "jepsen"', "workers = 2", "map_mb = 1024", f'data = "{data}"',
                 "insecure_open = true", "request_timeout_ms = 3000",
                 f"disk_reserve_mb = {DISK_RESERVE_MB}"]
        for node in nodes:
            address = net.address(node.number)
            lines.append(f'node {node.number} {{ peer = "{address}:{PEER_PORT}"  '
                         f'client = "{address}:{CLIENT_PORT}" }}')
        lines.append('tls { ca = "pki/ca.pem"  cert = "pki/node{id}.pem"  '
                     'key = "pki/node{id}.key" }')
        # Small limits, so that snapshots and copies of the state are common.
        lines.append("raft { heartbeat_ms = 25  election_timeout_ms = 800  snapshot_mb = 1  "
                     "snapshot_trailing = 64 }")
        return "\n".join(lines) + "\n"

    def execute(self, *command):
        """Returns what it printed. Raises ProgramFailed."""
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False,
                              cwd=self.scratch)
        if done.returncode != 0:
            raise ProgramFailed(done)
        return done.stdout

    async def insist(self, node, verb, *arguments, enough=None):
        """Executes a command of payledgerd at a node, again while it says "try again" and has
        not printed `enough`."""
        deadline = time.monotonic() + TRY_AGAIN_S
        while True:
            try:
                return await asyncio.to_thread(self.execute, *_enter(node), *_command(node, verb),
                                               *arguments)
            except ProgramFailed as failed:
                if failed.status == TRY_AGAIN and enough and enough in failed.output:
                    return failed.output
                if failed.status != TRY_AGAIN or time.monotonic() > deadline:
                    raise
            await asyncio.sleep(0.2)

    def vouch(self, node):
        """Says that a node's files were copied while it was stopped, and that none are missing."""
        self.execute(*_command(node, "moved"))

    def url(self, node):
        return f"ws://{net.address(node.number)}:{CLIENT_PORT}/v1"

    def urls(self):
        return {node.name: self.url(node) for node in self.nodes}

    def by_name(self, name):
        return next(node for node in self.nodes if node.name == name)

    def majority_count(self):
        return len(self.nodes) // 2 + 1

    # ---- processes -----------------------------------------------------------------------------

    def start(self):
        for node in self.nodes:
            self.release(node)
        for node in self.nodes + self.spares:
            node.task = asyncio.ensure_future(self._supervise(node))
            self.tasks.append(node.task)
            self.tasks.append(asyncio.ensure_future(self._watch(node)))

    async def join(self, node):
        """Starts a node that is down with an empty disk, for the others to take it in."""
        shutil.rmtree(node.data, ignore_errors=True)
        await self.insist(node, "join")
        if node in self.spares:
            self.spares.remove(node)
            self.nodes.append(node)
        self.release(node)

    def leave(self, node):
        """The node was removed, and has ended."""
        self.nodes.remove(node)
        self.spares.append(node)

    async def _supervise(self, node):
        while not self.closing:
            await node.wanted.wait()
            if node.held:
                continue
            node.starting = True
            await self._spawn(node)
            node.starting = False
            if node.held:  # a fault came during the start, and could not signal the process
                self.kill(node, "kill")
            status = await node.process.wait()
            pid, node.pid = node.pid, None
            node.paused = False
            self.last_status[node.name] = None
            ended = {"status": status if status >= 0 else None,
                     "signal": -status if status < 0 else None,
                     "last_line": self._last_line(node) if status else None}
            cause = node.cause or self._excuse(node, status)
            self.history.cluster("node-exit", {"node": node.name, "pid": pid, **ended,
                                               "cause": cause})
            node.cause = None
            if status >= 0 and status not in RESTARTED_STATUSES and not node.held:
                node.ended_for_good = status
                node.held = True
                node.wanted.clear()
            elif not node.held:
                await asyncio.sleep(RESTART_S)

    def _excuse(self, node, status):
        """The fault that lets this node end by itself with an exit status, or None."""
        return self.faults_on.get(node.name) if status >= 0 else None

    async def _spawn(self, node):
        preloads = list(self.options.get("preloads", ()))
        variables = dict(self.options.get("environment", {}))
        if node.clock:
            preload, more = node.clock.environment()
            preloads.append(preload)
            variables.update(more)
        if preloads:
            variables["LD_PRELOAD"] = ":".join(preloads)
        node.starts += 1
        with open(self.log_path(node), "ab") as log:
            log.write(f"--- start {node.starts} of {node.name}\n".encode())
            log.flush()
            node.process = await asyncio.create_subprocess_exec(
                *_enter(node), "setpriv", "--pdeathsig", "KILL",
                "env", *(f"{k}={v}" for k, v in variables.items()),
                *_command(node, "start"), stdin=asyncio.subprocess.DEVNULL, stdout=log,
                stderr=log, cwd=node.log_directory, start_new_session=True, preexec_fn=_limits)
        node.pid = node.process.pid
        self.history.cluster("node-start", {"node": node.name, "pid": node.pid})

    def hold(self, node):
        """From now on the supervisor leaves the node down."""
        node.held = True
        node.wanted.clear()

    def release(self, node):
        node.held = False
        node.ended_for_good = None
        node.wanted.set()

    def kill(self, node, cause):
        """kill -9; it stays down until `release`."""
        self.hold(node)
        if node.alive:
            node.cause = cause
            with contextlib.suppress(ProcessLookupError):
                os.kill(node.pid, signal.SIGKILL)

    async def gone(self, node, seconds=5):
        """Waits until the process has ended; returns whether it has."""
        deadline = time.monotonic() + seconds
        while (node.alive or node.starting) and time.monotonic() < deadline:
            await asyncio.sleep(0.01)
        return not (node.alive or node.starting)

    def pause(self, node):
        node.paused = True
        with contextlib.suppress(ProcessLookupError):
            os.kill(node.pid, signal.SIGSTOP)

    def resume(self, node):
        node.paused = False
        if node.alive:
            with contextlib.suppress(ProcessLookupError):
                os.kill(node.pid, signal.SIGCONT)

    def state(self, node):
        """The letter of /proc/PID/stat, or None."""
        try:
            with open(f"/proc/{node.pid}/stat", encoding="utf-8") as file:
                return file.read().rsplit(")", 1)[1].split()[0]
        except OSError:
            return None

    def log_path(self, node):
        return os.path.join(node.log_directory, "node.log")

    def log_size(self, node):
        return os.path.getsize(self.log_path(node))

    def _last_line(self, node):
        with open(self.log_path(node), "rb") as log:
            log.seek(max(0, self.log_size(node) - LAST_LINE_BYTES))
            return log.read().rstrip().rpartition(b"\n")[2].decode("utf-8", "replace")

    def served_since(self, node, mark):
        """Whether the node got so far as to take part, after this position in its log."""
        with open(self.log_path(node), "rb") as log:
            log.seek(mark)
            return SERVING in log.read()

    # ---- status --------------------------------------------------------------------------------

    async def _watch(self, node):
        """Asks the node for its status, again and again, into the history."""
        link, turn = None, 0
        while not self.closing:
            begin = time.monotonic()
            try:
                if link is None:
                    link = await Link.open(self.url(node), 0.5)
                reply = await link.call("cluster.status", {}, 0.5)
                self._take_status(node, reply)
                turn += 1
                if turn % DIGEST_EVERY == 0:
                    reply = await link.call("ledger.digest", {"stale": True}, 0.5)
                    if "result" in reply:
                        self.history.cluster("digest", {
                            "node": node.name, "seq": reply["result"]["seq"],
                            "digest": reply["result"]["digest"]})
            except (Lost, *ERRORS):
                self.last_status[node.name] = None
                self.history.cluster("status", {"node": node.name, "ok": False})
                if link is not None:
                    await link.close()
                    link = None
            await asyncio.sleep(max(0.02, STATUS_EVERY_S - (time.monotonic() - begin)))
        if link is not None:
            await link.close()

    def _take_status(self, node, reply):
        result = reply.get("result")
        if result is None:
            self.last_status[node.name] = None
            self.history.cluster("status", {"node": node.name, "ok": False})
            return
        rows = []
        for row in result["nodes"]:
            row = {name: row[name] for name in STATUS_FIELDS if row.get(name) is not None}
            rows.append({**row, "id": f"n{row['id']}"})
        leader = result["leader"]
        value = {"node": node.name, "ok": True, "term": result["term"],
                 "leader": None if leader is None else f"n{leader}", "nodes": rows,
                 "ready": result.get("ready"), "counters": result["counters"]}
        self.last_status[node.name] = value
        self.seqs_seen.update(row["seq"] for row in rows if row.get("digest") and "seq" in row)
        self.history.cluster("status", value)

    def leader(self):
        """(name, term) of the newest leader that says so itself; (None, highest term)."""
        best, term = None, 0
        for name, status in self.last_status.items():
            if status is None:
                continue
            if status["leader"] == name and status["term"] >= term:
                best = name
            term = max(term, status["term"])
        return best, term

    @property
    def lasting(self):
        """The nodes that did not refuse to go on for ever, as one whose files are damaged does."""
        return [node for node in self.nodes if node.ended_for_good is None]

    def own_row(self, node):
        status = self.last_status.get(node.name)
        if status is None:
            return None
        return next((row for row in status["nodes"] if row["id"] == node.name), None)

    def voters(self, node):
        """The names of those that vote, as this node knows."""
        status = self.last_status.get(node.name) or {"nodes": ()}
        return {row["id"] for row in status["nodes"] if row["votes"]}

    async def wait_ready(self, seconds):
        """Waits until one leads and every lasting node is ready; returns whether that came."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            statuses = [self.last_status.get(node.name) for node in self.lasting]
            if statuses and all(s and s["ready"] for s in statuses) \
                    and len({s["leader"] for s in statuses}) == 1 and statuses[0]["leader"]:
                return True
            await asyncio.sleep(0.05)
        return False

    def equal(self):
        """Whether all lasting nodes show the same seq and digest now."""
        rows = [self.own_row(node) for node in self.lasting]
        return all(rows) and len({(row.get("seq"), row.get("digest")) for row in rows}) == 1

    # ---- end -----------------------------------------------------------------------------------

    async def terminate(self, nodes):
        """SIGTERM for those that run, which stay down: an orderly end is judged too."""
        for node in nodes:
            self.hold(node)
            self.resume(node)
            if node.alive:
                node.cause = "stop"
                with contextlib.suppress(ProcessLookupError):
                    os.kill(node.pid, signal.SIGTERM)
        for node in nodes:
            if not await self.gone(node, 8):
                self.history.cluster("problem", f"{node.name} did not end within 8 s of SIGTERM")
                self.kill(node, "kill")
                await self.gone(node)

    async def close(self):
        self.closing = True
        for node in self.nodes:
            self.kill(node, "kill")
        for node in self.nodes:
            await self.gone(node)
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)
        for node in self.nodes + self.spares:
            if node.disk:
                node.disk.close()
            if node.clock:
                node.clock.close()
        if self.network:
            self.network.close()
        self._keep_program()
        shutil.rmtree(self.scratch, ignore_errors=True)

    def _keep_program(self):
        """Beside a core file, the program that left it."""
        if any(name.startswith("core") for node in self.nodes
               for name in os.listdir(node.log_directory)):
            shutil.copy2(os.path.join(self.build, "payledgerd"), self.store)


def _enter(node):
    return "nsenter", f"--net=/run/netns/{node.name}"


def _command(node, verb):
    return node.program, verb, "--config", node.config, "--node", str(node.number)


def _limits():
    # sudo can set the hard limit to 0, and root in a container may not raise it.
    with contextlib.suppress(ValueError):
        resource.setrlimit(resource.RLIMIT_CORE, (CORE_BYTES_MAX, CORE_BYTES_MAX))
