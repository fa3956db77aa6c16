"""One of two voters loses its disk, while a node without a vote has the longest log."""
import signal

from harness import case
from health import all_spare
from journal_transfer import killed_after
from membership import join
from raft_files import Ledger

REAL_TIMEOUTS = True


@case(150, long_only=True)
async def the_intact_voter_heals_the_cluster(run):
    """The leader dies between the removal of the old node 1 and the promotion of the new one.
    Of the equal logs that remain, the one with the lower number counts as the longest."""
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await ledger.stop(3)
    cluster.start(3, env={**killed_after(run, cluster, 3, "rename change"),
                          "PAYLEDGER_TEST_KILL_COUNT": "2"})
    await cluster.wait_leader()
    await cluster.lead(3)
    await ledger.stop(1)
    join(cluster, 1)
    assert await cluster.wait_exit(3, 40) == -signal.SIGKILL
    join(cluster, 3)
    await all_spare(cluster, 30)
    assert "half of the voters have lost their disks" in cluster.log_text(2)
    await ledger.pay()
    await ledger.check()
