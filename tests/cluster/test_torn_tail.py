"""After a torn tail, a node does not help elect a leader that may lack the lost entries."""
import pathlib

from cluster import wait_until
from harness import case
from raft_files import SECTOR, Ledger, batches, open_segment, overwrite, raft_dir, tear

REAL_TIMEOUTS = True


async def waits(cluster, asked, torn, awaited):
    """Waits until the status names both nodes, and every running node has tried an election."""
    async def reported():
        status = await cluster.status(asked)
        assert not status["leader"], status
        assert all(row["role"] == "candidate" for row in status["nodes"] if row["reachable"])
        assert f"start node {awaited}" in status["summary"], status["summary"]
        found = [row for row in status["problems"] if row["code"] == "vote_withheld"]
        return found and (status, found[0])
    status, problem = await wait_until("the problem vote_withheld", 20, reported)
    assert problem["node"] == torn and f"until node {awaited} " in problem["text"], problem
    assert f"proceed --without {awaited}" in status["summary"], status["summary"]


async def last_payment_torn(run):
    """Only the stopped leader still has the last payment. Returns (ledger, leader, torn, away)."""
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    leader = await cluster.wait_leader()
    torn, away = set(cluster.nodes) - {leader}
    await ledger.stop(torn)
    file = pathlib.Path(cluster.data_dir(torn), "ledger/data.mdb")
    before = file.read_bytes()
    cluster.start(torn)
    await cluster.wait_leader()
    await ledger.stop(away)
    await ledger.pay(pad=3 * SECTOR)
    assert await cluster.leader() == leader
    cluster.kill(leader, torn)
    file.write_bytes(before)  # the payment had not reached the ledger's file
    segment = open_segment(cluster, torn)
    _, body, _ = max(batches(segment), key=lambda batch: batch[2] - batch[0])
    overwrite(segment, (body // SECTOR + 1) * SECTOR, bytes(SECTOR))
    cluster.start(torn, away)
    await waits(cluster, away, torn, leader)
    return ledger, leader, torn, away


@case(90)
async def the_cluster_waits_for_the_node_that_has_the_payment(run):
    ledger, leader, torn, _ = await last_payment_torn(run)
    cluster = ledger.cluster
    cluster.kill(torn)
    cluster.start(torn)  # its log looks whole now
    await waits(cluster, torn, torn, leader)
    cluster.start(leader)
    await ledger.check()
    await ledger.logged(torn, "votes normally again")
    cluster.kill(leader)
    await ledger.check()


@case(90)
async def the_cluster_goes_on_when_the_marker_is_deleted(run):
    ledger, _, torn, _ = await last_payment_torn(run)
    (raft_dir(ledger.cluster, torn) / "torn-tail").unlink()
    ledger.paid -= 1
    await ledger.check()
    assert "payments may be lost" in ledger.cluster.log_text(torn)


@case(60)
async def a_leader_that_kept_running_is_elected_without_the_third_node(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    leader = await cluster.wait_leader()
    torn, away = set(cluster.nodes) - {leader}
    cluster.kill(torn, away)
    tear(cluster, torn)
    await ledger.logged(leader, "leader=0", cluster.log_text(leader).count("leader=0") + 1)
    cluster.start(torn)
    await ledger.check()
    assert "is torn after byte" in cluster.log_text(torn)
