"""Damage to log entries that the ledger has applied costs neither vote nor service."""
import contextlib
import os
import pathlib

import backups
from book import posted
from client import payment
from cluster import wait_until
from harness import case
from preload import preloaded
from raft_files import (SECTOR, Ledger, batches, closed_segments, flip, newest_snapshot,
                        open_segment, overwrite, raft_dir)
from state_transfer import prepared

REAL_TIMEOUTS = True

REPAIRED = "repaired the log"


@case(60)
async def closed_segments_are_repaired_at_a_common_restart(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await ledger.stop()
    flip(closed_segments(cluster, 1)[0], 50)  # the only entry that names the members
    segment = closed_segments(cluster, 2)[1]
    flip(segment, batches(segment)[4][1] + 20)
    os.truncate(closed_segments(cluster, 3)[0], 0)
    cluster.start()
    await ledger.check()
    assert all(REPAIRED in cluster.log_text(number) for number in cluster.nodes)


async def ledger_written(cluster, number):
    async def written():  # a backup is complete only when the ledger's file has everything
        done = cluster.daemon("backup", "--config", cluster.config, "--node", str(number), "--to",
                              os.path.join(cluster.dir, f"backup{number}"))
        return done.returncode == 0
    await wait_until("the ledger's file to have the payments", 20, written)


@case(60)
async def open_segments_are_repaired_after_a_crash(run):
    """Each node has entries behind the damage that only its log holds."""
    ledger = await Ledger.start(run, 20)
    cluster = ledger.cluster
    for number in cluster.nodes:
        await ledger_written(cluster, number)
    await ledger.pay(3)
    cluster.kill(*cluster.nodes)
    one, two, three = (open_segment(cluster, number) for number in cluster.nodes)
    flip(one, batches(one)[5][1] + 20)
    flip(two, batches(two)[5][0] + 8)  # the number of entries in the batch
    overwrite(three, 2 * SECTOR, bytes(SECTOR))
    cluster.start()
    await ledger.check()
    assert all(REPAIRED in cluster.log_text(number) for number in cluster.nodes)


@case(60, sanitized=False)
async def a_repair_survives_a_power_cut(run):
    """A kill leaves the ledger's last commit unflushed, and the repair's snapshot relies on it.
    Node 3 lacks those payments, and node 2 stays away."""
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await ledger.stop(3, 1)
    images, pins = pathlib.Path(cluster.dir, "flushed"), pathlib.Path(cluster.dir, "pins")
    images.mkdir()
    pins.mkdir()
    file = pathlib.Path(cluster.data_dir(1), "ledger/data.mdb")
    on_disk = images / str(file.stat().st_ino)  # flushed.c renews it at each flush
    on_disk.write_bytes(file.read_bytes())
    cluster.start(1)
    await ledger.pay(5)
    await ledger_written(cluster, 1)
    cluster.kill(1, 2)
    segment = closed_segments(cluster, 1)[1]
    flip(segment, batches(segment)[4][1] + 20)
    cluster.start(1, env={"LD_PRELOAD": preloaded(run, cluster, "jepsen/tools/flushed.c"),
                          "JEPSEN_FLUSHED": str(images), "JEPSEN_PINS": str(pins)})
    await ledger.logged(1, REPAIRED)
    cluster.kill(1)
    file.write_bytes(on_disk.read_bytes())
    cluster.start(1, 3)
    await ledger.check()


@case(60, real_timeouts=False)
async def the_offline_tools_repair_what_a_start_repairs(run):
    """The survivor's ledger has 30 payments, and its log has 15 more behind a corrupt entry."""
    ledger = await Ledger.start(run, 30, nodes=1)
    cluster = ledger.cluster
    await ledger.stop()
    file = pathlib.Path(cluster.data_dir(1), "ledger/data.mdb")
    before = file.read_bytes()
    cluster.start()
    await ledger.pay(15)
    cluster.kill(1)
    file.write_bytes(before)
    segment = closed_segments(cluster, 1)[1]
    flip(segment, batches(segment)[4][1] + 20)
    files = {path: path.read_bytes() for path in raft_dir(cluster, 1).iterdir()}
    done = cluster.daemon("check", "--config", cluster.config, "--node", "1")
    assert done.returncode == 65 and "log end" in done.stdout and "repair it" in done.stderr, done
    cluster.vouch(1, check=True)
    other = backups.prepared(run, nodes=1)
    other.daemon("restore", "--config", other.config, "--node", "1", "--from", cluster.data_dir(1),
                 "--accept-loss", check=True)
    assert files == {path: path.read_bytes() for path in raft_dir(cluster, 1).iterdir()}
    other.start()
    assert await posted(await run.client(other, await other.wait_leader()), ledger.account) == 45
    cluster.start()
    await ledger.check()


@case(60)
async def a_log_of_the_third_release_is_repaired(run):
    ledger = Ledger.of_case(run, "closed_log", 1)
    segment = closed_segments(ledger.cluster, 1)[1]
    flip(segment, batches(segment)[4][1] + 20)
    ledger.cluster.start()
    await ledger.check()


async def with_snapshots(run):
    ledger = await Ledger.start(run, 1, raft="snapshot_mb = 1")
    cluster = ledger.cluster
    client = await run.client(cluster, await cluster.wait_leader())
    items = [payment(ledger.book.bank, ledger.account, 1, metadata={"pad": "x" * 3000})
             for _ in range(400)]
    await client.settled("payment.batch", {"mode": "independent", "items": items}, 60)
    ledger.paid += len(items)

    async def taken():
        return all(newest_snapshot(cluster, number) for number in cluster.nodes)
    await wait_until("a snapshot on every node", 20, taken)
    return ledger


@case(90)
async def running_nodes_repair_segments_and_snapshots(run):
    ledger = await with_snapshots(run)
    cluster = ledger.cluster
    flip(newest_snapshot(cluster, 1), 30)
    flip(raft_dir(cluster, 2) / (newest_snapshot(cluster, 2).name + ".meta"), 40)
    newest_snapshot(cluster, 3).unlink()
    for number in cluster.nodes:
        await ledger.logged(number, "repaired the corrupt or missing snapshot")
    flip(closed_segments(cluster, 1)[-1], 500)
    closed_segments(cluster, 2)[-1].unlink()
    await ledger.logged(1, REPAIRED)
    await ledger.logged(2, REPAIRED)
    await ledger.pay(2)
    await ledger.stop(3)
    cluster.start(3)  # this closes a segment that no snapshot covers
    await cluster.wait_leader()
    flip(closed_segments(cluster, 3)[-1], 100)
    await ledger.logged(3, REPAIRED)
    await ledger.check()
    await ledger.stop()
    for number in cluster.nodes:
        cluster.daemon("check", "--config", cluster.config, "--node", str(number), check=True)


@case(60)
async def snapshots_are_repaired_at_a_start(run):
    ledger = await with_snapshots(run)
    cluster = ledger.cluster
    await ledger.stop()
    flip(newest_snapshot(cluster, 1), 30)
    os.truncate(newest_snapshot(cluster, 2), 0)
    for path in raft_dir(cluster, 3).glob("snapshot-*.meta"):
        os.truncate(path, 0)
    cluster.start()
    await ledger.check()
    assert all("repaired the corrupt snapshot" in cluster.log_text(n) for n in cluster.nodes)


@case(90)
async def a_leader_sends_a_snapshot_whose_file_is_corrupt(run):
    cluster, leader, down, _, _ = await prepared(run, 3)
    cluster.start(down)

    async def has_ended():  # the leader repairs the file every second
        for path in raft_dir(cluster, leader).glob("snapshot-*.meta"):
            with contextlib.suppress(FileNotFoundError):
                overwrite(path, 40, b"corrupt")
        return not cluster.nodes[leader].alive() or "offers the state" in cluster.log_text(down)
    await wait_until("the follower to get the snapshot", 30, has_ended, 0.02)

    async def is_repaired():
        return b"corrupt" not in newest_snapshot(cluster, leader).with_suffix(".meta").read_bytes()
    await wait_until("the leader to repair the file", 30, is_repaired)
    cluster.check_no_crash()
    await cluster.wait_equal(40)
