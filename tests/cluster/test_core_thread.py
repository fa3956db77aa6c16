"""The core thread runs Raft's timers, so it must not wait for the disk while a leader is in office.
docs/internals/architecture.md lists the exceptions."""
import re
import subprocess
from datetime import datetime
from pathlib import Path

from book import Book
from cluster import slow, wait_until
from harness import case, require_program
from preload import preloaded

REAL_TIMEOUTS = True

# Every call that takes a path, and those that flush, allocate or list by descriptor.
DISK_CALLS = ("%file,fsync,fdatasync,sync_file_range,syncfs,sync,msync,fallocate,ftruncate,fstatfs,"
              "getdents64,pread64,pwrite64,preadv,pwritev,flock,io_destroy,nanosleep,"
              "clock_nanosleep,wait4")
SNAPSHOTS = "payledger_snapshots_taken_total"
PATIENT = f"election_timeout_ms = {int(slow(2000))}"  # an election flushes the term and the vote


async def snapshots_pass(cluster, client, book, count):
    wanted = {number: await cluster.metric_sum(SNAPSHOTS, [number]) + count
              for number in cluster.nodes}

    async def taken():
        await book.customer(client, 5)
        return all([await cluster.metric_sum(SNAPSHOTS, [number]) >= least
                    for number, least in wanted.items()])
    await wait_until("snapshots on all nodes", 30, taken)


def marker(cluster, number):
    return Path(cluster.data_dir(number), "agreed").read_bytes()


@case(90, sanitized=False)
async def it_touches_no_file_under_load_or_in_a_pause(run):
    cluster = await run.started(raft=f"snapshot_seconds = 4  {PATIENT}")
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    await snapshots_pass(cluster, client, book, 1)
    trace = Path(cluster.dir, "trace")
    # Without --follow-forks, strace watches only the main thread, which is the core thread.
    with subprocess.Popen(
            [require_program("strace", "strace"), f"--trace={DISK_CALLS}", "--decode-fds=path",
             f"--output={trace}",
             *(f"--attach={node.process.pid}" for node in cluster.nodes.values())],
            stderr=subprocess.PIPE, text=True) as strace:
        try:
            for _ in cluster.nodes:
                assert "attached" in strace.stderr.readline()
            await snapshots_pass(cluster, client, book, 1)
            before = {number: marker(cluster, number) for number in cluster.nodes}
            await book.customer(client, 5)
            cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", "backup",
                           check=True)

            async def stored():
                return all(marker(cluster, number) != old for number, old in before.items())
            await wait_until("the agreed position to be stored in a pause", 30, stored)
            await snapshots_pass(cluster, client, book, 1)
        finally:
            strace.terminate()
    calls = sorted(set(re.findall(r"^\d+ +(\w+\(.*)", trace.read_text(), re.MULTILINE)))
    # On a busy machine, strace can make the leader so slow that it transfers leadership.
    if any("too slow to lead" in cluster.log_text(number) for number in cluster.nodes):
        run.note("the leader was too slow, so term and vote were flushed")
        calls = [call for call in calls if not re.search(r"raft/(metadata|owner)", call)]
    assert not calls, "\n".join(call[:150] for call in calls[:30])


@case(90, sanitized=False)
async def a_slow_marker_delays_the_snapshot_and_nothing_else(run):
    """The log may lose its beginning only after the marker file names the snapshot's position."""
    cluster = run.cluster(raft=f"snapshot_seconds = 1  {PATIENT}")
    cluster.format()
    gate = Path(cluster.dir, "gate")
    cluster.start(env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/stalled_sync.c"),
                       "PAYLEDGER_TEST_STALL": "agreed.tmp", "PAYLEDGER_TEST_WHILE": str(gate)})
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    term = (await client.call("ledger.info"))["term"]
    gate.touch()
    try:
        async def stalled():
            await book.customer(client)
            return all("stalled" in cluster.log_text(one).splitlines() for one in cluster.nodes)
        await wait_until("all nodes to wait for the flush", 20, stalled)
        taken = await cluster.metric_sum(SNAPSHOTS)
        begin = (await client.call("ledger.info"))["time"]

        async def three_seconds_pass():
            await book.customer(client, 5)
            return seconds((await client.call("ledger.info"))["time"]) - seconds(begin) >= 3
        await wait_until("three intervals of snapshots", 20, three_seconds_pass)
        assert await cluster.metric_sum(SNAPSHOTS) == taken
        assert (await client.call("ledger.info"))["term"] == term
    finally:
        gate.unlink()
    await snapshots_pass(cluster, client, book, 1)


def seconds(time):
    return datetime.fromisoformat(time[:26]).timestamp()
