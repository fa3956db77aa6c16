"""`payledgerd rebuild` beside a running node, the switch at its next start, and the conversion."""
import asyncio
import contextlib
import fcntl
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess

from book import Book, check_cluster, posted
from client import payment
from cluster import patient, wait_until
from corruption import flip_text, rest
from harness import case
from preload import preloaded
from raft_files import Ledger
from releases import DATA, SECOND, THIRD, TRY_AGAIN, daemon, release_build

DISK = 74
SWITCHED = "switched to the rebuilt ledger"
PAD = {"pad": "x" * 3900}
PIECE_PAYMENTS = 4500  # with PAD, their records exceed one piece of 16 MiB


class Single:
    """A cluster of one node, and an account that gets 1 with each payment."""

    def __init__(self, run, build=None):
        self.run = run
        self.cluster = run.cluster(nodes=1)
        self.cluster.build = build or run.build
        self.cluster.format()
        self.cluster.build = run.build
        self.build = build
        self.data = pathlib.Path(self.cluster.data_dir(1))
        self.next = self.data / "ledger.next"
        self.book = self.account = self.client = None
        self.paid = 0

    async def start(self):
        """Checks the balance, and returns what the start logged."""
        is_first = self.book is None
        begin = 0 if is_first else len(self.cluster.log_text(1))
        self.cluster.start(1, build=self.build if is_first else None)
        self.client = await self.run.client(self.cluster, await self.cluster.wait_leader(30))
        if is_first:
            self.book = await Book.make(self.client)
            self.account = await self.book.customer(self.client)
        assert await posted(self.client, self.account) == self.paid
        return self.cluster.log_text(1)[begin:]

    async def restart(self):
        await rest(self.cluster, 1)
        return await self.start()

    async def pay(self, count, **more):
        """Returns when the ledger's file has the payments."""
        for done in range(0, count, 250):
            items = [payment(self.book.bank, self.account, 1, **more)
                     for _ in range(min(250, count - done))]
            reply = await self.client.settled("payment.batch",
                                              {"mode": "independent", "items": items})
        self.paid += count
        last = reply["results"][-1]["result"]
        await self.client.call("payment.list",
                               {"account": self.account, "limit": 1, "min_seq": last["seq"]})
        return last

    async def rebuild(self, *more, status=0):
        return await asyncio.to_thread(daemon, self.cluster, "rebuild", *more, status=status)

    def inode(self, directory="ledger"):
        return (self.data / directory / "data.mdb").stat().st_ino


