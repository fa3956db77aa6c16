"""One of two voters loses its disk, while a node without a vote has the longest log."""
import pathlib
import signal

from cluster import wait_until
from harness import case
from health import all_spare
from journal_transfer import killed_after
from membership import join, shrink
from preload import preloaded
from raft_files import Ledger, batches, open_segment

REAL_TIMEOUTS = True
FORCED_TERMS, FORCED_GAP = 1_000_000, 100


async def two_voters(ledger):
    """Leader 3 dies between the removal of the old node 1 and the promotion of the new one."""
    run, cluster = ledger.run, ledger.cluster
    await ledger.stop(3)
    cluster.start(3, env={**killed_after(run, cluster, 3, "rename change"),
                          "PAYLEDGER_TEST_KILL_COUNT": "2"})
    await cluster.wait_leader()
    await cluster.lead(3)
    await ledger.stop(1)
    join(cluster, 1)
    assert await cluster.wait_exit(3, 40) == -signal.SIGKILL
    return ledger


async def heals(ledger):
    await all_spare(ledger.cluster, 30)
    assert "half of the voters have lost their disks" in ledger.cluster.log_text(2)
    await ledger.pay()
    await ledger.check()


@case(150, long_only=True)
async def the_intact_voter_heals_the_cluster(run):
    """Of the equal logs that remain, the one with the lower number counts as the longest."""
    ledger = await two_voters(await Ledger.start(run))
    join(ledger.cluster, 3)
    await heals(ledger)
    assert (await ledger.cluster.status(2))["term"] > FORCED_TERMS + FORCED_GAP


@case(150, long_only=True)
async def the_longest_log_may_end_in_a_later_term(run):
    """Node 2 votes, and dies before it stores the first entry of the new term."""
    ledger = await two_voters(await Ledger.start(run))
    cluster = ledger.cluster
    await ledger.stop(2)
    before = batches(open_segment(cluster, 1))
    fault = pathlib.Path(cluster.dir, "fault")
    cluster.start(2, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/faulty_disk.c"),
                          "PAYLEDGER_TEST_FAULT": str(fault)})
    await ledger.logged(2, "serves clients", count=2)
    fault.write_text("s")
    cluster.start(3)

    async def the_non_voter_follows():
        return batches(open_segment(cluster, 1)) != before

    await wait_until("an entry of a later term", 30, the_non_voter_follows)
    cluster.kill(2, 3)
    cluster.start(2)
    join(cluster, 3)
    await heals(ledger)


@case(150, long_only=True)
async def nodes_that_were_removed_earlier_are_not_awaited(run):
    ledger = await Ledger.start(run, nodes=5)
    cluster = ledger.cluster
    await shrink(cluster, 2, 4, 5)
    await two_voters(ledger)
    join(cluster, 3)

    async def names_the_step():
        return "The current cluster.conf" in (await cluster.status(2))["summary"]

    await wait_until("status to name the outdated file", 30, names_the_step)
    cluster.write_config()
    for number in cluster.nodes:
        cluster.signal(number, signal.SIGHUP)
    await heals(ledger)
