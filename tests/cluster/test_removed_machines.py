"""Removed machines run again while only one of three voters is intact, and it missed the shrink.

That voter counts them as a quorum. Both ways out in docs/operations/recovery.md must work.
"""
import pathlib

from book import posted
from harness import case
from health import all_spare
from lmdb_pages import committed, ledger_path
from membership import shrink
from raft_files import Ledger, batches, flip, open_segment
from waits import proceed_until_paying, reboot, reported_wait

REAL_TIMEOUTS = True


async def node_1_waits_beside_removed_machines(run):
    """Node 2 has a corrupt log, and node 3 is absent."""
    ledger = await Ledger.start(run, nodes=5)
    cluster = ledger.cluster
    await cluster.lead(3)
    old = cluster.write_config(path=cluster.config + ".old")
    removed = {number: cluster.nodes[number] for number in (4, 5)}
    before = await committed(cluster, 2)
    cluster.kill(1)
    reboot(cluster, 1)
    await cluster.lead(2)
    await shrink(cluster, 2, 4, 5)
    cluster.write_config()
    cluster.kill(2, 3)
    pathlib.Path(ledger_path(cluster, 2)).write_bytes(before)
    segment = open_segment(cluster, 2)
    flip(segment, batches(segment)[-2][1] + 4)
    cluster.declare_damage(2, "its log cannot be used")
    cluster.nodes.update(removed)
    cluster.start(4, 5, config=old)
    cluster.start(1, 2)
    await ledger.logged(1, "no leader for 10 s")
    assert await reported_wait(cluster, 1, "vote_withheld", 3) == 1
    assert "stop every node that was removed" in (await cluster.status(1))["summary"]
    return ledger


async def has_lost_nothing(ledger):
    cluster = ledger.cluster
    await all_spare(cluster, 60)
    await ledger.pay()
    await cluster.wait_equal()
    assert await posted(await ledger.run.client(cluster, 1), ledger.account) == ledger.paid


@case(150)
async def the_absent_node_ends_the_wait(run):
    ledger = await node_1_waits_beside_removed_machines(run)
    cluster = ledger.cluster
    for number in (4, 5):
        cluster.nodes[number].expected_end = True
    cluster.start(3)
    for number in (4, 5):
        await cluster.wait_exit(number, 60)
        del cluster.nodes[number]
    await has_lost_nothing(ledger)


@case(150)
async def proceed_ends_the_wait_once_they_are_stopped(run):
    ledger = await node_1_waits_beside_removed_machines(run)
    cluster = ledger.cluster
    await ledger.stop(4, 5)
    del cluster.nodes[4], cluster.nodes[5]
    await proceed_until_paying(cluster, 1, 3)
    await ledger.pay()
    cluster.start(3)
    await has_lost_nothing(ledger)
