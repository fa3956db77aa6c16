"""Node 2 is faulty, node 3 is behind, and node 1, which has every payment, is absent."""
import pathlib
import shutil

from book import posted
from client import payment
from cluster import wait_until
from harness import case
from health import all_spare
from lmdb_pages import committed, ledger_path
from raft_files import Ledger, batches, open_segment, overwrite
from waits import proceed, reported_wait

SNAPSHOTS = "payledger_snapshots_taken_total"


async def node_3_rejoins(ledger):
    """It has no log until the leader adds it, some seconds later."""
    folder = ledger.cluster.data_dir(3)
    shutil.move(folder, folder + ".original")
    shutil.copytree(folder + ".original", folder)
    ledger.cluster.start(3)
    await ledger.logged(3, "rejoins as a new member")


async def node_1_leaves(run, rejoins):
    """Stops all nodes. Node 3 has one payment of two, and with `rejoins` it has no log."""
    ledger = await Ledger.start(run, 1, raft="snapshot_seconds = 1  snapshot_trailing = 1")
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(3)
    client = await run.client(cluster, 1)
    await client.call("payment.create", payment(ledger.book.bank, ledger.account, 1,
                                                reference="only on nodes 1 and 2"))
    ledger.paid += 1
    await ledger.pay(5)
    before = (await cluster.metrics(2))[SNAPSHOTS]

    async def compacted():
        return (await cluster.metrics(2))[SNAPSHOTS] >= before + 2
    await wait_until("node 2 to compact its log", 20, compacted)
    if rejoins:
        await node_3_rejoins(ledger)
    cluster.kill(1)
    await ledger.stop()
    return ledger


async def journal_is_corrupt(run, rejoins=False):
    ledger = await node_1_leaves(run, rejoins)
    cluster = ledger.cluster
    file = pathlib.Path(ledger_path(cluster, 2))
    file.write_bytes(file.read_bytes().replace(b"nodes 1 and 2", b"nodes 1 and 3"))
    cluster.start(2, 3)
    await ledger.logged(2, "the Raft snapshot is at index", seconds=60)
    assert await reported_wait(cluster, 3, "vote_withheld", 1) == 3
    assert "giving up" not in cluster.log_text(2)
    return ledger


async def goes_on(ledger, kept, at=3):
    cluster = ledger.cluster
    assert proceed(cluster, at, 1).returncode == 0
    await cluster.wait_leader(60)
    await ledger.pay()
    await cluster.wait_equal()
    assert await posted(await ledger.run.client(cluster, 3), ledger.account) == kept + 1


@case(150, slow=True)
async def nothing_is_lost_if_the_absent_node_returns(run):
    ledger = await journal_is_corrupt(run)
    ledger.cluster.start(1)
    await all_spare(ledger.cluster, 60)
    assert await posted(await run.client(ledger.cluster, 2), ledger.account) == ledger.paid


@case(150, slow=True)
async def one_command_gives_up_the_missing_state(run):
    ledger = await journal_is_corrupt(run)
    await goes_on(ledger, kept=1)
    assert list(pathlib.Path(ledger.cluster.data_dir(2)).glob("ledger.kept-*"))


@case(150, slow=True)
async def a_peer_without_a_log_takes_the_command_too(run):
    await goes_on(await journal_is_corrupt(run, rejoins=True), kept=1)


@case(150, slow=True)
async def a_short_log_resumes_beside_a_peer_without_a_log(run):
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(3)
    await ledger.pay(3)
    await cluster.wait_equal()
    await committed(cluster, 2)
    await node_3_rejoins(ledger)
    cluster.kill(1, 2)
    segment = open_segment(cluster, 2)
    writes = batches(segment)
    overwrite(segment, writes[-3][0], bytes(writes[-1][2] - writes[-3][0]))
    cluster.start(2)
    assert await reported_wait(cluster, 3, "vote_withheld", 1) == 3
    assert proceed(cluster, 3, 1).returncode == 0
    await ledger.logged(2, "role=leader term=100", seconds=40)
    await reported_wait(cluster, 2, "no_agreement", 1)  # only node 2 has the last results
    await goes_on(ledger, kept=ledger.paid, at=2)