@contextlib.contextmanager
def locked(directory):
    """Holds the lock of a running `rebuild`."""
    descriptor = os.open(directory, os.O_RDONLY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    yield
    os.close(descriptor)


async def paying(run, build=None, count=20):
    node = Single(run, build)
    await node.start()
    await node.pay(count)
    return node


def done_of(log):
    """The journal records of a conversion: how many it found done, and how many there are."""
    total, done = re.search(r"from its (\d+) journal records, of which (\d+) are", log).groups()
    return int(done), int(total)


@case(90)
async def an_upgrade_replays_only_the_newer_records(run):
    for release in (SECOND, THIRD):
        ledger = Ledger.of_case(run, f"seven_more_{release}", 1)
        cluster, data = ledger.cluster, pathlib.Path(ledger.cluster.data_dir(1))
        seq = int(re.search(r"is ready: seq (\d+)", daemon(cluster, "rebuild")).group(1))
        rebuilt = (data / "ledger.next/data.mdb").stat().st_ino
        # The old release has run on, and has ignored ledger.next/.
        later = pathlib.Path(cluster.dir, "later", "node1")
        (data / "ledger.next").rename(later / "ledger.next")
        shutil.rmtree(data)
        later.rename(data)
        cluster.vouch(1, check=True)

        with locked(data / "ledger.next"):
            assert "in use by" in daemon(cluster, "start", status=TRY_AGAIN)
        cluster.start()
        await ledger.check()
        assert done_of(cluster.log_text(1)) == (seq, seq + 7) and seq > 20
        assert (data / "ledger/data.mdb").stat().st_ino == rebuilt
        assert not (data / "ledger.next").exists()
        await check_cluster(cluster)


@case(60)
async def a_run_continues_the_last_one_and_excludes_others(run):
    node = await paying(run)
    for leftover in ("raft.old", "ledger.kept-7", "raft/stale-open-1"):
        (node.data / leftover).mkdir()
    said = await node.rebuild()
    assert re.findall(r"erased metadata.*node1/(.*)", said) == [
        "ledger.kept-7", "raft.old", "raft/stale-open-1"], said
    (node.data / "raft/stale-open-1").rmdir()
    with open(node.next / "data.mdb", "rb") as first:  # while open, its inode is not reused
        last = await node.pay(5)
        assert f"is ready: seq {last['seq']}," in await node.rebuild()
        assert node.inode("ledger.next") == os.fstat(first.fileno()).st_ino
        assert f"erased up to seq {last['seq']};" in await node.rebuild("--fresh")
        assert node.inode("ledger.next") != os.fstat(first.fileno()).st_ino

    old, rebuilt = node.inode(), node.inode("ledger.next")
    with locked(node.next):
        assert "in use by" in await node.rebuild("--fresh", status=TRY_AGAIN)
        assert "ledger.next is left alone" in await node.restart()
    assert (node.inode(), node.inode("ledger.next")) == (old, rebuilt)
    await node.pay(3)
    assert SWITCHED in await node.restart()
    assert node.inode() == rebuilt and not node.next.exists()
    assert sorted(os.listdir(node.data / "ledger")) == ["data.mdb", "lock.mdb"]


@case(60)
async def a_fresh_rebuild_leaves_no_erased_text_and_a_later_erasure_is_reported(run):
    node = await paying(run)
    early, late = [await node.pay(1, metadata={"name": name}) for name in ("Early Ann", "Late Bo")]
    await node.rebuild()  # with both texts

    async def erase(record):
        return await node.client.call("metadata.erase",
                                      {"record": record["seq"], "record_time": record["time"]})

    def stored():
        return b"".join(path.read_bytes() for path in node.data.glob("ledger*/*"))
    erased = await erase(early)
    assert b"Early Ann" in stored()
    assert f"erased up to seq {erased['seq']};" in await node.rebuild("--fresh")
    erased = await erase(late)
    assert f"erased after the rebuild, at seq {erased['seq']}:" in await node.restart()
    assert b"Early Ann" not in stored()
    assert (await node.client.call("payment.get", {"id": late["id"]}))["metadata_erased"]

    await node.rebuild("--fresh")
    log = await node.restart()
    assert SWITCHED in log and "erased after" not in log and b"Late Bo" not in stored()


@case(90)
async def a_foreign_or_corrupt_rebuild_is_never_used(run):
    node, other = await paying(run), await paying(run, count=5)
    await other.rebuild()
    own = node.inode()
    shutil.copytree(other.next, node.next)
    assert "ledger.next is deleted" in await node.restart()

    await node.rebuild()
    flip_text(node.next / "data.mdb", node.account.encode())
    assert "ledger.next is deleted" in await node.restart()

    await node.rebuild()
    await rest(node.cluster, 1)
    os.truncate(node.next / "data.mdb", 3 * 4096)
    assert "ledger.next, which may be corrupt" in daemon(node.cluster, "start", status=DISK)
    assert "ledger.next is deleted" in await node.start()
    assert node.inode() == own and not node.next.exists()

    # As after a state transfer that replaced the history, with a longer and with a shorter one.
    await node.rebuild()
    node.next.rename(node.data / "longer")
    other.next.rename(node.next)
    (node.data / "longer").rename(other.next)
    for one in (node, other):
        await one.rebuild()
        assert SWITCHED in await one.restart()

    await rest(node.cluster, 1)
    flip_text(node.data / "ledger/data.mdb", node.account.encode())
    assert "cannot rebuild the ledger" in await node.rebuild(status=DATA)
    assert not node.next.exists()
    node.cluster.declare_damage(1, "table=account")


@case(60)
async def it_leaves_the_node_its_disk_reserve(run):
    node = await paying(run)
    free_mb = shutil.disk_usage(node.data).free >> 20
    node.cluster.top = f"disk_reserve_mb = {min(free_mb * 3 // 4, 1 << 20)}"
    node.cluster.write_config()
    assert "not enough disk space" in await node.rebuild(status=DISK)
    assert not node.next.exists()
    await node.pay(1)


@case(120)
async def an_interrupted_conversion_resumes_and_shows_its_progress(run):
    node = await paying(run, release_build(THIRD))
    await node.pay(PIECE_PAYMENTS + 600, metadata=PAD)
    cluster = node.cluster
    await rest(cluster, 1)
    # Two flushes create the file. The next two make the first piece durable.
    cluster.start(1, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/kill_after.c"),
                          "PAYLEDGER_TEST_UNDER": os.path.realpath(node.data),
                          "PAYLEDGER_TEST_TRACE": os.path.join(cluster.dir, "trace"),
                          "PAYLEDGER_TEST_KILL_AFTER": "write ledger.next/data.mdb",
                          "PAYLEDGER_TEST_KILL_COUNT": "4"})
    assert await cluster.wait_exit(1, 30) == -signal.SIGKILL

    cluster.start(1, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/stalled_sync.c"),
                          "PAYLEDGER_TEST_STALL": "ledger.next/"})

    async def shows():
        return re.search(rb"at seq \d+ of \d+", cluster.http(1, "GET", "/readyz")[2])
    await wait_until("/readyz to show the progress", 20, shows)
    cluster.kill(1)
    done, total = done_of(await node.start())
    assert total // 2 < done < total and not node.next.exists()

    async def is_freed():
        """A thread closes the replaced file, because it is large."""
        with contextlib.suppress(FileNotFoundError):
            return not any("data.mdb (deleted)" in os.readlink(link) for link in pathlib.Path(
                f"/proc/{cluster.nodes[1].process.pid}/fd").iterdir())
    await wait_until("the replaced ledger's space", 20, is_freed)


def on_terminal(cluster, *words):
    """Returns what the command printed, and what it drew on a terminal as standard error."""
    ours, theirs = pty.openpty()
    done = subprocess.run(
        [os.path.join(cluster.build, "payledgerd"), *words, "--config", cluster.config, "--node",
         "1"], cwd=cluster.dir, stdout=subprocess.PIPE, stderr=theirs, text=True,
        timeout=patient(30), check=True)
    os.close(theirs)
    drawn = b""
    with contextlib.suppress(OSError):  # a terminal delivers its text in pieces, and ends with EIO
        while piece := os.read(ours, 4096):
            drawn += piece
    os.close(ours)
    return done.stdout, re.sub(rb".* is in memory .*\n", b"", drawn)  # where /tmp is a tmpfs


@case(60)
async def only_a_terminal_shows_progress(run):
    node = await paying(run, count=600)
    line = rb"(\rrebuilding the ledger: \d+%[^\r]*)+\r +\r"
    printed, drawn = on_terminal(node.cluster, "rebuild", "--fresh")
    assert re.fullmatch(line, drawn), drawn
    assert await node.rebuild("--fresh") == printed

    await rest(node.cluster, 1)
    survivor = node.data.rename(node.data.with_name("survivor"))
    _, drawn = on_terminal(node.cluster, "restore", "--from", survivor, "--accept-loss")
    assert re.fullmatch(line, drawn), drawn
