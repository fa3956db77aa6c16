"""One node's machine: its disk, boot id, clock, process and log."""

import asyncio
import contextlib
import copy
import ctypes
import json
import os
import random
import signal
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any

from .. import net, tools
from ..clock import Clock
from . import files
from .checks import Failure
from .disk import Disk

PEER_PORT, CLIENT_PORT = 7100, 7200
DISK_BYTES = 512 << 20
BAD_DATA, TRY_AGAIN = 65, 75
CALL_S = 2.0
COMMAND_S = 120
POLL_S = 0.05
FREEZE_POLL_S = 0.002
CLONE_NEWNS, MS_REMOUNT, MS_BIND = 0x20000, 32, 4096
MUTANT_PRELOADS = os.environ.get("JEPSEN_PRELOADS", "").split()  # names in jepsen/tools
LIBC = ctypes.CDLL(None, use_errno=True)

Json = dict[str, Any]


def _checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


class Machine:
    def __init__(self, number: int, store: Path, scratch: Path, program: Path, clock: bool) -> None:
        self.number, self.program = number, program
        self.peer_port, self.client_port = PEER_PORT, CLIENT_PORT
        self.name = f"n{number}"
        self.host = number  # its place in the network
        self.clock = Clock(scratch / f"clock{number}") if clock else None
        self._store, self._scratch = store, scratch
        self._generation = 0
        self._equip()

    def _equip(self) -> None:
        self._generation += 1
        home = self._scratch / f"{self}.{self._generation}"
        self.config, self.boot_id = home / "cluster.conf", home / "boot_id"
        self.data = home / "disk" / "data"
        self.other_data = self.data.with_name("other")  # the other disk of a move
        self.raft = self.data / "raft"
        self.ledger = self.data / "ledger" / "data.mdb"
        self.data.parent.mkdir(parents=True)
        self._mount(0, DISK_BYTES)
        self.disk = Disk(self.data.parent, home / "flushed")
        self.has_voted = False  # with this disk
        self.commands: list[subprocess.Popen[bytes]] = []
        self.listed_at_start = 0  # the nodes in its configuration when the process began
        # What the process has logged:
        self.is_restricted = False  # it votes only for a log that reaches a safe end
        self.is_removed = False
        self.needs_restart = False  # to apply its configuration
        self.process: subprocess.Popen[bytes] | None = None
        self.stopping = False
        self.paused = False
        self.start_at = 0.0  # the earliest time for the next start
        self.log_path = self._store / f"{home.name}.log"
        self.log = self.log_path.open("ab", buffering=0)
        self._reader = self.log_path.open("rb", buffering=0)
        self._unread = b""
        self.last_line = ""
        self._boot()

    def __repr__(self) -> str:
        return self.name

    def renew(self) -> "Machine":
        """Becomes an empty machine. Returns the former one, with the disk and the processes."""
        former = copy.copy(self)
        former.name, former.clock = self.log_path.stem, None
        self._equip()
        return former

    def stored(self) -> bytes:
        """The bytes of its log and ledger."""
        with self.frozen():
            return files.stored(self.raft, self.ledger)

    def _mount(self, flags: int, size: int) -> None:
        _checked(LIBC.mount(b"tmpfs", bytes(self.data.parent), b"tmpfs", flags,
                            b"size=%d" % size))

    def limit_disk(self, free: int | None) -> None:
        """Leaves so many bytes free, or plenty."""
        with self.frozen():
            disk = os.statvfs(self.disk.root)
            used = (disk.f_blocks - disk.f_bfree) * disk.f_frsize
            self._mount(MS_REMOUNT, DISK_BYTES if free is None else used + free)

    def _boot(self) -> None:
        self.boot_id.write_text(f"{uuid.uuid4()}\n")

    def end_all(self) -> None:
        """Kills the node, the commands that run beside it, and their children."""
        for process in filter(None, (self.process, *self.commands)):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self.process, self.commands = None, []

    def cut_power(self, rng: random.Random) -> list[str]:
        """Returns what the disk has lost."""
        self.end_all()
        self._boot()
        disk = os.statvfs(self.disk.root)
        self._mount(MS_REMOUNT, DISK_BYTES)
        lost = self.disk.lose_unflushed(self.data, rng)
        if disk.f_blocks * disk.f_frsize != DISK_BYTES:
            self.limit_disk(disk.f_bfree * disk.f_frsize)
        return lost

    def change_ports(self) -> None:
        self.peer_port += 1
        self.client_port += 1

    def _enter(self) -> None:
        _checked(LIBC.setns(os.open(f"/run/netns/n{self.host}", os.O_RDONLY), net.CLONE_NEWNET))
        _checked(LIBC.unshare(CLONE_NEWNS))
        _checked(LIBC.mount(bytes(self.boot_id), b"/proc/sys/kernel/random/boot_id", None,
                            MS_BIND, None))

    def _spawn(self, output: IO[bytes] | int, *arguments: object) -> "subprocess.Popen[bytes]":
        environment = os.environ | self.disk.environment
        preloads = [*map(tools.preload, MUTANT_PRELOADS), environment["LD_PRELOAD"]]
        if self.clock:
            preload, variables = self.clock.environment()
            environment |= variables
            preloads.append(preload)
        environment["LD_PRELOAD"] = " ".join(preloads)
        return subprocess.Popen([self.program, *map(str, arguments), "--node", str(self.number)],
                                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
                                env=environment, preexec_fn=self._enter, start_new_session=True)

    def start(self) -> None:
        self.listed_at_start = self.config.read_text().count("peer =")
        self.process = self._spawn(self.log, "start", "--config", self.config)
        self.stopping = self.paused = False
        self.is_restricted = self.is_removed = self.needs_restart = False

    async def command(self, verb: str, *more: object,
                      config: Path | None = None) -> tuple[int, str]:
        """Runs payledgerd beside the node. Returns its exit status and output.

        After a power cut, the status is the one that asks for another attempt."""
        process = self._spawn(subprocess.PIPE, verb, "--config", config or self.config, *more)
        self.commands.append(process)
        for _ in range(int(COMMAND_S / POLL_S)):
            await asyncio.sleep(POLL_S)
            if process not in self.commands:
                return TRY_AGAIN, "the machine was switched off"
            if process.poll() is not None:
                self.commands.remove(process)
                return process.returncode, process.communicate()[0].decode(errors="replace").strip()
        process.kill()
        raise Failure("hung-command", f"{verb} on {self} did not end within {COMMAND_S} s")

    async def require(self, verb: str, *more: object) -> str:
        status, output = await self.command(verb, *more)
        if status != 0:
            raise Failure(f"{verb}-failed", f"on {self}, with status {status}: {output}")
        return output

    def kill(self) -> None:
        """The process does nothing more, but `reap` must follow before its files are touched."""
        if self.process:
            self.process.kill()

    def reap(self) -> None:
        if self.process:
            self.process.wait()
            self.process = None

    def stop(self) -> None:
        if self.process and not self.stopping:
            self.stopping = True
            self.process.terminate()

    def reload(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGHUP)

    def pause(self, paused: bool) -> None:
        if self.process and paused != self.paused:
            self.paused = paused
            self.process.send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Keeps the node from writing for a moment."""
        was_paused = self.paused
        self.pause(True)
        while self.process and self.process.poll() is None and not os.waitid(
                os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT | os.WNOHANG):
            time.sleep(FREEZE_POLL_S)
            self.process.send_signal(signal.SIGSTOP)  # a node's own restart can cancel a stop
        try:
            yield
        finally:
            self.pause(was_paused)

    def new_lines(self) -> list[str]:
        *whole, self._unread = (self._unread + self._reader.read()).split(b"\n")
        lines = [line.decode(errors="replace") for line in whole]
        self.last_line = lines[-1] if lines else self.last_line
        return lines

    async def call(self, method: str, params: Json | None = None, seconds: float = CALL_S) -> Json:
        """The JSON-RPC response, or {} if none came."""
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params or {}})
        host, port = net.address(self.host), self.client_port
        try:
            async with asyncio.timeout(seconds):
                reader, writer = await asyncio.open_connection(host, port)
                with contextlib.closing(writer):
                    writer.write(f"POST /v1 HTTP/1.1\r\nHost: {host}:{port}\r\n"
                                 "Connection: close\r\nContent-Type: application/json\r\n"
                                 f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
                    return dict(json.loads((await reader.read()).partition(b"\r\n\r\n")[2]))
        except (OSError, ValueError):
            return {}

    async def result(self, method: str, params: Json | None = None) -> Json:
        return dict((await self.call(method, params)).get("result", {}))
