"""One read fails during a start. The node goes on or exits with status 74, which allows a restart.
It neither takes the failure for corruption nor skips the detection of a copy."""
import asyncio
import itertools
import os
import pathlib
import random
import re
import shutil

from book import posted
from cluster import wait_until
from exit_statuses import DATA_STATUS
from harness import case
from preload import preloaded
from raft_files import DISK_STATUS, Ledger, newest_snapshot
from rollback import put_back

REAL_TIMEOUTS = True

MARKERS = {"needs-state", "copy-index", "log-index"}


async def start_failing(cluster, library, prefix, number, outcome):
    """Starts node 1, and waits until it exits or logs the outcome. Returns the name of the file
    whose read failed, or None if the start has fewer reads, and the log of this start."""
    begin, node = len(cluster.log_text(1)), cluster.nodes[1]
    cluster.start(1, env={"LD_PRELOAD": library, "PAYLEDGER_TEST_READ": str(number),
                          "PAYLEDGER_TEST_PATH": os.path.realpath(prefix)})

    async def settled():
        return not node.alive() or re.search(outcome, cluster.log_text(1)[begin:])
    await wait_until(f"the start in which read {number} fails", 20, settled, 0.01)
    cluster.kill(1)
    log = cluster.log_text(1)[begin:]
    assert re.search(outcome, log) or node.process.returncode == DISK_STATUS, \
        f"status {node.process.returncode} after read {number} failed:\n{log}"
    failed = re.search(r"failed read of (.*)", log)
    return failed and os.path.basename(failed[1]), log


def restore(saved, data):
    """The file `identity` stays, so that the directory is no copy."""
    os.rename(f"{data}/identity", f"{saved}.identity")
    put_back(saved, data)
    os.rename(f"{saved}.identity", f"{data}/identity")


@case(300)
async def no_failed_read_loses_a_payment_or_forbids_a_restart(run):
    """A single node has no peer that could hide a loss. Only --long tries every read."""
    ledger = await Ledger.start(run, 1, nodes=1, raft="snapshot_mb = 1")
    cluster = ledger.cluster
    library = preloaded(run, cluster, "tests/cluster/failed_read.c")
    await ledger.pay(280, pad=3900)
    await wait_until("a snapshot", 20, lambda: asyncio.to_thread(newest_snapshot, cluster, 1))
    await ledger.pay(5)
    cluster.kill(1)
    data, saved = cluster.data_dir(1), os.path.join(cluster.dir, "saved")
    shutil.copytree(data, saved)

    files, step = [], run.rounds(10, 1)
    for number in itertools.count(random.randint(1, step), step):
        restore(saved, data)
        file, log = await start_failing(cluster, library, data, number, "role=leader")
        if file is None:
            break
        files.append(file)
        cluster.start(1)
        client = await run.client(cluster, await cluster.wait_leader())
        assert await posted(client, ledger.account) == ledger.paid, log
        cluster.kill(1)
    assert any(file.startswith("open-") for file in files), files
    assert step > 1 or set(files) >= MARKERS | {"identity", "data.mdb", "metadata1"}, files
    run.note(f"{len(files)} reads of {len(set(files))} files")


@case(60)
async def a_failed_read_lets_no_copy_vote(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    library = preloaded(run, cluster, "tests/cluster/failed_read.c")
    await ledger.stop()
    data, original = cluster.data_dir(1), os.path.join(cluster.dir, "original")
    os.rename(data, original)
    shutil.copytree(original, data)
    for number in itertools.count(1):
        file, log = await start_failing(cluster, library, f"{data}/identity", number,
                                        "cannot rejoin the cluster yet|serves clients at")
        assert "serves clients at" not in log, log
        if file is None:
            break
    assert number > 1 and "will not vote with this log" in log, log


@case(60)
async def only_a_corrupt_marker_forbids_a_restart(run):
    ledger = await Ledger.start(run, nodes=1)
    cluster = ledger.cluster
    await ledger.stop(1)
    for name in sorted(MARKERS):
        marker = pathlib.Path(cluster.data_dir(1), name)
        marker.mkdir()
        cluster.start(1)
        assert await cluster.wait_exit(1, 10) == DISK_STATUS
        assert f"cannot read the marker file `{name}`: Is a directory" in cluster.log_text(1)
        marker.rmdir()
        marker.write_text("garbage")
        cluster.start(1)
        assert await cluster.wait_exit(1, 10) == DATA_STATUS
        assert f"the marker file `{name}` is corrupt" in cluster.log_text(1)
        marker.unlink()
